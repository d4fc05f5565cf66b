/* Walks the subtrees that can hold the keys with a prefix, and computes the prefix's index. */
#include "server/namespace/kv/scan.h"

#include <stdlib.h>
#include <string.h>

#include "server/namespace/access/consul_keys.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define ENTRY_OVERHEAD_BYTES 16 /* the least that an entry takes besides its name and value */
#define FOUND_BYTES          80 /* what the meter charges for a struct kv_found, and for sorting it */

struct walk {
	struct namespace *namespace;
	struct kv_scan *scan;
	bool is_metadata; /* below KV_METADATA_PATH */
	struct slice top; /* of the subtree that is being visited */
	uint64_t index;
	struct kv_text parent; /* the last one whose ACLs were checked, */
	bool is_parent_shown;  /* and the result */
};

static bool
starts_with(struct slice text, struct slice prefix)
{
	return text.size >= prefix.size &&
	       slice_equal((struct slice){text.bytes, prefix.size}, prefix);
}

static bool
is_done(const struct kv_scan *scan)
{
	return scan->budget->is_exceeded || (scan->is_truncated && !scan->needs_index);
}

/* ---- collecting ---- */

static struct slice
cut_at_separator(const struct kv_scan *scan, struct slice name)
{
	size_t size = scan->separator.size;

	for (size_t at = scan->prefix.size; size > 0 && at + size <= name.size; at++)
		if (memcmp(name.bytes + at, scan->separator.bytes, size) == 0)
			return (struct slice){name.bytes, at + size};
	return name;
}

static bool
repeats_last(const struct kv_scan *scan, struct slice name)
{
	const struct kv_found *last;

	if (scan->count == 0)
		return false;
	last = &scan->keys[scan->count - 1];
	return slice_equal((struct slice){scan->bytes.bytes + last->offset, last->name.size}, name);
}

static void
collect(struct walk *walk, struct slice name, const struct state_item *item)
{
	struct kv_scan *scan = walk->scan;
	size_t value_size = scan->with_values ? item->data.size : 0;
	size_t size = scan->bytes.size + (scan->count * ENTRY_OVERHEAD_BYTES);

	name = cut_at_separator(scan, name);
	if (scan->is_truncated || (scan->separator.size > 0 && repeats_last(scan, name)))
		return;
	scan->is_truncated =
		scan->count == scan->count_max || size + name.size + value_size > scan->bytes_max;
	if (scan->is_truncated)
		return;
	meter_charge(walk->namespace, 0, FOUND_BYTES + name.size + value_size);
	ARRAY_RESERVE(scan->keys, scan->capacity, scan->count + 1);
	scan->keys[scan->count++] = (struct kv_found){
		.offset = scan->bytes.size,
		.name.size = name.size,
		.value.size = value_size,
		.created = item->stat.created,
		.modified = item->stat.modified,
		.layout = kv_layout_allows(KV_LAYOUT_SHORT, item->path) ? KV_LAYOUT_SHORT
	                                                                : KV_LAYOUT_LONG,
		.is_old_folder = walk->is_metadata,
		.is_plain = slice_equal(name,
	                                (struct slice){item->path.bytes + 1, item->path.size - 1}),
		.has_children = item->stat.children > 0 || item->stat.kind == NODE_LOCK,
	};
	buffer_append(&scan->bytes, name.bytes, name.size);
	buffer_append(&scan->bytes, item->data.bytes, value_size);
	CHECK(!scan->bytes.failed);
}

static bool
acls_show_children(struct walk *walk, struct slice parent)
{
	const struct requester caller = acl_caller(walk->namespace);

	if (!acl_binds_caller(walk->namespace))
		return true;
	if (!slice_equal(parent, kv_slice(&walk->parent))) {
		kv_text_set(&walk->parent, parent);
		meter_on_ancestors(walk->namespace, parent);
		walk->is_parent_shown = namespace_acl_view(walk->namespace, &caller, walk->top,
		                                           parent, ACL_PRESENT) == ACL_VIEW_ALL;
	}
	return walk->is_parent_shown;
}

