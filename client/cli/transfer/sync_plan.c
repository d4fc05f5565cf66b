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

static struct sync_line *
add_listed(struct sync *sync, size_t *capacity, char *path)
{
	MUST_RESERVE(sync->listed, *capacity, sync->listed_count + 1);
	sync->listed[sync->listed_count] = (struct sync_line){.path = path};
	return &sync->listed[sync->listed_count++];
}

static bool
parse_line(struct sync *sync, size_t *capacity, char *text)
{
	const char *relative = strsep(&text, "\t");
	struct sync_line *line =
		relative[0] == '\0' ? sync->listed
				    : add_listed(sync, capacity, files_join(sync->top, relative));

	line->has_acl |= text != NULL;
	return path_check(slice_of(line->path), NULL) == SYNOD_OK &&
	       (text == NULL || number_parse(text, &line->access_version));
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
	while (is_valid && (line = strsep(&rest, "\n")) != NULL)
		is_valid = parse_line(sync, &capacity, line);
	/* A list that was copied from another ensemble can name any revision. */
	if (sync->list_read_at > sync->list->stat.modified)
		sync->list_read_at = 0;
	free(text);
	return is_valid;
}

static bool
file_has_acl(const struct sync_item *item)
{
	return item->file != NULL && item->file->acl.count > 0;
}

static bool
list_has_acl(const struct sync_item *item)
{
	return item->line != NULL && item->line->has_acl;
}

/* A node that cannot be deleted yet stays listed, so that a later sync deletes it. */
static bool
belongs_in_list(const struct sync_item *item)
{
	return item->file != NULL ||
	       (item->line != NULL && item->node != NULL && item->action != SYNC_DELETE);
}

char *
sync_format_list(const struct sync *sync)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = must(open_memstream(&text, &size));

	fprintf(out, LIST_HEAD "%" PRIu64 "\n", sync->snapshot.revision);
	for (const struct sync_item *item = sync->items; item < sync->items + sync->count; item++) {
		const char *relative = item->path + strlen(sync->top) + (item != sync->items);

		if (file_has_acl(item))
			fprintf(out, "%s\t%" PRIu64 "\n", relative,
			        (item->node != NULL ? item->node->stat.access_version : 0) +
			                item->sets_acl);
		else if (item != sync->items && belongs_in_list(item))
			fprintf(out, "%s\n", relative);
	}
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
		last->line = next->line != NULL ? next->line : last->line;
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
			(struct sync_item){.path = sync->listed[i].path, .line = &sync->listed[i]};
	code = merge_items(sync);
	if (code == 0)
		find_parents(sync);
	return code;
}

void
sync_fini(struct sync *sync)
{
	for (size_t i = 0; i < sync->listed_count; i++)
		free(sync->listed[i].path);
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
	return item->line != NULL && item->node != NULL &&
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

/* A file without an ACL removes only one that a sync has set. */
static bool
has_same_acl(const struct sync_item *item)
{
	char *wanted;
	bool is_same;

	if (!file_has_acl(item))
		return !list_has_acl(item) || item->node->stat.acl_summary == 0;
	wanted = acl_list_format(&item->file->acl, "\n" NODE_FILE_ACL_KEY);
	is_same = strcmp(wanted, item->node->acl != NULL ? item->node->acl : OPEN_ACL) == 0;
	free(wanted);
	return is_same;
}

/* Return true if the node's ACL is not what the last sync has left. */
static bool
has_edited_acl(const struct sync_item *item)
{
	return list_has_acl(item) ? item->node->stat.access_version != item->line->access_version
	                          : item->node->stat.acl_summary != 0;
}

static void
decide_with_file(struct sync_item *item)
{
	if (item->node == NULL) {
		item->action = SYNC_CREATE;
		item->sets_data = true;
		item->sets_acl = file_has_acl(item);
		return;
	}
	item->sets_data = !has_same_data(item->node, item->file) ||
	                  item->node->stat.sequence < item->file->about.sequence;
	item->sets_acl = !has_same_acl(item);
	item->action = item->sets_data || item->sets_acl ? SYNC_UPDATE : SYNC_NONE;
}

/* The count of children includes those that the user may not see. */
static void
decide_without_file(struct sync_item *item)
{
	const struct synod_stat *stat = &item->node->stat;

	item->action = SYNC_KEEP;
	item->reason = item->line != NULL ? protected_because(item) : "no sync wrote it";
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
		item->reason = item->line != NULL ? "deleted since the last sync" : NULL;
	else if ((item->reason = protected_because(item)) != NULL)
		item->is_protected = true;
	else if (item->line == NULL)
		item->reason = "differs from its file, and no sync wrote it";
	else if (is_newer_than_list(sync, item))
		item->reason = "changed since the last sync";
	else if (item->sets_acl && has_edited_acl(item))
		item->reason = "has an ACL that no sync has set";
	item->is_edited = item->reason != NULL && !item->is_protected;
}

/* An edit that the files have caught up with is recorded too, so that it stops no later sync. */
static bool
outdates_list(const struct sync *sync, const struct sync_item *item)
{
	if (sync_writes(item) || (item->line != NULL) != belongs_in_list(item))
		return true;
	return item->file != NULL &&
	       (is_newer_than_list(sync, item) || file_has_acl(item) != list_has_acl(item) ||
	        (file_has_acl(item) && has_edited_acl(item)));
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
		                           .line = item->line,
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
		sync->is_list_outdated |= outdates_list(sync, item);
	}
}
