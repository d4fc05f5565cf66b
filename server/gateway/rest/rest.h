/* Synod's REST API: the route handlers, and what they share.  docs/reference/http.md describes the
 * API. */
#ifndef SERVER_GATEWAY_REST_REST_H
#define SERVER_GATEWAY_REST_REST_H

#include "client/json/node.h"
#include "server/gateway/http/api.h"

#define LIST_LIMIT_DEFAULT 10000

extern const struct http_api rest_api;

/* The API's state for one user. */
struct rest_state {
	struct lock_request *lock_waiters;
	struct host_drain *host_drains;       /* that wait for a tick */
	struct exchange *readiness_probes[2]; /* in flight; indexed by `verbose` */
};

static inline struct rest_state *
rest_state(const struct user_context *user)
{
	return http_user_state(user, &rest_api);
}

#define ROUTE(methods, path, is_prefix, handler, parameters, headers, statuses)                    \
	void handler(struct exchange *exchange);
#include "server/gateway/rest/routes.def"
#undef ROUTE

/* Return the path of the node that the request names. */
const char *request_path(const struct exchange *exchange);

/* Return the request body as node data: never NULL, which would mean "no data". */
const void *request_value(const struct exchange *exchange);

/* Parse `consistency` and `min_revision`.  Return false after responding with an error. */
bool request_read_options(struct exchange *exchange, struct synod_read_options *options);

/* The same for a read of stored versions. */
bool request_past_options(struct exchange *exchange, struct synod_past_options *options);

/* Respond with ERROR.  If the path is invalid and MESSAGE is NULL, say what is wrong with it. */
void request_fail(struct exchange *exchange, int error, const char *message);

/* If RESULT is an error, respond with it and return true. */
bool request_has_failed(struct exchange *exchange, const struct synod_result *result);

/* A synod_done whose context is an exchange: respond with the revision of a write, or its error. */
void request_on_updated(void *context, const struct synod_result *result);

/* Can the request's path have rules and a quota?  Return false after responding with an error. */
bool request_check_short_path(struct exchange *exchange);

/* Return true after refusing the request, if MISTAKE is not NULL and `force` is not given. */
bool request_refuse_mistake(struct exchange *exchange, const char *mistake);

/* Evaluate If-Match and If-None-Match in the order of RFC 9110, 13.2.2, for an existing resource
 * with revision MODIFIED (0: it has no entity tag).  Return false after responding. */
bool tree_check_preconditions(struct exchange *exchange, uint64_t modified);

/* Respond with the data that NODE had at REVISION, unless a precondition fails. */
void tree_send_node(struct exchange *exchange, const struct synod_node *node, uint64_t revision);

/* The part of tree_get() for requests with `at`. */
void tree_get_at(struct exchange *exchange);

/* Write "rights": [...]. */
void access_write_rights(struct json_writer *json, uint64_t rights);

/* Write "changes": [...]. */
void changes_write(struct json_writer *json, const struct synod_change *changes, size_t count);

/* Respond to the lock requests of USER whose wait is over. */
void locks_tick(struct user_context *user);

/* Check again whether the waiting drains have reached their hosts' instances. */
void host_drains_tick(struct user_context *user);

/* Return the node of the agent that has the address NAME, unless NAME has a record; or else NAME.
 */
struct catalog_view;
const char *host_meant_by(const struct catalog_view *view, const char *name);

/* Does only a member's response show that the client of EXCHANGE may see a status? */
bool status_needs_login(const struct exchange *exchange);
/* If no member responded, and one denied access or a login is needed, free STATUS and return the
 * error. */
int status_check_access(const struct exchange *exchange, struct synod_status *status);

#define METRICS_TYPE "application/openmetrics-text; version=1.0.0; charset=utf-8"

/* Append the TYPE and HELP lines of synod_NAME, which precede its samples. */
void metrics_add_metadata(struct buffer *text, const char *name, const char *kind,
                          const char *help);
/* The same, followed by one sample without labels.  A VALUE of NAN omits the metric. */
void metrics_add(struct buffer *text, const char *name, const char *kind, const char *help,
                 double value);
/* Append the VALUE of a label, without its quotes. */
void metrics_add_escaped(struct buffer *text, const char *value);
/* Append one sample of the metric NAME, with LABEL set to LABEL_VALUE. */
void metrics_add_labelled(struct buffer *text, const char *name, const char *label,
                          const char *label_value, double value);
void metrics_add_quotas(struct synod *synod, struct buffer *text);
void metrics_add_versions(struct synod *synod, struct buffer *text);

/* Serve the login instructions, or their style sheet, to a browser without a client certificate.
 * Return false for any other request. */
bool console_explain_login(struct exchange *exchange);

#endif
