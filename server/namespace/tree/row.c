/* Writes and deletes rows of the table `node`. */
#include "server/namespace/tree/row.h"

#include <string.h>

#include "server/namespace/state.h"
#include "server/namespace/tree/hash.h"
#include "shared/base/error.h"

/* The parameters of the statements: the key, the data, the numbers, and the zxids. */
#define FIRST_NUMBER  4

#define CHECKSUM_MASK (UINT64_MAX << 40)

struct slice
node_row_zxids(const struct node_stat *stat, uint64_t words[ROW_ZXID_COUNT])
{
	if (stat->imported.czxid == 0)
		return (struct slice){NULL, 0};
	words[0] = htole64(stat->imported.czxid);
	words[1] = htole64(stat->imported.mzxid);
	words[2] = htole64(stat->imported.pzxid);
	return (struct slice){(const uint8_t *)words, ROW_ZXID_COUNT * sizeof *words};
}

uint64_t
node_row_access_version(const struct node_stat *stat)
{
	uint64_t words[ROW_ZXID_COUNT];

	if (stat->imported.czxid == 0)
		return stat->access_version;
	return stat->access_version | (hash_of(node_row_zxids(stat, words)).low & CHECKSUM_MASK);
}

/* The stored checksum is dropped, so damaged zxids change the node's hash. */
void
node_row_take_zxids(struct node_stat *stat, struct slice zxids)
{
	uint64_t words[ROW_ZXID_COUNT] = {0};

	if (zxids.size == sizeof words)
		memcpy(words, zxids.bytes, sizeof words);
	stat->imported =
		(struct imported_zxids){le64toh(words[0]), le64toh(words[1]), le64toh(words[2])};
	stat->access_version &= ~CHECKSUM_MASK;
}

void
node_row_numbers(const struct node_row *row, uint64_t numbers[ROW_NUMBER_COUNT])
{
	const struct node_stat *stat = &row->stat;
	const uint64_t all[ROW_NUMBER_COUNT] = {
		stat->created,
		stat->modified,
		stat->children_modified,
		stat->version,
		stat->children_version,
		node_row_access_version(stat),
		stat->created_ms,
		stat->modified_ms,
		stat->owner,
		stat->children,
		stat->sequence,
		stat->kind,
		stat->ttl_ms,
		stat->token,
		stat->mode,
		stat->expires_ms,
		row->era,
		row->child_bytes,
		row->large,
		stat->acl,
	};

	memcpy(numbers, all, sizeof all);
}

static int
run_with_row(struct namespace *namespace, enum statement which, const struct node_row *row)
{
	sqlite3_stmt *statement = statement_of(namespace, which);
	uint64_t numbers[ROW_NUMBER_COUNT], zxids[ROW_ZXID_COUNT];

	node_row_numbers(row, numbers);
	bind_text(statement, 1, row->parent);
	bind_text(statement, 2, row->name);
	bind_bytes(statement, 3, row->data);
	for (int i = 0; i < ROW_NUMBER_COUNT; i++)
		bind_u64(statement, FIRST_NUMBER + i, numbers[i]);
	bind_bytes(statement, FIRST_NUMBER + ROW_NUMBER_COUNT, node_row_zxids(&row->stat, zxids));
	return statement_run(namespace, which);
}

int
node_row_write(struct namespace *namespace, const struct node_row *row, bool has_row)
{
	if (!has_row)
		return run_with_row(namespace, STATEMENT_NODE_INSERT, row);
	/* SQLite rewrites every index on a column that is assigned, even the same value. */
	if (row->stat.children == 0 && row->stat.expires_ms == 0) {
		int error = run_with_row(namespace, STATEMENT_NODE_UPDATE_UNINDEXED, row);

		if (error != SYNOD_OK || sqlite3_changes(namespace->db) > 0)
			return error;
	}
	return run_with_row(namespace, STATEMENT_NODE_UPDATE, row);
}

int
node_row_delete(struct namespace *namespace, struct slice parent, struct slice name)
{
	sqlite3_stmt *statement;
	bool has_row = true;
	int error = deferred_drop(namespace, parent, name, &has_row);

	if (error != SYNOD_OK || !has_row)
		return error;
	statement = statement_of(namespace, STATEMENT_NODE_DELETE);
	bind_text(statement, 1, parent);
	bind_text(statement, 2, name);
	return statement_run(namespace, STATEMENT_NODE_DELETE);
}
