/* KV_READ and KV_WRITE: the key-value store of Consul's API. */
#include "server/namespace/op/operation.h"
#include "shared/base/error.h"

int
op_kv_read(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	(void)namespace;
	(void)operation;
	return answer_error(answer, SYNOD_UNSUPPORTED, NULL);
}

int
op_kv_write(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	return op_kv_read(namespace, operation, answer);
}
