/* /v1/session/renew and /v1/session/destroy.  The member decides who may do that to the lease. */
#include "server/gateway/consul/session/session.h"

#include <stdlib.h>

#include "client/internal/lease_renew.h"
#include "client/internal/local.h"
#include "server/gateway/catalog/sender.h"
#include "shared/base/check.h"
#include "shared/protocol/op.h"

struct session_change {
	struct exchange *exchange;
	char path[SESSION_PATH_SIZE];
	/* Continues after the node was read.  ERROR is SYNOD_NO_LEASE if there is no session. */
	void (*on_loaded)(struct session_change *change, int error, const char *reason);
	bool is_privileged; /* the user may not read the node, so the gateway does */
	cJSON *session;
	struct synod_stat stat;
};

bool
session_parse_path(struct exchange *exchange, char path[SESSION_PATH_SIZE])
{
	const char *id = consul_path_suffix(exchange);

	if (id[0] == '\0') {
		consul_respond_error(exchange, 400, "Missing session");
		return false;
	}
	session_path(consul_session_lease(id), path);
	return true;
}

int
session_ask_user(struct exchange *exchange, const struct synod_read_options *options)
{
	struct synod *synod = exchange_synod(exchange);

	return synod != NULL ? handle_call(synod, OP_ACCESS, "/", NULL, 0, options, NULL)
	                     : SYNOD_NO_MEMORY;
}

const char *
session_user_of(const struct synod_result *result)
{
	return result->node.data != NULL ? result->node.data : "";
}

static void
change_free(struct session_change *change)
{
	cJSON_Delete(change->session);
	free(change);
}

/* A session has a lock-delay lease, a host lease, or neither. */
static uint64_t
second_lease_of(const struct session_change *change)
{
	return session_get_lease(change->session, session_is_watched(change->session)
	                                                  ? SESSION_HOST_LEASE
	                                                  : SESSION_DELAY_LEASE);
}

static void load(struct session_change *change);

static void
on_node(void *context, const struct synod_result *result)
{
	struct session_change *change = context;

	if (result->error == SYNOD_DENIED && !change->is_privileged) {
		change->is_privileged = true;
		load(change);
		return;
	}
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		change->on_loaded(change, result->error, result->message);
		return;
	}
	if (change->is_privileged && (result->node.stat.acl_summary & SYNOD_ACL_READ) != 0) {
		change->on_loaded(change, SYNOD_DENIED,
		                  "the ACL of the session's node does not give world:anyone the "
		                  "read permission");
		return;
	}
	cJSON_Delete(change->session);
	change->session = result->error == SYNOD_OK ? session_from_node(&result->node) : NULL;
	change->stat = result->node.stat;
	change->on_loaded(change, change->session != NULL ? SYNOD_OK : SYNOD_NO_LEASE, NULL);
}

/* The first read is the user's, so that the member rejects invalid credentials. */
static void
load(struct session_change *change)
{
	struct user_context *user = change->exchange->user;
	const struct synod_read_options options = {.call = {.done = on_node, .context = change}};
	int error = SYNOD_CLOSED;

	if (!user->client.is_disconnected) {
		struct synod *synod = change->is_privileged ? user_context_privileged_synod(user)
		                                            : user_context_synod(user);

		error = synod != NULL ? synod_get(synod, change->path, &options, NULL)
		                      : SYNOD_NO_MEMORY;
	}
	if (error != SYNOD_OK)
		change->on_loaded(change, error, NULL);
}

static void
start_change(struct exchange *exchange,
             void (*on_loaded)(struct session_change *change, int error, const char *reason))
{
	struct session_change *change = check_malloc(sizeof *change);

	*change = (struct session_change){.exchange = exchange, .on_loaded = on_loaded};
	if (session_parse_path(exchange, change->path))
		load(change);
	else
		free(change);
}

/* ---- renew ---- */

