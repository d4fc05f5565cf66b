/* The session's requests against fake members, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "tests/support/fake_client.h"

#define MANY 3000

static struct setting *setting;

static int
set_up(void **state)
{
	(void)state;
	setting = setting_new(2);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	setting_free(setting);
	return 0;
}

static void
fault(unsigned member, struct fake_fault fault)
{
	fake_member_fault(setting->members[member], fault);
}

/* Open on the first member only, with a session. */
static void
open_with_session(void)
{
	struct reply reply;

	setting_open(setting, 1, 0);
	setting_put(setting, "/first", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
}

static void
assert_written(unsigned index, const char *expected)
{
	assert_true(index < setting->ensemble->write_count);
	assert_string_equal(setting->ensemble->writes[index], expected);
}

static void
opens_a_session_with_the_first_write(void **state)
{
	struct reply reply;

	(void)state;
	setting_open(setting, 1, 0);
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	assert_string_equal(reply.data, "hello");
	assert_int_equal(synod_session_id(setting->synod), 0);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	assert_int_equal(reply.version, 1);
	assert_int_equal(synod_session_id(setting->synod), 1001);
	assert_written(0, "PUT /a");
}

static void
executes_writes_in_the_order_of_their_calls(void **state)
{
	static struct reply replies[MANY];
	char name[FAKE_NAME_SIZE];

	(void)state;
	setting_open(setting, 1, 0);
	for (unsigned i = 0; i < MANY; i++) {
		snprintf(name, sizeof name, "/n%u", i);
		setting_put(setting, name, 0, &replies[i]);
	}
	assert_int_equal(setting_await(setting, &replies[MANY - 1], 5000), SYNOD_OK);
	assert_int_equal(setting->ensemble->write_count, MANY);
	for (unsigned i = 0; i < MANY; i++) {
		snprintf(name, sizeof name, "PUT /n%u", i);
		assert_written(i, name);
		assert_int_equal(replies[i].done_count, 1);
	}
}

static void
acknowledges_what_has_been_answered(void **state)
{
	struct reply reply;

	(void)state;
	open_with_session();
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	setting_put(setting, "/b", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	assert_int_equal(fake_member_last_acknowledged(setting->members[0]), 2);
}

static void
repeats_unanswered_writes_once_after_a_lost_connection(void **state)
{
	struct reply replies[4];

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){OP_PUT, 1, FAKE_ANSWER_EXECUTE, 0, NULL, {NULL, 0}, 0});
	fault(0, (struct fake_fault){OP_PUT, 1, FAKE_EXECUTE_DROP, 0, NULL, {NULL, 0}, 0});
	setting_put(setting, "/a", 0, &replies[0]);
	setting_put(setting, "/b", 0, &replies[1]);
	setting_put(setting, "/c", 0, &replies[2]);
	setting_put(setting, "/d", 0, &replies[3]);
	assert_int_equal(setting_await(setting, &replies[3], 2000), SYNOD_OK);
	for (unsigned i = 0; i < 4; i++)
		assert_int_equal(replies[i].error, SYNOD_OK);
	assert_int_equal(replies[1].version, 3);
	assert_int_equal(setting->ensemble->write_count, 5);
	assert_written(2, "PUT /b");
	assert_written(3, "PUT /c");
	assert_int_equal(fake_member_requests(setting->members[0], OP_SESSION_ATTACH), 1);
	assert_int_equal(fake_member_requests(setting->members[0], OP_SESSION_OPEN), 1);
}

static void
opens_the_same_session_when_the_answer_was_lost(void **state)
{
	struct reply reply;

	(void)state;
	setting_open(setting, 1, 0);
	fault(0, (struct fake_fault){OP_SESSION_OPEN, 1, FAKE_IGNORE, 0, NULL, {NULL, 0}, 0});
	setting_put(setting, "/a", 0, &reply);
	fake_world_run_for(setting->world, 50);
	fake_member_drop_all(setting->members[0]);
	assert_int_equal(setting_await(setting, &reply, 2000), SYNOD_OK);
	fake_member_drop_all(setting->members[0]);
	setting_put(setting, "/b", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 2000), SYNOD_OK);
	assert_int_equal(setting->ensemble->session_count, 1);
}

