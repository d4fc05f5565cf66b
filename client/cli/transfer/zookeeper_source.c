/* Reads batches of nodes from ZooKeeper, and reconnects when the connection is lost. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/zookeeper_import.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "shared/protocol/acl.h"

#define RECONNECT_PAUSE_MS 250

/* One round of requests.  Returns false if the connection was lost. */
typedef bool round_function(struct zk_import *import, void *items, size_t count);

/* ---- the connection ---- */

static bool
add_watch(struct zk_import *import)
{
	struct zk_response response;

	zk_client_send(import->client, ZK_OP_ADD_WATCH, import->root);
	if (!zk_client_receive(import->client, &response))
		return false;
	if (response.error == ZK_OK)
		return true;
	cli_warn(import->source, "cannot watch the tree (%s): following it with repeated passes",
	         zk_error_text(response.error));
	import->lacks_watches = true;
	zk_client_fail(import->client, "reconnecting without a watch");
	return false;
}

static bool
reconnect(struct zk_import *import)
{
	if (!zk_client_connect(import->client))
		return false;
	import->needs_pass = true;
	return !import->follows || import->lacks_watches || add_watch(import);
}

/* Repeat ROUND until it completes.  Only --follow, once it has begun, outlasts the timeout. */
static int
run_round(struct zk_import *import, round_function *round, void *items, size_t count)
{
	uint64_t deadline_ns = 0;

	while (!(zk_client_is_connected(import->client) || reconnect(import)) ||
	       !round(import, items, count)) {
		bool persists =
			import->follows && import->pass > 0 && !zk_follow_is_stopping(import);

		if (!persists && zk_client_was_refused(import->client))
			return cli_refuse(
				"ZooKeeper", SYNOD_WRONG_LOGIN, zk_client_why(import->client),
				"check --source-sasl, or --source-gssapi and `klist`; the "
				"same command resumes the import");
		if (deadline_ns == 0 && !import->cli->quiet)
			cli_warn("ZooKeeper", "%s: still trying", zk_client_why(import->client));
		if (deadline_ns == 0 || persists)
			deadline_ns = cli_deadline_ns(import->cli);
		else if (monotonic_ns() >= deadline_ns)
			return cli_refuse("ZooKeeper", SYNOD_IO, zk_client_why(import->client),
			                  "check the address and the TLS options; the same command "
			                  "resumes the import");
		monotonic_sleep_ms(RECONNECT_PAUSE_MS);
	}
	return 0;
}

static bool
is_well_formed(struct zk_import *import, const struct zk_response *response)
{
	if (response->record.failed)
		zk_client_fail(import->client, "a response is malformed");
	return !response->record.failed;
}

/* Errors that say nothing about the node are handled like a lost connection. */
static bool
receive(struct zk_import *import, struct zk_response *response)
{
	if (!zk_client_receive(import->client, response))
		return false;
	switch (response->error) {
	case ZK_SASL_REQUIRED:
		zk_client_fail(import->client,
		               "the server requires another kind of authentication: for SASL, give "
		               "--source-sasl or --source-gssapi");
		return false;
	case ZK_CONNECTION_LOSS:
	case ZK_SESSION_EXPIRED:
	case ZK_SESSION_MOVED:
	case ZK_THROTTLED:
		zk_client_fail(import->client, zk_error_text(response->error));
		return false;
	default: return true;
	}
}

/* ---- sync ---- */

static bool
sync_round(struct zk_import *import, void *exists, size_t count)
{
	struct zk_response response;

	(void)count;
	zk_client_send(import->client, ZK_OP_SYNC, "/");
	zk_client_send(import->client, ZK_OP_EXISTS, import->root);
	for (unsigned i = 0; i < 2; i++)
		if (!receive(import, &response))
			return false;
	*(bool *)exists = response.error != ZK_NO_NODE;
	return true;
}

int
zk_source_sync(struct zk_import *import, bool *exists)
{
	return run_round(import, sync_round, exists, 1);
}

/* ---- data and ACLs ---- */

static void
take_data(struct zk_visit *visit, struct jute_reader *record)
{
	struct slice data = jute_read_bytes(record);

	jute_read_stat(record, &visit->source_stat);
	zk_node_set_data(&visit->source, visit->task.path, data);
	if (data.bytes == NULL)
		return;
	visit->data = must(malloc(data.size + 1));
	visit->size = data.size;
	memcpy(visit->data, data.bytes, data.size);
}

