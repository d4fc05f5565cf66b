/* ADD: adds to the counter in a node's data, by a SET or a CREATE with their permissions. */
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"
#include "shared/protocol/recipe_nodes.h"

static struct slice
number_of(const struct namespace *namespace, const struct node *node)
{
	return level_has(namespace->level, RULE_COUNTER_WHITE_SPACE) ? counter_trim(node_data(node))
	                                                             : node_data(node);
}

int
op_add(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct operation write = {.op = OP_SET, .path = operation->path};
	char text[COUNTER_TEXT_SIZE];
	struct node *node = NULL;
	int64_t sum = 0;
	int error = operation_check(namespace, operation, answer);

	if (error == SYNOD_OK)
		error = node_find(namespace, operation->path, &node);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (node != NULL && !counter_parse(number_of(namespace, node), &sum))
		return answer_error(answer, SYNOD_BAD_ARGUMENT, COUNTER_NOT_A_NUMBER);
	if (__builtin_add_overflow(sum, (int64_t)operation->delta, &sum))
		return answer_error(answer, SYNOD_BAD_ARGUMENT, "the sum does not fit in 64 bits");
	if (node == NULL) {
		write.op = OP_CREATE;
		write.flags = OP_PARENTS;
	}
	write.data = counter_format(sum, text);
	pack_array(answer->result, 1);
	pack_binary(answer->result, write.data);
	return operation_run_step(namespace, &write, answer);
}
