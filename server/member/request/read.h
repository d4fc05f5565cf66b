/* Requests that read the namespace. */
#ifndef SERVER_MEMBER_REQUEST_READ_H
#define SERVER_MEMBER_REQUEST_READ_H

#include "server/member/pending/pending.h"

struct member;

void read_on_request(struct member *member, struct pending *pending, const struct request *request);

/* Continue a read whose read index is SLOT, unless ERROR is set. */
void read_on_index(struct member *member, struct pending *pending, int error, uint64_t slot);

/* Return the shares of watches that PENDING has not used. */
void read_on_finished(struct member *member, struct pending *pending);

void read_tick(struct member *member);

#endif
