/*
 * /v1/session/info, /v1/session/list and /v1/session/node.
 *
 * A user who may read SESSIONS_PATH sees all sessions.  For any other the gateway reads them
 * itself, and shows those that the user has created, unless an ACL protects them.  As in Consul,
 * the index is that of the last creation or end of any session.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/consul/blocking_query.h"
#include "server/gateway/consul/session/session.h"
#include "server/gateway/http/worker_pool.h"
#include "shared/base/check.h"
#include "shared/protocol/access.h"

struct query {
	struct exchange *exchange;
	exchange_handler *handler;
	char path[SESSION_PATH_SIZE]; /* of the only session; "": list them */
	const char *node;             /* only the sessions of this node; NULL: all */
	char user[ACCESS_NAME_MAX + 1];
	bool is_privileged;
	uint64_t index, revision;
};

static void
fail(struct query *query, int error, const char *reason)
{
	exchange_fail(query->exchange, error, reason);
	free(query);
}

static bool
has_failed(const struct synod_result *result)
{
	return result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND;
}

/* Return the handle for a read after the first, and its options.  After an error, return NULL. */
static struct synod *
prepare_read(struct query *query, bool is_privileged, synod_done *done,
             struct synod_read_options *options)
{
	struct user_context *user = query->exchange->user;
	struct synod *synod = NULL;

	*options = (struct synod_read_options){.call = {.done = done, .context = query},
	                                       .consistency = SYNOD_AT_LEAST,
	                                       .at_least = query->revision};
	if (!user->client.is_disconnected)
		synod = is_privileged ? user_context_privileged_synod(user)
		                      : user_context_synod(user);
	if (synod == NULL)
		fail(query, SYNOD_CLOSED, NULL);
	return synod;
}

static void
write_if_selected(struct json_writer *writer, const struct query *query,
                  const struct synod_node *node)
{
	cJSON *session = session_from_node(node);
	const char *user = cJSON_GetStringValue(cJSON_GetObjectItem(session, SESSION_USER));
	bool is_own = user != NULL && strcmp(user, query->user) == 0 &&
	              (node->stat.acl_summary & SYNOD_ACL_READ) == 0;

	if (session != NULL && (!query->is_privileged || is_own) &&
	    (query->node == NULL ||
	     strcasecmp(consul_json_string(session, "Node"), query->node) == 0))
		session_write(writer, session, &node->stat);
	cJSON_Delete(session);
}

/* PARENT is a result for SESSIONS_PATH.  If the user may not see it, the earlier index remains. */
static void
update_index(struct query *query, const struct synod_result *parent)
{
	if (parent->error == SYNOD_OK && parent->node.stat.children_modified > query->index)
		query->index = parent->node.stat.children_modified;
}

static void read_sessions(struct query *query);

static void
respond(struct query *query, const struct synod_result *result)
{
	struct json_writer writer = {0};
	struct synod_node node = result->node;

	node.path = query->path;
	json_open(&writer, NULL, '[');
	if (query->path[0] != '\0' && result->error == SYNOD_OK)
		write_if_selected(&writer, query, &node);
	for (size_t i = 0; i < result->child_count; i++)
		write_if_selected(&writer, query, &result->children[i]);
	json_close(&writer, ']');
	consul_respond(query->exchange, query->index, &writer);
	free(query);
}

static void
on_sessions(void *context, const struct synod_result *result)
{
	struct query *query = context;

	if (result->error == SYNOD_DENIED && !query->is_privileged) {
		query->is_privileged = true;
		read_sessions(query);
	} else if (has_failed(result)) {
		fail(query, result->error, result->message);
	} else if (worker_is_needed(query->exchange, result->child_count)) {
		worker_submit(query->exchange, query->handler);
		free(query);
	} else {
		if (query->path[0] == '\0')
			update_index(query, result);
		respond(query, result);
	}
}