static void
take_acl(struct zk_visit *visit, struct jute_reader *record)
{
	uint32_t count = jute_read_count(record);
	struct zk_stat stat;

	if (count == 0 || count > ACL_ENTRIES_MAX)
		visit->problem = "its ACL is empty or has too many entries";
	for (uint32_t i = 0; i < count && !record->failed; i++) {
		struct zk_acl entry;

		jute_read_acl(record, &entry);
		if (visit->problem == NULL)
			visit->problem = zk_acl_problem(&entry);
		if (i <= ACL_ENTRIES_MAX)
			zk_node_add_acl(&visit->source, &entry);
	}
	jute_read_stat(record, &stat);
	/* Data must never be paired with an ACL that it did not have. */
	visit->is_torn = stat.czxid != visit->source_stat.czxid ||
	                 stat.aversion != visit->source_stat.aversion;
	zk_node_finish(&visit->source);
}

static bool
receive_node(struct zk_import *import, struct zk_visit *visit)
{
	struct zk_response response;

	zk_node_fini(&visit->source);
	free(visit->data);
	visit->data = NULL;
	visit->size = 0;
	visit->problem = NULL;
	visit->is_torn = false;
	visit->source_stat = (struct zk_stat){0};
	if (!receive(import, &response))
		return false;
	visit->source.error = response.error;
	if (response.error == ZK_OK)
		take_data(visit, &response.record);
	if (!is_well_formed(import, &response) || !receive(import, &response))
		return false;
	if (visit->source.error == ZK_OK)
		visit->source.error = response.error;
	if (visit->source.error == ZK_OK)
		take_acl(visit, &response.record);
	return is_well_formed(import, &response);
}

/* A node that cannot be read is no failure if its stat shows that it is ephemeral. */
static bool
stat_unreadable(struct zk_import *import, struct zk_visit *visits, size_t count)
{
	struct zk_response response;

	for (size_t i = 0; i < count; i++)
		if (visits[i].source.error == ZK_NO_AUTH)
			zk_client_send(import->client, ZK_OP_EXISTS, visits[i].task.path);
	for (size_t i = 0; i < count; i++) {
		if (visits[i].source.error != ZK_NO_AUTH)
			continue;
		if (!receive(import, &response))
			return false;
		if (response.error == ZK_OK)
			jute_read_stat(&response.record, &visits[i].source_stat);
		else if (response.error == ZK_NO_NODE)
			visits[i].source.error = ZK_NO_NODE;
		if (!is_well_formed(import, &response))
			return false;
	}
	return true;
}

static bool
read_round(struct zk_import *import, void *items, size_t count)
{
	struct zk_visit *visits = items;

	for (size_t i = 0; i < count; i++) {
		if (visits[i].task.kind == ZK_VISIT_REMOVE)
			continue;
		zk_client_send(import->client, ZK_OP_GET_DATA, visits[i].task.path);
		zk_client_send(import->client, ZK_OP_GET_ACL, visits[i].task.path);
	}
	for (size_t i = 0; i < count; i++) {
		if (visits[i].task.kind == ZK_VISIT_REMOVE)
			visits[i].source.error = ZK_NO_NODE;
		else if (!receive_node(import, &visits[i]))
			return false;
	}
	return stat_unreadable(import, visits, count);
}

int
zk_source_read(struct zk_import *import, struct zk_visit *visits, size_t count)
{
	return run_round(import, read_round, visits, count);
}

/* ---- children ---- */

static void
take_children(struct zk_visit *visit, struct jute_reader *record)
{
	uint32_t count = jute_read_count(record);

	for (uint32_t i = 0; i < count && !record->failed; i++)
		zk_names_add(&visit->source.children, jute_read_bytes(record));
	zk_names_sort(&visit->source.children);
}

static bool
list_round(struct zk_import *import, void *items, size_t count)
{
	struct zk_visit *visits = items;
	struct zk_response response;

	for (size_t i = 0; i < count; i++)
		if (visits[i].lists_source)
			zk_client_send(import->client, ZK_OP_GET_CHILDREN, visits[i].task.path);
	for (size_t i = 0; i < count; i++) {
		if (!visits[i].lists_source)
			continue;
		if (!receive(import, &response))
			return false;
		zk_names_fini(&visits[i].source.children);
		if (response.error == ZK_OK)
			take_children(&visits[i], &response.record);
		else /* it was deleted, or its ACL has changed */
			visits[i].is_torn = true;
		if (!is_well_formed(import, &response))
			return false;
	}
	return true;
}

int
zk_source_list(struct zk_import *import, struct zk_visit *visits, size_t count)
{
	return run_round(import, list_round, visits, count);
}
