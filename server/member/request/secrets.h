/* Requests that carry the secret of a session or of a joining member. */
#ifndef SERVER_MEMBER_REQUEST_SECRETS_H
#define SERVER_MEMBER_REQUEST_SECRETS_H

#include "server/member/pending/pending.h"

struct member;

/* If the write REQUEST has a secret, replace it by its hash, and the user that it names by the
 * authenticated one.  The new body is in member->body. */
int secrets_hide(struct member *member, const struct pending *pending, struct request *request);

/* Have the executor compare the secret of a SESSION_ATTACH, at a confirmed read index. */
void secrets_on_attach(struct member *member, struct pending *pending,
                       const struct request *request);

#endif
