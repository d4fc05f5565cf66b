/*
 * Checks each response and event that a ZooKeeper client receives.
 *
 * The zxid is the witness: a response must be true at exactly its zxid, zxids never decrease, and
 * no later write of the connection may precede one.  Together these give FIFO order, with reads
 * that see exactly the earlier writes.
 */
#include <inttypes.h>

#include "tests/sim/workload/zookeeper.h"

struct reply {
	struct zk_connection *connection;
	const struct zookeeper *zookeeper;
	const struct zk_request *request;
	uint64_t zxid;
	int error;
};

static void
fail(const struct reply *reply, const char *checker, const char *why)
{
	ZK_FAIL(reply->connection, checker, "xid %d, %s %s, \"%s\" at zxid %" PRIu64 ": %s",
	        reply->request->xid, zk_opcode_name(reply->request->opcode),
	        zk_path(reply->request->node), zk_error_text(reply->error), reply->zxid, why);
}

static bool
exists(const struct reply *reply, unsigned node, uint64_t revision)
{
	return zk_version_exists(zk_model_at(reply->zookeeper, node, revision));
}

/* ---- results ---- */

static bool
is_write(const struct zk_request *request)
{
	return request->write != 0 || request->opcode == ZK_OP_DELETE;
}

static bool
is_forbidden(const struct zk_request *request)
{
	return request->node == ZK_SECRET && !request->has_identity &&
	       (request->opcode == ZK_OP_GET_DATA || request->opcode == ZK_OP_SET_DATA);
}

/* Return the error of the request on the state at REVISION. */
static int
expected_error(const struct reply *reply, uint64_t revision)
{
	const struct zk_request *request = reply->request;
	struct zk_version node = zk_model_at(reply->zookeeper, request->node, revision);

	switch (request->opcode) {
	case ZK_OP_SYNC:
	case ZK_OP_SET_WATCHES:
	case ZK_OP_CLOSE_SESSION: return ZK_OK;
	case ZK_OP_CREATE:
		if (request->node != ZK_ROOT && !exists(reply, ZK_ROOT, revision))
			return ZK_NO_NODE;
		return zk_version_exists(node) ? ZK_NODE_EXISTS : ZK_OK;
	default: break;
	}
	if (!zk_version_exists(node) ||
	    (request->opcode == ZK_OP_MULTI && !exists(reply, request->other, revision)))
		return ZK_NO_NODE;
	if (is_forbidden(request))
		return ZK_NO_AUTH;
	if (is_write(request) && request->version != ZK_ANY_VERSION &&
	    (uint64_t)request->version != node.version)
		return ZK_BAD_VERSION;
	return ZK_OK;
}

/* Return the error of the operation that has failed, or ZK_OK. */
static int
read_multi_error(struct jute_reader *record)
{
	int error = ZK_OK;

	while (error == ZK_OK && jute_read_int(record) == ZK_OP_ERROR && !jute_read_bool(record)) {
		error = jute_read_int(record);
		jute_read_int(record);
	}
	return error;
}

static void
check_stat(const struct reply *reply, struct jute_reader *record)
{
	struct zk_version node = zk_model_at(reply->zookeeper, reply->request->node, reply->zxid);
	struct zk_stat stat;

	jute_read_stat(record, &stat);
	if ((uint64_t)stat.mzxid != node.revision || (uint64_t)stat.czxid != node.created ||
	    (uint64_t)stat.version != node.version || (uint64_t)stat.ephemeral_owner != node.owner)
		fail(reply, "zk_read", "the node had another Stat then");
}

static void
check_children(const struct reply *reply, struct jute_reader *record)
{
	unsigned expected = 0;

	for (unsigned node = ZK_ROOT + 1; node < ZK_NODES; node++)
		expected += exists(reply, node, reply->zxid);
	if (jute_read_count(record) != expected)
		fail(reply, "zk_read", "the node had other children then");
}

