/*
 * Reports the creation and the end of Consul sessions, by polling the member's local database.
 *
 * A watch would be simpler, but it makes a follower apply every write at once, which would slow
 * down ensembles that have no sessions at all.
 */
#ifndef SERVER_GATEWAY_CONSUL_SESSION_FEED_H
#define SERVER_GATEWAY_CONSUL_SESSION_FEED_H

#include "client/synod.h"

/* Set the first four fields and zero the rest.  It must outlive the handle's calls. */
struct session_feed {
	/* NODE is NULL if the session has ended. */
	void (*on_session)(void *context, uint64_t lease, const struct synod_node *node);
	/* Forget all sessions: those that exist are reported again. */
	void (*on_reset)(void *context);
	void (*on_error)(void *context, int error);
	void *context;

	struct synod *synod;
	bool is_polling;
	uint64_t created;  /* of the sessions' parent when they were listed; 0: they were not */
	uint64_t revision; /* all changes up to this one have been reported */
};

/* Start to look for changes.  Return false if the previous poll has not ended. */
bool session_feed_poll(struct session_feed *feed, struct synod *synod);

#endif
