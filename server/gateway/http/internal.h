/* Temporary: the former names, until both APIs use api.h. */
#ifndef SERVER_GATEWAY_HTTP_INTERNAL_H
#define SERVER_GATEWAY_HTTP_INTERNAL_H

#include "client/json/node.h"
#include "server/gateway/http/api.h"
#include "server/gateway/http/connection.h"
#include "server/gateway/http/context_table.h"
#include "server/gateway/http/lease_renewal.h"
#include "server/gateway/http/server.h"
#include "server/gateway/offers.h"

#define CROWD_PLACES 256
#define door user_context
#define gate member_client
#define gate_options gateway_options
#define visitor http_connection
#define go_on resume
#define VISITOR_LISTENS HTTP_SENDING_EVENTS
#define VISITOR_WAITS HTTP_HANDLING
#define visitor_name http_connection_certificate_name
#define gate_synod member_client_synod
#define gate_now_ms(client) ((client)->loop != NULL ? (client)->loop->now_ms : 0)
#define gate_connect(client, no, synod) member_client_open_blocking(client, synod)
#define door_whole(user) (&(user)->server->own)
#define door_own_synod user_context_privileged_synod
#define wing_is_for_nobody user_context_is_anonymous
#define wings_note_work context_table_poll
#define annex_send worker_submit
#define annex_is_for worker_is_needed
#define annex_limit worker_read_limit
#define annex_count worker_count_nodes
#define ANNEX_SMALL_MAX INLINE_ITEMS_MAX
#define errand_send worker_run_blocking
#define lease_kept lease_renewed
#define health_ends_wait former_health_ends_wait
bool health_ends_wait(const struct visitor *visitor);

int lease_keep_once(struct door *door, uint64_t lease, uint64_t ttl_ms, lease_kept *done, void *context, struct keeping **keeping);
void leases_turn(struct door *door);
void leases_end(struct door *door);
int lease_hold(struct door *door, uint64_t lease);
void lease_release(struct door *door, uint64_t lease);
void locks_tick(struct door *door);
const char *route_name(unsigned row, unsigned *methods);
const char *consul_route_name(unsigned row, unsigned *methods);
bool consul_knows(const char *path);
bool consul_route(struct exchange *exchange, unsigned *methods);
void consul_tick(struct door *door);
int ensemble_refusal(struct synod_status *status);
void metrics_add_labelled(struct buffer *text, const char *name, const char *label, const char *of, double value);
void metrics_add_quotas(struct synod *synod, struct buffer *text);
bool tree_read_options(struct exchange *exchange, struct synod_read_options *options);
const char *tree_path(const struct exchange *exchange);
void answer_document(struct exchange *exchange, unsigned status, struct json_writer *document);

#define ROUTE(methods, path, is_below, function, ...) void function(struct exchange *exchange);
#include "server/gateway/rest/routes.def"
#undef ROUTE

#ifdef SERVER_GATEWAY_HTTP_CONSUL_H
#define answer_document exchange_answer_json
#define lease_keep_once lease_renew_once
#endif

#endif
