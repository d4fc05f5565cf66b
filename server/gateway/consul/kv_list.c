/*
 * GET /v1/kv with ?recurse or ?keys: lists the keys that start with a prefix.
 *
 * The prefix "app/con" matches /app/config, /app/context and everything below them.  The parent's
 * children are listed first.  Usually only one of them matches, and only its subtree is read.  The
 * response's index is the revision of that first listing, so a blocking query misses no change.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/kv.h"
#include "server/gateway/http/subtree_reader.h"
#include "server/gateway/http/worker_pool.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* A subtree that is being read. */
struct scan {
	struct listing *listing;
	struct subtree_reader *reader;
	uint64_t revision;
	bool is_complete;
};

struct row {
	struct kv_entry entry;
	char *key;
};

struct rows {
	struct row *items;
	size_t count, capacity;
};

struct listing {
	struct exchange *exchange;
	const char *prefix;
	size_t parent_size; /* length of the part of `prefix` that names the subtree to read */
	uint64_t revision;
	size_t size; /* bytes reserved with consul_reserve_memory() */
	int error;
	struct scan keys, metadata;
	struct rows rows, metadata_rows;
};

/* ---- rows ---- */

static struct row *
add_row(struct rows *rows, const char *key, size_t size)
{
	struct row *row;

	ARRAY_RESERVE(rows->items, rows->capacity, rows->count + 1);
	row = &rows->items[rows->count++];
	*row = (struct row){.key = check_malloc(size + 1)};
	memcpy(row->key, key, size);
	row->key[size] = '\0';
	row->entry.key = row->key;
	return row;
}

static void
free_rows(struct rows *rows)
{
	for (size_t i = 0; i < rows->count; i++) {
		free(rows->items[i].key);
		free(rows->items[i].entry.value);
	}
	free(rows->items);
}

static int
compare_rows(const void *left, const void *right)
{
	return strcmp(((const struct row *)left)->key, ((const struct row *)right)->key);
}

static void
listing_free(struct listing *listing)
{
	subtree_reader_close(listing->keys.reader);
	subtree_reader_close(listing->metadata.reader);
	free_rows(&listing->rows);
	free_rows(&listing->metadata_rows);
	consul_release_memory(listing->exchange->user, listing->size);
	listing->exchange->work = NULL;
	listing->exchange->on_gone = NULL;
	free(listing);
}

/* Keep going if other clients share this response. */
static void
on_gone(struct exchange *exchange)
{
	if (exchange->followers != NULL && !user_context_is_closing(exchange->user)) {
		exchange->on_gone = on_gone;
		return;
	}
	listing_free(exchange->work);
	exchange_fail(exchange, SYNOD_CLOSED, NULL);
}

static void
fail(struct listing *listing, int error, const char *reason)
{
	struct exchange *exchange = listing->exchange;

	listing_free(listing);
	exchange_fail(exchange, error, reason);
}

/* ---- responses ---- */

/* Write the keys, cut after the first separator that follows the prefix, without duplicates. */
static void
write_keys(struct json_writer *writer, const struct listing *listing)
{
	const char *separator = exchange_parameter(listing->exchange, "separator");
	const char *before = "";
	size_t before_size = 0, prefix_size = strlen(listing->prefix);

	for (size_t i = 0; i < listing->rows.count; i++) {
		char *key = listing->rows.items[i].key;
		const char *end = separator != NULL && separator[0] != '\0'
		                          ? strstr(key + prefix_size, separator)
		                          : NULL;
		size_t size = end != NULL ? (size_t)(end - key) + strlen(separator) : strlen(key);

		if (size == before_size && memcmp(before, key, size) == 0)
			continue;
		key[size] = '\0';
		json_string(writer, NULL, key);
		before = key;
		before_size = size;
	}
}

/* Merge the metadata rows into the key rows.  Both arrays are sorted by key. */
static void
merge_metadata(struct listing *listing)
{
	size_t at = 0;

	for (size_t i = 0; i < listing->metadata_rows.count; i++) {
		const struct kv_entry *extra = &listing->metadata_rows.items[i].entry;
		struct kv_entry *entry;

		while (at < listing->rows.count &&
		       strcmp(listing->rows.items[at].key, extra->key) < 0)
			at++;
		if (at == listing->rows.count)
			return;
		entry = &listing->rows.items[at].entry;
		if (strcmp(entry->key, extra->key) != 0)
			continue;
		entry->flags += extra->flags;
		entry->lock_index += extra->lock_index;
		entry->session += extra->session;
	}
}

