/*
 * A POST with an Idempotency-Key makes one node, however often it comes, at whichever member.
 *
 * The namespace does that (server/namespace/op/op_create_once.c).  Below feature level 2 the node
 * is made in one transaction with an empty one for the key, and a repeated request looks in the
 * history for what was made in the same revision.
 */
#ifndef SERVER_GATEWAY_HTTP_ONCE_H
#define SERVER_GATEWAY_HTTP_ONCE_H

#include "server/gateway/http/exchange.h"

/* Make the node as OPTIONS say, unless KEY was seen with this path before.  ANSWER gets the path,
 * and the revision in which it was made. */
void once_create(struct exchange *exchange, struct slice key,
                 const struct synod_write_options *options,
                 void (*answer)(struct exchange *exchange, const char *path, uint64_t revision));

#endif
