/* Allocates, answers and frees the requests that this member holds. */
#ifndef SERVER_MEMBER_REQUEST_PENDING_H
#define SERVER_MEMBER_REQUEST_PENDING_H

#include "server/member/pending/pending.h"

struct member;

struct pending *pending_new(struct member *member, uint64_t xid, uint8_t op);
void pending_free(struct member *member, struct pending *pending);
void pendings_drop(struct member *member, struct pending *list);

/* Respond with ERROR and free PENDING.  TEXT may be NULL. */
void pending_fail(struct member *member, struct pending *pending, int error, const char *text);

void pending_set_body(struct member *member, struct pending *pending, const void *bytes,
                      size_t size);
/* Detach the body, which the caller frees. */
uint8_t *pending_take_body(struct member *member, struct pending *pending);

/* Copy the traceparent of REQUEST, if it is valid, and make REQUEST point to the copy. */
void pending_set_trace(struct pending *pending, struct request *request);

/* Bind or unbind the session if necessary, send a packed response, and free PENDING. */
void pending_answer_packed(struct member *member, struct pending *pending, struct slice packed);

void pendings_free_pool(struct member *member);

#endif
