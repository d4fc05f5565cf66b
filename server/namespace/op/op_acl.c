/* GET_ACL and SET_ACL. */
#include "server/namespace/op/operation.h"
#include "shared/base/error.h"

int
op_get_acl(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	(void)namespace;
	(void)operation;
	return answer_error(answer, SYNOD_UNSUPPORTED, NULL);
}

int
op_set_acl(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	(void)namespace;
	(void)operation;
	return answer_error(answer, SYNOD_UNSUPPORTED, NULL);
}