static void
repeats_in_order_what_was_refused_for_now(void **state)
{
	struct reply replies[3];

	(void)state;
	open_with_session();
	/* The first is refused, so the others arrive out of order. */
	fault(0, (struct fake_fault){OP_PUT, 1, FAKE_ANSWER, SYNOD_RETRY, "not now", {NULL, 0}, 0});
	setting_put(setting, "/a", 0, &replies[0]);
	setting_put(setting, "/b", 0, &replies[1]);
	setting_put(setting, "/c", 0, &replies[2]);
	assert_int_equal(setting_await(setting, &replies[2], 1000), SYNOD_OK);
	assert_int_equal(setting->ensemble->write_count, 4);
	assert_written(1, "PUT /a");
	assert_written(2, "PUT /b");
	assert_written(3, "PUT /c");
}

static void
tries_again_soon_at_first_and_rarely_later(void **state)
{
	struct reply reply;
	unsigned early;

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){
			 OP_PUT, 100000, FAKE_ANSWER, SYNOD_NO_QUORUM, NULL, {NULL, 0}, 0});
	setting_put(setting, "/a", 60000, &reply);
	fake_world_run_for(setting->world, 100);
	early = fake_member_requests(setting->members[0], OP_PUT);
	assert_in_range(early, 8, 25);
	fake_world_run_for(setting->world, 10000);
	assert_in_range(fake_member_requests(setting->members[0], OP_PUT), early + 40, early + 120);
	fake_member_clear_faults(setting->members[0]);
	assert_int_equal(setting_await(setting, &reply, 400), SYNOD_OK);
}

static void
goes_to_another_member_when_one_refuses_for_a_second(void **state)
{
	struct reply reply;
	unsigned refusing;

	(void)state;
	setting_open(setting, 2, 0);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	refusing = fake_member_connections(setting->members[0]) > 0 ? 0 : 1;
	fault(refusing,
	      (struct fake_fault){0, 100000, FAKE_ANSWER, SYNOD_RETRY, NULL, {NULL, 0}, 0});
	setting_put(setting, "/b", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1500), SYNOD_OK);
	assert_int_equal(fake_member_connections(setting->members[1 - refusing]), 1);
	assert_written(1, "PUT /b");
}

static void
stays_with_a_member_that_answers(void **state)
{
	struct reply reply;

	(void)state;
	setting_open(setting, 2, 0);
	for (unsigned i = 0; i < 20; i++) {
		setting_put(setting, "/a", 0, &reply);
		assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
		fake_world_run_for(setting->world, 3000);
	}
	assert_int_equal(fake_member_connections(setting->members[0]) +
	                         fake_member_connections(setting->members[1]),
	                 1);
}

static void
waits_when_the_ensemble_is_busy(void **state)
{
	struct reply reply;

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){OP_PUT, 3, FAKE_ANSWER, SYNOD_BUSY, NULL, {NULL, 0}, 0});
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	fault(0, (struct fake_fault){OP_GET, 100000, FAKE_ANSWER, SYNOD_BUSY, NULL, {NULL, 0}, 0});
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 700, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_BUSY);
}

static void
gives_definite_errors_to_the_caller_with_their_text(void **state)
{
	struct reply reply;

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){
			 OP_PUT, 1, FAKE_REFUSE_IN_LOG, SYNOD_NO_PARENT, NULL, {NULL, 0}, 0});
	setting_put(setting, "/a/b", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_NO_PARENT);
	fault(0,
	      (struct fake_fault){OP_GET, 1, FAKE_ANSWER, SYNOD_NOT_FOUND, "no /z", {NULL, 0}, 0});
	setting_get(setting, "/z", SYNOD_LINEARIZABLE, 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_NOT_FOUND);
	assert_string_equal(reply.message, "no /z");
	setting_put(setting, "/c", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
}

/* ---- the order of results ---- */

/* Three writes are executed, but the first one's answer is lost with its leader, and can be had
 * again only some tens of milliseconds later. */
static void
lose_the_first_of_three_answers(struct reply replies[3], unsigned first_ms, unsigned others_ms)
{
	open_with_session();
	fault(0,
	      (struct fake_fault){OP_PUT, 1, FAKE_EXECUTE_ANSWER, SYNOD_RETRY, NULL, {NULL, 0}, 0});
	fault(0, (struct fake_fault){OP_PUT, 2, FAKE_ANSWER_EXECUTE, 0, NULL, {NULL, 0}, 0});
	fault(0, (struct fake_fault){OP_PUT, 5, FAKE_ANSWER, SYNOD_RETRY, NULL, {NULL, 0}, 0});
	setting_put(setting, "/a", first_ms, &replies[0]);
	setting_put(setting, "/b", others_ms, &replies[1]);
	setting_put(setting, "/c", others_ms, &replies[2]);
}

