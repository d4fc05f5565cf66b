/*
 * Blocking queries: a read with ?index=N waits for a change after revision N, or for ?wait=.
 *
 * A query watches only the nodes that its response is built from.  When it wakes up, the route's
 * handler runs as for any other request.  Identical queries form a group, which has one set of
 * watches and builds one response.
 */
#ifndef SERVER_GATEWAY_CONSUL_BLOCKING_QUERY_H
#define SERVER_GATEWAY_CONSUL_BLOCKING_QUERY_H

#include <sys/queue.h>

#include "server/gateway/consul/consul.h"
#include "shared/base/hash_map.h"

/* The blocking queries of one user.  A zeroed structure is empty. */
struct blocking_queries {
	LIST_HEAD(, query_group) groups;
	struct hash_map by_key;
};

struct watch_spec;

/* Fill in what the request's response depends on.  Return false if there is nothing to watch. */
typedef bool watch_spec_builder(struct exchange *exchange, struct watch_spec *spec);

watch_spec_builder watch_all_services, watch_service, watch_sessions, watch_keys;

/* Park EXCHANGE if it is a blocking query, or reject its invalid parameters.  Return false if the
 * caller must run the route's handler now.  WATCH is NULL for a route that never blocks. */
bool blocking_query_start(struct exchange *exchange, const struct http_route *route,
                          watch_spec_builder *watch);

/* Respond to the queries that have timed out, or to all of them if the server is stopping. */
void blocking_queries_tick(struct user_context *user);

/* Free the state of USER, which has no exchanges left. */
void blocking_queries_close(struct user_context *user);

#endif
