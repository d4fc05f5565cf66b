/* Releases keys when their session ends, and removes the metadata of keys that are deleted. */
#include "server/namespace/kv/lifecycle.h"

#include "server/namespace/access/permission.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/kv/store.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define DELAY_DEFAULT_MS      15000
#define DELAY_MAX_MS          60000
#define NS_PER_MS             1000000

#define PARSED_BYTES_PER_UNIT 8 /* of the meter: each use of a session parses its description */

/* ---- the session's description ---- */

/* Return the position after the JSON string that begins at AT. */
static size_t
skip_string(struct slice json, size_t at)
{
	for (at++; at < json.size && json.bytes[at] != '"'; at++)
		at += json.bytes[at] == '\\';
	return at < json.size ? at + 1 : json.size;
}

static bool
starts_with(struct slice text, const char *prefix)
{
	struct slice wanted = slice_of(prefix);

	return text.size >= wanted.size &&
	       slice_equal((struct slice){text.bytes, wanted.size}, wanted);
}

/* Return what follows LABEL, a quoted name and a colon, at the top level of the compact JSON
 * object; or nothing.  The result decides what commands do, so it must not depend on a JSON
 * library. */
static struct slice
value_after(struct slice json, const char *label)
{
	size_t size = slice_of(label).size;
	int depth = 0;

	for (size_t at = 0; at < json.size;) {
		struct slice rest = {json.bytes + at, json.size - at};
		uint8_t byte = rest.bytes[0];

		if (depth == 1 && starts_with(rest, label))
			return (struct slice){rest.bytes + size, rest.size - size};
		depth += (byte == '{' || byte == '[') - (byte == '}' || byte == ']');
		at = byte == '"' ? skip_string(json, at) : at + 1;
	}
	return slice_of("");
}

/* NUMBER is in nanoseconds.  Only a value far above the limit is written with an exponent. */
static uint64_t
delay_ms_of(struct slice number)
{
	const uint64_t max_ns = (uint64_t)DELAY_MAX_MS * NS_PER_MS;
	uint64_t ns = 0;

	for (size_t i = 0; i < number.size && ns < max_ns; i++) {
		uint8_t byte = number.bytes[i];

		if (byte == 'e')
			return DELAY_MAX_MS;
		if (byte >= '0' && byte <= '9')
			ns = (ns * 10) + (uint64_t)(byte - '0');
		else if (byte != '.')
			break;
	}
	return ns < max_ns ? (ns + NS_PER_MS - 1) / NS_PER_MS : DELAY_MAX_MS;
}

int
kv_session_terms(struct namespace *namespace, uint64_t lease, struct kv_session_terms *terms)
{
	struct kv_text path;
	struct node *node;
	int error;

	kv_session_node(lease, &path);
	*terms = (struct kv_session_terms){.delay_ms = DELAY_DEFAULT_MS};
	error = node_find(namespace, kv_slice(&path), &node);
	if (error != SYNOD_OK || node == NULL || node->stat.owner != lease ||
	    node->stat.kind != NODE_LEASED)
		return error;
	terms->exists = true;
	terms->deletes = starts_with(value_after(node_data(node), "\"Behavior\":"), "\"delete\"");
	terms->delay_ms = delay_ms_of(value_after(node_data(node), "\"LockDelay\":"));
	return meter_charge(namespace, node->stat.data_size / PARSED_BYTES_PER_UNIT, 0);
}

/* ---- the end of a session ---- */

/* Set NAME to the key that the node at PATH holds.  Return false if that is no holder. */
static bool
key_of_holder(enum kv_layout layout, struct slice path, struct kv_text *name)
{
	const size_t size = sizeof KV_METADATA_PATH - 1;
	struct slice lock = path_parent(path), metadata;

	if (!path_is_within(lock, slice_of(KV_METADATA_PATH)))
		return false;
	metadata = path_parent(lock);
	return metadata.size > size && slice_equal(path_name(lock), slice_of(KV_LOCK_NODE)) &&
	       kv_node_to_key_in(layout,
	                         (struct slice){metadata.bytes + size, metadata.size - size}, name);
}

