/* The verbs of Consul's KV transactions that concern all keys with a prefix. */
#include "server/namespace/access/permission.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/kv/lifecycle.h"
#include "server/namespace/kv/scan.h"
#include "server/namespace/kv/store.h"
#include "server/namespace/kv/verbs.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/op/undo.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/tree/row_cursor.h"
#include "shared/base/error.h"

/* ---- get-tree ---- */

static bool
find_metadata_path(const struct kv_found *found, struct kv_text *metadata)
{
	struct kv_text node;

	if (found->is_plain) {
		kv_text_set(metadata, slice_of(KV_METADATA_PATH));
		kv_text_join(metadata, found->name);
		return true;
	}
	if (!kv_key_to_node_in(found->layout, found->name, &node))
		return false;
	kv_metadata_of(kv_slice(&node), metadata);
	return true;
}

static int
add_metadata(struct row_cursor *cursor, const struct kv_scan *scan, const struct kv_found *found,
             struct kv_entry *entry)
{
	struct kv_text metadata;
	int error;

	if (!(scan->skips_metadata || scan->has_metadata) || !find_metadata_path(found, &metadata))
		return SYNOD_OK;
	if (scan->skips_metadata)
		return kv_metadata_merge(cursor, &metadata, entry);
	error = nodes_trim(cursor->namespace);
	return error == SYNOD_OK ? kv_metadata_load(cursor->namespace, &metadata, entry) : error;
}

static int
add_entries(struct kv_run *run, const struct kv_scan *scan)
{
	struct row_cursor cursor = {.namespace = run->namespace};
	int error = SYNOD_OK;

	for (size_t i = 0; error == SYNOD_OK && i < scan->count && !run->is_truncated; i++) {
		const struct kv_found *found = &scan->keys[i];
		struct kv_entry entry = {.key = found->name};

		if (scan->with_values) {
			entry.value = found->value;
			entry.created = found->created;
			entry.modified = found->modified;
			error = add_metadata(&cursor, scan, found, &entry);
		}
		kv_run_add(run, entry);
	}
	row_cursor_fini(&cursor);
	return error;
}

int
kv_get_tree(struct kv_run *run, struct slice prefix)
{
	const struct kv_request *request = run->request;
	struct kv_scan scan = {
		.prefix = prefix,
		.with_values = !request->keys_only,
		.separator = request->keys_only ? request->separator : slice_of(""),
		.count_max = run->is_truncated ? 0 : run->count_max,
		.bytes_max = run->bytes_max,
		.needs_index = run->needs_index,
		.skips_metadata = run->merges_metadata,
		.budget = &run->budget,
	};
	int error = kv_scan_run(run->namespace, &scan, run->answer);

	if (scan.with_values && scan.has_metadata &&
	    !kv_spend(&run->budget, scan.count * KV_COST_METADATA))
		scan.count = 0;
	run->index = scan.index;
	run->is_truncated |= scan.is_truncated;
	if (error == SYNOD_OK)
		error = add_entries(run, &scan);
	kv_scan_fini(&scan);
	return error;
}

/* ---- delete-tree ---- */

/* A prefix delete in progress. */
struct deletion {
	struct namespace *namespace;
	const struct kv_scan *scan;
	uint64_t nodes_left; /* at most so many keys, parents and metadata nodes remain to go */
	bool has_deleted_subtrees;
};

/* Backwards, so that a key is deleted after the keys below it. */
static int
delete_each(const struct deletion *deletion)
{
	struct namespace *namespace = deletion->namespace;
	const struct kv_scan *scan = deletion->scan;
	int error = SYNOD_OK;

	if (!kv_spend(scan->budget, deletion->nodes_left * KV_COST_DELETE))
		return SYNOD_OK;
	for (size_t i = scan->count; i > 0 && error == SYNOD_OK; i--) {
		struct kv_key key;

		if (deletion->has_deleted_subtrees && scan->keys[i - 1].is_in_subtree)
			continue;
		error = undo_relieve(namespace);
		if (error == SYNOD_OK)
			error = kv_key_load_in(namespace, scan->keys[i - 1].layout,
			                       scan->keys[i - 1].name, &key);
		if (error == SYNOD_OK && key.exists)
			error = kv_erase(namespace, &key);
	}
	return error;
}