static void
tells_results_of_writes_in_their_order(void **state)
{
	struct reply replies[3];

	(void)state;
	lose_the_first_of_three_answers(replies, 0, 0);
	while (!replies[0].is_done) {
		assert_false(replies[1].is_done);
		assert_false(replies[2].is_done);
		assert_true(fake_world_step(setting->world));
	}
	assert_int_equal(setting_await(setting, &replies[2], 1), SYNOD_OK);
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(replies[i].error, SYNOD_OK);
		assert_int_equal(replies[i].version, i + 2);
		assert_int_equal(replies[i].done_count, 1);
	}
	assert_int_equal(setting->ensemble->write_count, 4);
	assert_int_equal(fake_member_requests(setting->members[0], OP_PUT), 1 + 3 + 5 + 1);
}

static void
a_write_that_ends_without_a_result_holds_no_other(void **state)
{
	struct reply replies[3];

	(void)state;
	lose_the_first_of_three_answers(replies, 20, 0);
	assert_int_equal(setting_await(setting, &replies[0], 30), SYNOD_UNKNOWN);
	assert_int_equal(setting_await(setting, &replies[2], 1), SYNOD_OK);
	assert_int_equal(replies[1].error, SYNOD_OK);
}

static void
a_result_is_told_at_the_latest_when_its_time_is_up(void **state)
{
	struct reply replies[3];

	(void)state;
	lose_the_first_of_three_answers(replies, 0, 20);
	assert_int_equal(setting_await(setting, &replies[1], 30), SYNOD_OK);
	assert_int_equal(setting_await(setting, &replies[2], 1), SYNOD_OK);
	assert_false(replies[0].is_done);
	assert_int_equal(setting_await(setting, &replies[0], 1000), SYNOD_OK);
}

static void
results_that_waited_are_told_when_the_handle_is_closed(void **state)
{
	struct reply replies[3];

	(void)state;
	lose_the_first_of_three_answers(replies, 0, 0);
	fault(0, (struct fake_fault){0, 100000, FAKE_IGNORE, 0, NULL, {NULL, 0}, 0});
	fake_world_run_for(setting->world, 10);
	assert_false(replies[1].is_done);
	setting_close(setting);
	assert_int_equal(replies[0].error, SYNOD_UNKNOWN);
	assert_int_equal(replies[1].error, SYNOD_OK);
	assert_int_equal(replies[2].error, SYNOD_OK);
}

/* ---- numbers that must be used up ---- */

static void
uses_up_the_number_of_a_write_that_was_refused_before_the_log(void **state)
{
	struct reply replies[3];

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){OP_PUT, 1, FAKE_ANSWER, SYNOD_NO_SPACE, "full", {NULL, 0}, 0});
	setting_put(setting, "/a", 0, &replies[0]);
	setting_put(setting, "/b", 0, &replies[1]);
	setting_put(setting, "/c", 0, &replies[2]);
	assert_int_equal(setting_await(setting, &replies[2], 1000), SYNOD_OK);
	assert_int_equal(replies[0].error, SYNOD_NO_SPACE);
	assert_string_equal(replies[0].message, "full");
	assert_int_equal(replies[0].done_count, 1);
	assert_int_equal(replies[1].error, SYNOD_OK);
	assert_written(1, "DELETE /nothing");
	assert_written(2, "PUT /b");
	assert_written(3, "PUT /c");
}

/* What takes the place of a refused write may be refused, too: then it is sent again. */
static void
a_number_is_used_up_in_the_end(void **state)
{
	struct reply replies[2];

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){OP_PUT, 1, FAKE_ANSWER, SYNOD_NO_SPACE, "full", {NULL, 0}, 0});
	fault(0,
	      (struct fake_fault){OP_DELETE, 3, FAKE_ANSWER, SYNOD_NO_SPACE, "full", {NULL, 0}, 0});
	setting_put(setting, "/a", 0, &replies[0]);
	setting_put(setting, "/b", 0, &replies[1]);
	assert_int_equal(setting_await(setting, &replies[1], 10000), SYNOD_OK);
	assert_int_equal(replies[0].error, SYNOD_NO_SPACE);
	assert_written(1, "DELETE /nothing");
	assert_written(2, "PUT /b");
}

