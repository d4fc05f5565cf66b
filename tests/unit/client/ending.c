/* Calls that are ended from another thread: by a cancel, or because the handle closes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "client/synod.h"
#include "shared/base/error.h"
#include "tests/support/fake_local.h"

#define FOREVER 1000000

static struct fake_local local;
static struct fake_member *member;
static struct synod *synod;
static struct synod_watch *watch;
static struct synod_cancel *cancel;
static atomic_uint inside_count; /* threads that are inside of the handle */

static int
set_up(void **state)
{
	fake_local_start(&local, 1);
	member = local.members[0];
	synod = fake_local_open(&local, *state != NULL);
	atomic_store(&inside_count, 0);
	return synod_cancel_new(&cancel);
}

static int
tear_down(void **state)
{
	(void)state;
	fake_local_stop(&local, synod);
	synod_cancel_free(cancel);
	return 0;
}

static void
ignore(uint8_t op)
{
	fake_member_fault(member,
	                  (struct fake_fault){op, FOREVER, FAKE_IGNORE, 0, NULL, {NULL, 0}, 0});
}

/* ---- what a thread can wait for ---- */

static int
wait_for_read(void)
{
	struct synod_result *result;
	int error = synod_get(synod, "/a", NULL, &result);

	assert_int_equal(result->error, error);
	synod_result_free(result);
	return error;
}

/* Nothing is sent by which a test could see that it waits. */
static int
wait_for_event(void)
{
	const struct synod_event *event;
	int error = synod_enter(synod);

	assert_int_equal(error, SYNOD_OK);
	atomic_fetch_add(&inside_count, 1);
	error = synod_watch_next(watch, UINT_MAX, &event);
	synod_leave(synod);
	return error;
}

static int
wait_for_item(void)
{
	return synod_queue_take(synod, "/queue", 3600000, NULL);
}

static int
wait_for_lock(void)
{
	struct synod_lock *lock;
	int error = synod_lock_acquire(synod, "/lock", NULL, &lock);

	assert_null(lock);
	return error;
}

static int
wait_for_status(void)
{
	struct synod_status *status;
	int error = synod_status(synod, 3600000, &status);

	assert_null(status);
	return error;
}

static const struct {
	int (*wait)(void);
	uint8_t op; /* the thread waits when this request has arrived */
} waits[] = {
	{wait_for_read, OP_GET},     {wait_for_event, OP_WATCH},   {wait_for_item, OP_TAKE},
	{wait_for_lock, OP_ACQUIRE}, {wait_for_status, OP_STATUS},
};

#define WAITS (sizeof waits / sizeof *waits)

struct worker {
	pthread_t thread;
	int (*wait)(void);
	int error;
};

static void *
work(void *context)
{
	struct worker *worker = context;

	synod_cancel_use(cancel);
	worker->error = worker->wait();
	return NULL;
}

static void
start(struct worker *worker, int (*wait)(void))
{
	*worker = (struct worker){.wait = wait, .error = -1};
	assert_int_equal(pthread_create(&worker->thread, NULL, work, worker), 0);
}

static int
end_of(struct worker *worker)
{
	assert_int_equal(pthread_join(worker->thread, NULL), 0);
	return worker->error;
}

static void
await_request(uint8_t op, unsigned count)
{
	while (fake_member_requests(member, op) < count)
		usleep(1000);
}

/* Closing waits for those who are inside; who comes later must not touch the handle any more. */
static void
await_inside(unsigned count)
{
	while (atomic_load(&inside_count) < count)
		usleep(1000);
}

/* A thread for each of them, and all wait. */
static void
start_all(struct worker *workers)
{
	static const uint8_t no_item[] = {0x94, 0xc0, 0xc0, 0, 0};

	/* The first write opens the session, and nothing else is sent before a watch begins. */
	assert_int_equal(synod_put(synod, "/first", "x", 1, NULL, NULL), SYNOD_OK);
	assert_int_equal(synod_watch_open(synod, "/a", NULL, &watch), SYNOD_OK);
	assert_int_equal(synod_get(synod, "/a", NULL, NULL), SYNOD_OK);
	fake_member_fault(member, (struct fake_fault){.op = OP_TAKE,
	                                              .count = FOREVER,
	                                              .action = FAKE_RESULT,
	                                              .result = {no_item, sizeof no_item}});
	for (unsigned i = 0; i < WAITS; i++) {
		if (waits[i].op != OP_WATCH && waits[i].op != OP_TAKE)
			ignore(waits[i].op);
		start(&workers[i], waits[i].wait);
	}
	for (unsigned i = 0; i < WAITS; i++)
		await_request(waits[i].op, waits[i].op == OP_GET ? 2 : 1);
	await_inside(1);
}

/* ---- cancels ---- */

static void
a_cancel_ends_whatever_a_thread_waits_for(void **state)
{
	struct worker workers[WAITS];

	(void)state;
	start_all(workers);
	assert_false(synod_is_cancelled(cancel));
	synod_cancel(cancel);
	for (unsigned i = 0; i < WAITS; i++)
		assert_int_equal(end_of(&workers[i]), SYNOD_CANCELLED);
	assert_true(synod_is_cancelled(cancel));
	/* The handle is as good as before, and so is a thread without the cancel. */
	fake_member_clear_faults(member);
	assert_int_equal(synod_get(synod, "/a", NULL, NULL), SYNOD_OK);
}

