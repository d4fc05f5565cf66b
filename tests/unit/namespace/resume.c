/* SESSION_RESUME in the namespace: feature levels and users. */
#include "server/namespace/session/resume.h"
#include "server/namespace/session/sessions_end.h"
#include "server/namespace/session/silence.h"
#include "tests/unit/namespace/rules.h"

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
	fixture_open_at_level(&fixture, 1, NULL);
	assert_int_equal(resume(&fixture, fixture.session, 1, ""), SYNOD_UNSUPPORTED);
	assert_int_equal(position_of(&fixture, fixture.session).seq, 0);
	raise_level_to(&fixture, 2);
	assert_int_equal(resume(&fixture, fixture.session, 1, ""), SYNOD_OK);
	commit(&fixture);
	crash(&fixture);
	assert_int_equal(position_of(&fixture, fixture.session).seq, SESSION_RESUME_GAP);
	assert_int_equal(position_of(&fixture, fixture.session).generation, 2);
	fixture_close(&fixture);
}

static int
mark_silent(struct fixture *fixture, uint64_t id)
{
	const uint8_t ids[] = {0x91, (uint8_t)id};
	struct command command = {
		.type = COMMAND_SILENCE, .is_silent = true, .body = {ids, sizeof ids}};

	fixture->uptime_ms += 1000;
	return apply(fixture, &command);
}

static bool
is_marked_after_restart(struct fixture *fixture, uint64_t id)
{
	commit(fixture);
	crash(fixture);
	return namespace_silent_since_ms(fixture->namespace, id) != 0;
}

static void
resuming_and_restoring_clear_the_mark_of_silence(void **state)
{
	struct fixture fixture;
	uint64_t lease;

	(void)state;
	fixture_open_at_level(&fixture, LEVEL_NEWEST, NULL);
	assert_int_equal(write_body(&fixture, OP_LEASE_GRANT, slice_of("\x91\xcd\x27\x10")),
	                 SYNOD_OK);
	lease = fixture.applied.session_opened;
	assert_int_equal(mark_silent(&fixture, lease), SYNOD_OK);
	assert_int_equal(mark_silent(&fixture, fixture.session), SYNOD_OK);
	assert_true(is_marked_after_restart(&fixture, fixture.session));
	assert_int_equal(resume(&fixture, fixture.session, 1, ""), SYNOD_OK);
	assert_false(is_marked_after_restart(&fixture, fixture.session));
	assert_true(is_marked_after_restart(&fixture, lease));
	assert_int_equal(namespace_end_sessions(fixture.namespace, 1), SYNOD_OK);
	assert_false(is_marked_after_restart(&fixture, lease));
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
		cmocka_unit_test(resuming_and_restoring_clear_the_mark_of_silence),
		cmocka_unit_test(resuming_needs_level_2),
		cmocka_unit_test(only_its_user_resumes_a_session),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