/* FIRST is the fate of the first copy of a write, whose further copies are all refused. */
static int
resend_a_refused_write(enum fake_action first, struct reply *reply)
{
	struct reply later;

	open_with_session();
	fault(0, (struct fake_fault){.op = OP_PUT, .count = 1, .action = first});
	fault(0, (struct fake_fault){.op = OP_PUT,
	                             .count = 1,
	                             .action = FAKE_ANSWER,
	                             .error = SYNOD_UNSUPPORTED,
	                             .text = "too new"});
	setting_put(setting, "/a", 0, reply);
	setting_await(setting, reply, 10000);
	assert_int_equal(fake_member_requests(setting->members[0], OP_PUT), 3);
	setting_put(setting, "/b", 0, &later);
	assert_int_equal(setting_await(setting, &later, 1000), SYNOD_OK);
	assert_int_equal(reply->done_count, 1);
	return reply->error;
}

static void
a_refused_copy_of_an_executed_write_gets_its_result(void **state)
{
	struct reply reply;

	(void)state;
	assert_int_equal(resend_a_refused_write(FAKE_EXECUTE_DROP, &reply), SYNOD_OK);
	assert_int_equal(reply.version, 2);
	assert_written(1, "PUT /a");
}

static void
a_refused_copy_of_a_lost_write_gets_the_refusal(void **state)
{
	struct reply reply;

	(void)state;
	fault(0, (struct fake_fault){.op = OP_DELETE,
	                             .count = 1,
	                             .action = FAKE_REFUSE_IN_LOG,
	                             .error = SYNOD_NOT_FOUND});
	assert_int_equal(resend_a_refused_write(FAKE_DROP, &reply), SYNOD_UNSUPPORTED);
	assert_string_equal(reply.message, "too new");
	assert_written(1, "PUT /b");
}

static int
release_on_a_full_disk(unsigned timeout_ms)
{
	struct reply release = {0}, put;
	const struct synod_call call = {reply_on_done, &release, timeout_ms};

	open_with_session();
	fault(0, (struct fake_fault){
			 OP_RELEASE, 3, FAKE_ANSWER, SYNOD_NO_SPACE, "full", {NULL, 0}, 0});
	assert_int_equal(synod_withdraw(setting->synod, "/lock", 0, &call, NULL), SYNOD_OK);
	setting_put(setting, "/b", 0, &put);
	assert_int_equal(setting_await(setting, &put, 10000), SYNOD_OK);
	assert_int_equal(release.done_count, 1);
	assert_written(2, "PUT /b");
	return release.error;
}

static void
a_release_without_a_timeout_waits_for_space(void **state)
{
	(void)state;
	assert_int_equal(release_on_a_full_disk(UINT_MAX), SYNOD_OK);
	assert_written(1, "RELEASE /lock");
}

static void
a_release_with_a_timeout_reports_a_full_disk(void **state)
{
	(void)state;
	assert_int_equal(release_on_a_full_disk(5000), SYNOD_NO_SPACE);
}

static void
does_not_repeat_a_write_whose_time_ran_out_but_keeps_the_order(void **state)
{
	struct reply replies[2];

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){OP_PUT, 2, FAKE_IGNORE, 0, NULL, {NULL, 0}, 0});
	setting_put(setting, "/a", 300, &replies[0]);
	setting_put(setting, "/b", 0, &replies[1]);
	assert_int_equal(setting_await(setting, &replies[0], 400), SYNOD_UNKNOWN);
	assert_int_equal(setting_await(setting, &replies[1], 10000), SYNOD_OK);
	assert_int_equal(setting->ensemble->write_count, 3);
	assert_written(1, "DELETE /nothing");
	assert_written(2, "PUT /b");
	assert_int_equal(replies[0].done_count, 1);
}

static void
fetches_the_kept_answer_of_a_write_whose_time_ran_out_after_it_was_executed(void **state)
{
	struct reply replies[2];

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){OP_PUT, 1, FAKE_EXECUTE_DROP, 0, NULL, {NULL, 0}, 0});
	fake_member_set_greeting(setting->members[0], FAKE_GREETS_NOT, 0);
	setting_put(setting, "/a", 300, &replies[0]);
	assert_int_equal(setting_await(setting, &replies[0], 400), SYNOD_UNKNOWN);
	fake_member_set_greeting(setting->members[0], FAKE_GREETS, 0);
	setting_put(setting, "/b", 0, &replies[1]);
	assert_int_equal(setting_await(setting, &replies[1], 10000), SYNOD_OK);
	assert_int_equal(setting->ensemble->write_count, 3);
	assert_written(1, "PUT /a");
	assert_written(2, "PUT /b");
}

