/*
 * Counts path watches against the limits of their user and address.
 *
 * A request takes a share for every watch that it might set.  The executor keeps one for each watch
 * that is new, and the rest is given back with the response.  A kept share returns when its watch
 * ends (watches_take_ended()), or with the connection.
 */
#ifndef SERVER_MEMBER_REQUEST_WATCH_SHARES_H
#define SERVER_MEMBER_REQUEST_WATCH_SHARES_H

#include "server/network/pending.h"

struct member;

/* Decode BODY of a PATH_WATCH as path_watch_decode() does.  *COUNT: the watches that it might set.
 */
int watch_shares_decode(struct slice body, unsigned *count, const char **why);

/* Take COUNT shares for PENDING.  If a limit forbids it, fail PENDING and return false. */
bool watch_shares_take(struct member *member, struct pending *pending, unsigned count);

/* Give back the shares that PENDING, which is finished, has not used. */
void watch_shares_settle(struct member *member, struct pending *pending);

#endif
