/* COUNT: the number of descendants. */
#include "server/namespace/op/operation.h"
#include "shared/base/error.h"

int
op_count(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	(void)namespace;
	(void)operation;
	return answer_error(answer, SYNOD_UNSUPPORTED, NULL);
}
