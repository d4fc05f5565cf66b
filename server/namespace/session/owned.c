/* What a session or a lease owns. */
#include "server/namespace/session/owned.h"
#include "server/namespace/session/session.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

sqlite3_stmt *
owned_select(struct namespace *namespace, uint64_t owner, struct slice after)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_OWNED);
	bool is_start = after.size == 0 || path_is_root(after);

	statement_omit_values(statement, true);
	bind_u64(statement, 1, owner);
	bind_text(statement, 2, is_start ? slice_of("") : path_parent(after));
	bind_text(statement, 3, is_start ? slice_of("") : path_name(after));
	return statement;
}

int
owned_step(struct namespace *namespace, bool *has_row, bool *is_hidden)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_OWNED);
	int error = statement_step(namespace, STATEMENT_OWNED, has_row);
	struct slice parent;

	*is_hidden = false;
	if (error != SYNOD_OK || !*has_row)
		return error;
	parent = column_text(statement, 0);
	*is_hidden = cuts_hide(namespace, parent, column_u64(statement, 2 + NODE_ERA));
	return meter_on_row(namespace, METER_COST_ROW, parent.size + column_text(statement, 1).size,
	                    0);
}

int
owned_contenders(struct namespace *namespace, const struct session *owner, uint64_t *count)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_OWNED);
	bool has_row, is_hidden;
	int error;

	*count = owner->contender_count;
	if (namespace->cuts.count == 0)
		return SYNOD_OK;
	error = nodes_write_back(namespace);
	if (error != SYNOD_OK)
		return error;
	*count = 0;
	owned_select(namespace, owner->id, (struct slice){NULL, 0});
	while ((error = owned_step(namespace, &has_row, &is_hidden)) == SYNOD_OK && has_row)
		*count += column_u64(statement, 2 + NODE_KIND) == NODE_CONTENDER && !is_hidden;
	return error;
}