static int
release(struct namespace *namespace, const struct kv_key *key)
{
	struct buffer value = BUFFER_EMPTY;
	struct kv_entry wanted = key->entry;
	int error = kv_key_value(namespace, key, &wanted.value);

	if (error != SYNOD_OK)
		return error;
	buffer_append(&value, wanted.value.bytes, wanted.value.size);
	CHECK(!value.failed);
	wanted.value = value.size > 0 ? buffer_slice(&value) : slice_of("");
	wanted.session = 0;
	error = kv_store(namespace, key, &wanted);
	buffer_fini(&value);
	return error;
}

/*
 * Release or delete KEY, as far as node ACLs allow it.  The holder's node proves no permission,
 * because ACLs do not keep a client from creating one.  It is deleted with its lease in any case.
 */
static int
release_or_erase(struct namespace *namespace, const struct kv_key *key, bool deletes)
{
	struct slice path = kv_slice(&key->node);
	struct answer denial = {0};
	struct node *node;
	int error = node_find(namespace, path, &node);

	if (error != SYNOD_OK)
		return error;
	CHECK(node != NULL);
	if (!acl_permits(namespace, node->stat.acl, ACL_WRITE))
		return SYNOD_OK;
	if (deletes)
		error = permission_check_erasing(namespace, key, &denial);
	if (error != SYNOD_OK)
		return error;
	return deletes && denial.error == SYNOD_OK ? kv_erase(namespace, key)
	                                           : release(namespace, key);
}

static int
end_hold(struct namespace *namespace, struct slice name, uint64_t session,
         const struct kv_session_terms *terms, enum change_cause cause)
{
	struct kv_key key;
	int error = kv_key_load(namespace, name, &key);

	if (error != SYNOD_OK || key.entry.session != session)
		return error;
	namespace->cause = cause;
	error = release_or_erase(namespace, &key, terms->deletes);
	namespace->cause = CAUSE_REQUEST;
	if (error == SYNOD_OK && terms->delay_ms > 0)
		error = kv_delay_start(namespace, &key.metadata, terms->delay_ms);
	return error == SYNOD_OK ? history_relieve(namespace) : error;
}

int
kv_on_holder_end(struct namespace *namespace, struct slice path, const struct session *owner,
                 const struct kv_session_terms *terms, enum change_cause cause)
{
	struct slice user = namespace->user, identities = namespace->identities;
	struct kv_text name;
	int error = access_refresh(namespace);

	if (error != SYNOD_OK || !key_of_holder(kv_layout_of(namespace), path, &name))
		return error;
	namespace->user = session_user(owner); /* whose permissions decide what is pruned */
	namespace->identities = (struct slice){NULL, 0};
	error = end_hold(namespace, kv_slice(&name), owner->id, terms, cause);
	namespace->user = user;
	namespace->identities = identities;
	return error;
}

/* ---- native deletions ---- */

int
kv_on_deleted(struct namespace *namespace, struct slice path, bool is_recursive)
{
	struct kv_text metadata;
	struct node *node;
	int error;

	if (!level_has(namespace->level, RULE_REPLICATED_KV) || path_is_root(path))
		return SYNOD_OK;
	if (path_is_within(path, slice_of(KV_METADATA_PATH)))
		return kv_prune(namespace, path);
	kv_metadata_of(path, &metadata);
	/* Without Consul's keys, the cached absence of their top saves each delete a query. */
	error = node_find_entry(namespace, slice_of(KV_METADATA_PATH), &node);
	if (error != SYNOD_OK)
		return error;
	if (!node->exists)
		return meter_on_lookup(namespace, kv_slice(&metadata), NULL);
	error = node_find(namespace, kv_slice(&metadata), &node);
	if (error != SYNOD_OK || node == NULL || kv_shadows_metadata(path))
		return error;
	if (!is_recursive)
		return kv_metadata_remove(namespace, &metadata);
	error = kv_remove_subtree(namespace, kv_slice(&metadata));
	return error == SYNOD_OK ? kv_prune(namespace, kv_slice(&metadata)) : error;
}

int
kv_on_operation(struct namespace *namespace, const struct operation *operation)
{
	if (operation->op == OP_DELETE)
		return kv_on_deleted(namespace, operation->path,
		                     (operation->flags & OP_RECURSIVE) != 0);
	if ((operation->op == OP_SET || operation->op == OP_PUT) && operation->data.bytes == NULL &&
	    !path_is_within(operation->path, slice_of(KV_METADATA_PATH)))
		return kv_on_deleted(namespace, operation->path, false);
	return SYNOD_OK;
}
