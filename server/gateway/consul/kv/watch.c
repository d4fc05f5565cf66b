/* What a blocking query on a key or a prefix watches. */
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/blocking_query.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/kv_key.h"

static void
set_watch(struct watch_spec *spec, size_t which, const struct kv_text *path, enum synod_scope scope)
{
	free(spec->path[which]);
	spec->path[which] = NULL;
	spec->scope[which] = scope;
	if (path_check(kv_slice(path), NULL) == SYNOD_OK)
		spec->path[which] = check_strdup(path->bytes);
}

/* Folder keys of 0.2.0 are metadata nodes.  That does not concern keys with a long segment,
 * but those can be in either layout. */
static void
watch_subtrees(struct watch_spec *spec, const struct kv_range *range, const struct kv_text *top)
{
	struct kv_text other;

	if (kv_prefix_to_short_parent(slice_of(spec->subject), range, &other))
		kv_text_join(&other, slice_of(KV_FOLDER));
	else
		kv_metadata_of(kv_slice(top), &other);
	set_watch(spec, 0, top, SYNOD_WATCH_SUBTREE);
	set_watch(spec, 1, &other, SYNOD_WATCH_SUBTREE);
}

/* ---- prefixes ---- */

/* Return true if PATH is the node of a key with the prefix, or one of its metadata nodes. */
static bool
is_relevant(const struct watch_spec *spec, const char *path)
{
	const size_t size = sizeof KV_METADATA_PATH - 1;
	struct slice node = slice_of(path);
	struct kv_text key;

	if (strncmp(path, KV_METADATA_PATH "/", size + 1) == 0)
		node = slice_of(path + size);
	while (!kv_node_to_key_in(KV_LAYOUT_LONG, node, &key)) {
		if (path_is_root(node))
			return false;
		node = path_parent(node);
	}
	return strncmp(key.bytes, spec->subject, strlen(spec->subject)) == 0;
}

/* If the user may not watch the parent, the prefix selects only the node with that exact name. */
static bool
narrow(struct watch_spec *spec)
{
	struct kv_range range;
	struct kv_text child;

	if (!kv_prefix_to_range_in(KV_LAYOUT_LONG, slice_of(spec->subject), &range) ||
	    !kv_range_exact_child(&range, &child) ||
	    (spec->path[0] != NULL && strcmp(spec->path[0], child.bytes) == 0))
		return false;
	watch_subtrees(spec, &range, &child);
	return true;
}

static bool
watch_prefix(const char *prefix, struct watch_spec *spec)
{
	struct kv_range range;

	if (!kv_prefix_to_range_in(KV_LAYOUT_LONG, slice_of(prefix), &range))
		return true; /* no key can match: wait for the timeout */
	spec->subject = check_strdup(prefix);
	spec->is_relevant = is_relevant;
	spec->narrow = narrow;
	watch_subtrees(spec, &range, &range.parent);
	return true;
}

bool
watch_keys(struct exchange *exchange, struct watch_spec *spec)
{
	const char *key = consul_path_suffix(exchange);
	struct kv_text node, long_node, metadata;
	bool is_short = kv_key_to_node(slice_of(key), &node);

	if (exchange_has(exchange, "recurse") || exchange_has(exchange, "keys"))
		return watch_prefix(key, spec);
	if (is_short)
		set_watch(spec, 0, &node, SYNOD_WATCH_NODE);
	if (!kv_key_to_node_in(KV_LAYOUT_LONG, slice_of(key), &long_node))
		return true;
	if (!is_short || strcmp(node.bytes, long_node.bytes) != 0) {
		set_watch(spec, 1, &long_node, SYNOD_WATCH_NODE);
		return true;
	}
	if (kv_key_to_old_folder(slice_of(key), &metadata)) {
		set_watch(spec, 1, &metadata, SYNOD_WATCH_SUBTREE);
		return true;
	}
	kv_metadata_of(kv_slice(&node), &metadata);
	kv_text_join(&metadata, slice_of(KV_LOCK_NODE));
	set_watch(spec, 1, &metadata, SYNOD_WATCH_CHILDREN);
	return true;
}

/* ---- prefixes without keys ---- */

static bool
narrow_to_prefix(struct watch_spec *spec)
{
	char *prefix = spec->subject;

	spec->subject = NULL;
	watch_prefix(prefix, spec);
	free(prefix);
	return true;
}

/* Also watch the siblings of the prefix, if the user may.  A client that waits for config/all/ and
 * config/shop/ in turn would otherwise miss a change of the second until its wait time ends. */
bool
watch_missing_keys(struct exchange *exchange, struct watch_spec *spec)
{
	struct kv_range range;
	struct kv_text folder;

	watch_keys(exchange, spec);
	if (spec->subject == NULL ||
	    !kv_prefix_to_range_in(KV_LAYOUT_LONG, slice_of(spec->subject), &range) ||
	    path_is_root(kv_slice(&range.parent)))
		return true;
	kv_text_set(&folder, range.name.size == 0 ? path_parent(kv_slice(&range.parent))
	                                          : kv_slice(&range.parent));
	/* The root would report every change of the ensemble. */
	if (path_is_root(kv_slice(&folder)))
		return true;
	spec->is_relevant = NULL;
	spec->narrow = narrow_to_prefix;
	watch_subtrees(spec, &range, &folder);
	return true;
}
