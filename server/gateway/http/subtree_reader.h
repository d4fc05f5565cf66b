/*
 * Reads a node and everything below it at one revision.
 *
 * Normally that is the state with which a watch begins.  A user who may read the subtree but not
 * watch it gets the same from one listing per parent.  The listings are valid together if nothing
 * in them is newer than the first one; otherwise the walk starts again.
 */
#ifndef SERVER_GATEWAY_HTTP_SUBTREE_READER_H
#define SERVER_GATEWAY_HTTP_SUBTREE_READER_H

#include "server/gateway/http/exchange.h"

struct subtree_reader;

/*
 * Start to read the subtree at PATH as the user of EXCHANGE, at least as new as the last read on
 * its handle.  ON_EVENT gets the STATE events of a watch, or END, and may get others, which it must
 * ignore; its `watch` is of no use.  A STATE event with `more` may be the last one if the subtree
 * is large enough for worker_submit().
 */
int subtree_reader_open(struct exchange *exchange, const char *path, bool with_data,
                        synod_on_event *on_event, void *context, struct subtree_reader **result);

/* No event follows.  May be called from ON_EVENT.  Accepts NULL. */
void subtree_reader_close(struct subtree_reader *reader);

#endif
