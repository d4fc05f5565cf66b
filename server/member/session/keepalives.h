/* Renews sessions and leases at the leader, and tells clients the result. */
#ifndef SERVER_MEMBER_SESSION_KEEPALIVES_H
#define SERVER_MEMBER_SESSION_KEEPALIVES_H

#include "server/network/client/clients.h"

struct member;
struct keepalive_batch;

void keepalives_on_client(void *owner, struct client *client, uint64_t number,
                          const uint64_t *leases, unsigned lease_count);
/* Renew the session of a client whose keepalives may be waiting behind its requests.  With IS_SLOW,
 * then send it PROGRESS. */
void keepalives_on_upload(void *owner, struct client *client, bool is_slow);
int keepalives_on_sessions(struct member *member, uint64_t from, struct slice body);
int keepalives_on_verdicts(struct member *member, uint64_t from, struct slice body);
void keepalives_send(struct member *member);
void keepalives_on_confirmed(struct member *member, struct keepalive_batch *batch, int error);

/* Release the keepalives that wait for others, and resend the batches that have no response. */
void keepalives_tick(struct member *member);

void keepalives_on_leader_change(struct member *member);
/* Send all unanswered keepalives to the leader again at the next tick. */
void keepalives_resend(struct member *member);
struct keepalives *keepalives_new(void);
void keepalives_free(struct member *member);

/* For tests: the id of the last batch sent to the leader; 0 if all have been answered. */
uint64_t keepalives_unanswered(const struct member *member);

/* Accepts NULL. */
void keepalive_batch_free(struct keepalive_batch *batch);

#endif
