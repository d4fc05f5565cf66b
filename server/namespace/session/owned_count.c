/* Counts the nodes that sessions and leases own. */
#include "server/namespace/session/owned_count.h"

#include "server/namespace/sql/statement.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"

int
namespace_owned_count(struct namespace *namespace, uint64_t *count)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_OWNED_COUNT);
	bool has_row = false;
	int error = nodes_write_back(namespace);

	if (error == SYNOD_OK)
		error = statement_step(namespace, STATEMENT_OWNED_COUNT, &has_row);
	*count = has_row ? column_u64(statement, 0) : 0;
	statement_reset(namespace, STATEMENT_OWNED_COUNT);
	return error;
}
