/* REGISTER: writes the record of an instance together with its check nodes. */
#include "server/namespace/op/operation.h"
#include "shared/base/error.h"

int
op_register(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	(void)namespace;
	(void)operation;
	return answer_error(answer, SYNOD_UNSUPPORTED, NULL);
}
