/*
 * A POST with an Idempotency-Key creates one node, however often it is repeated on any member.
 *
 * The namespace implements this (server/namespace/op/op_create_once.c).  Release 0.2.0 stored only
 * an empty node for the key, so a repeated request with such a key searches the history for the
 * node that was created in the same revision.
 */
#ifndef SERVER_GATEWAY_REST_IDEMPOTENCY_H
#define SERVER_GATEWAY_REST_IDEMPOTENCY_H

#include "server/gateway/http/exchange.h"

/* Create the node with OPTIONS, unless KEY was used with this path before.  On success, call
 * RESPOND with the node's path and the revision in which it was created. */
void idempotent_create(struct exchange *exchange, struct slice key,
                       const struct synod_write_options *options,
                       void (*respond)(struct exchange *exchange, const char *path,
                                       uint64_t revision));

#endif
