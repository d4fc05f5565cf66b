/* Matches the files, the nodes and the list of a sync, and decides what to do with each path. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/node/node_state.h"
#include "client/cli/transfer/node_file.h"
#include "client/cli/transfer/sync.h"
#include "client/cli/util/acl_list.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "shared/base/number.h"
#include "shared/protocol/path.h"

#define LIST_HEAD "synod import --sync, format 1, read at revision "
#define OPEN_ACL  "world:anyone:cdrwa"

/* ---- the list ---- */

static bool
is_special(const struct synod_stat *stat)
{
	return stat->kind != SYNOD_PERSISTENT || stat->owner != 0;
}

static void
add_listed(struct sync *sync, size_t *capacity, char *path)
{
	MUST_RESERVE(sync->listed, *capacity, sync->listed_count + 1);
	sync->listed[sync->listed_count++] = path;
}

static bool
parse_list(struct sync *sync)
{
	char *text = must_copy(sync->list->data != NULL ? sync->list->data : "");
	char *rest = text, *line = strsep(&rest, "\n");
	size_t capacity = 0;
	bool is_valid = !is_special(&sync->list->stat) &&
	                strncmp(line, LIST_HEAD, strlen(LIST_HEAD)) == 0 &&
	                number_parse(line + strlen(LIST_HEAD), &sync->list_read_at);

	add_listed(sync, &capacity, must_copy(sync->top));
	while (is_valid && (line = strsep(&rest, "\n")) != NULL) {
		if (line[0] == '\0')
			continue;
		add_listed(sync, &capacity, files_join(sync->top, line));
		is_valid = path_check(slice_of(sync->listed[sync->listed_count - 1]), NULL) == 0;
	}
	/* A list that was copied from another ensemble can name any revision. */
	if (sync->list_read_at > sync->list->stat.modified)
		sync->list_read_at = 0;
	free(text);
	return is_valid;
}

/* A node that cannot be deleted yet stays listed, so that a later sync deletes it. */
static bool
belongs_in_list(const struct sync_item *item)
{
	return item->file != NULL ||
	       (item->is_listed && item->node != NULL && item->action != SYNC_DELETE);
}

char *
sync_format_list(const struct sync *sync)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = must(open_memstream(&text, &size));

	fprintf(out, LIST_HEAD "%" PRIu64 "\n", sync->snapshot.revision);
	for (size_t i = 1; i < sync->count; i++)
		if (belongs_in_list(&sync->items[i]))
			fprintf(out, "%s\n", sync->items[i].path + strlen(sync->top) + 1);
	fclose(out);
	return must(text);
}

/* ---- matching ---- */

static int
compare_items(const void *a, const void *b)
{
	return path_compare(((const struct sync_item *)a)->path,
	                    ((const struct sync_item *)b)->path);
}

static int
merge_items(struct sync *sync)
{
	size_t total = sync->count;

	qsort(sync->items, total, sizeof *sync->items, compare_items);
	sync->count = 1;
	for (size_t i = 1; i < total; i++) {
		struct sync_item *last = &sync->items[sync->count - 1];
		const struct sync_item *next = &sync->items[i];

		if (strcmp(last->path, next->path) != 0) {
			sync->items[sync->count++] = *next;
			continue;
		}
		if (last->file != NULL && next->file != NULL) {
			cli_warn(last->path, "two files stand for this node; nothing was changed");
			return EXIT_ERROR;
		}
		last->file = next->file != NULL ? next->file : last->file;
		last->node = next->node != NULL ? next->node : last->node;
		last->is_listed |= next->is_listed;
	}
	return 0;
}

static void
find_parents(struct sync *sync)
{
	for (size_t i = 1; i < sync->count; i++) {
		const char *path = sync->items[i].path;
		char *parent = must_format("%.*s", (int)path_parent(slice_of(path)).size, path);

		sync->items[i].parent = bsearch(&(struct sync_item){.path = parent}, sync->items, i,
		                                sizeof *sync->items, compare_items);
		free(parent);
	}
}

static int
add_nodes(struct sync *sync)
{
	for (size_t i = 0; i < sync->snapshot.count; i++) {
		struct snapshot_node *node = &sync->snapshot.nodes[i];

		if (strcmp(node->path, sync->list_path) == 0)
			sync->list = node;
		else if (strcmp(snapshot_name(node), FILES_SYNC_NAME) == 0)
			return cli_refuse(node->path, SYNOD_CONFLICT,
			                  "another sync manages a part of the subtree",
			                  "syncs cannot be nested: choose another path, or delete "
			                  "this node to end the other sync");
		else
			sync->items[sync->count++] =
				(struct sync_item){.path = node->path, .node = node};
	}
	return 0;
}

