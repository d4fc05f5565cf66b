/* Matches the files, the nodes and the list of a sync, and decides what to do with each path. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/node/node_state.h"
#include "client/cli/transfer/node_file.h"
#include "client/cli/transfer/sync.h"
#include "client/cli/util/acl_list.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "shared/protocol/path.h"

#define OPEN_ACL "world:anyone:cdrwa"

/* ---- the list ---- */

static bool
is_special(const struct synod_stat *stat)
{
	return stat->kind != SYNOD_PERSISTENT || stat->owner != 0;
}

static bool
parse_list(struct sync *sync)
{
	const struct snapshot_node *node = sync->list;
	bool is_valid =
		sync_list_parse(&sync->listed, sync->top, (struct slice){node->data, node->size});

	/* A list that was copied from another ensemble can name any revision. */
	if (sync->listed.read_at > node->stat.modified)
		sync->listed.read_at = 0;
	return is_valid && !is_special(&node->stat);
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

static bool
file_has_flags(const struct sync_item *item)
{
	return item->file != NULL && item->file->flags != 0;
}

static bool
list_has_flags(const struct sync_item *item)
{
	return item->line != NULL && item->line->has_flags;
}

/* A file without flags removes only those that a sync has set.  A node without data has none. */
bool
sync_manages_flags(const struct sync_item *item)
{
	return item->file != NULL && item->file->bytes != NULL &&
	       (file_has_flags(item) || list_has_flags(item));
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

	sync_list_print_head(out, sync->snapshot.revision);
	for (const struct sync_item *item = sync->items; item < sync->items + sync->count; item++) {
		const char *relative = item->path + strlen(sync->top) + (item != sync->items);
		uint64_t version = item->node != NULL ? item->node->stat.access_version : 0;
		const struct sync_line line = {.has_acl = file_has_acl(item),
		                               .has_flags = file_has_flags(item),
		                               .access_version = version + item->sets_acl};

		if (belongs_in_list(item))
			sync_list_print_line(out, relative, &line);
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

static struct sync_item *
find_item(const struct sync *sync, const char *path)
{
	return bsearch(&(struct sync_item){.path = path}, sync->items, sync->count,
	               sizeof *sync->items, compare_items);
}

/* Find the parent of each item, whose doubt it inherits. */
static void
link_items(struct sync *sync)
{
	const struct sync_notes *doubts = &sync->source->doubts;

	for (size_t i = 0; i < doubts->count; i++) {
		struct sync_item *item = find_item(sync, doubts->each[i].path);

		if (item != NULL)
			item->doubt = doubts->each[i].text;
	}
	for (struct sync_item *item = sync->items + 1; item < sync->items + sync->count; item++) {
		char *parent = must_format("%.*s", (int)path_parent(slice_of(item->path)).size,
		                           item->path);

		item->parent = find_item(sync, parent);
		if (item->doubt == NULL && item->parent != NULL)
			item->doubt = item->parent->doubt;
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
sync_match(struct sync *sync)
{
	const struct import_entry *files = sync->source->files;
	size_t count = sync->source->count;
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
	sync->items = must_resize(sync->items, sync->count + count + sync->listed.count,
	                          sizeof *sync->items);
	for (size_t i = 0; i < count; i++)
		sync->items[sync->count++] =
			(struct sync_item){.path = files[i].path, .file = &files[i]};
	for (size_t i = 0; i < sync->listed.count; i++)
		sync->items[sync->count++] = (struct sync_item){.path = sync->listed.lines[i].path,
		                                                .line = &sync->listed.lines[i]};
	code = merge_items(sync);
	if (code == 0)
		link_items(sync);
	return code;
}

void
sync_fini(struct sync *sync)
{
	sync_list_fini(&sync->listed);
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
	       item->node->stat.modified > sync->listed.read_at &&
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
static void
decide_acl(struct sync_item *item)
{
	const char *stored = item->node->acl != NULL ? item->node->acl : OPEN_ACL;
	char *wanted;

	if (!file_has_acl(item)) {
		item->sets_acl = list_has_acl(item) && item->node->stat.acl_summary != 0;
		item->removes_acl = item->sets_acl;
		return;
	}
	wanted = acl_list_format(&item->file->acl, "\n" NODE_FILE_ACL_KEY);
	item->sets_acl = strcmp(wanted, stored) != 0;
	item->removes_acl = item->sets_acl && strcmp(wanted, OPEN_ACL) == 0;
	free(wanted);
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
		item->sets_flags = file_has_flags(item);
		return;
	}
	item->sets_flags = sync_manages_flags(item) && item->node->flags != item->file->flags;
	item->sets_data = item->sets_flags || !has_same_data(item->node, item->file) ||
	                  item->node->stat.sequence < item->file->about.sequence;
	decide_acl(item);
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
	        file_has_flags(item) != list_has_flags(item) ||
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
		                           .is_held = item->is_held,
		                           .doubt = item->doubt};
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