/* The results are those of the session and of its parent. */
static void
on_session_and_index(void *context, const struct synod_result *result)
{
	struct query *query = context;

	if (result->error != SYNOD_OK) {
		fail(query, result->error, result->message);
	} else {
		update_index(query, &result->results[1]);
		on_sessions(query, &result->results[0]);
	}
}

static void
read_sessions(struct query *query)
{
	struct synod_read_options options;
	struct synod *synod = prepare_read(query, query->is_privileged, on_sessions, &options);
	int error;

	if (synod == NULL)
		return;
	if (query->path[0] != '\0') {
		const struct synod_operation reads[] = {
			{.op = SYNOD_OP_GET, .path = query->path},
			{.op = SYNOD_OP_STAT, .path = SESSIONS_PATH}};
		const struct synod_transaction both = {.then_operations = reads, .then_count = 2};

		options.call.done = on_session_and_index;
		error = synod_read_txn(synod, &both, &options, NULL);
	} else {
		options.with_stat = options.with_data = true;
		options.limit = worker_read_limit(query->exchange, 0);
		error = synod_list(synod, SESSIONS_PATH, &options, NULL);
	}
	if (error != SYNOD_OK)
		fail(query, error, NULL);
}

/* This index decides whether to wait.  The response has the one that is read with the sessions. */
static void
on_index(void *context, const struct synod_result *result)
{
	struct query *query = context;

	if (has_failed(result)) {
		fail(query, result->error, result->message);
		return;
	}
	query->revision = result->revision;
	query->index = 1;
	update_index(query, result);
	if (blocking_query_wait(query->exchange, query->index, query->revision))
		free(query);
	else
		read_sessions(query);
}

static void
on_user(void *context, const struct synod_result *result)
{
	struct query *query = context;
	struct synod_read_options options;
	struct synod *synod;
	int error;

	if (result->error != SYNOD_OK) {
		fail(query, result->error, result->message);
		return;
	}
	snprintf(query->user, sizeof query->user, "%s", session_user_of(result));
	query->revision = result->revision;
	synod = prepare_read(query, true, on_index, &options);
	error = synod != NULL ? synod_stat(synod, SESSIONS_PATH, &options, NULL) : SYNOD_OK;
	if (error != SYNOD_OK)
		fail(query, error, NULL);
}

static void
start(const struct query *wanted)
{
	struct query *query = check_malloc(sizeof *query);
	struct synod_read_options options = consul_read_options(wanted->exchange, on_user, query);
	int error;

	*query = *wanted;
	error = session_ask_user(query->exchange, &options);
	if (error != SYNOD_OK)
		fail(query, error, NULL);
}

/* An unknown ID yields an empty list. */
void
consul_session_info(struct exchange *exchange)
{
	struct query query = {.exchange = exchange, .handler = consul_session_info};

	if (session_parse_path(exchange, query.path))
		start(&query);
}

void
consul_session_list(struct exchange *exchange)
{
	start(&(struct query){.exchange = exchange, .handler = consul_session_list});
}

void
consul_session_node(struct exchange *exchange)
{
	const char *node = consul_path_suffix(exchange);

	if (node[0] == '\0')
		consul_respond_error(exchange, 400, "Missing node name");
	else
		start(&(struct query){
			.exchange = exchange, .handler = consul_session_node, .node = node});
}

/* ---- blocking queries ---- */

/* The watch is the gateway's, since the user may have no permission on SESSIONS_PATH. */
bool
sessions_watch(struct exchange *exchange, struct watch_spec *spec)
{
	(void)exchange;
	spec->path[0] = check_strdup(SESSIONS_PATH);
	spec->scope[0] = SYNOD_WATCH_CHILDREN;
	spec->is_privileged = true;
	return true;
}

bool
session_watch(struct exchange *exchange, struct watch_spec *spec)
{
	spec->path[0] = check_malloc(SESSION_PATH_SIZE);
	session_path(consul_session_lease(consul_path_suffix(exchange)), spec->path[0]);
	spec->scope[0] = SYNOD_WATCH_NODE;
	spec->is_privileged = true;
	return true;
}