/* Account for the deletion of PATH.  Whether it gets a tombstone depends on how many there are. */
static int
spend_on_subtree(struct deletion *deletion, struct slice path)
{
	struct namespace *namespace = deletion->namespace;
	uint64_t below = 0, bytes = 0;
	struct node *node = NULL;
	int error = nodes_write_back(namespace);

	if (error == SYNOD_OK)
		error = node_find(namespace, path, &node);
	if (error != SYNOD_OK || node == NULL)
		return error;
	error = cut_count(namespace, node, &below, &bytes);
	if (below < cuts_least(namespace))
		kv_spend(deletion->scan->budget, below * KV_COST_DELETE);
	deletion->nodes_left -= below < deletion->nodes_left ? below + 1 : deletion->nodes_left;
	return error;
}

static int
delete_subtree(struct deletion *deletion, struct slice path)
{
	struct namespace *namespace = deletion->namespace;
	const struct kv_budget *budget = deletion->scan->budget;
	struct kv_text metadata;
	int error = nodes_trim(namespace);

	if (error == SYNOD_OK)
		error = spend_on_subtree(deletion, path);
	if (error != SYNOD_OK || budget->is_exceeded)
		return error;
	error = kv_remove_subtree(namespace, path);
	kv_metadata_of(path, &metadata);
	if (error == SYNOD_OK)
		error = spend_on_subtree(deletion, kv_slice(&metadata));
	if (error != SYNOD_OK || budget->is_exceeded)
		return error;
	error = kv_on_deleted(namespace, path, true);
	return error == SYNOD_OK ? kv_prune(namespace, path) : error;
}

/* Does the prefix cover all children of a node that is nothing but their parent? */
static int
covers_parent(struct namespace *namespace, const struct kv_scan *scan, bool *result)
{
	struct slice path = kv_slice(&scan->range.parent);
	struct kv_text metadata, delay_path;
	struct node *parent, *delay = NULL;
	int error = node_find(namespace, path, &parent);

	kv_metadata_of(path, &metadata);
	if (error == SYNOD_OK)
		error = kv_metadata_find(namespace, &metadata, KV_DELAY, &delay_path, &delay);
	*result = error == SYNOD_OK && scan->range.name.size == 0 && !path_is_root(path) &&
	          parent != NULL && !parent->stat.has_data && parent->stat.acl == 0 &&
	          parent->stat.kind == NODE_PERSISTENT && delay == NULL;
	return error;
}

/* Large subtrees that hold only keys of SCAN get a tombstone.  Other keys go one by one. */
static int
delete_found(struct namespace *namespace, const struct kv_scan *scan)
{
	struct deletion deletion = {.namespace = namespace,
	                            .scan = scan,
	                            .nodes_left = scan->visited - scan->other_nodes};
	struct cursor subtrees;
	bool is_whole = false;
	struct slice parent = kv_slice(&scan->range.parent);
	struct answer denial = {0};
	int error = acl_require(namespace, parent, ACL_DELETE, &denial);

	if (error != SYNOD_OK)
		return error;
	if (scan->count + scan->extra_weight < cuts_least(namespace) ||
	    scan->has_lasting_metadata || denial.error != SYNOD_OK)
		return delete_each(&deletion);
	if (scan->other_nodes == 0 && !scan->exceeds_range)
		error = covers_parent(namespace, scan, &is_whole);
	if (is_whole)
		error = acl_require(namespace, path_parent(parent), ACL_DELETE, &denial);
	if (error == SYNOD_OK && is_whole && denial.error == SYNOD_OK)
		return delete_subtree(&deletion, kv_slice(&scan->range.parent));
	cursor_init(&subtrees, buffer_slice(&scan->subtrees));
	while (error == SYNOD_OK && subtrees.at < subtrees.end && !scan->budget->is_exceeded)
		error = delete_subtree(&deletion, cursor_string(&subtrees));
	deletion.has_deleted_subtrees = true;
	return error == SYNOD_OK ? delete_each(&deletion) : error;
}

int
kv_delete_tree(struct kv_run *run, struct slice prefix)
{
	struct namespace *namespace = run->namespace;
	struct kv_scan scan = {.prefix = prefix,
	                       .with_both_layouts = true,
	                       .count_max = SIZE_MAX,
	                       .bytes_max = SIZE_MAX,
	                       .budget = &run->budget};
	int error = SYNOD_OK;

	if (permission_precheck_prefix(namespace, prefix, run->answer))
		error = kv_scan_run(namespace, &scan, run->answer);
	if (error == SYNOD_OK && run->answer->error == SYNOD_OK)
		error = permission_check_prefix(namespace, &scan, run->answer);
	/* Without keys the scan may have no range: the prefix can be longer than any path. */
	if (error == SYNOD_OK && run->answer->error == SYNOD_OK && scan.count > 0) {
		namespace->safety.has_removal = true;
		error = delete_found(namespace, &scan);
	}
	kv_scan_fini(&scan);
	return error;
}
