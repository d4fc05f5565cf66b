/* Reads on the present state. */
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"

int
namespace_read(struct namespace *namespace, struct slice user, uint8_t op, struct slice body,
               int *error, uint64_t *revision, struct buffer *result)
{
	struct answer answer = {.result = result};
	struct operation operation;
	const char *why = NULL;
	size_t start = result->size;
	int code;

	namespace->user = user;
	*revision = namespace->revision;
	if (op_class(op) != OP_CLASS_READ)
		code = SYNOD_UNSUPPORTED;
	else
		code = operation_decode(op, body, &operation, &why);
	if (code != SYNOD_OK) {
		answer_error(&answer, code, why);
	} else {
		namespace->listings.is_standalone_read = op == OP_LIST;
		code = operation_run(namespace, &operation, &answer);
		namespace->listings.is_standalone_read = false;
		if (code != SYNOD_OK)
			return code;
	}
	answer_finish(namespace, &answer, start);
	*error = answer.error;
	return SYNOD_OK;
}
