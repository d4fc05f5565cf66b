/*
 * Writes a journal of directed commands to standard output, in the format of commands.c.
 *
 *     scenarios LEVEL...
 *
 * It raises the ensemble to each LEVEL in turn, and plays every scenario there on the state that
 * the previous level has left.  A scenario has other results before and after the rules it names.
 */
#include <stdio.h>
#include <stdlib.h>

#include "server/namespace/level.h"
#include "shared/protocol/access.h"
#include "shared/protocol/acl.h"
#include "shared/protocol/client_info.h"
#include "shared/protocol/ensemble_settings.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/kv_message.h"
#include "shared/protocol/quota.h"

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

#define BATCH_SIZE      50
#define TEXT_SIZE       256

#define OPERATION(name, at, ...)                                                                   \
	(&(struct operation){.op = OP_##name, .path = slice_of(at), __VA_ARGS__})
#define SEND(client, ...) send_operation(client, OPERATION(__VA_ARGS__))
#define VALUE(text)       .data = slice_of(text)

struct client {
	uint64_t session, seq;
	struct slice identities, login;
	uint8_t space;
};

static const struct command_ballot ballot = {1, 1, 1};
static unsigned level;
static uint64_t slot, uptime_ms, started_ms = 1000000;
static struct client admin;

/* ---- commands ---- */

/* Return the slot, which is also the revision of a write and the id of a new session or lease. */
static uint64_t
propose(struct command command)
{
	struct buffer value = BUFFER_EMPTY;
	uint32_t size;

	command.uptime_ms = ++uptime_ms;
	command.wall_ms = started_ms + uptime_ms;
	command_encode(&value, &command);
	size = (uint32_t)value.size;
	fwrite(&size, sizeof size, 1, stdout);
	fwrite(value.bytes, 1, value.size, stdout);
	buffer_fini(&value);
	return ++slot;
}

static void
collect_after(uint64_t delay_ms)
{
	uptime_ms += delay_ms;
	propose((struct command){.type = COMMAND_COLLECT});
}

static void
expire(uint64_t owner)
{
	propose((struct command){
		.type = COMMAND_EXPIRE, .session = owner, .generation = 1, .ballot = ballot});
}

/* This frees BODY. */
static uint64_t
send_body(struct client *client, uint8_t op, struct buffer *body)
{
	struct command command = {.type = COMMAND_CLIENT, .op = op, .body = buffer_slice(body)};

	if (op != OP_SESSION_OPEN) {
		command.session = client->session;
		command.acknowledged = client->seq;
		command.seq = ++client->seq;
		command.space = client->space;
		command.identities = client->identities;
		command.login = client->login;
	}
	propose(command);
	buffer_fini(body);
	return slot;
}

static uint64_t
send_operation(struct client *client, const struct operation *operation)
{
	struct buffer body = BUFFER_EMPTY;

	if (op_row(operation->op)->word != NULL)
		operation_encode(&body, operation, NULL);
	else
		request_body_encode(&body, operation);
	return send_body(client, operation->op, &body);
}

static void
send_transaction(struct client *client, const struct operation *operations, uint32_t count)
{
	struct buffer body = BUFFER_EMPTY;

	pack_array(&body, 3);
	pack_array(&body, 0);
	pack_array(&body, count);
	for (uint32_t i = 0; i < count; i++) {
		pack_array(&body, 2);
		pack_u64(&body, operations[i].op);
		operation_encode(&body, &operations[i], NULL);
	}
	pack_array(&body, 0);
	send_body(client, OP_TXN, &body);
}

static void
send_key(struct client *client, enum kv_verb verb, const char *key, uint64_t lease)
{
	const struct kv_operation operation = {
		.verb = verb, .key = slice_of(key), .value = slice_of("v"), .session = lease};
	struct buffer packed = BUFFER_EMPTY;

	kv_request_encode(&packed, &(struct kv_request){.count = 1}, &operation);
	SEND(client, KV_WRITE, "/", .key = buffer_slice(&packed));
	buffer_fini(&packed);
}

static struct client
open_session(const char *login)
{
	const uint64_t secret[4] = {slot};
	struct client client = {0};

	client.session = SEND(&client, SESSION_OPEN, "", .timeout_ms = 10000,
	                      .secret = {(const uint8_t *)secret, sizeof secret},
	                      .user = slice_of(level > 0 ? login : ""));
	return client;
}

static uint64_t
grant_lease(struct client *client)
{
	return SEND(client, LEASE_GRANT, "", .ttl_ms = 10000);
}

static uint64_t
open_consul_session(struct client *client, const char *terms)
{
	uint64_t lease = grant_lease(client);
	struct kv_text path;

	kv_session_node(lease, &path);
	SEND(client, CREATE, path.bytes, VALUE(terms), .flags = OP_PARENTS, .kind = NODE_LEASED,
	     .lease = lease);
	return lease;
}

static uint64_t
put(const char *path, const char *text)
{
	return SEND(&admin, PUT, path, VALUE(text), .flags = OP_PARENTS);
}

static void
delete_tree(const char *path)
{
	SEND(&admin, DELETE, path, .flags = OP_RECURSIVE);
}

/* Repeat MODEL for COUNT children of its path. */
static void
send_for_children(const struct operation *model, unsigned count)
{
	struct operation operations[BATCH_SIZE];
	char paths[BATCH_SIZE][TEXT_SIZE];

	for (unsigned first = 0; first < count; first += BATCH_SIZE) {
		for (unsigned i = 0; i < BATCH_SIZE; i++) {
			snprintf(paths[i], sizeof paths[i], "%s/%u", model->path.bytes, first + i);
			operations[i] = *model;
			operations[i].path = slice_of(paths[i]);
		}
		send_transaction(&admin, operations, BATCH_SIZE);
	}
}

/* Return a path of SIZE bytes, with components of 200.  It is valid until the next call. */
static const char *
long_path(size_t size)
{
	static char path[PATH_SIZE_MAX + 1];

	for (size_t i = 0; i < size; i++)
		path[i] = i % 200 == 0 && i + 1 < size ? '/' : 'x';
	path[size] = '\0';
	return path;
}

/* ---- nodes ---- */

/* SEQUENCE_SKIPS_TAKEN, SEQUENCE_MINIMUM, ROOT_COUNTS_FROM_ZERO */
static void
play_sequences(void)
{
	SEND(&admin, CREATE, "/item-", .flags = OP_SEQUENTIAL);
	put("/queue/item-0000000001", "");
	SEND(&admin, CREATE, "/queue/item-", .flags = OP_SEQUENTIAL);
	SEND(&admin, PUT, "/queue", .sequence_min = 100);
	SEND(&admin, CREATE, "/queue/item-", .flags = OP_SEQUENTIAL);
}

/* SMALL_COLLECTIONS, SUBTREE_TOMBSTONES */
static void
play_bulk(void)
{
	send_for_children(
		OPERATION(PUT, "/due", .flags = OP_PARENTS, .kind = NODE_TTL, .ttl_ms = 1000), 300);
	collect_after(2000);
	collect_after(0);
	send_for_children(OPERATION(PUT, "/tree", .flags = OP_PARENTS), 550);
	delete_tree("/tree");
	collect_after(0);
	collect_after(0);
}

/* METERED_WRITES: from then on, large values count towards a tombstone. */
static void
play_large_values(void)
{
	static const uint8_t zeros[16400];

	send_for_children(OPERATION(PUT, "/large", .flags = OP_PARENTS), 400);
	send_for_children(OPERATION(PUT, "/large/0", .data = {zeros, sizeof zeros}), 50);
	delete_tree("/large");
	collect_after(0);
}

/* EXTENDED_REQUESTS, DETAILED_REFUSALS, TXN_REFUSES_AS_OF, LOCAL_ERROR_TEXTS */
static void
play_requests(void)
{
	put(long_path(SHORT_PATH_SIZE_MAX + 10), "");
	SEND(&admin, ACQUIRE, long_path(SHORT_PATH_SIZE_MAX - 2), .flags = OP_TRY);
	SEND(&admin, CREATE, "/queue/ephemeral", .kind = NODE_EPHEMERAL);
	SEND(&admin, CREATE, "/queue/ephemeral/child", VALUE(""));
	send_transaction(&admin, OPERATION(ACQUIRE, "/queue", VALUE("")), 1);
	send_transaction(&admin, OPERATION(LIST, "/queue", .as_of = put("/queue", "")), 1);
}

/* CLIENT_RECORDS */
static void
play_client_records(void)
{
	const struct client_info info = {.name = slice_of("app"), .address = slice_of("192.0.2.1")};
	struct buffer packed = BUFFER_EMPTY;

	client_info_encode(&packed, &info);
	SEND(&admin, LEASE_GRANT, "", .ttl_ms = 10000, .client = buffer_slice(&packed));
	buffer_fini(&packed);
}

/* SAFETY_WRITES, ATOMIC_HOST_DRAINS */
static void
play_low_space(void)
{
	admin.space = COMMAND_SPACE_LOW;
	put("/queue/more", "data");
	delete_tree("/queue/item-0000000001");
	put("/services/@nodes/full", "{\"state\":\"draining\",\"consul\":{\"node\":\"full\"}}");
	admin.space = COMMAND_SPACE_AMPLE;
}

/* ---- locks ---- */

/* LEASE_CONTENDERS, AUTOMATIC_LIFETIMES, UNUSED_LOCKS_YIELD */
static void
play_locks(void)
{
	uint64_t lease = grant_lease(&admin);

	SEND(&admin, ACQUIRE, "/leased", .lease = lease);
	expire(lease);
	SEND(&admin, ACQUIRE, "/outer/inner", VALUE(""));
	SEND(&admin, RELEASE, "/outer/inner", .token = 0);
	SEND(&admin, ACQUIRE, "/outer", VALUE(""));
	SEND(&admin, RELEASE, "/outer", .token = 0);
	put("/plain", "content");
	SEND(&admin, ACQUIRE, "/plain", VALUE(""));
	SEND(&admin, RELEASE, "/plain", .token = 0);
	SEND(&admin, ACQUIRE, "/written", VALUE(""));
	put("/written", "content");
	SEND(&admin, RELEASE, "/written", .token = 0);
	collect_after(CONTAINER_LINGER_MS);
}

/* DELAY_AFTER_ANY_LOSS, DELAY_AT_EVERY_PATH */
static void
play_lock_delays(void)
{
	const char *paths[] = {"/delayed", "/odd/" KV_LOCK_NODE, KV_METADATA_PATH "/inner"};
	struct client holder = open_session("");

	for (size_t i = 0; i < COUNT_OF(paths); i++) {
		SEND(&holder, ACQUIRE, paths[i], .delay_ms = 5000);
		delete_tree(paths[i]);
		SEND(&admin, ACQUIRE, paths[i], .flags = OP_TRY);
	}
	SEND(&holder, ACQUIRE, "/revoked", .delay_ms = 5000);
	SEND(&admin, REVOKE, "", .owner = holder.session, .is_session = true);
	SEND(&admin, ACQUIRE, "/revoked", .flags = OP_TRY);
	collect_after(6000);
}

/* ---- Consul's keys ---- */

/* REPLICATED_KV: the gateway of 0.2.0 wrote the metadata with native operations. */
static void
play_key_metadata(void)
{
	uint64_t lease = open_consul_session(&admin, "{\"Behavior\":\"delete\",\"LockDelay\":0}");

	put("/flagged", "v");
	put(KV_METADATA_PATH "/flagged/" KV_FLAGS, "7");
	delete_tree("/flagged");
	put("/held", "v");
	SEND(&admin, CREATE, KV_METADATA_PATH "/held/" KV_LOCK_NODE "/",
	     .flags = OP_PARENTS | OP_SEQUENTIAL, .kind = NODE_LEASED, .lease = lease);
	expire(lease);
}

/* ONE_HOLDER_PER_PATH, KV_HELD_KEYS_PERSIST, KV_LONG_KEYS */
static void
play_keys(void)
{
	uint64_t lease = open_consul_session(&admin, "{\"Behavior\":\"release\",\"LockDelay\":0}");

	send_key(&admin, KV_LOCK, "consul-first", lease);
	SEND(&admin, ACQUIRE, "/consul-first", .flags = OP_TRY);
	SEND(&admin, PUT, "/consul-first", VALUE("v"), .kind = NODE_TTL, .ttl_ms = 1000);
	send_key(&admin, KV_UNLOCK, "consul-first", lease);
	SEND(&admin, ACQUIRE, "/native-first", VALUE(""));
	send_key(&admin, KV_LOCK, "native-first", lease);
	SEND(&admin, PUT, "/expiring", VALUE("v"), .kind = NODE_TTL, .ttl_ms = 1000);
	send_key(&admin, KV_LOCK, "expiring", lease);
	collect_after(2000);
	send_key(&admin, KV_SET, long_path(SHORT_PATH_SIZE_MAX + 20) + 1, 0);
	send_key(&admin, KV_SET, long_path(PATH_SIZE_MAX) + 1, 0);
	expire(lease);
}

/* ---- discovery ---- */

/* MASS_EXPIRY_EVENTS, SERVICE_OUTAGES: two waves of expiries, and then one instance remains. */
static void
play_outage(const char *service, uint8_t kind, uint64_t brake_percent)
{
	struct client owners[] = {open_session(""), open_session(""), open_session("")};
	char path[TEXT_SIZE], record[TEXT_SIZE];

	SEND(&admin, PUT, service, .flags = OP_PARENTS, .kind = kind,
	     .brake_percent = brake_percent);
	for (unsigned i = 0; i < 7; i++) {
		snprintf(path, sizeof path, "%s/%u", service, i);
		snprintf(record, sizeof record, "{\"address\":\"192.0.2.%u\",\"port\":80}", i);
		SEND(&owners[i < 4 ? 0 : 1 + (i == 6)], PUT, path, VALUE(record),
		     .kind = NODE_EPHEMERAL);
	}
	for (size_t i = 0; i < COUNT_OF(owners); i++) {
		expire(owners[i].session);
		collect_after(SUSPECT_MAX_MS);
	}
	put(path, record);
	collect_after(0);
	collect_after(BRAKE_MS);
}

static void
play_outages(void)
{
	play_outage("/services/default", NODE_SERVICE, 0);
	play_outage("/services/explicit", NODE_SERVICE, BRAKE_PERCENT);
	play_outage("/services/plain", NODE_PERSISTENT, 0);
}

/* CURATOR_DRAINS */
static void
play_curator(void)
{
	static const char path[] = "/services/curator/1";
	static const char record[] = "{\"serviceType\":\"DYNAMIC\"}";

	put(path, "{\"state\":\"draining\",\"serviceType\":\"DYNAMIC\"}");
	SEND(&admin, SET, path, VALUE(record));
	delete_tree(path);
	SEND(&admin, CREATE, path, VALUE(record));
}

/* DRAINS_SURVIVE_CRASHES */
static void
play_crashed_program(void)
{
	static const char path[] = "/services/crashed/1";
	static const char passing[] = "{\"address\":\"192.0.2.9\",\"port\":9}";
	static const char drained[] = "{\"address\":\"192.0.2.9\",\"port\":9,"
				      "\"state\":\"draining\",\"undrained_state\":\"passing\"}";
	struct client first = open_session(""), second = open_session("");

	SEND(&admin, PUT, "/services/crashed", .flags = OP_PARENTS, .kind = NODE_SERVICE);
	SEND(&first, PUT, path, VALUE(drained), .kind = NODE_EPHEMERAL);
	expire(first.session);
	collect_after(SUSPECT_MAX_MS);
	SEND(&second, PUT, path, VALUE(passing), .kind = NODE_EPHEMERAL);
	expire(second.session);
	SEND(&admin, SET, path, VALUE(passing));
	collect_after(SUSPECT_MAX_MS);
}

/* DEREGISTRATION_CAUSE */
static void
play_removal_during_handover(void)
{
	static const char path[] = "/services/handed-over/1";
	struct client owner = open_session("");

	SEND(&owner, PUT, path, VALUE("{\"port\":9,\"sharing\":{\"leaving\":true}}"),
	     .flags = OP_PARENTS, .kind = NODE_EPHEMERAL);
	delete_tree("/services/handed-over");
}

/* TOMBSTONES_END_HANDOVERS */
static void
play_large_removal_during_handover(void)
{
	struct client owner = open_session("");

	send_for_children(OPERATION(PUT, "/services/large", .flags = OP_PARENTS), 550);
	SEND(&owner, PUT, "/services/large/shared",
	     VALUE("{\"port\":9,\"sharing\":{\"leaving\":true}}"), .kind = NODE_EPHEMERAL);
	delete_tree("/services/large");
	collect_after(0);
	collect_after(0);
}

#define AGENT_FIELDS "\"format\":2,\"host\":\"5f0c0000-0000-0000-0000-000000000000 web1 10.0.0.1\""

/* ATOMIC_HOST_DRAINS, DRAINS_PER_AGENT */
static void
play_host_drains(void)
{
	put("/services/@nodes/web1",
	    "{\"state\":\"draining\",\"consul\":{\"node\":\"web1\"," AGENT_FIELDS "}}");
	put("/services/@nodes/@10.0.0.1",
	    "{\"address\":\"10.0.0.1\",\"consul\":{\"node\":\"web1\"}}");
	put("/services/hosted/native", "{\"address\":\"10.0.0.1\",\"port\":80}");
	put("/services/hosted/other-agent", "{\"address\":\"10.0.0.1\",\"port\":81,\"consul\":{"
	                                    "\"node\":\"web2\"," AGENT_FIELDS "}}");
	delete_tree("/services/@nodes");
}

/* ---- node ACLs ---- */

/* X509_ACLS, SASL */
static void
play_acl_scheme(const char *scheme, const char *id)
{
	const struct acl_entry entries[] = {{ACL_ALL, slice_of(scheme), slice_of(id)},
	                                    {ACL_ALL, slice_of(ACL_AUTH), slice_of(scheme)}};
	struct buffer identities = BUFFER_EMPTY;
	struct client client = open_session("");

	acl_identity_encode(&identities, &(struct acl_identity){slice_of(scheme), slice_of(id)});
	client.identities = buffer_slice(&identities);
	for (size_t i = 0; i < COUNT_OF(entries); i++) {
		struct buffer acl = BUFFER_EMPTY;

		pack_array(&acl, 1);
		acl_entry_encode(&acl, &entries[i]);
		SEND(&client, CREATE, "/protected-", .flags = OP_SEQUENTIAL | OP_WITH_ACL,
		     .acl = buffer_slice(&acl));
		buffer_fini(&acl);
	}
	buffer_fini(&identities);
}

/* ---- access control ---- */

static void
grant(const char *path, const char *subject, unsigned permissions)
{
	struct buffer node = BUFFER_EMPTY;
	char text[ACCESS_TEXT_SIZE];

	access_rules_path(&node, slice_of(path));
	buffer_append(&node, "", 1);
	put((const char *)node.bytes, path);
	buffer_clear(&node);
	access_rule_path(&node, slice_of(path), slice_of(subject));
	buffer_append(&node, "", 1);
	put((const char *)node.bytes, access_format(permissions, text));
	buffer_fini(&node);
}

/* LEASE_PERMISSIONS, RELEASE_OWN_CONTENDER, DETAILED_REFUSALS, VISIBLE_CHILD_COUNT,
 * KV_PERMISSIONS, INDIRECT_DELETION */
static void
play_permissions(struct client *alice)
{
	struct client anonymous = open_session("");

	grant_lease(&anonymous);
	SEND(alice, PUT, "/elsewhere", VALUE(""));
	grant("/app/lock", "alice", ACCESS_LOCK);
	SEND(alice, ACQUIRE, "/app/lock", VALUE(""));
	grant("/app/lock", "alice", ACCESS_READ);
	SEND(alice, RELEASE, "/app/lock", .token = 0);
	put("/app/tree/hidden", "");
	put("/app/tree/visible", "");
	grant("/app/tree/hidden", "alice", ACCESS_DELETE);
	send_transaction(alice, OPERATION(STAT, "/app/tree", .flags = 0), 1);
	open_consul_session(alice, "{}");
	SEND(alice, PUT, KV_METADATA_PATH "/app/tree/" KV_FLAGS, VALUE("1"), .flags = OP_PARENTS);
	put("/app/kept", "v");
	grant("/app/kept", "alice", ACCESS_READ | ACCESS_WRITE | ACCESS_CREATE);
	SEND(alice, PUT, "/app/kept", VALUE("v"), .kind = NODE_TTL, .ttl_ms = 1000);
}

/* KV_UNLOCK_OWN_SESSION, KV_DELETE_NEEDS_READ, KV_APART_FROM_CATALOG */
static void
play_key_permissions(struct client *alice)
{
	uint64_t lease = open_consul_session(&admin, "{\"LockDelay\":0}");

	send_key(&admin, KV_LOCK, "app/leader", lease);
	send_key(alice, KV_UNLOCK, "app/leader", lease);
	send_key(alice, KV_DELETE_TREE, "app/tree/", 0);
	grant("/services/shop", "alice", ACCESS_ALL & ~ACCESS_ADMIN);
	send_key(alice, KV_SET, "services/shop/password", 0);
}

/* ACLS_NEED_ACCESS_KEY: first only a deleted node was hidden, and later the scenarios of the
 * schemes have left others. */
static void
play_access_key(void)
{
	const struct acl_entry entry = {ACL_ALL, slice_of("ip"), slice_of("192.0.2.1")};
	struct client anonymous = open_session("");
	struct buffer acl = BUFFER_EMPTY;

	pack_array(&acl, 1);
	acl_entry_encode(&acl, &entry);
	SEND(&admin, CREATE, "/hidden", .flags = OP_WITH_ACL, .acl = buffer_slice(&acl));
	buffer_fini(&acl);
	delete_tree("/hidden");
	SEND(&anonymous, PUT, ACCESS_CLOSED_PATH, VALUE(""));
	delete_tree(ACCESS_CLOSED_PATH);
}

/* ACLS_COVER_METADATA */
static void
play_hidden_metadata(void)
{
	const struct acl_entry entry = {ACL_ALL, slice_of("ip"), slice_of("192.0.2.1")};
	struct client anonymous = open_session("");
	struct buffer acl = BUFFER_EMPTY;

	pack_array(&acl, 1);
	acl_entry_encode(&acl, &entry);
	SEND(&admin, CREATE, "/services/hidden", .flags = OP_WITH_ACL | OP_PARENTS,
	     .acl = buffer_slice(&acl));
	buffer_fini(&acl);
	send_transaction(&anonymous, OPERATION(GET, "/synod/checks/hidden", .flags = 0), 1);
	delete_tree("/services/hidden");
}

/* ACLS_COVER_KEY_WRITES */
static void
play_protected_flags(void)
{
	const struct acl_entry entry = {ACL_ALL, slice_of("ip"), slice_of("192.0.2.1")};
	struct client anonymous = open_session("");
	struct buffer acl = BUFFER_EMPTY;

	pack_array(&acl, 1);
	acl_entry_encode(&acl, &entry);
	SEND(&admin, CREATE, "/protected-key", .flags = OP_WITH_ACL, .acl = buffer_slice(&acl));
	buffer_fini(&acl);
	SEND(&anonymous, PUT, KV_METADATA_PATH "/protected-key/" KV_FLAGS, VALUE("7"),
	     .flags = OP_PARENTS);
	delete_tree("/protected-key");
}

/* NONE_CANCELS_WIDER */
static void
play_none(struct client *alice)
{
	grant("/shared", ACCESS_EVERYONE, ACCESS_WRITE | ACCESS_CREATE);
	grant("/shared", "alice", 0);
	SEND(alice, PUT, "/shared", VALUE(""));
}

/* HISTORY_PERMISSION: before its level, the word makes the whole rule invalid. */
static void
play_history_permission(struct client *alice)
{
	grant("/audited", "alice", ACCESS_WRITE | ACCESS_CREATE | ACCESS_HISTORY);
	SEND(alice, PUT, "/audited", VALUE(""));
}

/* SASL */
static void
play_sasl_login(void)
{
	struct buffer identities = BUFFER_EMPTY;
	struct client client = open_session("");

	acl_identity_encode(&identities,
	                    &(struct acl_identity){slice_of(ACL_USER), slice_of("alice")});
	client.identities = buffer_slice(&identities);
	SEND(&client, PUT, "/app/sasl", VALUE(""));
	buffer_fini(&identities);
}

static void
issue_token(const char *name, char login[TEXT_SIZE])
{
	char path[TEXT_SIZE];

	snprintf(path, sizeof path, ACCESS_TOKENS_PATH "/%s", name);
	snprintf(login, TEXT_SIZE, "alice/%llu/%s", (unsigned long long)put(path, "alice"), name);
}

/* TOKEN_ROTATION */
static void
play_tokens(void)
{
	char first[TEXT_SIZE], second[TEXT_SIZE];
	struct client rotating, lasting;

	put(ACCESS_USERS_PATH "/alice", "");
	issue_token("first", first);
	issue_token("second", second);
	rotating = open_session(first);
	lasting = open_session(second);
	delete_tree(ACCESS_TOKENS_PATH "/first");
	rotating.login = slice_of(second);
	SEND(&rotating, PUT, "/app/rotated", VALUE(""));
	lasting.login = slice_of(first);
	SEND(&lasting, PUT, "/app/revoked", VALUE(""));
	delete_tree(ACCESS_USERS_PATH "/alice");
	SEND(&rotating, PUT, "/app/removed", VALUE(""));
}

static void
play_access_control(void)
{
	struct client alice = open_session("alice");

	put("/app", "");
	grant("/app", "alice", ACCESS_ALL & ~ACCESS_ADMIN);
	put(ACCESS_CLOSED_PATH, "");
	play_permissions(&alice);
	if (level_has_op(level, OP_KV_WRITE))
		play_key_permissions(&alice);
	if (level_has(level, RULE_NONE_CANCELS_WIDER - 1))
		play_none(&alice);
	if (level_has(level, RULE_HISTORY_PERMISSION - 1))
		play_history_permission(&alice);
	play_sasl_login();
	play_tokens();
	delete_tree(ACCESS_CLOSED_PATH);
}

/* SAFETY_WRITES: a record can be withdrawn although its quota is full. */
static void
play_quota(void)
{
	const struct quota_limits limits = {.path = slice_of("/services/limited"),
	                                    .nodes = 2,
	                                    .bytes = 1,
	                                    .soft_percent = QUOTA_SOFT_PERCENT};
	struct buffer node = BUFFER_EMPTY, text = BUFFER_EMPTY;

	put("/services/limited/1", "{\"address\":\"192.0.2.1\",\"port\":80}");
	quota_path(&node, limits.path);
	quota_format(&text, &limits);
	send_operation(&admin, &(struct operation){.op = OP_PUT,
	                                           .flags = OP_PARENTS,
	                                           .path = buffer_slice(&node),
	                                           .data = buffer_slice(&text)});
	put("/services/limited/2", "{}");
	put("/services/limited/1",
	    "{\"state\":\"draining\",\"address\":\"192.0.2.1\",\"port\":80}");
	buffer_fini(&node);
	buffer_fini(&text);
}

/* The operations of counters and queues.  Before their level, they use up no number of a session.
 */
static void
play_recipes(void)
{
	struct client client = open_session(ACCESS_ENSEMBLE);

	put("/jobs/item-1", "first");
	put("/jobs/item-2", "second");
	for (unsigned i = 0; i < 2; i++) {
		SEND(&client, ADD, "/counters/jobs", .delta = 5);
		SEND(&client, CLAIM, "/jobs");
		SEND(&admin, DELETE, "/jobs/item+claim-1");
	}
	SEND(&client, TAKE, "/jobs");
	delete_tree("/jobs");
}

/* AUTOMATIC_BARRIERS, SORTED_ITEM_NAMES and COUNTER_WHITE_SPACE. */
static void
play_lasting_recipes(void)
{
	struct client client = open_session(ACCESS_ENSEMBLE);
	char participant[TEXT_SIZE];

	snprintf(participant, sizeof participant, "/runs/1/in-%016llx",
	         (unsigned long long)client.session);
	SEND(&client, CREATE, participant, .flags = OP_PARENTS, .kind = NODE_EPHEMERAL);
	SEND(&client, CREATE, "/runs/1/ready");
	expire(client.session);
	for (unsigned i = 0; i < 3; i++)
		collect_after(CONTAINER_LINGER_MS);
	delete_tree("/runs");

	SEND(&admin, PUT, "/old-queue", .sequence_min = UINT64_C(9999999999));
	for (unsigned i = 0; i < 2; i++)
		SEND(&admin, CREATE, "/old-queue/item-", .flags = OP_SEQUENTIAL);
	SEND(&admin, TAKE, "/old-queue");
	delete_tree("/old-queue");

	put("/counters/echoed", "0\n");
	SEND(&admin, ADD, "/counters/echoed", .delta = 1);
}

/* CLAIM_GUARDS, and the other uses of a claim.  Only the leader looks at CLAIM's level. */
static void
play_claims(void)
{
	struct client client = open_session(ACCESS_ENSEMBLE);
	struct condition guard = {.kind = CONDITION_TOKEN,
	                          .relation = RELATION_EQUAL,
	                          .path = slice_of("/tasks/item-1")};
	struct buffer body = BUFFER_EMPTY;

	put("/tasks/item-1", "first");
	put("/tasks/item-2", "second");
	guard.number = SEND(&client, CLAIM, "/tasks", .level = 9);
	operation_encode(&body, OPERATION(PUT, "/tasks/result", .condition_count = 1), &guard);
	send_body(&client, OP_PUT, &body);
	send_transaction(&client, OPERATION(ACK, "/tasks/item-1", .token = guard.number), 1);
	for (unsigned i = 0; i < 3; i++) {
		struct client worker = open_session(ACCESS_ENSEMBLE);

		SEND(&worker, NACK, "/tasks/item-2", .token = SEND(&client, CLAIM, "/tasks"));
		collect_after(150);
	}
	delete_tree("/tasks");
}

/* LOST_SERVICES */
static void
play_lost_service(void)
{
	struct client client = open_session("");

	SEND(&admin, PUT, "/services/lost", .flags = OP_PARENTS, .kind = NODE_SERVICE);
	SEND(&client, PUT, "/services/lost/1", VALUE("{\"address\":\"192.0.2.10\",\"port\":9}"),
	     .kind = NODE_EPHEMERAL);
	expire(client.session);
	collect_after(SUSPECT_MAX_MS);
	collect_after(CONTAINER_LINGER_MS);
	delete_tree("/services/lost");
}

/* DEFAULT_VERSIONS, and the writes of stored versions. */
static void
play_versions(void)
{
	struct client client = open_session(ACCESS_ENSEMBLE);

	propose((struct command){.type = COMMAND_MEMBER,
	                         .member = RECORD_ENSEMBLE,
	                         .name = slice_of("ensemble"),
	                         .peer_address = slice_of(ENSEMBLE_KEEPS_VERSIONS),
	                         .client_address = slice_of(""),
	                         .disk_id = slice_of("0123456789abcdef")});
	put("/config/colour", "red");
	put("/config/colour", "blue");
	SEND(&client, FORGET, "/config", .flags = OP_RECURSIVE);
	SEND(&client, KEEP, "/config", .size_bytes = VERSIONS_SIZE_MIN);
	for (unsigned i = 0; i < 20; i++) {
		put("/config/app/mode", "on");
		delete_tree("/config");
	}
}

/* RAISE_FOLLOWS_CLOCK.  It comes last, because revisions may differ from slots afterwards. */
static void
play_raise(void)
{
	uint64_t saved_ms = started_ms;

	started_ms = UINT64_C(1700000000000);
	send_operation(&admin, &(struct operation){.op = OP_REVISION_RAISE,
	                                           .at_least = (UINT64_C(1) << 52) + 1000000});
	started_ms = saved_ms;
}

static void
play_all(void)
{
	admin = open_session(ACCESS_ENSEMBLE);
	play_sequences();
	play_bulk();
	play_large_values();
	play_requests();
	play_client_records();
	play_locks();
	play_lock_delays();
	play_key_metadata();
	play_outages();
	play_curator();
	play_crashed_program();
	play_host_drains();
	if (level == 0) /* it has no access control, and its commands have no further fields */
		return;
	play_low_space();
	play_access_control();
	play_quota();
	if (level == 1)
		return;
	play_keys();
	play_access_key();
	play_acl_scheme(ACL_X509, "CN=app");
	play_acl_scheme(ACL_SASL, "app");
	play_access_key();
	if (level >= 7) {
		play_hidden_metadata();
		play_protected_flags();
		play_removal_during_handover();
		play_recipes();
	}
	if (level >= 8) {
		play_large_removal_during_handover();
		play_lasting_recipes();
		play_claims();
		play_lost_service();
		play_versions();
	}
	play_raise();
}

/* HIDDEN_KEYS_STAY: these rules precede the first raise. */
static void
play_early_key_rules(void)
{
	propose(level_command(7));
	admin = open_session(ACCESS_ENSEMBLE);
	grant("/services/old/password", "bob", 0);
	grant(KV_SERVICES_PATH "/old", "bob", ACCESS_READ);
}

int
main(int argc, char **argv)
{
	propose((struct command){.type = COMMAND_START, .ballot = ballot});
	for (int i = 1; i < argc; i++) {
		level = (unsigned)strtoul(argv[i], NULL, 10);
		if (i == 1 && level >= 8)
			play_early_key_rules();
		if (level > 0)
			propose(level_command(level));
		play_all();
	}
	return 0;
}
