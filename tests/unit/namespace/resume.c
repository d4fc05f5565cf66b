/* SESSION_RESUME in the namespace: feature levels and users. */
#include "server/namespace/session/resume.h"
#include "server/namespace/level.h"
#include "tests/unit/namespace/rules.h"

static void
enter_level(struct fixture *fixture, unsigned level)
{
	struct command command = level_command(level);

	assert_int_equal(apply(fixture, &command), SYNOD_OK);
}

static int
resume(struct fixture *fixture, uint64_t session, uint8_t secret, const char *user)
{
	struct command command = {.type = COMMAND_CLIENT, .op = OP_SESSION_RESUME};
	struct buffer body = BUFFER_EMPTY;
	uint8_t hash[32];
	int error;

	memset(hash, secret, sizeof hash);
	request_body_encode(&body, &(struct operation){.op = OP_SESSION_RESUME,
	                                               .owner = session,
	                                               .secret = {hash, sizeof hash},
	                                               .user = slice_of(user)});
	command.body = buffer_slice(&body);
	error = apply(fixture, &command);
	buffer_fini(&body);
	return error;
}

static struct session_position
position_of(struct fixture *fixture, uint64_t session)
{
	struct session_position position;

	assert_true(namespace_session_position(fixture->namespace, session, &position));
	return position;
}

static void
resuming_needs_level_2(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	enter_level(&fixture, 1);
	assert_int_equal(resume(&fixture, fixture.session, 1, ""), SYNOD_UNSUPPORTED);
	assert_int_equal(position_of(&fixture, fixture.session).seq, 0);
	enter_level(&fixture, 2);
	assert_int_equal(resume(&fixture, fixture.session, 1, ""), SYNOD_OK);
	commit(&fixture);
	crash(&fixture);
	assert_int_equal(position_of(&fixture, fixture.session).seq, SESSION_RESUME_GAP);
	assert_int_equal(position_of(&fixture, fixture.session).generation, 2);
	fixture_close(&fixture);
}

static void
only_its_user_resumes_a_session(void **state)
{
	struct person root = {.name = "root"};
	struct fixture fixture;
	uint64_t session;

	(void)state;
	fixture_open(&fixture);
	enter_level(&fixture, 2);
	close_ensemble(&fixture, &root);
	session = open_session_of(&fixture, "alice", 3);
	assert_int_equal(resume(&fixture, session, 3, "root"), SYNOD_DENIED);
	assert_int_equal(resume(&fixture, session, 3, ""), SYNOD_DENIED);
	assert_int_equal(resume(&fixture, session, 4, "alice"), SYNOD_SESSION_ENDED);
	assert_int_equal(position_of(&fixture, session).generation, 1);
	assert_int_equal(resume(&fixture, session, 3, "alice"), SYNOD_OK);
	fixture_close(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(resuming_needs_level_2),
		cmocka_unit_test(only_its_user_resumes_a_session),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
