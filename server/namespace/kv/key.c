/* Reads one key of Consul's KV store. */
#include "server/namespace/kv/key.h"

#include <string.h>

#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/tree/row_cursor.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define HOLDER_NAME_SIZE (1 + SEQUENCE_DIGITS_MAX)

bool
kv_node_is_key(const struct node_stat *stat)
{
	return stat->has_data && stat->kind != NODE_CONTENDER;
}

static uint64_t
number_of(struct slice text)
{
	uint64_t number = 0;

	for (size_t i = 0; i < text.size && text.bytes[i] >= '0' && text.bytes[i] <= '9'; i++)
		number = (number * 10) + (uint64_t)(text.bytes[i] - '0');
	return number;
}

int
kv_metadata_find(struct namespace *namespace, const struct kv_text *metadata, const char *name,
                 struct kv_text *path, struct node **node)
{
	kv_text_set(path, kv_slice(metadata));
	kv_text_join(path, slice_of(name));
	return node_find(namespace, kv_slice(path), node);
}

/* This is "h%010u", without snprintf(), which would take a tenth of a listing of held keys. */
static struct slice
holder_name(uint64_t number, uint8_t name[HOLDER_NAME_SIZE])
{
	size_t first = HOLDER_NAME_SIZE;

	for (; number > 0 || first > HOLDER_NAME_SIZE - 10; number /= 10)
		name[--first] = (uint8_t)('0' + (number % 10));
	name[--first] = 'h';
	return (struct slice){name + first, HOLDER_NAME_SIZE - first};
}

void
kv_holder_path(struct kv_text *lock, uint64_t number)
{
	uint8_t name[HOLDER_NAME_SIZE];

	kv_text_join(lock, holder_name(number, name));
}

static int
find_child(struct namespace *namespace, struct row_cursor *cursor, const struct kv_text *parent,
           struct slice name, struct node_brief *node)
{
	const struct row_key key = {kv_slice(parent), name};

	return cursor != NULL ? row_cursor_find(cursor, key, node)
	                      : node_find_brief(namespace, key, node);
}

static int
load_lock(struct namespace *namespace, struct row_cursor *cursor, const struct kv_text *metadata,
          struct kv_entry *entry)
{
	uint8_t name[HOLDER_NAME_SIZE];
	struct kv_text path;
	struct node_brief node;
	int error = find_child(namespace, cursor, metadata, slice_of(KV_LOCK_NODE), &node);

	if (error != SYNOD_OK || !node.exists)
		return error;
	entry->lock_index = node.data.bytes != NULL ? number_of(node.data) : node.sequence;
	if (node.children == 0)
		return SYNOD_OK;
	kv_text_set(&path, kv_slice(metadata));
	kv_text_join(&path, slice_of(KV_LOCK_NODE));
	error = find_child(namespace, cursor, &path, holder_name(node.sequence - 1, name), &node);
	if (error == SYNOD_OK && node.exists)
		entry->session = node.owner;
	return error;
}

static void
read_flags(struct slice text, struct kv_entry *entry)
{
	const uint8_t *space = text.size > 0 ? memchr(text.bytes, ' ', text.size) : NULL;

	entry->flags = number_of(text);
	if (space != NULL)
		entry->created = number_of(
			(struct slice){space + 1, text.size - (size_t)(space + 1 - text.bytes)});
}

static int
load_children(struct namespace *namespace, struct row_cursor *cursor,
              const struct kv_text *metadata, struct kv_entry *entry)
{
	struct node_brief flags;
	int error = find_child(namespace, cursor, metadata, slice_of(KV_FLAGS), &flags);

	if (error != SYNOD_OK)
		return error;
	if (flags.exists)
		read_flags(flags.data, entry);
	return load_lock(namespace, cursor, metadata, entry);
}

int
kv_metadata_load(struct namespace *namespace, const struct kv_text *metadata,
                 struct kv_entry *entry)
{
	struct node *node;
	int error = node_find(namespace, kv_slice(metadata), &node);

	if (error != SYNOD_OK || node == NULL)
		return error;
	return load_children(namespace, NULL, metadata, entry);
}

int
kv_metadata_merge(struct row_cursor *cursor, const struct kv_text *metadata, struct kv_entry *entry)
{
	return load_children(cursor->namespace, cursor, metadata, entry);
}

/* Find the node of KEY, at its old place if it is still there. */
static int
locate(struct namespace *namespace, struct kv_key *key, struct node **node)
{
	*node = NULL;
	if (kv_key_to_old_folder(key->entry.key, &key->metadata)) {
		int error = node_find(namespace, kv_slice(&key->metadata), node);

		if (error != SYNOD_OK)
			return error;
	}
	key->is_old_folder = *node != NULL && kv_node_is_key(&(*node)->stat);
	if (key->is_old_folder) {
		kv_text_set(&key->node, kv_slice(&key->metadata));
		return SYNOD_OK;
	}
	kv_metadata_of(kv_slice(&key->node), &key->metadata);
	return node_find(namespace, kv_slice(&key->node), node);
}

enum kv_layout
kv_layout_of(const struct namespace *namespace)
{
	return level_has(namespace->level, RULE_KV_LONG_KEYS) ? KV_LAYOUT_LONG : KV_LAYOUT_SHORT;
}

