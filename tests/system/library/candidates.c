/* Candidates with real members: failover, session expiry, a lost quorum, closing and fork. */
/* test: suite=gate-asan */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/ensemble.h"

#define WAIT_MS 60000

#define UNTIL(condition)                                                                           \
	for (unsigned long end_ms = ensemble_now_ms() + WAIT_MS; !(condition); ensemble_pause())   \
	assert_true(ensemble_now_ms() < end_ms)

struct runner {
	struct synod *synod;
	struct synod_candidate *candidate;
	atomic_uint elected, deposed, out_of_order;
	atomic_int reason, error;
	atomic_bool is_closed;
};

static struct ensemble ensemble;

static void
on_elected(void *context, struct synod_candidate *candidate, const struct synod_term *term)
{
	struct runner *runner = context;

	(void)candidate;
	(void)term;
	runner->out_of_order += runner->elected++ != runner->deposed;
}

static void
on_deposed(void *context, struct synod_candidate *candidate, const struct synod_term *term,
           int reason)
{
	struct runner *runner = context;

	(void)candidate;
	(void)term;
	runner->reason = reason;
	runner->out_of_order += ++runner->deposed != runner->elected;
}

static void
on_error(void *context, struct synod_candidate *candidate, int error, const char *message)
{
	struct runner *runner = context;

	(void)candidate;
	(void)message;
	runner->error = error;
}

static void
on_closed(void *context)
{
	struct runner *runner = context;

	runner->is_closed = true;
}

static void
start(struct runner *runner, const char *path, const char *value, bool own_loop)
{
	const struct synod_options options = {
		.endpoints = ensemble.endpoints, .session_timeout_ms = 60000, .own_loop = own_loop};
	const struct synod_candidate_options callbacks = {.on_elected = on_elected,
	                                                  .on_deposed = on_deposed,
	                                                  .on_error = on_error,
	                                                  .on_closed = on_closed,
	                                                  .context = runner};

	assert_int_equal(synod_open(&options, &runner->synod), SYNOD_OK);
	assert_int_equal(synod_candidate_open(runner->synod, path, value, strlen(value), &callbacks,
	                                      &runner->candidate),
	                 SYNOD_OK);
}

static void
stop(struct runner *runner)
{
	synod_close(runner->synod);
	assert_true(runner->is_closed);
	assert_int_equal(runner->elected, runner->deposed);
	assert_int_equal(runner->out_of_order, 0);
}

static struct synod_term
await_term(struct runner *runner)
{
	struct synod_term term;

	assert_int_equal(synod_candidate_wait(runner->candidate, WAIT_MS, &term), SYNOD_OK);
	return term;
}

static int
guarded_put(struct synod *synod, struct synod_guard guard)
{
	return synod_put(synod, "/work", "", 0, &(struct synod_write_options){.guard = guard},
	                 NULL);
}

static size_t
contenders(struct synod *synod, const char *path)
{
	struct synod_result *result = NULL;
	size_t count = synod_list(synod, path, NULL, &result) == SYNOD_OK ? result->child_count : 0;

	synod_result_free(result);
	return count;
}

static void
assert_leader(struct synod *synod, const char *path, const char *value)
{
	struct synod_result *result = NULL;

	assert_int_equal(synod_election_leader(synod, path, NULL, &result), SYNOD_OK);
	assert_string_equal(result->node.data, value);
	synod_result_free(result);
}

static void
leadership_survives_failover_and_returns_after_expiry(void **state)
{
	static struct runner a, b;
	struct synod_term first, second, third;
	int leader;

	(void)state;
	start(&a, "/e", "a", false);
	first = await_term(&a);
	start(&b, "/e", "b", false);
	UNTIL(contenders(a.synod, "/e") == 2);
	assert_int_equal(synod_candidate_wait(b.candidate, 20, &second), SYNOD_TIMEOUT);
	assert_int_equal(guarded_put(b.synod, second.guard), SYNOD_FENCED);
	assert_int_equal(synod_candidate_proclaim(a.candidate, "a2", 2, 0), SYNOD_OK);
	assert_int_equal(synod_candidate_proclaim(b.candidate, "b2", 2, 0), SYNOD_OK);

	leader = ensemble_leader(&ensemble, WAIT_MS);
	assert_true(leader >= 0);
	ensemble_signal(&ensemble, (unsigned)leader, SIGKILL);
	assert_int_equal(guarded_put(a.synod, first.guard), SYNOD_OK);
	assert_true(ensemble_start(&ensemble, (unsigned)leader));
	assert_leader(b.synod, "/e", "a2");

	assert_int_equal(synod_session_end(b.synod, synod_session_id(a.synod), NULL, NULL),
	                 SYNOD_OK);
	second = await_term(&b);
	assert_leader(b.synod, "/e", "b2");
	UNTIL(a.deposed == 1 && contenders(b.synod, "/e") == 2);
	assert_int_equal(a.reason, SYNOD_SESSION_ENDED);
	assert_int_equal(synod_candidate_yield(b.candidate, second.token), SYNOD_OK);
	third = await_term(&a);
	assert_true(first.token < second.token && second.token < third.token);
	assert_leader(b.synod, "/e", "a2");
	assert_int_equal(guarded_put(a.synod, first.guard), SYNOD_FENCED);
	assert_int_equal(guarded_put(a.synod, third.guard), SYNOD_OK);

	assert_int_equal(synod_candidate_close(a.candidate, 0), SYNOD_OK);
	assert_true(a.is_closed);
	await_term(&b);
	stop(&a);
	stop(&b);
}