/* ---- unknown outcomes ---- */

static void
a_linearizable_read_waits_until_an_unknown_write_is_decided(void **state)
{
	struct reply write, read;

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){OP_PUT, 1, FAKE_IGNORE, 0, NULL, {NULL, 0}, 0});
	setting_put(setting, "/a", 100, &write);
	assert_int_equal(setting_await(setting, &write, 200), SYNOD_UNKNOWN);
	assert_string_equal(write.message, "timed out waiting for a response");
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 100, &read);
	assert_int_equal(setting_await(setting, &read, 200), SYNOD_TIMEOUT);
	assert_string_equal(read.message, "the outcome of an earlier write is still unknown");
	setting_get(setting, "/a", SYNOD_LOCAL, 0, &read);
	assert_int_equal(setting_await(setting, &read, 100), SYNOD_OK);
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 0, &read);
	assert_int_equal(setting_await(setting, &read, 20000), SYNOD_OK);
	assert_written(1, "DELETE /nothing");
}

static void
a_gateway_reads_while_a_write_is_unknown(void **state)
{
	struct reply write, read;

	(void)state;
	open_with_session();
	setting->synod->session->options.is_shared = true;
	fault(0, (struct fake_fault){OP_PUT, 1, FAKE_IGNORE, 0, NULL, {NULL, 0}, 0});
	setting_put(setting, "/a", 100, &write);
	assert_int_equal(setting_await(setting, &write, 200), SYNOD_UNKNOWN);
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 100, &read);
	assert_int_equal(setting_await(setting, &read, 200), SYNOD_OK);
}

static void
a_cancelled_write_holds_reads_even_past_the_deadline_of_its_session(void **state)
{
	struct synod_cancel *cancel;
	struct reply write, read;

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){OP_PUT, 1, FAKE_EXECUTE_DROP, 0, NULL, {NULL, 0}, 0});
	fault(0, (struct fake_fault){
			 OP_SESSION_ATTACH, 100000, FAKE_ANSWER, SYNOD_DENIED, NULL, {NULL, 0}, 0});
	assert_int_equal(synod_cancel_new(&cancel), SYNOD_OK);
	synod_cancel_use(cancel);
	setting_put(setting, "/a", 0, &write);
	synod_cancel_use(NULL);
	fake_world_run_for(setting->world, 100);
	synod_cancel(cancel);
	assert_int_equal(setting_await(setting, &write, 2000), SYNOD_UNKNOWN);
	synod_cancel_free(cancel);
	assert_string_equal(write.message, "the call was cancelled before the response arrived");
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 20000, &read);
	assert_int_not_equal(setting_await(setting, &read, 21000), SYNOD_OK);
	assert_int_equal(synod_session_remaining_ms(setting->synod), 0);
	assert_int_equal(fake_member_requests(setting->members[0], OP_GET), 0);
}

/* ---- time ---- */

static void
says_timeout_when_nobody_is_there(void **state)
{
	struct reply write;
	struct reply read;

	(void)state;
	setting_open_at(setting, "127.0.0.1:9", 0);
	setting_put(setting, "/a", 1000, &write);
	setting_get(setting, "/a", SYNOD_LOCAL, 500, &read);
	assert_int_equal(setting_await(setting, &read, 600), SYNOD_TIMEOUT);
	assert_non_null(strstr(read.message, "127.0.0.1:9: "));
	assert_false(write.is_done);
	assert_int_equal(setting_await(setting, &write, 600), SYNOD_TIMEOUT);
}

static void
says_no_quorum_when_members_answer_but_cannot_serve(void **state)
{
	static struct reply patient; /* is told when the handle is closed */
	struct reply read, write, local;

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){OP_GET, 1, FAKE_ANSWER, SYNOD_NO_QUORUM, NULL, {NULL, 0}, 0});
	fault(0,
	      (struct fake_fault){OP_STAT, 100000, FAKE_ANSWER, SYNOD_RETRY, NULL, {NULL, 0}, 0});
	fault(0, (struct fake_fault){OP_PUT, 100000, FAKE_ANSWER, SYNOD_RETRY, NULL, {NULL, 0}, 0});
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 2, &read);
	setting_put(setting, "/a", 10000, &patient);
	fake_world_run_for(setting->world, 1);
	setting_put(setting, "/b", 500, &write);
	assert_int_equal(setting_await(setting, &read, 1000), SYNOD_NO_QUORUM);
	assert_int_equal(setting_await(setting, &write, 1000), SYNOD_NO_QUORUM);
	/* What needs no quorum goes on. */
	setting_get(setting, "/a", SYNOD_LOCAL, 100, &local);
	assert_int_equal(setting_await(setting, &local, 100), SYNOD_OK);
}