static void
nothing_is_asked_for_after_a_cancel(void **state)
{
	unsigned requests;

	(void)state;
	assert_int_equal(synod_put(synod, "/a", "x", 1, NULL, NULL), SYNOD_OK);
	requests = fake_member_requests(member, 0);
	synod_cancel(cancel);
	assert_null(synod_cancel_use(cancel));
	assert_int_equal(synod_put(synod, "/b", "x", 1, NULL, NULL), SYNOD_CANCELLED);
	for (unsigned i = 0; i < WAITS; i++) {
		if (waits[i].op != OP_WATCH)
			assert_int_equal(waits[i].wait(), SYNOD_CANCELLED);
	}
	assert_ptr_equal(synod_cancel_use(NULL), cancel);
	assert_int_equal(fake_member_requests(member, 0), requests);
	assert_int_equal(local.ensemble->write_count, 1);
	assert_int_equal(synod_put(synod, "/b", "x", 1, NULL, NULL), SYNOD_OK);
}

static int
write_slowly(void)
{
	return synod_put(synod, "/slow", "x", 1, NULL, NULL);
}

static void
a_write_that_was_sent_and_not_answered_is_unknown(void **state)
{
	struct worker worker;

	(void)state;
	assert_int_equal(synod_put(synod, "/a", "x", 1, NULL, NULL), SYNOD_OK);
	ignore(OP_PUT);
	start(&worker, write_slowly);
	await_request(OP_PUT, 2);
	synod_cancel(cancel);
	assert_int_equal(end_of(&worker), SYNOD_UNKNOWN);
}

static void
a_write_that_was_never_sent_is_certainly_cancelled(void **state)
{
	struct worker worker;

	(void)state;
	ignore(OP_SESSION_OPEN);
	start(&worker, write_slowly);
	await_request(OP_SESSION_OPEN, 1);
	synod_cancel(cancel);
	assert_int_equal(end_of(&worker), SYNOD_CANCELLED);
	assert_int_equal(fake_member_requests(member, OP_PUT), 0);
}

struct tally {
	atomic_uint count;
	atomic_int error;
};

static void
count_outcome(void *context, const struct synod_result *result)
{
	struct tally *tally = context;

	atomic_store(&tally->error, result->error);
	atomic_fetch_add(&tally->count, 1);
}

/* With its own loop a handle does nothing unless it is asked to. */
static void
await_outcome(struct tally *tally)
{
	while (atomic_load(&tally->count) == 0) {
		synod_dispatch(synod);
		usleep(1000);
	}
}

static void
a_call_with_a_callback_is_told_of_its_cancel_once(void **state)
{
	struct tally tally = {0};
	const struct synod_read_options read = {.call = {.done = count_outcome, .context = &tally}};

	(void)state;
	ignore(OP_GET);
	synod_cancel_use(cancel);
	assert_int_equal(synod_get(synod, "/a", &read, NULL), SYNOD_OK);
	synod_cancel_use(NULL);
	synod_cancel(cancel);
	synod_cancel(cancel);
	await_outcome(&tally);
	assert_int_equal(atomic_load(&tally.error), SYNOD_CANCELLED);
	synod_close(synod);
	synod = NULL;
	assert_int_equal(atomic_load(&tally.count), 1);
}

static void
a_cancel_may_go_before_the_calls_that_carry_it(void **state)
{
	struct tally tally = {0};
	const struct synod_read_options read = {.call = {.done = count_outcome, .context = &tally}};

	(void)state;
	synod_cancel_use(cancel);
	assert_int_equal(synod_get(synod, "/a", &read, NULL), SYNOD_OK);
	synod_cancel_use(NULL);
	synod_cancel_free(cancel);
	cancel = NULL;
	await_outcome(&tally);
	assert_int_equal(atomic_load(&tally.error), SYNOD_OK);
}

static void
ask_again(void *context, const struct synod_result *result)
{
	struct tally *tally = context;
	const struct synod_read_options read = {.call = {.done = count_outcome, .context = tally}};

	(void)result;
	assert_int_equal(synod_get(synod, "/b", &read, NULL), SYNOD_OK);
}

/* Whoever happens to run a callback, while waiting for something else, lends it no cancel. */
static void
callbacks_do_not_carry_the_cancel_of_the_thread_that_runs_them(void **state)
{
	struct tally tally = {0};
	const struct synod_read_options read = {.call = {.done = ask_again, .context = &tally}};

	(void)state;
	assert_int_equal(synod_get(synod, "/a", &read, NULL), SYNOD_OK);
	synod_cancel_use(cancel);
	assert_int_equal(synod_get(synod, "/a", NULL, NULL), SYNOD_OK);
	synod_cancel_use(NULL);
	synod_cancel(cancel);
	await_outcome(&tally);
	assert_int_equal(atomic_load(&tally.error), SYNOD_OK);
}

