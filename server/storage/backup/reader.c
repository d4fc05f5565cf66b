/* Reads a backup through the namespace, which knows tombstones and the schema of every release. */
#include "server/storage/backup/reader.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/namespace/acl/table.h"
#include "server/namespace/kv/key.h"
#include "server/namespace/kv/lifecycle.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "server/storage/backup/backup_open.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

struct backup_reader {
	sqlite3 *db;
	struct namespace *namespace;
	int error;
	backup_visitor *visit;
	void *context;
};

int
backup_reader_open(const char *path, struct backup_facts *facts, struct backup_reader **reader,
                   char *why)
{
	struct backup_reader opened = {0};
	int error = backup_verify(path, facts, why);

	if (error == SYNOD_OK)
		error = backup_open(path, NULL, SQLITE_OPEN_READONLY, &opened.db, why);
	if (error == SYNOD_OK)
		error = namespace_open(&opened.namespace, opened.db, NULL, why);
	if (error != SYNOD_OK) {
		sqlite3_close(opened.db);
		return error;
	}
	*reader = check_calloc(1, sizeof **reader);
	**reader = opened;
	return SYNOD_OK;
}

int
backup_reader_close(struct backup_reader *reader, char *why)
{
	int error = reader->error;

	if (error != SYNOD_OK)
		snprintf(why, BACKUP_WHY_SIZE, "cannot read the backup: %s",
		         namespace_why(reader->namespace));
	namespace_close(reader->namespace);
	sqlite3_close(reader->db);
	free(reader);
	return error;
}

static int
read_key(struct namespace *namespace, struct backup_node *node)
{
	struct kv_session_terms terms = {0};
	struct kv_entry entry = {0};
	struct kv_text metadata;
	int error;

	if (path_is_within(node->item.path, slice_of(KV_METADATA_PATH)))
		kv_text_set(&metadata, node->item.path); /* a folder key of 0.2.0 */
	else
		kv_metadata_of(node->item.path, &metadata);
	error = kv_metadata_load(namespace, &metadata, &entry);
	if (error == SYNOD_OK && entry.session != 0)
		error = kv_session_terms(namespace, entry.session, &terms);
	node->flags = entry.flags;
	node->is_held = entry.session != 0;
	node->ends_with_session = terms.deletes;
	return error;
}

/* Lookups during the scan are safe, because no node is dirty and so no row is written. */
static bool
visit_item(void *context, const struct state_item *item)
{
	struct backup_reader *reader = context;
	struct backup_node node = {.item = *item};

	node.is_implicit_parent = item->stat.kind == NODE_PERSISTENT &&
	                          lifetime_is_disposable(reader->namespace, &item->stat);
	namespace_mask(reader->namespace, slice_of(ACCESS_ENSEMBLE), item->path, &node.item.stat);
	if (item->stat.acl != 0)
		node.acl = acls_list(reader->namespace->acls, item->stat.acl);
	if (kv_node_is_key(&item->stat) && !path_is_root(item->path))
		reader->error = read_key(reader->namespace, &node);
	if (reader->error != SYNOD_OK || !reader->visit(reader->context, &node))
		return false;
	if (reader->error == SYNOD_OK)
		reader->error = nodes_trim(reader->namespace);
	return reader->error == SYNOD_OK;
}

void
backup_reader_visit(struct backup_reader *reader, struct slice path, bool is_recursive,
                    backup_visitor *visit, void *context)
{
	int error;

	if (reader->error != SYNOD_OK)
		return;
	reader->visit = visit;
	reader->context = context;
	error = namespace_each_node(reader->namespace, path,
	                            is_recursive ? WATCH_SUBTREE : WATCH_NODE, visit_item, reader);
	if (error != SYNOD_OK)
		reader->error = error;
}

bool
backup_reader_get(struct backup_reader *reader, struct slice path, struct slice *data)
{
	struct node *node = NULL;

	if (reader->error == SYNOD_OK)
		reader->error = node_find(reader->namespace, path, &node);
	*data = reader->error == SYNOD_OK && node != NULL ? node_data(node) : (struct slice){0};
	return reader->error == SYNOD_OK;
}
