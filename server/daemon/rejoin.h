/*
 * Runs server/member/startup/rejoining.h in synodd: on the real network, for as long as it takes.
 *
 * The process counts as started while it waits.  Otherwise the first founder's start would block
 * the second's, and a supervisor would kill a member that only waits for a quorum.
 */
#ifndef SERVER_DAEMON_REJOIN_H
#define SERVER_DAEMON_REJOIN_H

#include "server/config/config.h"
#include "server/member/member.h"
#include "server/member/startup/rejoin_secret.h"

struct rejoin {
	const struct config *config;
	const struct member_options *options;
	struct transport *transport; /* to the client ports of the others */
	const uint8_t *key;          /* of the join secret; NULL: there is none */
	bool has_history;            /* see rejoining_begin() */
	/* Wait up to MS for signals, and handle them.  Returns false if the process is to stop. */
	bool (*pause)(void *context, unsigned ms);
	void *context;
};

/* Return true if CONFIG uses a join secret. */
bool rejoin_has_secret(const struct config *config);

/* Read rejoin_secret_file.  Returns SYNOD_OK, or BAD_CONFIG with WHY (MEMBER_WHY_SIZE bytes). */
int rejoin_read_key(const struct config *config, uint8_t key[REJOIN_KEY_SIZE], char *why);

/* Block until there is a result as for member_options.rejoin, or until the process is to stop. */
int rejoin_wait(const struct rejoin *rejoin, const uint8_t *disk_id,
                struct configuration *configuration, char *why);

#endif
