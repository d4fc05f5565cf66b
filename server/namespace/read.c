/* Reads on the present state. */
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"

static int
run_read(struct namespace *namespace, uint8_t op, struct slice body, struct answer *answer)
{
	struct operation operation;
	const char *why = NULL;
	int error;

	if (op_class(op) != OP_CLASS_READ)
		return answer_error(answer, SYNOD_UNSUPPORTED, NULL);
	if (op == OP_READ_TXN)
		return read_transaction_run(namespace, body, answer);
	error = operation_decode(op, body, &operation, &why);
	if (error != SYNOD_OK)
		return answer_error(answer, error, why);
	namespace->is_standalone_read = op == OP_LIST || op == OP_GET || op == OP_STAT;
	error = operation_run(namespace, &operation, answer);
	namespace->is_standalone_read = false;
	return error;
}

int
namespace_read(struct namespace *namespace, struct slice user, uint8_t op, struct slice body,
               int *error, uint64_t *revision, struct buffer *result)
{
	return namespace_read_as(namespace, &(struct requester){.user = user}, op, body, error,
	                         revision, result);
}

static int
read_metered(struct namespace *namespace, const struct requester *caller, uint8_t op,
             struct slice body, struct answer answer, int *error)
{
	size_t start = answer.result->size;
	int fault;

	namespace->user = caller->user;
	namespace->identities = caller->identities;
	namespace->session = caller->session;
	namespace->reader = caller;
	fault = meter_begin(namespace, true);
	meter_allow_refusal(namespace);
	if (fault == SYNOD_OK)
		fault = run_read(namespace, op, body, &answer);
	fault = meter_end(namespace, meter_conclude(namespace, fault, &answer, start));
	namespace->reader = NULL;
	if (fault != SYNOD_OK)
		return fault;
	answer_finish(namespace, &answer, start);
	*error = answer.error;
	return SYNOD_OK;
}

int
namespace_read_as(struct namespace *namespace, const struct requester *caller, uint8_t op,
                  struct slice body, int *error, uint64_t *revision, struct buffer *result)
{
	*revision = namespace->revision;
	return read_metered(namespace, caller, op, body, (struct answer){.result = result}, error);
}

int
namespace_read_bulk(struct namespace *namespace, const struct requester *caller, struct slice body,
                    int *error, struct buffer *result)
{
	return read_metered(namespace, caller, OP_READ_TXN, body,
	                    (struct answer){.is_bulk = true, .result = result}, error);
}