static bool
acls_show(struct walk *walk, const struct state_item *item)
{
	bool is_shown = acl_permits(walk->namespace, item->stat.acl, ACL_READ) &&
	                (item->path.size == walk->top.size ||
	                 acls_show_children(walk, path_parent(item->path)));

	walk->scan->has_hidden_keys |= !is_shown;
	return is_shown;
}

static bool
is_listed(struct walk *walk, const struct state_item *item, struct kv_text *name)
{
	return kv_node_is_key(&item->stat) &&
	       (walk->is_metadata
	                ? kv_old_folder_to_key(item->path, name)
	                : kv_node_to_key_in(kv_layout_of(walk->namespace), item->path, name)) &&
	       starts_with(kv_slice(name), walk->scan->prefix) &&
	       access_permits_key(walk->namespace, ACCESS_READ, item->path) &&
	       acls_show(walk, item);
}

/* A deleted key has changed the children of a node that the walk visits, or of their parent. */
static bool
visit(void *context, const struct state_item *item)
{
	const struct node_stat *stat = &item->stat;
	struct walk *walk = context;
	struct kv_scan *scan = walk->scan;
	struct kv_text name;
	bool is_key = is_listed(walk, item, &name);

	scan->visited++;
	scan->extra_weight += cuts_weight(walk->namespace, item) - 1;
	kv_spend_on_visit(scan->budget, stat);
	kv_raise(&walk->index, stat->modified);
	kv_raise(&walk->index, stat->children_modified);
	if (is_key) {
		kv_raise(&scan->index, stat->modified);
		collect(walk, kv_slice(&name), item);
	}
	if (walk->is_metadata) {
		scan->has_metadata = true;
		scan->has_lasting_metadata |=
			slice_equal(path_name(item->path), slice_of(KV_DELAY)) ||
			(stat->kind == NODE_LOCK &&
		         level_has(walk->namespace->level, RULE_DELAY_AT_EVERY_PATH)) ||
			(stat->has_data && slice_equal(path_name(item->path), slice_of(KV_FOLDER)));
	} else if (stat->kind == NODE_LOCK || (!is_key && stat->acl != 0)) {
		scan->other_nodes++;
	} else if (!is_key) {
		scan->other_nodes +=
			stat->has_data || stat->children == 0 || stat->kind != NODE_PERSISTENT;
	}
	return !is_done(scan);
}

/* ---- walking ---- */

/* Services and internal nodes are not keys. */
static bool
is_excluded(struct slice path)
{
	return slice_equal(path, slice_of("/services")) || slice_equal(path, slice_of("/consul")) ||
	       slice_equal(path, slice_of("/synod"));
}

static int
visit_subtree(struct walk *walk, const struct state_item *top)
{
	struct kv_scan *scan = walk->scan;
	uint64_t weight = scan->visited + scan->extra_weight, other_nodes = scan->other_nodes;
	size_t first = scan->count;
	int error;

	if (is_excluded(top->path))
		return SYNOD_OK;
	walk->top = top->path;
	if (top->stat.children == 0) {
		visit(walk, top);
		return SYNOD_OK;
	}
	kv_spend(scan->budget, KV_COST_SUBTREE);
	error = nodes_trim(walk->namespace);
	if (error == SYNOD_OK)
		error = namespace_each_summary(walk->namespace, top->path, scan->with_values, visit,
		                               walk);
	if (!walk->is_metadata && scan->other_nodes == other_nodes &&
	    scan->visited + scan->extra_weight - weight > cuts_least(walk->namespace)) {
		pack_string(&scan->subtrees, top->path);
		for (size_t i = first; i < scan->count; i++)
			scan->keys[i].is_in_subtree = true;
	}
	return error;
}

static int
visit_child(struct walk *walk, struct slice parent, struct slice name)
{
	struct kv_text path;
	struct node *node = NULL;
	int error = SYNOD_OK;

	kv_text_set(&path, parent);
	kv_text_join(&path, name);
	if (path_check_component(name, NULL) == SYNOD_OK)
		error = node_find(walk->namespace, kv_slice(&path), &node);
	if (error != SYNOD_OK || node == NULL)
		return error;
	error = visit_subtree(walk, &(struct state_item){.path = kv_slice(&path),
	                                                 .stat = node->stat,
	                                                 .data = node_data(node)});
	walk->top = (struct slice){NULL, 0}; /* it pointed into `path` */
	return error;
}

