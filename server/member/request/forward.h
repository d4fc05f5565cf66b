/* Forwards writes to the leader and relays its responses. */
#ifndef SERVER_MEMBER_REQUEST_FORWARD_H
#define SERVER_MEMBER_REQUEST_FORWARD_H

#include "server/member/pending/pending.h"

struct member;

/* A forwarded write without a response for this long fails, and the client retries. */
#define FORWARD_WAIT_MAX_MS 5000

struct forwards *forwards_new(uint64_t slot_count);
void forwards_free(struct member *member);

/* For tests: the last forwarded request; NULL if there is none or it has been answered. */
struct pending *forwards_last(const struct member *member);

void forward_request(struct member *member, struct pending *pending, struct request request);
int forward_on_request(struct member *member, uint64_t from, struct slice body);
int forward_on_response(struct member *member, uint64_t from, struct slice body);
void forward_on_link_down(struct member *member, uint64_t peer);

/*
 * Fail the requests sent to the previous leader.  It may never respond, and detecting that its link
 * is down takes seconds.
 */
void forward_on_new_leader(struct member *member);

void forward_tick(struct member *member);

#endif
