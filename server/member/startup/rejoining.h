/*
 * Rejoining: what a member with `rejoin = on` does with an empty data directory.
 *
 * It cannot know whether it has voted before, so it asks every endpoint for its PRESENCE, in
 * rounds.
 *
 *   - If one belongs to an ensemble, it sends REJOIN there.  Through the log, the ensemble removes
 *     the member of that name and adds this disk as a learner with a new id.  That takes a
 *     quorum of the others, and no promise of the old disk counts for the new one.
 *   - It founds an ensemble only if, in one round, every endpoint answers PRESENCE_NEW and every
 *     founder is among them.  A majority is not enough: the founder that is missing may hold
 *     all the data.  Founding then goes on as in bootstrap.h.
 *   - Otherwise it waits.
 *
 * Members that were added later may hold the data while all founders are empty.  They keep dialling
 * the founders, so an empty member listens for REJOINING_LISTEN_MS before it counts as new.  Any
 * sign of an ensemble is recorded in DATA/ensemble-exists, and rules out founding for good.
 *
 * This module decides; the caller supplies the network (server/daemon/rejoin.c, or the simulator).
 */
#ifndef SERVER_MEMBER_STARTUP_REJOINING_H
#define SERVER_MEMBER_STARTUP_REJOINING_H

#include <stdatomic.h>

#include "server/member/member.h"
#include "server/member/startup/presence.h"

/* Within this time, every running member dials each member that it has no link with. */
#define REJOINING_LISTEN_MS (LINKS_LONELY_MS + 1000)
#define REJOINING_TEXT_SIZE 256

struct rejoining {
	/* Set by the caller. */
	const struct member_options *options;
	const uint8_t *key; /* of the join secret; NULL: there is none */
	const char *const *endpoints;
	unsigned endpoint_count;
	/* Send OPERATION to an endpoint.  Append its result to RESULT, or return an error and
	 * describe it in TEXT (REJOINING_TEXT_SIZE bytes). */
	int (*ask)(void *context, unsigned endpoint, const struct operation *operation,
	           struct buffer *result, char *text);
	void *context;

	/* Set by rejoining_begin(). */
	uint8_t disk_id[DISK_ID_SIZE];
	uint8_t founders_id[CLUSTER_ID_SIZE];
	bool is_founder;
	bool is_recorded; /* DATA/ensemble-exists does */
	atomic_bool knows_ensemble;
	_Atomic uint64_t listens_until_ms;
};

/* HAS_HISTORY: something outside the data directory shows that there has been an ensemble. */
void rejoining_begin(struct rejoining *rejoining, const uint8_t disk_id[DISK_ID_SIZE],
                     bool has_history);

/* Call when the peer port is open.  A founder does not count as new before. */
void rejoining_on_listening(struct rejoining *rejoining);

/* HELLO has arrived at the peer port.  Any thread. */
void rejoining_on_hello(struct rejoining *rejoining, const struct hello *hello);

/* Describe this process to another empty member.  Any thread. */
void rejoining_presence(const struct rejoining *rejoining, struct presence *presence);

/*
 * Ask all endpoints once.  Returns SYNOD_OK and CONFIGURATION, as member_options.rejoin does.
 * Otherwise WHY (MEMBER_WHY_SIZE bytes) says why another round is needed, and the result is DENIED
 * if authentication has failed, or RETRY.
 */
int rejoining_round(struct rejoining *rejoining, struct configuration *configuration, char *why);

/* Remove DATA/ensemble-exists, once the directory contains a member. */
int rejoining_forget(const struct member_options *options);

#endif