/* Visit the children of PARENT whose names start with NAME and are longer. */
static int
visit_longer_names(struct walk *walk, struct slice parent, struct slice name)
{
	struct namespace *namespace = walk->namespace;
	uint64_t horizon = cuts_horizon(namespace, parent);
	enum statement which = horizon != 0 ? STATEMENT_CHILDREN_OF_ERA : STATEMENT_CHILDREN;
	sqlite3_stmt *statement = statement_of(namespace, which);
	int error = SYNOD_OK;

	statement_omit_values(statement, !walk->scan->with_values);
	bind_text(statement, 1, parent);
	bind_text(statement, 2, name);
	if (horizon != 0)
		bind_u64(statement, 3, horizon);
	while (error == SYNOD_OK && !is_done(walk->scan)) {
		struct state_item item;
		struct kv_text path;
		bool has_row;

		error = statement_step(namespace, which, &has_row);
		if (error != SYNOD_OK || !has_row || !starts_with(column_text(statement, 0), name))
			break;
		kv_text_set(&path, parent);
		kv_text_join(&path, column_text(statement, 0));
		item.path = kv_slice(&path);
		node_of_row(statement, 1, &item.stat, &item.data);
		error = meter_on_row(namespace, METER_COST_ROW, item.path.size,
		                     walk->scan->with_values ? item.data.size : 0);
		if (error == SYNOD_OK)
			error = visit_subtree(walk, &item);
	}
	statement_reset(namespace, which);
	return error;
}

/* With a partial name, the parent cannot tell whether a deleted child had a matching one.  So its
 * children count unless it has never lost any, which imported counters do not show. */
static void
raise_by_parent(struct walk *walk, const struct node_stat *parent)
{
	bool has_lost_child =
		parent->children_version != parent->children || parent->imported.czxid != 0;

	kv_raise(&walk->index, has_lost_child ? parent->children_modified : parent->created);
}

static int
visit_range(struct walk *walk, struct slice parent)
{
	struct slice name = walk->scan->range.name, folder = slice_of(KV_FOLDER);
	struct node *node;
	int error = node_find(walk->namespace, parent, &node);

	if (error != SYNOD_OK)
		return error;
	if (node == NULL)
		return kv_index_of_missing(walk->namespace, parent, &walk->index);
	raise_by_parent(walk, &node->stat);
	error = visit_child(walk, parent, name);
	if (error != SYNOD_OK || walk->scan->is_narrow)
		return error;
	error = visit_longer_names(walk, parent, name);
	if (error == SYNOD_OK && !starts_with(folder, name) && !path_is_root(parent))
		error = visit_child(walk, parent, folder);
	return error;
}

/* Visit the range below PARENT, and its metadata. */
static int
scan_below(struct namespace *namespace, struct kv_scan *scan, struct slice parent)
{
	struct walk keys = {.namespace = namespace, .scan = scan};
	struct walk metadata = {.namespace = namespace, .scan = scan, .is_metadata = true};
	struct kv_text path;
	int error = visit_range(&keys, parent);

	kv_metadata_of(parent, &path);
	if (error == SYNOD_OK && !scan->skips_metadata)
		error = visit_range(&metadata, kv_slice(&path));
	kv_raise(&scan->index, keys.index);
	if (!level_has(namespace->level, RULE_REPLICATED_KV)) /* see raise_by_metadata() in key.c */
		kv_raise(&scan->index, metadata.index);
	return error;
}

/* Visit the keys that the short layout has encoded because the prefix has a long segment. */
static int
scan_short_layout(struct namespace *namespace, struct kv_scan *scan)
{
	struct walk keys = {.namespace = namespace, .scan = scan};
	struct walk metadata = {.namespace = namespace, .scan = scan, .is_metadata = true};
	struct slice folder = slice_of(KV_FOLDER);
	struct kv_text parent, path;
	size_t count = scan->count;
	int error;

	if (!kv_prefix_to_short_parent(scan->prefix, &scan->range, &parent))
		return SYNOD_OK;
	kv_metadata_of(kv_slice(&parent), &path);
	error = visit_child(&keys, kv_slice(&parent), folder);
	if (error == SYNOD_OK && !scan->skips_metadata)
		error = visit_child(&metadata, kv_slice(&path), folder);
	kv_text_join(&parent, folder);
	if (error == SYNOD_OK && keys.index == 0)
		error = kv_index_of_missing(namespace, kv_slice(&parent), &keys.index);
	kv_raise(&scan->index, keys.index);
	scan->exceeds_range = scan->count > count;
	return error;
}