/* ---- closing ---- */

static void
closing_ends_whatever_other_threads_wait_for(void **state)
{
	struct worker workers[WAITS];

	(void)state;
	start_all(workers);
	synod_close(synod);
	synod = NULL;
	for (unsigned i = 0; i < WAITS; i++)
		assert_int_equal(end_of(&workers[i]), SYNOD_CLOSED);
}

static atomic_uint calls_made;

/* One call after the other, and some more when it ought to know better. */
static int
call_until_closed(void)
{
	struct synod_watch *opened;
	struct synod_lock *lock;
	int error = synod_enter(synod);

	assert_int_equal(error, SYNOD_OK);
	assert_int_equal(synod_watch_open(synod, "/b", NULL, &opened), SYNOD_OK);
	atomic_fetch_add(&inside_count, 1);
	while ((error = synod_put(synod, "/a", "x", 1, NULL, NULL)) == SYNOD_OK)
		atomic_fetch_add(&calls_made, 1);
	assert_int_equal(synod_lock_acquire(synod, "/lock", NULL, &lock), SYNOD_CLOSED);
	synod_watch_close(opened);
	synod_leave(synod);
	return error;
}

static void
closing_waits_for_threads_that_go_on_calling(void **state)
{
	struct worker workers[4];

	(void)state;
	atomic_store(&calls_made, 0);
	for (unsigned i = 0; i < 4; i++)
		start(&workers[i], call_until_closed);
	await_inside(4);
	while (atomic_load(&calls_made) < 100)
		usleep(1000);
	synod_close(synod);
	synod = NULL;
	for (unsigned i = 0; i < 4; i++) {
		int error = end_of(&workers[i]);

		assert_true(error == SYNOD_CLOSED || error == SYNOD_UNKNOWN);
	}
}

static void
set_gone(void *context)
{
	atomic_store((atomic_bool *)context, true);
}

static void
close_handle(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
	synod_close(synod);
	assert_int_equal(synod_put(synod, "/late", "x", 1, NULL, NULL), SYNOD_BAD_ARGUMENT);
}

static void
a_callback_may_close_its_handle(void **state)
{
	static atomic_bool is_gone;
	const struct synod_hook_options hook_options = {.on_gone = set_gone, .context = &is_gone};
	struct tally tally = {0};
	const struct synod_read_options last = {.call = {.done = close_handle}};
	const struct synod_read_options open = {.call = {.done = count_outcome, .context = &tally}};
	struct synod_hook *hook;

	atomic_store(&is_gone, false);
	assert_int_equal(synod_put(synod, "/a", "x", 1, NULL, NULL), SYNOD_OK);
	assert_int_equal(synod_hook_add(synod, &hook_options, &hook), SYNOD_OK);
	ignore(OP_STAT);
	assert_int_equal(synod_stat(synod, "/a", &open, NULL), SYNOD_OK);
	assert_int_equal(synod_get(synod, "/a", &last, NULL), SYNOD_OK);
	while (!atomic_load(&is_gone)) {
		if (*state != NULL)
			synod_dispatch(synod);
		usleep(1000);
	}
	synod = NULL;
	assert_int_equal(atomic_load(&tally.count), 1);
	assert_int_equal(atomic_load(&tally.error), SYNOD_CLOSED);
	fake_local_await_end(&local);
}

/* The thread that waits may be the one that runs the callback. */
static void
a_callback_may_close_the_handle_that_its_thread_waits_for(void **state)
{
	const struct synod_read_options last = {.call = {.done = close_handle}};

	(void)state;
	assert_int_equal(synod_put(synod, "/a", "x", 1, NULL, NULL), SYNOD_OK);
	ignore(OP_STAT);
	assert_int_equal(synod_get(synod, "/a", &last, NULL), SYNOD_OK);
	assert_int_equal(synod_stat(synod, "/a", NULL, NULL), SYNOD_CLOSED);
	synod = NULL;
}

static bool own_loop = true;

/* In the library's thread, and in the application's loop. */
#define TEST(test)                                                                                 \
	cmocka_unit_test_prestate_setup_teardown(test, set_up, tear_down, NULL),                   \
		cmocka_unit_test_prestate_setup_teardown(test, set_up, tear_down, &own_loop)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_cancel_ends_whatever_a_thread_waits_for),
		TEST(nothing_is_asked_for_after_a_cancel),
		TEST(a_write_that_was_sent_and_not_answered_is_unknown),
		TEST(a_write_that_was_never_sent_is_certainly_cancelled),
		TEST(a_call_with_a_callback_is_told_of_its_cancel_once),
		TEST(a_cancel_may_go_before_the_calls_that_carry_it),
		TEST(callbacks_do_not_carry_the_cancel_of_the_thread_that_runs_them),
		TEST(closing_ends_whatever_other_threads_wait_for),
		TEST(closing_waits_for_threads_that_go_on_calling),
		TEST(a_callback_may_close_its_handle),
		TEST(a_callback_may_close_the_handle_that_its_thread_waits_for),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