int
sync_match(struct sync *sync, const struct import_entry *files, size_t count)
{
	int code;

	sync->items = must_calloc(sync->snapshot.count + 1, sizeof *sync->items);
	code = add_nodes(sync);
	if (code != 0)
		return code;
	if (sync->list != NULL && !parse_list(sync))
		return cli_refuse(sync->list_path, SYNOD_CONFLICT,
		                  "the node does not hold the list of an earlier sync",
		                  "delete it; the next sync then adopts the nodes that equal their "
		                  "files, and deletes none");
	sync->items = must_resize(sync->items, sync->count + count + sync->listed_count,
	                          sizeof *sync->items);
	for (size_t i = 0; i < count; i++)
		sync->items[sync->count++] =
			(struct sync_item){.path = files[i].path, .file = &files[i]};
	for (size_t i = 0; i < sync->listed_count; i++)
		sync->items[sync->count++] =
			(struct sync_item){.path = sync->listed[i], .is_listed = true};
	code = merge_items(sync);
	if (code == 0)
		find_parents(sync);
	return code;
}

void
sync_fini(struct sync *sync)
{
	for (size_t i = 0; i < sync->listed_count; i++)
		free(sync->listed[i]);
	free(sync->listed);
	free(sync->items);
	snapshot_fini(&sync->snapshot);
}

/* ---- deciding ---- */

bool
sync_writes(const struct sync_item *item)
{
	return item->action != SYNC_NONE && item->action != SYNC_KEEP;
}

static bool
is_newer_than_list(const struct sync *sync, const struct sync_item *item)
{
	return item->is_listed && item->node != NULL &&
	       item->node->stat.modified > sync->list_read_at &&
	       item->node->stat.modified != sync->list->stat.modified;
}

static const char *
protected_because(const struct sync_item *item)
{
	if (item->is_held || item->node->stat.owner != 0)
		return "a session or lease owns it";
	if (item->node->stat.kind == SYNOD_TTL)
		return "it has a TTL";
	return is_special(&item->node->stat) ? "it is a lock, a container or a service" : NULL;
}

static bool
has_same_data(const struct snapshot_node *node, const struct import_entry *file)
{
	const struct node_state state = {.data = {node->data, node->size}};

	return node_state_has_data(&state, (struct slice){file->bytes, file->size});
}

/* A file without an ACL leaves that of its node alone. */
static bool
has_same_acl(const struct snapshot_node *node, const struct import_entry *file)
{
	char *wanted;
	bool is_same;

	if (file->acl.count == 0)
		return true;
	wanted = acl_list_format(&file->acl, "\n" NODE_FILE_ACL_KEY);
	is_same = strcmp(wanted, node->acl != NULL ? node->acl : OPEN_ACL) == 0;
	free(wanted);
	return is_same;
}

static void
decide_with_file(struct sync_item *item)
{
	if (item->node == NULL) {
		item->action = SYNC_CREATE;
		item->sets_data = true;
		item->sets_acl = item->file->acl.count > 0;
		return;
	}
	item->sets_data = !has_same_data(item->node, item->file) ||
	                  item->node->stat.sequence < item->file->about.sequence;
	item->sets_acl = !has_same_acl(item->node, item->file);
	item->action = item->sets_data || item->sets_acl ? SYNC_UPDATE : SYNC_NONE;
}

/* The count of children includes those that the user may not see. */
static void
decide_without_file(struct sync_item *item)
{
	const struct synod_stat *stat = &item->node->stat;

	item->action = SYNC_KEEP;
	item->reason = item->is_listed ? protected_because(item) : "no sync wrote it";
	if (item->reason != NULL)
		return;
	if (item->deleted_children == stat->children) {
		item->action = SYNC_DELETE;
	} else if (stat->has_data) {
		item->action = SYNC_UPDATE;
		item->sets_data = true;
	} else {
		item->reason = "it has children that stay";
	}
}

static void
find_obstacle(const struct sync *sync, struct sync_item *item)
{
	if (item->node == NULL)
		item->reason = item->is_listed ? "deleted since the last sync" : NULL;
	else if ((item->reason = protected_because(item)) != NULL)
		item->is_protected = true;
	else if (!item->is_listed)
		item->reason = "differs from its file, and no sync wrote it";
	else if (is_newer_than_list(sync, item))
		item->reason = "changed since the last sync";
	item->is_edited = item->reason != NULL && !item->is_protected;
}

void
sync_decide(struct sync *sync)
{
	memset(sync->counts, 0, sizeof sync->counts);
	sync->protected_count = sync->removed = 0;
	sync->is_list_outdated = false;
	for (struct sync_item *item = sync->items; item < sync->items + sync->count; item++)
		*item = (struct sync_item){.path = item->path,
		                           .file = item->file,
		                           .node = item->node,
		                           .parent = item->parent,
		                           .is_listed = item->is_listed,
		                           .is_held = item->is_held};
	for (size_t i = sync->count; i-- > 0;) {
		struct sync_item *item = &sync->items[i];

		if (item->file != NULL)
			decide_with_file(item);
		else if (item->node != NULL)
			decide_without_file(item);
		if (sync_writes(item))
			find_obstacle(sync, item);
		if (item->action == SYNC_DELETE && item->parent != NULL)
			item->parent->deleted_children++;
		sync->counts[item->action]++;
		sync->protected_count += item->is_protected;
		sync->removed += item->file == NULL && sync_writes(item);
		/* An edit that the files have caught up with must not stop a later sync. */
		sync->is_list_outdated |= sync_writes(item) ||
		                          item->is_listed != belongs_in_list(item) ||
		                          (item->file != NULL && is_newer_than_list(sync, item));
	}
}
