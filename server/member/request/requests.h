/* Validates client requests and routes them to the read or the write path. */
#ifndef SERVER_MEMBER_REQUEST_REQUESTS_H
#define SERVER_MEMBER_REQUEST_REQUESTS_H

#include "server/network/client/clients.h"
#include "server/network/pending.h"

struct member;

extern const struct clients_handler requests_handler;

/* Propose a write that the fair queue has released, or forward it to the leader. */
void requests_carry_out(struct member *member, struct pending *pending, struct request *request);

/* Validate a write on the leader before it is proposed. */
int requests_check_write(const struct member *member, const struct request *request);

/*
 * Release what PENDING has reserved against the client's limits, unless it has succeeded: see
 * network/limits.h.
 */
void requests_settle(struct member *member, struct pending *pending);

void requests_tick(struct member *member);

#endif
