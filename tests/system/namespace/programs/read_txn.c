/* Reads several nodes at one revision, and prints the outcome of each read. */
#include "tests/support/program.h"

int
main(void)
{
	const struct synod_operation reads[] = {
		{.op = SYNOD_OP_GET, .path = "/app/missing"},
		{.op = SYNOD_OP_GET, .path = "/secret"},
		{.op = SYNOD_OP_GET, .path = "/app/a"},
		{.op = SYNOD_OP_LIST, .path = "/app"},
		{.op = SYNOD_OP_ACCESS, .path = "/app"},
	};
	const struct synod_transaction transaction = {.then_operations = reads, .then_count = 5};
	struct synod *synod = program_open();
	struct synod_result *result;
	const struct synod_result *each;

	MUST(synod_read_txn(synod, &transaction, NULL, &result) == SYNOD_OK);
	each = result->results;
	MUST(result->then_taken && result->result_count == 5);
	MUST(each[3].child_count == 1 && each[3].revision == result->revision);
	MUST(each[4].permissions == SYNOD_MAY_READ);
	MUST(synod_session_id(synod) == 0);
	printf("%s %s %s %s\n", synod_error_name(each[0].error), synod_error_name(each[1].error),
	       (const char *)each[2].node.data, each[3].children[0].path);
	synod_result_free(result);
	synod_close(synod);
	return 0;
}
