/*
 * The catalog index: this member's copy of all records below /services, parsed once.
 *
 * One thread follows the records and the access rules with privileged watches, and publishes a new
 * view (view.h) after whole revisions.  The index is loaded on first use, and dropped after ten
 * minutes without a reader or a subscription.  Gateways get it from struct gateway_options; it is
 * closed after all of them.
 *
 * The functions may be called on any gateway's thread.  Callbacks run later on that thread, inside
 * event_loop_turn() of the given loop, and never inside a call of this module.  Cancel all reads
 * and subscriptions before the loop ends.
 */
#ifndef SERVER_GATEWAY_CATALOG_INDEX_H
#define SERVER_GATEWAY_CATALOG_INDEX_H

#include "server/gateway/catalog/view.h"

struct catalog_index;
struct event_loop;
struct gateway_options;

/* Return SYNOD_OK or SYNOD_NO_MEMORY.  OPTIONS is copied. */
int catalog_index_open(const struct gateway_options *options, struct catalog_index **result);
void catalog_index_close(struct catalog_index *index); /* accepts NULL */

/* ---- reads ---- */

/* Return the newest view, which the caller releases, or NULL while the index is loading.  Like a
 * SYNOD_LOCAL read, it can be out of date. */
const struct catalog_view *catalog_index_view(struct catalog_index *index);

/* Return true if the member is not ready, as without a quorum, so that its newest view may lack
 * acknowledged writes. */
bool catalog_index_is_stale(struct catalog_index *index);

struct catalog_read;

/* VIEW is valid during the call.  It is NULL with an ERROR such as SYNOD_NO_QUORUM. */
typedef void catalog_read_done(void *context, int error, const struct catalog_view *view);

/*
 * Get a view that includes every write acknowledged before this call (SYNOD_LINEARIZABLE), every
 * write up to revision AT_LEAST (SYNOD_AT_LEAST), or everything that this member has applied
 * (SYNOD_LOCAL).  Concurrent reads share one request to the member.
 *
 * DONE is called once, unless the read is cancelled before.
 */
struct catalog_read *catalog_index_read(struct catalog_index *index, struct event_loop *loop,
                                        enum synod_consistency consistency, uint64_t at_least,
                                        catalog_read_done *done, void *context);
/* The same for a lookup of instances.  After a restore it waits until they have had time to
 * register again, or fails if there is no leader meanwhile. */
typeof(catalog_index_read) catalog_index_look_up;
bool catalog_index_delays_lookups(const struct catalog_index *index);
void catalog_read_cancel(struct catalog_read *read); /* accepts NULL */

/* Return the loop of a thread for long work on views (document.h), or NULL if it cannot start. */
struct event_loop *catalog_index_worker(struct catalog_index *index);

/* ---- subscriptions ---- */

/* One write to an instance or to the record of a node. */
struct catalog_transition {
	uint64_t revision;
	const struct catalog_instance *before; /* NULL: it was created */
	const struct catalog_instance *after;  /* NULL: it was deleted */
};

/* Valid during the callback. */
struct catalog_update {
	/* The state after the transitions.  NULL: the index has lost its watch, and nothing is
	 * known until the next reset. */
	const struct catalog_view *view;
	int error; /* why `view` is NULL */
	/* Transitions are unknown: compare the whole view with what you have.  True for the first
	 * update, after the index was reloaded, and if the subscriber fell 100,000 transitions
	 * behind. */
	bool is_reset;
	bool has_new_rules; /* grants may have changed, or credentials been revoked */
	/* Some service has begun or ceased to use its kept instances, or a member has changed. */
	bool has_indirect_change;
	const struct catalog_transition *transitions; /* whole revisions, in order */
	size_t transition_count;
};

struct catalog_subscription;

struct catalog_subscription_options {
	struct event_loop *loop;
	/* Only the transitions of this service, in any letter case; NULL: all.  Copied. */
	const char *service;
	/* With `service`: also those of the records of the nodes where it has instances. */
	bool with_nodes;
	/* Instead of `service`: only those of this node and its instances.  Copied. */
	const char *node;
	void (*on_update)(void *context, const struct catalog_update *update);
	void *context;
};

/* Report every transition, in order.  A subscription keeps the index loaded.  Without a quorum it
 * follows the member's local database. */
struct catalog_subscription *catalog_subscribe(struct catalog_index *index,
                                               const struct catalog_subscription_options *options);

/* No callback runs afterwards.  May be called in the callback.  Accepts NULL. */
void catalog_unsubscribe(struct catalog_subscription *subscription);

#endif