static void
check_record(const struct reply *reply, struct jute_reader *record)
{
	const struct zk_request *request = reply->request;

	if (request->opcode == ZK_OP_GET_DATA &&
	    zk_write_of(jute_read_bytes(record)) !=
	            zk_model_at(reply->zookeeper, request->node, reply->zxid).write)
		fail(reply, "zk_read", "the node had other data then");
	if (request->opcode == ZK_OP_GET_DATA || request->opcode == ZK_OP_EXISTS ||
	    request->opcode == ZK_OP_SET_DATA)
		check_stat(reply, record);
	else if (request->opcode == ZK_OP_GET_CHILDREN)
		check_children(reply, record);
}

static void
check_effect(const struct reply *reply)
{
	const struct zk_request *request = reply->request;
	struct zk_version node = zk_model_at(reply->zookeeper, request->node, reply->zxid);

	if (node.revision != reply->zxid || node.write != request->write)
		fail(reply, "zk_write", "the acknowledged write is not in the log at its zxid");
	else if (reply->zxid == reply->connection->view.zxid)
		fail(reply, "zk_fifo", "an earlier response already reflected this write");
}

/* A full or damaged disk. */
static bool
is_refusal(int error)
{
	return error == ZK_SYSTEM_ERROR || error == ZK_QUOTA_EXCEEDED;
}

static void
check_result(const struct reply *reply, struct jute_reader *record)
{
	const struct zk_request *request = reply->request;
	bool has_effect = is_write(request) && reply->error == ZK_OK;

	if (request->write != 0 && !has_effect) {
		struct zk_write *write = &reply->zookeeper->writes[request->write];

		write->has_failed = true;
		if (write->revision != 0)
			fail(reply, "zk_write", "the write that failed has an effect");
	}
	if (is_refusal(reply->error))
		return;
	if (is_forbidden(request) && reply->error == ZK_OK)
		fail(reply, "zk_acl", "the connection lacks the identity that the ACL requires");
	if (has_effect)
		check_effect(reply);
	if (reply->error != expected_error(reply, reply->zxid - has_effect))
		fail(reply, "zk_read", "the state at that zxid gives another result");
	if (reply->error == ZK_OK)
		check_record(reply, record);
}

static void
check_order(const struct reply *reply)
{
	const struct zk_connection *connection = reply->connection;

	if (reply->zxid < connection->view.zxid || reply->zxid > reply->zookeeper->revision)
		fail(reply, "zk_zxid", "the zxid has decreased, or does not exist yet");
	if (reply->zxid < connection->synced && !is_refusal(reply->error))
		fail(reply, "zk_sync", "it misses a write that was applied before the last sync");
	for (int32_t later = connection->answered; later < connection->sent; later++) {
		uint32_t number = connection->requests[later % ZK_REQUESTS_MAX].write;
		uint64_t revision = number != 0 ? reply->zookeeper->writes[number].revision : 0;

		if (revision != 0 && revision <= reply->zxid)
			fail(reply, "zk_fifo", "it reflects a later write of its connection");
	}
}

/* ---- watches ---- */

/* As in ZooKeeper, a restored watch on a missing node misses a node that came and went. */
static void
forgive_transient_nodes(const struct reply *reply)
{
	for (unsigned node = 0; node < ZK_NODES; node++) {
		struct zk_watch *watch = &reply->connection->view.data[node];

		if (watch->is_set && watch->awaits_creation && !exists(reply, node, reply->zxid))
			watch->since = reply->zxid;
	}
}

static void
check_events_came(const struct reply *reply)
{
	const struct zk_view *view = &reply->connection->view;

	for (unsigned node = 0; node < ZK_NODES; node++) {
		const struct zk_version *change =
			view->data[node].is_set
				? zk_model_after(reply->zookeeper, node, view->data[node].since)
				: NULL;

		if (change != NULL && change->revision <= reply->zxid)
			ZK_FAIL(reply->connection, "zk_watch",
			        "xid %d at zxid %" PRIu64 " precedes the event for %s of %" PRIu64,
			        reply->request->xid, reply->zxid, zk_path(node), change->revision);
	}
	if (view->children.is_set &&
	    zk_model_children_change(reply->zookeeper, view->children.since) <= reply->zxid)
		fail(reply, "zk_watch", "it precedes the event for a change of the children");
}

