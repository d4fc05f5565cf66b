/* Answers members with an empty data directory: the ensemble's side of startup/rejoining.h. */
#ifndef SERVER_MEMBER_REQUEST_REJOINS_H
#define SERVER_MEMBER_REQUEST_REJOINS_H

#include "server/member/pending/pending.h"
#include "server/network/client/clients.h"

/* A member is replaced only after this long without a link to the leader and the member asked. */
#define REJOINS_ABSENT_MS 3000
/* After a wrong secret, further attempts from the same host are refused unchecked for this long. */
#define REJOINS_PENALTY_MS 1000
#define REJOINS_HOST_SLOTS 64

struct member;
struct presence;

struct rejoins {
	uint64_t penalty_until_ms[REJOINS_HOST_SLOTS]; /* by a hash of the host */
	uint64_t quiet_until_ms;                       /* of the log */
};

/* Describe MEMBER to the sender of QUESTION, a PRESENCE. */
void rejoins_presence(const struct member *member, const struct operation *question,
                      struct presence *presence);
void rejoins_answer_presence(struct member *member, struct client *client,
                             const struct request *request);

/*
 * Check a REJOIN, on the member that received it and again on the leader.  Returns false if PENDING
 * has failed.  Otherwise REQUEST no longer contains the secret.
 */
bool rejoins_admit(struct member *member, struct pending *pending, struct request *request);

#endif
