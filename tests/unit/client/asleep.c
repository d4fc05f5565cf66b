/*
 * Handles on a machine that sleeps.  The clocks here are those of Linux: during a
 * suspend CLOCK_MONOTONIC stands still, and the ensemble elsewhere goes on.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "client/synod.h"
#include "shared/base/error.h"
#include "tests/support/fake_local.h"

#define SLEEP_S 7200

static atomic_long slept_s;
static _Thread_local bool is_waiter;
static atomic_uint waiters_looks; /* at the clock */
static struct fake_local local;
static struct fake_member *member;
static struct synod *synod;

/* In the place of the C library's. */
int
clock_gettime(clockid_t clock, struct timespec *now)
{
	int result = (int)syscall(SYS_clock_gettime, clock, now);

	if (clock == CLOCK_BOOTTIME || clock == CLOCK_REALTIME)
		now->tv_sec += atomic_load(&slept_s);
	if (is_waiter)
		atomic_fetch_add(&waiters_looks, 1);
	return result;
}

/* The kernel has not slept: its clock is behind the one above. */
int
timerfd_settime(int fd, int flags, const struct itimerspec *when, struct itimerspec *before)
{
	struct itimerspec moved = *when;

	if ((flags & TFD_TIMER_ABSTIME) != 0 && moved.it_value.tv_sec >= atomic_load(&slept_s))
		moved.it_value.tv_sec -= atomic_load(&slept_s);
	return (int)syscall(SYS_timerfd_settime, fd, flags, &moved, before);
}

static void
sleep_and_wake_up(void)
{
	atomic_fetch_add(&slept_s, SLEEP_S);
}

static int
set_up(void **state)
{
	(void)state;
	fake_local_start(&local, 1);
	member = local.members[0];
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	fake_local_stop(&local, synod);
	return 0;
}

static void
counts_on_no_session_from_before(void **state)
{
	(void)state;
	synod = fake_local_open(&local, false);
	fake_member_set_keepalive(member, false,
	                          SYNOD_OK); /* the network takes a while to return */
	assert_int_equal(synod_put(synod, "/a", "x", 1, NULL, NULL), SYNOD_OK);
	assert_true(synod_session_remaining_ms(synod) > 0);
	sleep_and_wake_up();
	assert_int_equal(synod_session_remaining_ms(synod), 0);
}

/* ---- waiting ---- */

static void *
wait_for_an_event(void *argument)
{
	const struct synod_event *event;
	int *error = argument;
	struct synod_watch *watch;

	assert_int_equal(synod_watch_open(synod, "/a", NULL, &watch), SYNOD_OK);
	is_waiter = true;
	*error = synod_watch_next(watch, SLEEP_S / 2 * 1000, &event);
	synod_watch_close(watch);
	return NULL;
}

/* The hour that was to be waited is over when the machine wakes up after two; alarm() ends this
 * otherwise. */
static void
ends_waiting_in_time(bool own_loop)
{
	const struct timespec moment = {0, 50000000};
	pthread_t thread;
	int error = SYNOD_OK;

	atomic_store(&waiters_looks, 0);
	synod = fake_local_open(&local, own_loop);
	assert_int_equal(pthread_create(&thread, NULL, wait_for_an_event, &error), 0);
	/* It knows until when it waits once it has looked at the clock. */
	while (atomic_load(&waiters_looks) == 0)
		nanosleep(&moment, NULL);
	sleep_and_wake_up();
	pthread_join(thread, NULL);
	assert_int_equal(error, SYNOD_TIMEOUT);
}

static void
ends_waiting_in_time_with_a_thread(void **state)
{
	(void)state;
	ends_waiting_in_time(false);
}

static void
ends_waiting_in_time_in_its_own_loop(void **state)
{
	(void)state;
	ends_waiting_in_time(true);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(counts_on_no_session_from_before),
		TEST(ends_waiting_in_time_with_a_thread),
		TEST(ends_waiting_in_time_in_its_own_loop),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