static void
a_missing_quorum_is_reported_and_outlasted(void **state)
{
	static struct runner a;

	(void)state;
	ensemble_signal(&ensemble, 0, SIGKILL);
	ensemble_signal(&ensemble, 1, SIGKILL);
	start(&a, "/quorum", "a", false);
	UNTIL(a.error != SYNOD_OK);
	assert_true(ensemble_start(&ensemble, 0));
	assert_true(ensemble_start(&ensemble, 1));
	await_term(&a);
	assert_int_equal(synod_candidate_problem(a.candidate, NULL, 0), SYNOD_OK);
	stop(&a);
}

static void
blocking_calls_dispatch_the_applications_own_loop(void **state)
{
	static struct runner a;

	(void)state;
	start(&a, "/loop", "a", true);
	assert_int_equal(synod_candidate_yield(a.candidate, await_term(&a).token), SYNOD_OK);
	await_term(&a);
	assert_int_equal(synod_candidate_proclaim(a.candidate, "b", 1, 0), SYNOD_OK);
	assert_int_equal(synod_candidate_close(a.candidate, 0), SYNOD_OK);
	assert_int_equal(contenders(a.synod, "/loop"), 0);
	assert_int_equal(a.elected, 2);
	stop(&a);
}

static atomic_uint entered, returned;

static void *
wait_until_closed(void *context)
{
	struct runner *runner = context;
	struct synod_term term;

	if (synod_enter(runner->synod) != SYNOD_OK)
		return NULL;
	entered++;
	returned += synod_candidate_wait(runner->candidate, UINT_MAX, &term) == SYNOD_CLOSED;
	synod_leave(runner->synod);
	return NULL;
}

static void
closing_the_handle_ends_every_wait(void **state)
{
	static struct runner a, b;
	pthread_t threads[2];

	(void)state;
	start(&a, "/close", "a", false);
	await_term(&a);
	start(&b, "/close", "b", false);
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, wait_until_closed, &b), 0);
	UNTIL(entered == 2);
	stop(&b);
	for (unsigned i = 0; i < 2; i++)
		pthread_join(threads[i], NULL);
	assert_int_equal(returned, 2);
	stop(&a);
}

static void
ignore_leader(void *context, const struct synod_leader *leader)
{
	(void)context;
	(void)leader;
}

static void
a_forked_child_leaves_the_parents_leadership_alone(void **state)
{
	static struct runner a;
	struct synod_election *election;
	struct synod_observer *observer;
	struct synod_term term;
	int status = -1;
	pid_t child;

	(void)state;
	start(&a, "/fork", "a", false);
	term = await_term(&a);
	assert_int_equal(synod_election_campaign(a.synod, "/once", "", 0, NULL, &election),
	                 SYNOD_OK);
	assert_int_equal(synod_election_observe(a.synod, "/once", ignore_leader, NULL, &observer),
	                 SYNOD_OK);
	child = fork();
	if (child == 0) {
		synod_observer_close(observer);
		_exit(synod_election_token(election) != 0 ||
		      synod_election_remaining_ms(election) != 0 ||
		      synod_election_guard(election).token != 0 ||
		      synod_election_proclaim(election, "", 0, 0) != SYNOD_FORKED ||
		      synod_election_resign(election, 0) != SYNOD_FORKED ||
		      synod_election_resign(election, 0) != SYNOD_FORKED ||
		      synod_candidate_wait(a.candidate, 10, &term) != SYNOD_FORKED ||
		      synod_candidate_proclaim(a.candidate, "", 0, 0) != SYNOD_FORKED ||
		      synod_candidate_close(a.candidate, 0) != SYNOD_FORKED);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
	assert_int_equal(guarded_put(a.synod, term.guard), SYNOD_OK);
	assert_int_equal(guarded_put(a.synod, synod_election_guard(election)), SYNOD_OK);
	assert_int_equal(guarded_put(a.synod, (struct synod_guard){"/once", 0}), SYNOD_FENCED);
	stop(&a);
}

static int
set_up(void **state)
{
	(void)state;
	ensemble_init(&ensemble, 3);
	return ensemble_start_all(&ensemble) && ensemble_leader(&ensemble, WAIT_MS) >= 0 ? 0 : -1;
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(leadership_survives_failover_and_returns_after_expiry),
		cmocka_unit_test(a_missing_quorum_is_reported_and_outlasted),
		cmocka_unit_test(blocking_calls_dispatch_the_applications_own_loop),
		cmocka_unit_test(closing_the_handle_ends_every_wait),
		cmocka_unit_test(a_forked_child_leaves_the_parents_leadership_alone),
	};

	alarm(600);
	return cmocka_run_group_tests(tests, set_up, ensemble_teardown);
}
