/* Requests that go through the Paxos log. */
#ifndef SERVER_MEMBER_REQUEST_WRITE_H
#define SERVER_MEMBER_REQUEST_WRITE_H

#include "server/member/pending/pending.h"

struct member;

/* Start or queue a write from a client, a follower or this member itself. */
void write_on_request(struct member *member, struct pending *pending, struct request *request);

/* Start as many queued writes as the fair queue allows. */
void write_start_queued(struct member *member);

/* Relay the PACKED response to a forwarded write. */
void write_on_leader_response(struct member *member, struct pending *pending, struct slice packed);

/* Release what PENDING has reserved, except for a session or lease that it has opened. */
void write_on_finished(struct member *member, struct pending *pending);

#endif