static void
repeats_reads_until_one_is_answered(void **state)
{
	struct reply reply;

	(void)state;
	setting_open(setting, 1, 0);
	fault(0, (struct fake_fault){OP_GET, 1, FAKE_DROP, 0, NULL, {NULL, 0}, 0});
	fault(0, (struct fake_fault){OP_GET, 2, FAKE_ANSWER, SYNOD_RETRY, NULL, {NULL, 0}, 0});
	fault(0, (struct fake_fault){OP_GET, 1, FAKE_MALFORMED, 0, NULL, {NULL, 0}, 0});
	fault(0, (struct fake_fault){OP_GET, 1, FAKE_GARBAGE, 0, NULL, {NULL, 0}, 0});
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 10000), SYNOD_OK);
	assert_int_equal(fake_member_requests(setting->members[0], OP_GET), 6);
}

static void
leaves_a_member_that_pings_but_never_answers(void **state)
{
	struct reply reply;
	unsigned dumb;

	(void)state;
	setting_open(setting, 2, 0);
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	dumb = fake_member_connections(setting->members[0]) > 0 ? 0 : 1;
	fault(dumb, (struct fake_fault){OP_GET, 100, FAKE_IGNORE, 0, NULL, {NULL, 0}, 0});
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 6000), SYNOD_OK);
}

/* ---- reads ---- */

static void
reads_its_own_writes_at_any_member(void **state)
{
	struct reply reply;

	(void)state;
	open_with_session();
	setting_get(setting, "/a", SYNOD_AT_LEAST, 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	assert_int_equal(fake_member_last_at_least(setting->members[0]),
	                 setting->ensemble->revision);
}

static void
reads_nothing_older_than_what_it_was_refused_by(void **state)
{
	struct reply reply;

	(void)state;
	setting_open(setting, 1, 0);
	fault(0,
	      (struct fake_fault){OP_GET, 1, FAKE_RESULT, SYNOD_NOT_FOUND, NULL, {NULL, 0}, 700});
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_NOT_FOUND);
	assert_int_equal(reply.revision, 700);
	setting_get(setting, "/a", SYNOD_AT_LEAST, 0, &reply);
	setting_await(setting, &reply, 1000);
	assert_int_equal(fake_member_last_at_least(setting->members[0]), 700);
}

/* A member waits for it for some seconds, and refuses.  Others are in no trouble for that. */
static void
who_asks_for_a_revision_of_the_future_waits_alone(void **state)
{
	struct reply future = {0}, reply;
	const struct synod_read_options options = {
		.call = {.done = reply_on_done, .context = &future, .timeout_ms = 20000},
		.consistency = SYNOD_AT_LEAST,
		.at_least = 1000000,
	};

	(void)state;
	open_with_session();
	fault(0,
	      (struct fake_fault){OP_STAT, 100000, FAKE_ANSWER, SYNOD_RETRY, NULL, {NULL, 0}, 0});
	fake_world_set_delay(setting->world, 600000);
	assert_int_equal(synod_stat(setting->synod, "/a", &options, NULL), SYNOD_OK);
	fake_world_run_for(setting->world, 2000);
	for (unsigned i = 0; i < 5; i++) {
		setting_get(setting, "/a", SYNOD_LINEARIZABLE, 0, &reply);
		assert_int_equal(setting_await(setting, &reply, 1300), SYNOD_OK);
	}
	assert_false(future.is_done);
	assert_int_equal(setting_await(setting, &future, 20000), SYNOD_TIMEOUT);
}