static void
respond(struct listing *listing)
{
	struct exchange *exchange = listing->exchange;
	bool keys_only = exchange_has(exchange, "keys");
	uint64_t revision = listing->revision;
	struct json_writer writer = {0};
	bool is_empty = listing->rows.count == 0;

	if (!is_empty)
		qsort(listing->rows.items, listing->rows.count, sizeof *listing->rows.items,
		      compare_rows);
	if (listing->metadata_rows.count > 0)
		qsort(listing->metadata_rows.items, listing->metadata_rows.count,
		      sizeof *listing->metadata_rows.items, compare_rows);
	json_open(&writer, NULL, '[');
	if (keys_only)
		write_keys(&writer, listing);
	else
		merge_metadata(listing);
	for (size_t i = 0; !keys_only && i < listing->rows.count; i++)
		kv_write_entry(&writer, NULL, &listing->rows.items[i].entry);
	json_close(&writer, ']');
	listing_free(listing);
	if (!is_empty) {
		consul_respond(exchange, revision, &writer);
		return;
	}
	json_fini(&writer);
	consul_respond_not_found(exchange, revision);
}

/* ---- nodes ---- */

static bool
matches_prefix(const struct listing *listing, const char *key)
{
	return strncmp(key, listing->prefix, strlen(listing->prefix)) == 0 &&
	       !kv_key_is_reserved(key);
}

static void
add_key(struct listing *listing, const struct synod_node *node, const char *key, size_t size)
{
	struct row *row = add_row(&listing->rows, key, size);

	if (node->data != NULL)
		row->entry.value = consul_base64_encode(node->data, node->size);
	row->entry.created = node->stat.created;
	row->entry.modified = node->stat.modified;
}

/* Add a metadata node: !flags, !lock, a lock holder, or !folder and its own metadata. */
static void
add_metadata(struct listing *listing, const struct synod_node *node)
{
	const char *key = node->path + sizeof KV_METADATA_PATH;
	const char *suffix = strstr(key, "/!");
	size_t size = suffix != NULL ? (size_t)(suffix - key) : 0;
	struct row *row;

	if (suffix == NULL)
		return;
	if (strncmp(suffix, "/!folder", 8) == 0) {
		size += 1;
		suffix += 8;
		if (suffix[0] == '\0' && node->stat.has_data && size >= strlen(listing->prefix))
			add_key(listing, node, key, size);
	}
	if (suffix[0] == '\0')
		return;
	row = add_row(&listing->metadata_rows, key, size);
	if (strcmp(suffix, "/!flags") == 0 && node->data != NULL)
		row->entry.flags = strtoull(node->data, NULL, 10);
	else if (strcmp(suffix, "/!lock") == 0)
		row->entry.lock_index = node->stat.sequence;
	else if (strncmp(suffix, "/!lock/", 7) == 0)
		row->entry.session = node->stat.owner;
}

static void
add_node(struct scan *scan, const struct synod_node *node)
{
	struct listing *listing = scan->listing;

	if (!consul_reserve_memory(listing->exchange->user, &listing->size,
	                           strlen(node->path) + node->size))
		listing->error = SYNOD_BUSY;
	if (scan == &listing->metadata) {
		if (strlen(node->path) > sizeof KV_METADATA_PATH &&
		    matches_prefix(listing, node->path + sizeof KV_METADATA_PATH))
			add_metadata(listing, node);
	} else if (node->stat.has_data && matches_prefix(listing, node->path + 1)) {
		add_key(listing, node, node->path + 1, strlen(node->path + 1));
	}
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct scan *scan = context;
	struct listing *listing = scan->listing;
	struct exchange *exchange = listing->exchange;

	(void)watch;
	if (event->kind == SYNOD_EVENT_END) {
		fail(listing, event->error, event->message);
		return;
	}
	if (event->kind != SYNOD_EVENT_STATE || scan->is_complete)
		return;
	if (worker_is_needed(exchange, event->more ? UINT64_MAX : event->node_count)) {
		listing_free(listing);
		worker_submit(exchange, kv_list_prefix);
		return;
	}
	/* The scan restarted at another revision, which invalidates the rows read so far. */
	if (scan->revision != 0 && event->revision != scan->revision) {
		fail(listing, SYNOD_RETRY, NULL);
		return;
	}
	scan->revision = event->revision;
	for (size_t i = 0; i < event->node_count; i++)
		add_node(scan, &event->nodes[i]);
	scan->is_complete = !event->more;
	if (listing->error != SYNOD_OK)
		fail(listing, listing->error, NULL);
	else if (listing->keys.is_complete && listing->metadata.is_complete)
		respond(listing);
}

static int
start_scan(struct listing *listing, struct scan *scan, const char *root, size_t size)
{
	bool with_data = scan == &listing->metadata || !exchange_has(listing->exchange, "keys");
	char path[CONSUL_PATH_SIZE];

	scan->listing = listing;
	snprintf(path, sizeof path, "%s%s%.*s", root, size > 0 || root[0] == '\0' ? "/" : "",
	         (int)size, listing->prefix);
	return subtree_reader_open(listing->exchange, path, with_data, on_event, scan,
	                           &scan->reader);
}

