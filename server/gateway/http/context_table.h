/*
 * The HTTP server's user contexts, looked up by the credentials of a request.
 *
 * There may be thousands, each with a connection to the member.  When the table is full, the least
 * recently used idle context is evicted.
 */
#ifndef SERVER_GATEWAY_HTTP_CONTEXT_TABLE_H
#define SERVER_GATEWAY_HTTP_CONTEXT_TABLE_H

#include "server/gateway/http/user_context.h"

#define USER_CONTEXTS_MAX 4096

struct context_table;

struct context_table *context_table_new(struct http_server *server);
/* Disconnect all contexts.  The busy ones fail their requests on the calling thread. */
void context_table_disconnect(struct context_table *table);
void context_table_free(struct context_table *table);

/* Find or create the context for IDENTITY.  Return NULL if the table is full of busy contexts. */
struct user_context *context_table_get(struct context_table *table,
                                       const struct client_identity *identity);

/* Check the lease renewals and jobs of USER in every turn, until it has none. */
void context_table_poll(struct user_context *user);

/* Called once per turn, outside all callbacks. */
void context_table_turn(struct context_table *table);
/* Called once a second. */
void context_table_tick(struct context_table *table);
/* Call user_context_end_waits() for all contexts. */
void context_table_end_waits(struct context_table *table);

bool context_table_is_empty(const struct context_table *table);
/* Is a lease renewal pending, so that the loop must not sleep for long? */
bool context_table_has_renewals(const struct context_table *table);

#endif