/* A program that only writes notices it too, else no member would ever be new enough for it. */
static void
asks_for_no_revision_of_an_ensemble_that_was_set_up_anew(void **state)
{
	struct reply reply;

	(void)state;
	open_with_session();
	assert_true(setting->ensemble->revision > 5);
	setting->ensemble->told_revision = 0;
	setting->ensemble->revision = 5;
	fake_member_drop_all(setting->members[0]);
	fake_world_run_for(setting->world, 1000);
	setting_get(setting, "/a", SYNOD_AT_LEAST, 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	assert_true(fake_member_last_at_least(setting->members[0]) <= setting->ensemble->revision);
}

/* [parent stat, [[name]...], more] */
static void
pack_page(struct buffer *out, unsigned first, unsigned count, bool more)
{
	const struct node_stat stat = {.children = 9};
	char name[16];

	pack_array(out, 3);
	stat_encode(out, &stat);
	pack_array(out, count);
	for (unsigned i = first; i < first + count; i++) {
		snprintf(name, sizeof name, "c%03u", i);
		pack_array(out, 3);
		pack_string(out, slice_of(name));
		pack_nil(out);
		pack_nil(out);
	}
	pack_bool(out, more);
}

static void
fetches_a_listing_in_pages_of_one_revision(void **state)
{
	struct buffer pages[3] = {BUFFER_EMPTY, BUFFER_EMPTY, BUFFER_EMPTY};
	struct reply reply;

	(void)state;
	setting_open(setting, 1, 0);
	for (unsigned i = 0; i < 3; i++) {
		pack_page(&pages[i], i * 100, 100, i < 2);
		fault(0, (struct fake_fault){OP_LIST, 1, FAKE_RESULT, SYNOD_OK, NULL,
		                             buffer_slice(&pages[i]), 500 + i});
	}
	setting_list(setting, "/", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	assert_int_equal(reply.child_count, 300);
	assert_string_equal(reply.first, "c000");
	assert_string_equal(reply.last, "c299");
	assert_int_equal(reply.revision, 500);
	assert_int_equal(fake_member_last_at_least(setting->members[0]), 500);
	assert_false(reply.more);
	for (unsigned i = 0; i < 3; i++)
		buffer_fini(&pages[i]);
}

static void
starts_a_listing_again_when_it_changed_between_pages(void **state)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer whole = BUFFER_EMPTY;
	struct reply reply;

	(void)state;
	setting_open(setting, 1, 0);
	pack_page(&first, 0, 2, true);
	pack_page(&whole, 1, 3, false);
	fault(0, (struct fake_fault){OP_LIST, 1, FAKE_RESULT, SYNOD_OK, NULL, buffer_slice(&first),
	                             500});
	fault(0, (struct fake_fault){OP_LIST, 1, FAKE_ANSWER, SYNOD_CONFLICT, NULL, {NULL, 0}, 0});
	fault(0, (struct fake_fault){OP_LIST, 1, FAKE_RESULT, SYNOD_OK, NULL, buffer_slice(&whole),
	                             501});
	setting_list(setting, "/", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	assert_int_equal(reply.child_count, 3);
	assert_string_equal(reply.first, "c001");
	assert_int_equal(reply.revision, 501);
	buffer_fini(&first);
	buffer_fini(&whole);
}

/* ---- hostile members ---- */

static void
reports_an_answer_that_makes_no_sense(void **state)
{
	static const uint8_t seven[] = {7};
	struct reply reply;

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){OP_GET, 1, FAKE_RESULT, SYNOD_OK, NULL, {seven, 1}, 0});
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_BAD_MESSAGE);
	fault(0, (struct fake_fault){OP_LIST, 1, FAKE_RESULT, SYNOD_OK, NULL, {seven, 1}, 0});
	setting_list(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_BAD_MESSAGE);
	setting_put(setting, "/b", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
}

static void
survives_nonsense_about_the_session_and_the_members(void **state)
{
	static const uint8_t nothing[] = {0x90};
	static const uint8_t lies[] = {0xdd, 0xff, 0xff, 0xff, 0xff};
	struct reply reply;

	(void)state;
	fault(0, (struct fake_fault){OP_MEMBERS, 1, FAKE_RESULT, SYNOD_OK, NULL, {nothing, 1}, 0});
	fault(0, (struct fake_fault){
			 OP_SESSION_OPEN, 2, FAKE_RESULT, SYNOD_OK, NULL, {nothing, 1}, 0});
	fault(0, (struct fake_fault){
			 OP_MEMBERS, 1, FAKE_RESULT, SYNOD_OK, NULL, {lies, sizeof lies}, 0});
	setting_open(setting, 1, 0);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 5000), SYNOD_OK);
}

/* ---- the end ---- */

static void
closes_the_session_when_the_handle_is_closed(void **state)
{
	(void)state;
	open_with_session();
	setting_close(setting);
	assert_true(setting->ensemble->sessions[0].has_ended);
}