/* Return true if NAME is the only child that starts with NAME.  An exact match sorts first. */
static bool
is_only_match(const struct synod_result *result, const char *name)
{
	if (name[0] == '\0' || result->child_count == 0 ||
	    strcmp(result->children[0].path, name) != 0)
		return false;
	return result->child_count == 1 ||
	       strncmp(result->children[1].path, name, strlen(name)) != 0;
}

/* Count the children that start with NAME, and their own children. */
static uint64_t
count_matches(const struct synod_result *result, const char *name)
{
	uint64_t count = 0;

	for (size_t i = 0; i < result->child_count; i++)
		if (strncmp(result->children[i].path, name, strlen(name)) == 0)
			count += 1 + result->children[i].stat.children;
	return count;
}

/* Return true if the sorted listing proves that no child starts with NAME.  If some children are
 * hidden from the user, children_modified is 0, and readable keys may exist below them. */
static bool
has_no_match(const struct synod_result *result, const char *name)
{
	if (result->node.stat.children_modified == 0 || count_matches(result, name) > 0)
		return false;
	return !result->more || (result->child_count > 0 &&
	                         strcmp(result->children[result->child_count - 1].path, name) > 0);
}

static void on_names(void *context, const struct synod_result *result);

/* The user may not list the parent, so the prefix selects only the node with that exact name. */
static void
narrow_listing(struct listing *listing)
{
	struct synod_read_options options =
		consul_read_options(listing->exchange, on_names, listing);
	char path[CONSUL_PATH_SIZE];
	int error;

	listing->parent_size = strlen(listing->prefix);
	options.limit = INLINE_ITEMS_MAX + 1;
	options.with_stat = true;
	snprintf(path, sizeof path, "/%s", listing->prefix);
	error = synod_list(listing->exchange->user->client.synod, path, &options, NULL);
	if (error != SYNOD_OK)
		fail(listing, error, NULL);
}

/* Choose the subtree to read from the parent's children, and start the scans. */
static void
on_names(void *context, const struct synod_result *result)
{
	struct listing *listing = context;
	struct exchange *exchange = listing->exchange;
	const char *rest = listing->prefix + listing->parent_size;
	const char *name = rest + (listing->parent_size > 0 && rest[0] != '\0');
	int error = SYNOD_OK;

	if (result->error == SYNOD_DENIED && name[0] != '\0') {
		narrow_listing(listing);
		return;
	}
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		fail(listing, result->error, result->message);
		return;
	}
	if (worker_is_needed(exchange, count_matches(result, name))) {
		free(listing);
		worker_submit(exchange, kv_list_prefix);
		return;
	}
	listing->revision = result->revision;
	if (is_only_match(result, name))
		listing->parent_size = strlen(listing->prefix);
	exchange->work = listing;
	exchange->on_gone = on_gone;
	listing->keys.is_complete = rest[0] != '\0' && has_no_match(result, name);
	if (!listing->keys.is_complete)
		error = start_scan(listing, &listing->keys, "", listing->parent_size);
	if (error == SYNOD_OK)
		error = start_scan(listing, &listing->metadata, KV_METADATA_PATH,
		                   listing->parent_size);
	if (error != SYNOD_OK)
		fail(listing, error, NULL);
}

/* List the children of the prefix's parent that may match. */
static int
list_names(struct exchange *exchange, synod_done *done, void *context)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options = consul_read_options(exchange, done, context);
	const char *prefix = consul_path_suffix(exchange);
	size_t parent_size = kv_parent_size(prefix);
	char path[CONSUL_PATH_SIZE], before[PATH_COMPONENT_MAX + 8];

	if (strlen(prefix) > PATH_SIZE_MAX)
		return SYNOD_BAD_PATH;
	snprintf(path, sizeof path, "/%.*s", (int)parent_size, prefix);
	if (kv_name_before(prefix + parent_size + (parent_size > 0), before, PATH_COMPONENT_MAX))
		options.after = before;
	options.limit = INLINE_ITEMS_MAX + 1;
	options.with_stat = true;
	return synod != NULL ? synod_list(synod, path, &options, NULL) : SYNOD_NO_MEMORY;
}

void
kv_list_prefix(struct exchange *exchange)
{
	struct listing *listing = check_calloc(1, sizeof *listing);
	int error;

	listing->exchange = exchange;
	listing->prefix = consul_path_suffix(exchange);
	listing->parent_size = kv_parent_size(listing->prefix);
	error = list_names(exchange, on_names, listing);
	if (error == SYNOD_OK)
		return;
	free(listing);
	exchange_fail(exchange, error, NULL);
}