static void
finish_renew(struct session_change *change, int error, const char *reason)
{
	struct exchange *exchange = change->exchange;
	struct json_writer writer = {0};

	if (error == SYNOD_OK) {
		sender_add_heartbeat(exchange);
		json_open(&writer, NULL, '[');
		session_write(&writer, change->session, &change->stat);
		json_close(&writer, ']');
		exchange_answer_json(exchange, 200, &writer);
	} else if (error == SYNOD_NO_LEASE) {
		consul_respond_error(exchange, 404, "Session id '%.60s' not found",
		                     consul_path_suffix(exchange));
	} else {
		exchange_fail(exchange, error, reason);
	}
	change_free(change);
}

/* Each renewal restores the whole TTL that the lease was granted with. */
static void
renew(struct session_change *change, uint64_t lease, synod_done *done)
{
	const struct synod_call call = {.done = done, .context = change};
	struct synod *synod = exchange_synod(change->exchange);
	int error = synod != NULL ? lease_renew_call(synod, lease, &call) : SYNOD_CLOSED;

	if (error != SYNOD_OK)
		finish_renew(change, error, NULL);
}

static void
on_renewed(void *context, const struct synod_result *result)
{
	finish_renew(context, result->error, result->message);
}

/* A session without a TTL from release 0.2.0 outlives its lock-delay lease. */
static void
on_second_lease_renewed(void *context, const struct synod_result *result)
{
	struct session_change *change = context;

	if (result->error == SYNOD_OK ||
	    (result->error == SYNOD_NO_LEASE && !session_is_watched(change->session)))
		renew(change, change->stat.owner, on_renewed);
	else
		finish_renew(change, result->error, result->message);
}

static void
on_loaded_for_renew(struct session_change *change, int error, const char *reason)
{
	if (error != SYNOD_OK)
		finish_renew(change, error, reason);
	else if (second_lease_of(change) != 0)
		renew(change, second_lease_of(change), on_second_lease_renewed);
	else
		renew(change, change->stat.owner, on_renewed);
}

void
consul_session_renew(struct exchange *exchange)
{
	start_change(exchange, on_loaded_for_renew);
}

/* ---- destroy ---- */

/* Destroying an unknown or expired session succeeds. */
static void
finish_destroy(struct session_change *change, int error, const char *reason)
{
	if (error == SYNOD_OK || error == SYNOD_NO_LEASE)
		consul_respond_bool(change->exchange, true);
	else
		exchange_fail(change->exchange, error, reason);
	change_free(change);
}

static void
revoke(struct session_change *change, uint64_t lease, synod_done *done)
{
	const struct synod_call call = {.done = done, .context = change};
	struct synod *synod = exchange_synod(change->exchange);
	int error = synod != NULL ? synod_lease_revoke(synod, lease, &call, NULL) : SYNOD_CLOSED;

	if (error != SYNOD_OK)
		finish_destroy(change, error, NULL);
}

static void
on_second_lease_revoked(void *context, const struct synod_result *result)
{
	finish_destroy(context, result->error, result->message);
}

static void
on_reloaded(struct session_change *change, int error, const char *reason)
{
	if (error == SYNOD_OK)
		finish_destroy(
			change, SYNOD_DENIED,
			"the session belongs to another user, and destroying it needs the admin "
			"permission on /");
	else
		finish_destroy(change, error, reason);
}

/* Another user's lease looks like one that has ended.  Its node shows the difference. */
static void
on_revoked(void *context, const struct synod_result *result)
{
	struct session_change *change = context;

	if (result->error == SYNOD_NO_LEASE) {
		change->on_loaded = on_reloaded;
		load(change);
	} else if (result->error == SYNOD_OK && second_lease_of(change) != 0) {
		revoke(change, second_lease_of(change), on_second_lease_revoked);
	} else {
		finish_destroy(change, result->error, result->message);
	}
}

static void
on_loaded_for_destroy(struct session_change *change, int error, const char *reason)
{
	if (error != SYNOD_OK)
		finish_destroy(change, error, reason);
	else
		revoke(change, change->stat.owner, on_revoked);
}

void
consul_session_destroy(struct exchange *exchange)
{
	start_change(exchange, on_loaded_for_destroy);
}