static void
completes_everything_when_the_handle_is_closed(void **state)
{
	static struct reply sent[SESSION_WINDOW];
	struct reply unsent;
	struct reply read;

	(void)state;
	open_with_session();
	fault(0, (struct fake_fault){0, 100000, FAKE_IGNORE, 0, NULL, {NULL, 0}, 0});
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 0, &read);
	for (unsigned i = 0; i < SESSION_WINDOW; i++)
		setting_put(setting, "/a", 0, &sent[i]);
	setting_put(setting, "/b", 0, &unsent); /* more than may be on its way */
	fake_world_run_for(setting->world, 10);
	setting_close(setting);
	assert_int_equal(sent[0].error, SYNOD_UNKNOWN);
	assert_int_equal(read.error, SYNOD_CLOSED);
	assert_int_equal(unsent.error, SYNOD_CLOSED);
	assert_int_equal(sent[0].done_count + read.done_count + unsent.done_count, 3);
}

static void
refuses_calls_beyond_the_bound(void **state)
{
	static struct reply reply; /* the last call is answered when the handle is closed */
	const struct synod_write_options options = {
		.call = {.done = reply_on_done, .context = &reply, .timeout_ms = 10},
	};
	unsigned taken = 0;

	(void)state;
	setting_open_at(setting, "127.0.0.1:9", 0);
	while (taken <= CALLS_MAX &&
	       synod_put(setting->synod, "/a", NULL, 0, &options, NULL) == SYNOD_OK)
		taken++;
	assert_int_equal(taken, CALLS_MAX);
	assert_int_equal(synod_put(setting->synod, "/a", NULL, 0, &options, NULL), SYNOD_BUSY);
	fake_world_run_for(setting->world, 50);
	assert_int_equal(reply.done_count, CALLS_MAX);
	assert_int_equal(synod_put(setting->synod, "/a", NULL, 0, &options, NULL), SYNOD_OK);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(opens_a_session_with_the_first_write),
		TEST(executes_writes_in_the_order_of_their_calls),
		TEST(acknowledges_what_has_been_answered),
		TEST(repeats_unanswered_writes_once_after_a_lost_connection),
		TEST(opens_the_same_session_when_the_answer_was_lost),
		TEST(repeats_in_order_what_was_refused_for_now),
		TEST(tries_again_soon_at_first_and_rarely_later),
		TEST(goes_to_another_member_when_one_refuses_for_a_second),
		TEST(stays_with_a_member_that_answers),
		TEST(waits_when_the_ensemble_is_busy),
		TEST(gives_definite_errors_to_the_caller_with_their_text),
		TEST(tells_results_of_writes_in_their_order),
		TEST(a_write_that_ends_without_a_result_holds_no_other),
		TEST(a_result_is_told_at_the_latest_when_its_time_is_up),
		TEST(results_that_waited_are_told_when_the_handle_is_closed),
		TEST(uses_up_the_number_of_a_write_that_was_refused_before_the_log),
		TEST(a_number_is_used_up_in_the_end),
		TEST(a_refused_copy_of_an_executed_write_gets_its_result),
		TEST(a_refused_copy_of_a_lost_write_gets_the_refusal),
		TEST(a_release_without_a_timeout_waits_for_space),
		TEST(a_release_with_a_timeout_reports_a_full_disk),
		TEST(does_not_repeat_a_write_whose_time_ran_out_but_keeps_the_order),
		TEST(fetches_the_kept_answer_of_a_write_whose_time_ran_out_after_it_was_executed),
		TEST(a_linearizable_read_waits_until_an_unknown_write_is_decided),
		TEST(a_gateway_reads_while_a_write_is_unknown),
		TEST(a_cancelled_write_holds_reads_even_past_the_deadline_of_its_session),
		TEST(says_timeout_when_nobody_is_there),
		TEST(says_no_quorum_when_members_answer_but_cannot_serve),
		TEST(repeats_reads_until_one_is_answered),
		TEST(leaves_a_member_that_pings_but_never_answers),
		TEST(reads_its_own_writes_at_any_member),
		TEST(reads_nothing_older_than_what_it_was_refused_by),
		TEST(who_asks_for_a_revision_of_the_future_waits_alone),
		TEST(asks_for_no_revision_of_an_ensemble_that_was_set_up_anew),
		TEST(fetches_a_listing_in_pages_of_one_revision),
		TEST(starts_a_listing_again_when_it_changed_between_pages),
		TEST(reports_an_answer_that_makes_no_sense),
		TEST(survives_nonsense_about_the_session_and_the_members),
		TEST(closes_the_session_when_the_handle_is_closed),
		TEST(completes_everything_when_the_handle_is_closed),
		TEST(refuses_calls_beyond_the_bound),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
