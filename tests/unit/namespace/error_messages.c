/* The error messages of retried writes.  The property test runs replicas with other wordings. */
#include "server/namespace/session/error_messages.h"
#include "tests/unit/namespace/fixture.h"

#define MESSAGE "not of a lease"

static bool
has_message(struct slice bytes)
{
	return memmem(bytes.bytes, bytes.size, MESSAGE, strlen(MESSAGE)) != NULL;
}

/* Send a write that fails as number SEQ, and return true if the response has its message. */
static bool
fails_with_message(struct fixture *fixture, uint64_t seq)
{
	const struct operation leased = {.op = OP_CREATE,
	                                 .path = slice_of("/a"),
	                                 .kind = NODE_LEASED,
	                                 .lease = fixture->session};

	fixture->seq = seq - 1;
	assert_int_equal(write_operation(fixture, &leased, NULL), SYNOD_NO_LEASE);
	return has_message(buffer_slice(&fixture->result));
}

static void
a_retry_gets_the_message_until_it_is_acknowledged(void **state)
{
	struct fixture *fixture = *state;
	const struct session *session = session_find(fixture->namespace, fixture->session);

	assert_true(fails_with_message(fixture, 1));
	assert_int_equal(put(fixture, "/b", ""), SYNOD_OK);
	fixture->acknowledged = 1;
	assert_true(fails_with_message(fixture, 3));
	assert_true(fails_with_message(fixture, 4));
	assert_false(has_message(answers_blob(session)));
	fixture->acknowledged = 3;
	assert_int_equal(put(fixture, "/b", ""), SYNOD_OK);
	assert_true(fails_with_message(fixture, 4));
	assert_int_equal(put(fixture, "/b", ""), SYNOD_OK);
	assert_false(has_message(buffer_slice(&fixture->result)));
	fixture->acknowledged = 5;
	assert_int_equal(put(fixture, "/b", ""), SYNOD_OK);
	assert_int_equal(session->messages.capacity, 0);
}

static void
a_restart_keeps_every_code_and_the_messages_of_level_3(void **state)
{
	struct fixture *fixture = *state;

	assert_true(fails_with_message(fixture, 1));
	raise_level_to(fixture, 4);
	assert_true(fails_with_message(fixture, 2));
	commit(fixture);
	crash(fixture);
	assert_true(fails_with_message(fixture, 1));
	assert_false(fails_with_message(fixture, 2));
}

static void
a_failed_transaction_stores_its_branch_and_index(void **state)
{
	const struct kept_answer denied = {SYNOD_DENIED, 1, slice_of("\x94\xc3\x07\x90\xa2no")};
	struct session session = {0};
	struct kept_answer stored;

	(void)state;
	error_messages_append(&session, OP_TXN, &denied);
	answers_find(&session, 1, &stored);
	assert_true(slice_equal(stored.result, slice_of("\x93\xc3\x07\x90")));
	assert_true(slice_equal(error_messages_find(&session, 1, stored.result), denied.result));
	answers_drop(&session, 1);
	buffer_fini(&session.answers);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST_AT_LEVEL(a_retry_gets_the_message_until_it_is_acknowledged, 4),
		TEST_AT_LEVEL(a_restart_keeps_every_code_and_the_messages_of_level_3, 3),
		cmocka_unit_test(a_failed_transaction_stores_its_branch_and_index),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
