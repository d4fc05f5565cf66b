/*
 * Consul's sessions.
 *
 * A session is a lease, and a node below SESSIONS_PATH that is attached to it.  It ends in one way
 * only: its lease ends.  The namespace then releases or deletes its keys, and starts the lock
 * delay.  As in Consul, a session lasts twice its TTL; Patroni relies on that.
 *
 * The node holds the session as /v1/session/info shows it, and these fields:
 *
 *   "User": "ann"           its creator, who sees it in listings without a grant on SESSIONS_PATH
 *   "Bindings": [["web", "web-1", "service:web", 1700000000000], ["@nodes", "db", null, 0]]
 *                           the records /services/SERVICE/NAME that it depends on, each with the
 *                           ID and "since_ms" of a check, or null if the record only has to exist
 *   "BoundAt": 17           a revision at which all bindings held
 *   "Shadow": "23"          stored by 0.2.0: a lease that outlasts it by the lock delay
 *   "Host": "10.0.0.7"      the address of its node, if the members watch that host (renewals.h)
 *   "Machine": "web-1 5f0c" with Host, what the host's proxy sent (consul_format/machine.h)
 *   "HostLease": "24"       with Host and a long TTL, a lease that lasts while the host is alive.
 *                           Its node below SESSIONS_PATH is {"HostLeaseOf": "25"}, and no session
 *
 * Users can write the nodes of their own sessions.  So nothing in one is trusted, and only the
 * lease that owns the node is ever renewed or revoked with the gateway's privileges.
 */
#ifndef SERVER_GATEWAY_CONSUL_SESSION_SESSION_H
#define SERVER_GATEWAY_CONSUL_SESSION_SESSION_H

#include "server/gateway/consul/blocking_query.h"
#include "server/gateway/consul_format/machine.h"

#define SESSION_USER       "User"
#define SESSION_BINDINGS   "Bindings"
#define SESSION_BOUND_AT   "BoundAt"
#define SESSION_HOST       "Host"
#define SESSION_MACHINE    "Machine"
#define SESSION_HOST_LEASE "HostLease"
#define HOST_LEASE_OF      "HostLeaseOf"
#define SESSION_SIZE_MAX   16384 /* of the node's data */
#define SESSION_CHECKS_MAX 128
#define SESSION_PATH_SIZE  (sizeof SESSIONS_PATH + SESSION_ID_SIZE)

/* The check of a node's liveness.  Responses list it only if the session's host is watched. */
#define SERF_CHECK "serfHealth"
/* Silence does not shorten a TTL up to this one: programs such as Patroni step down by their TTL.
 */
#define SHORT_TTL_MAX_MS 60000

/* ---- descriptions (description.c) ---- */

struct session_refusal {
	unsigned status;
	char text[200];
};

/* Return the description that the JSON object REQUEST asks for, or NULL and the reason. */
cJSON *session_from_request(const cJSON *request, const char *default_node, unsigned ttl_min_s,
                            struct session_refusal *refusal);

/* Return the description in NODE, whose path may be a name, or NULL if it is not a session. */
cJSON *session_from_node(const struct synod_node *node);
/* The same, but also for the node of a host lease. */
cJSON *session_parse_node(const struct synod_node *node);

/* Read or add a FIELD that names another lease; 0: none. */
uint64_t session_get_lease(const cJSON *session, const char *field);
void session_add_lease(cJSON *session, const char *field, uint64_t lease);

/* Return true if the client asked for SERF_CHECK. */
bool session_lists_serf(const cJSON *session);
/* Return true if SERF_CHECK is in effect. */
bool session_is_watched(const cJSON *session);

/* Write SESSION, which was read from a node with STAT, as an element of a response. */
void session_write(struct json_writer *writer, const cJSON *session, const struct synod_stat *stat);

/* Return the TTL that the client asked for; 0: none. */
uint64_t session_ttl_ms(const cJSON *session);
/* Return the TTL of the lease.  renewals.c renews that of a session without a TTL. */
uint64_t session_lease_ttl_ms(const cJSON *session);

/* Store the IDs of the checks that SESSION names, without SERF_CHECK, and return their number. */
size_t session_check_ids(const cJSON *session, const char *ids[SESSION_CHECKS_MAX]);

void session_path(uint64_t lease, char path[SESSION_PATH_SIZE]);

/* ---- requests (session.c) ---- */

/* Store the path of the session that the request names.  If it names none, respond and return
 * false. */
bool session_parse_path(struct exchange *exchange, char path[SESSION_PATH_SIZE]);

/* Ask the member for the name of the user of EXCHANGE, which also verifies the credentials.  Get it
 * from the result with session_user_of(); it is "" for an anonymous client. */
int session_ask_user(struct exchange *exchange, const struct synod_read_options *options);
const char *session_user_of(const struct synod_result *result);

/* ---- blocking queries (query.c) ---- */

watch_spec_builder session_watch, sessions_watch;

#endif
