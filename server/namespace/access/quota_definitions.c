/* Validates and loads the quota definitions below QUOTAS_PATH. */

#include "server/namespace/access/quota_table.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

typedef int definition_function(struct namespace *namespace, struct slice name, uint8_t kind,
                                struct slice data, struct answer *answer);

/* Call EACH for every definition, until ANSWER has an error. */
static int
each_definition(struct namespace *namespace, definition_function *each, struct answer *answer)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CHILDREN);
	struct slice parent = slice_of(QUOTAS_PATH);
	bool has_row;
	int error = nodes_write_back(namespace);

	if (error != SYNOD_OK)
		return error;
	statement_omit_values(statement, false);
	bind_text(statement, 1, parent);
	bind_text(statement, 2, slice_of(""));
	while (answer->error == SYNOD_OK &&
	       (error = statement_step(namespace, STATEMENT_CHILDREN, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct node_stat stat;
		struct slice data;

		if (cuts_hide(namespace, parent, column_u64(statement, 1 + NODE_ERA)))
			continue;
		node_of_row(statement, 1, &stat, &data);
		error = each(namespace, column_text(statement, 0), stat.kind, data, answer);
		if (error != SYNOD_OK)
			break;
	}
	statement_reset(namespace, STATEMENT_CHILDREN);
	return error;
}

static int
check_definition(struct namespace *namespace, struct slice name, uint8_t kind, struct slice data,
                 struct answer *answer)
{
	struct buffer path = BUFFER_EMPTY;
	struct quota_limits limits;
	const char *why = NULL;

	(void)namespace;
	if (!quota_parse(data, &limits, &why))
		return answer_error(answer, SYNOD_BAD_ARGUMENT, why);
	if (kind != NODE_PERSISTENT)
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "a quota definition must be a persistent node");
	quota_path(&path, limits.path);
	CHECK(!path.failed);
	if (!slice_equal(path_name(buffer_slice(&path)), name))
		answer_error(answer, SYNOD_BAD_ARGUMENT,
		             "the name of the quota's node does not match its path: use `synod "
		             "quota set`");
	buffer_fini(&path);
	return SYNOD_OK;
}

int
quotas_check_definitions(struct namespace *namespace, struct answer *answer)
{
	struct node *node;
	int error = node_find(namespace, slice_of(QUOTAS_PATH), &node);

	if (error != SYNOD_OK || node == NULL)
		return error;
	if (node->stat.children > QUOTAS_MAX)
		return answer_error(answer, SYNOD_LIMIT, "an ensemble has at most 1000 quotas");
	return each_definition(namespace, check_definition, answer);
}

static int
load_definition(struct namespace *namespace, struct slice name, uint8_t kind, struct slice data,
                struct answer *answer)
{
	struct quota_limits limits;
	struct quota *quota;
	int error = SYNOD_OK;

	(void)name;
	(void)answer;
	if (kind != NODE_PERSISTENT || !quota_parse(data, &limits, NULL))
		return SYNOD_OK;
	quota = quota_table_find(&namespace->quotas, limits.path);
	if (quota == NULL) {
		quota = quota_table_add(&namespace->quotas, limits.path);
		error = quota_begin(namespace, quota);
	}
	quota_set_limits(quota, limits.nodes, limits.bytes, limits.soft_percent);
	quota->is_defined = true;
	quota->is_dirty = true;
	return error;
}

int
quotas_reload_definitions(struct namespace *namespace)
{
	struct quota_table *quotas = &namespace->quotas;
	struct answer answer = {0};
	int error = each_definition(namespace, load_definition, &answer);

	if (error == SYNOD_OK)
		error = quota_table_remove_undefined(namespace);
	for (size_t i = 0; i < quotas->count; i++)
		quota_table_touch(quotas, quotas->quotas[i]);
	return error;
}
