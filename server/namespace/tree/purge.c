/* Purging: the rows of the first cut go, a slice with each COLLECT (cut.c says why). */
#include "server/namespace/acl/table.h"
#include "server/namespace/counts.h"
#include "server/namespace/history/change.h"
#include "server/namespace/session/session.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/hash.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* Values are read for the state hash: a slice ends earlier with large ones. */
#define PURGE_BYTES (1u << 20)

struct purge {
	struct namespace *namespace;
	struct buffer path;
	struct buffer keys; /* of the rows: parent and name, each */
	struct buffer changes;
	uint64_t count;
	size_t bytes;
	int fault;
};

/* Its owner may have ended since, and left it behind. */
static bool
forget_row(void *context, const struct cut *cut, sqlite3_stmt *row, uint64_t ordinal)
{
	struct purge *purge = context;
	struct namespace *namespace = purge->namespace;
	struct change change;
	struct node_stat stat;
	struct slice data;

	if (purge->count == namespace->options.purge_nodes || purge->bytes >= PURGE_BYTES)
		return false;
	cut_change_of_row(cut, row, ordinal, &purge->path, &change);
	node_of_row(row, 2, &stat, &data);
	purge->fault = versions_on_purge(
		namespace, cut,
		&(struct state_item){.path = change.path, .stat = stat, .data = data});
	if (purge->fault != SYNOD_OK)
		return false;
	hash_subtract(&namespace->hash, node_hash_of(change.path, &stat, hash_of(data)));
	counts_add(namespace, change.path, &stat, -1);
	acls_release(namespace, change.path, &stat, cut->revision);
	if (stat.owner != 0 && session_find_owner(namespace, stat.owner) != NULL)
		session_count_owned(namespace, &stat, -1);
	if (cut->chunk != 0)
		change_encode(&purge->changes, &change);
	pack_string(&purge->keys, column_text(row, 0));
	pack_string(&purge->keys, column_text(row, 1));
	purge->count++;
	purge->bytes += change.path.size + data.size;
	return true;
}

static int
delete_rows(struct namespace *namespace, const struct purge *purge)
{
	struct cursor keys;
	int error = SYNOD_OK;

	CHECK(!purge->keys.failed);
	cursor_init(&keys, buffer_slice(&purge->keys));
	for (uint64_t i = 0; i < purge->count && error == SYNOD_OK; i++) {
		struct slice parent = cursor_string(&keys);

		error = node_row_delete(namespace, parent, cursor_string(&keys));
	}
	return error;
}

static int
finish_slice(struct namespace *namespace, struct cut *cut, const struct purge *purge)
{
	int error = delete_rows(namespace, purge);

	if (error == SYNOD_OK && cut->chunk != 0)
		error = history_fill(namespace, cut, purge->count, buffer_slice(&purge->changes));
	if (error != SYNOD_OK)
		return error;
	cut_begin_change(namespace, cut);
	cut->left -= purge->count;
	cut->ordinal += purge->count;
	if (cut->left == 0) {
		error = versions_end_cut(namespace, cut);
		return error == SYNOD_OK ? cuts_shift(namespace) : error;
	}
	cut_end_change(namespace, cut);
	return cut_write(namespace, cut);
}

int
cuts_purge(struct namespace *namespace)
{
	struct purge purge = {.namespace = namespace};
	struct cut *cut = namespace->cuts.cuts;
	struct cut_place *place = &namespace->cuts.purged;
	int error = nodes_write_back(namespace);

	if (error != SYNOD_OK)
		return error;
	if (place->cut != cut->id)
		place_begin(place, cut);
	error = cut_each_row(namespace, cut, place, forget_row, &purge);
	if (error == SYNOD_OK)
		error = purge.fault;
	if (error == SYNOD_OK && (purge.count == 0 || purge.count > cut->left))
		error = fault_corrupt(namespace,
		                      "a deleted subtree has an unexpected number of nodes");
	if (error == SYNOD_OK)
		error = finish_slice(namespace, cut, &purge);
	buffer_fini(&purge.path);
	buffer_fini(&purge.keys);
	buffer_fini(&purge.changes);
	return error;
}