static void
set_watch(const struct reply *reply)
{
	const struct zk_request *request = reply->request;
	struct zk_view *view = &reply->connection->view;
	bool is_missing = request->opcode == ZK_OP_EXISTS && reply->error == ZK_NO_NODE;

	if (!request->sets_watch || (reply->error != ZK_OK && !is_missing))
		return;
	*(request->opcode == ZK_OP_GET_CHILDREN ? &view->children : &view->data[request->node]) =
		(struct zk_watch){
			.is_set = true, .awaits_creation = is_missing, .since = reply->zxid};
}

static bool
is_data_event_due(const struct zookeeper *zookeeper, unsigned node, const struct zk_watch *watch,
                  int type)
{
	static const int types[] = {[CHANGE_CREATED] = ZK_NODE_CREATED,
	                            [CHANGE_MODIFIED] = ZK_NODE_DATA_CHANGED,
	                            [CHANGE_DELETED] = ZK_NODE_DELETED};
	const struct zk_version *change = zk_model_after(zookeeper, node, watch->since);

	if (change == NULL)
		return false;
	/* A restored watch reports the sum of the changes that its client has missed. */
	if (watch->is_restored && !watch->awaits_creation)
		return type != ZK_NODE_CREATED;
	return type == types[change->kind];
}

void
check_zookeeper_event(struct zk_connection *connection, int type, struct slice path)
{
	const struct zookeeper *zookeeper = connection->client->zookeeper;
	bool is_children = type == ZK_NODE_CHILDREN_CHANGED;
	unsigned node = zk_node_of(path);
	struct zk_watch *watch;

	if (node == ZK_NODES || (is_children && node != ZK_ROOT)) {
		ZK_FAIL(connection, "zk_watch", "event %d is for a path without watches", type);
		return;
	}
	watch = is_children ? &connection->view.children : &connection->view.data[node];
	if (!watch->is_set)
		ZK_FAIL(connection, "zk_watch", "event %d for %s comes twice, or before its watch",
		        type, zk_path(node));
	else if (is_children ? zk_model_children_change(zookeeper, watch->since) == UINT64_MAX
	                     : !is_data_event_due(zookeeper, node, watch, type))
		ZK_FAIL(connection, "zk_watch", "no change after %" PRIu64 " gives event %d for %s",
		        watch->since, type, zk_path(node));
	zookeeper->world->statistics.zk_events++;
	zookeeper->world->statistics.zk_restored_events += watch->is_restored;
	*watch = (struct zk_watch){0};
}

void
check_zookeeper_response(struct zk_connection *connection, int32_t xid, uint64_t zxid, int error,
                         struct jute_reader *record)
{
	const struct zk_request *request =
		&connection->requests[connection->answered % ZK_REQUESTS_MAX];
	struct reply reply = {connection, connection->client->zookeeper, request, zxid, error};
	struct statistics *statistics = &reply.zookeeper->world->statistics;

	if (connection->answered == connection->sent || xid != request->xid) {
		ZK_FAIL(connection, "zk_fifo", "the response to xid %d comes out of order", xid);
		return;
	}
	connection->answered++;
	if (request->opcode == ZK_OP_MULTI && error == ZK_OK)
		reply.error = read_multi_error(record);
	statistics->zk_responses++;
	statistics->zk_denials += reply.error == ZK_NO_AUTH;
	check_order(&reply);
	check_result(&reply, record);
	if (request->opcode == ZK_OP_SET_WATCHES)
		forgive_transient_nodes(&reply);
	/* Closing a session drops its watches before it deletes its nodes. */
	if (request->opcode != ZK_OP_CLOSE_SESSION)
		check_events_came(&reply);
	set_watch(&reply);
	connection->view.zxid = zxid;
	if (request->opcode == ZK_OP_SYNC && reply.error == ZK_OK)
		connection->synced = request->applied;
}
