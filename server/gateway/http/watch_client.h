/*
 * A user's further connections to the member, which carry only watches.
 *
 * On one connection, a response waits for the events that it reflects.  So event streams and
 * blocking queries each get a connection beside the one for requests.  It is used once the member
 * has answered on it: at a connection limit, the watches stay with the requests.
 */
#ifndef SERVER_GATEWAY_HTTP_WATCH_CLIENT_H
#define SERVER_GATEWAY_HTTP_WATCH_CLIENT_H

#include "server/gateway/member_client.h"

struct watch_client {
	struct member_client client;
	struct member_client *requests;
	bool is_usable;
	bool is_connecting;
};

/* REVISION is the ensemble's current one, or 0 if it could not be read. */
typedef void watch_client_done(void *context, uint64_t revision);

/* Initialize WATCHER to act as the user of REQUESTS, whose handle is not open yet. */
void watch_client_init(struct watch_client *watcher, struct member_client *requests);

/* Return the handle on which to open a watch now, or NULL if it cannot be opened. */
struct synod *watch_client_synod(struct watch_client *watcher);

/* Connect if necessary, and read the current revision with a stat of PATH.  DONE is called once,
 * possibly from inside. */
void watch_client_prepare(struct watch_client *watcher, const char *path, watch_client_done *done,
                          void *context);

/* Connect in the background, unless that has been done. */
void watch_client_connect(struct watch_client *watcher, const char *path);

#endif