int
kv_key_load_in(struct namespace *namespace, enum kv_layout layout, struct slice name,
               struct kv_key *key)
{
	struct node *node = NULL;
	int error = nodes_trim(namespace);

	key->entry = (struct kv_entry){.key = name};
	key->is_old_folder = false;
	key->is_storable = kv_key_to_node_in(layout, name, &key->node);
	if (error == SYNOD_OK && key->is_storable)
		error = locate(namespace, key, &node);
	key->has_node = error == SYNOD_OK && node != NULL;
	key->node_created = key->has_node ? node->stat.created : 0;
	key->exists = key->has_node && kv_node_is_key(&node->stat);
	if (!key->exists)
		return error;
	key->entry.created = node->stat.created;
	key->entry.modified = node->stat.modified;
	return kv_metadata_load(namespace, &key->metadata, &key->entry);
}

/* Return true if the short layout stores KEY, and at another NODE. */
static bool
has_short_node(const struct kv_key *key, struct kv_text *node)
{
	return key->entry.key.size > SHORT_PATH_COMPONENT_MAX &&
	       kv_key_to_node(key->entry.key, node) &&
	       (!key->is_storable || !slice_equal(kv_slice(node), kv_slice(&key->node)));
}

/* The node in the short layout takes precedence while it is a key or has a lock delay. */
int
kv_key_load(struct namespace *namespace, struct slice name, struct kv_key *key)
{
	struct kv_key old;
	struct kv_text path;
	struct node *delay = NULL;
	int error = kv_key_load_in(namespace, kv_layout_of(namespace), name, key);

	if (error != SYNOD_OK || !has_short_node(key, &path))
		return error;
	error = kv_key_load_in(namespace, KV_LAYOUT_SHORT, name, &old);
	if (error == SYNOD_OK)
		error = kv_metadata_find(namespace, &old.metadata, KV_DELAY, &path, &delay);
	if (error == SYNOD_OK && (old.exists || delay != NULL || !key->is_storable))
		*key = old;
	return error;
}

int
kv_key_value(struct namespace *namespace, const struct kv_key *key, struct slice *value)
{
	struct node *node;
	int error = node_find(namespace, kv_slice(&key->node), &node);

	if (error != SYNOD_OK)
		return error;
	CHECK(node != NULL);
	*value = node_data(node);
	return SYNOD_OK;
}

/* ---- indexes ---- */

/* There are no tombstones.  But a deletion changes the children of the nearest remaining ancestor,
 * and an ancestor that was created later is newer still. */
int
kv_index_of_missing(struct namespace *namespace, struct slice path, uint64_t *index)
{
	struct node *node = NULL;
	int error = SYNOD_OK;

	while (error == SYNOD_OK && node == NULL) {
		path = path_parent(path);
		error = node_find(namespace, path, &node);
	}
	if (error == SYNOD_OK)
		kv_raise(index, node->stat.children_modified);
	return error;
}

static int
raise_by_node(struct namespace *namespace, struct slice path, uint64_t *index)
{
	struct node *node;
	int error = node_find(namespace, path, &node);

	if (error != SYNOD_OK)
		return error;
	if (node == NULL)
		return kv_index_of_missing(namespace, path, index);
	kv_raise(index, node->stat.modified);
	return SYNOD_OK;
}

/* Below feature level 2, the end of a session and the deletion of a folder key change only nodes
 * below KV_METADATA_PATH. */
static int
raise_by_metadata(struct namespace *namespace, const struct kv_key *key, uint64_t *index)
{
	struct kv_text path;
	struct node *lock;
	int error;

	if (!key->exists)
		return kv_key_to_old_folder(key->entry.key, &path)
		               ? raise_by_node(namespace, kv_slice(&path), index)
		               : SYNOD_OK;
	error = kv_metadata_find(namespace, &key->metadata, KV_LOCK_NODE, &path, &lock);
	if (error == SYNOD_OK && lock != NULL)
		kv_raise(index, lock->stat.children_modified);
	return error;
}

int
kv_key_index(struct namespace *namespace, const struct kv_key *key, uint64_t *index)
{
	struct kv_text old;
	int error = SYNOD_OK;

	*index = key->entry.modified;
	if (!key->is_storable)
		return SYNOD_OK;
	if (!key->exists)
		error = raise_by_node(namespace, kv_slice(&key->node), index);
	if (error == SYNOD_OK && !key->exists && has_short_node(key, &old))
		error = raise_by_node(namespace, kv_slice(&old), index);
	if (error == SYNOD_OK && !level_has(namespace->level, RULE_REPLICATED_KV))
		error = raise_by_metadata(namespace, key, index);
	return error;
}

bool
kv_is_metadata_name(struct slice name)
{
	return slice_equal(name, slice_of(KV_LOCK_NODE)) || slice_equal(name, slice_of(KV_DELAY)) ||
	       slice_equal(name, slice_of(KV_FLAGS));
}

bool
kv_shadows_metadata(struct slice path)
{
	for (; path_depth(path) > 1; path = path_parent(path))
		if (kv_is_metadata_name(path_name(path)))
			return true;
	return false;
}