static int
scan_all(struct namespace *namespace, struct kv_scan *scan)
{
	struct slice parent = kv_slice(&scan->range.parent);
	struct node *relocated;
	int error = nodes_write_back(namespace);

	if (error == SYNOD_OK)
		error = scan_below(namespace, scan, parent);
	if (error == SYNOD_OK)
		error = scan_short_layout(namespace, scan);
	if (error != SYNOD_OK || !path_is_root(parent))
		return error;
	error = node_find(namespace, slice_of(KV_RELOCATED_PATH), &relocated);
	if (error != SYNOD_OK || relocated == NULL)
		return error;
	return scan_below(namespace, scan, slice_of(KV_RELOCATED_PATH));
}

/* ---- the result ---- */

/* Of two nodes for one key, the old one counts. */
static int
compare_found(const void *a, const void *b)
{
	const struct kv_found *left = a, *right = b;
	int order = slice_compare(left->name, right->name);

	if (order == 0)
		order = left->layout - right->layout;
	return order != 0 ? order : (int)right->is_old_folder - (int)left->is_old_folder;
}

static void
sort(struct kv_scan *scan)
{
	bool is_sorted = true; /* as the rows are, unless keys and folders have the same parent */
	size_t kept = 0;

	for (size_t i = 0; i < scan->count; i++) {
		struct kv_found *found = &scan->keys[i];

		found->name.bytes = scan->bytes.bytes + found->offset;
		if (scan->with_values)
			found->value.bytes = found->name.bytes + found->name.size;
		is_sorted = is_sorted && (i == 0 || slice_compare(found[-1].name, found->name) < 0);
	}
	if (is_sorted)
		return;
	qsort(scan->keys, scan->count, sizeof *scan->keys, compare_found);
	for (size_t i = 0; i < scan->count; i++)
		if (kept == 0 || !slice_equal(scan->keys[kept - 1].name, scan->keys[i].name) ||
		    (scan->with_both_layouts &&
		     scan->keys[kept - 1].layout != scan->keys[i].layout))
			scan->keys[kept++] = scan->keys[i];
	scan->count = kept;
}

/* If the ACL of the range's parent hides its children, only an exact name counts. */
static int
narrow_by_acl(struct namespace *namespace, struct kv_scan *scan, struct answer *answer)
{
	struct answer listing = {0};
	struct kv_text child;
	int error = acl_require(namespace, kv_slice(&scan->range.parent), ACL_READ, &listing);

	if (listing.error == SYNOD_OK)
		return error;
	scan->is_narrow = true;
	scan->has_hidden_keys = true;
	if (!kv_range_exact_child(&scan->range, &child))
		answer_error(answer, listing.error, listing.why);
	return error;
}

int
kv_scan_run(struct namespace *namespace, struct kv_scan *scan, struct answer *answer)
{
	struct slice parent;
	struct kv_text child;
	int error;

	if (!kv_prefix_to_range_in(kv_layout_of(namespace), scan->prefix, &scan->range))
		return SYNOD_OK;
	parent = kv_slice(&scan->range.parent);
	scan->is_narrow = !access_permits_key(namespace, ACCESS_READ, parent);
	if (scan->is_narrow &&
	    !access_require_key(
		    namespace, ACCESS_READ,
		    kv_range_exact_child(&scan->range, &child) ? kv_slice(&child) : parent, answer))
		return SYNOD_OK;
	error = narrow_by_acl(namespace, scan, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	error = scan_all(namespace, scan);
	CHECK(!scan->subtrees.failed);
	if (error != SYNOD_OK || scan->budget->is_exceeded)
		scan->count = 0;
	sort(scan);
	return error;
}

void
kv_scan_fini(struct kv_scan *scan)
{
	free(scan->keys);
	buffer_fini(&scan->bytes);
	buffer_fini(&scan->subtrees);
}
