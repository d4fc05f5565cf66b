/* Recomputes the state hash from the rows of all tables. */
#include "server/namespace/access/quotas.h"
#include "server/namespace/membership/member.h"
#include "server/namespace/session/client_record.h"
#include "server/namespace/session/session.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/hash.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/versions/versions.h"
#include "shared/base/error.h"

static int
add_nodes(struct namespace *namespace, struct state_hash *sum)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_NODE_EACH);
	struct buffer path = BUFFER_EMPTY;
	bool has_row;
	int error;

	while ((error = statement_step(namespace, STATEMENT_NODE_EACH, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct node_stat stat;
		struct slice data;

		buffer_clear(&path);
		path_of_row(&path, statement);
		node_of_row(statement, 2, &stat, &data);
		hash_add(sum, node_hash_of(buffer_slice(&path), &stat, hash_of(data)));
	}
	statement_reset(namespace, STATEMENT_NODE_EACH);
	buffer_fini(&path);
	return error;
}

static int
add_sessions(struct namespace *namespace, struct state_hash *sum)
{
	bool has_row;
	int error;

	while ((error = statement_step(namespace, STATEMENT_SESSION_EACH, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct session session = {0};

		error = session_of_row(namespace, &session);
		if (error == SYNOD_OK)
			hash_add(sum, session_hash_of(&session));
		buffer_fini(&session.answers);
		if (error != SYNOD_OK)
			break;
	}
	statement_reset(namespace, STATEMENT_SESSION_EACH);
	return error;
}

static void
add_member(void *context, const struct command *member)
{
	hash_add(context, member_hash_of(member));
}

int
namespace_rehash(struct namespace *namespace, struct state_hash *hash)
{
	int error = namespace_write_back(namespace);

	return error == SYNOD_OK ? namespace_hash_rows(namespace, hash) : error;
}

int
namespace_hash_rows(struct namespace *namespace, struct state_hash *hash)
{
	*hash = (struct state_hash){0};
	int error = add_nodes(namespace, hash);
	if (error == SYNOD_OK)
		error = add_sessions(namespace, hash);
	if (error == SYNOD_OK)
		error = client_records_hash(namespace, hash);
	if (error == SYNOD_OK)
		error = records_each(namespace, add_member, hash);
	if (error == SYNOD_OK)
		error = versions_hash(namespace, hash);
	cuts_hash(namespace, hash);
	quotas_hash(namespace, hash);
	return error;
}
