/*
 * Callbacks that close what their caller is still using.  The handle runs in the test's own loop,
 * so each order of events is fixed.  The address sanitizer finds the failures.
 */
/* test: suite=check,gate-asan */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <poll.h>
#include <unistd.h>

#include "client/discovery.h"
#include "tests/support/ensemble.h"

#define PATIENCE_MS 60000

static struct ensemble ensemble;
static struct synod *synod;
static struct synod_watch *watch;
static struct synod_hook *hook;
static struct synod_lock *lock;
static struct synod_election *election;
static struct synod_observer *observer;
static struct synod_resolver *resolver;
static struct synod_service *service;
static unsigned call_count; /* of the callback that the test is about */

static int
start_member(void **state)
{
	(void)state;
	ensemble_init(&ensemble, 1);
	return ensemble_start_all(&ensemble) && ensemble_leader(&ensemble, PATIENCE_MS) >= 0 ? 0
	                                                                                     : -1;
}

static int
open_handle(void **state)
{
	const struct synod_options options = {.endpoints = ensemble.endpoints, .own_loop = true};

	(void)state;
	call_count = 0;
	return synod_open(&options, &synod);
}

static int
close_handle(void **state)
{
	(void)state;
	synod_close(synod);
	return 0;
}

static void
dispatch_until_called(void)
{
	unsigned long end_ms = ensemble_now_ms() + PATIENCE_MS;

	while (call_count == 0 && ensemble_now_ms() < end_ms) {
		struct pollfd readable = {.fd = synod_fd(synod), .events = POLLIN};

		poll(&readable, 1, 100);
		synod_dispatch(synod);
	}
	assert_int_not_equal(call_count, 0);
}

/* The response to this write runs DONE during the next call that blocks. */
static void
call_later(void (*done)(void *context, const struct synod_result *result))
{
	const struct synod_write_options options = {.call.done = done};

	assert_int_equal(synod_put(synod, "/later", "", 0, &options, NULL), SYNOD_OK);
}

static void
assert_handle_works(void)
{
	assert_int_equal(synod_put(synod, "/works", "", 0, NULL, NULL), SYNOD_OK);
}

static void
register_instance(void)
{
	const struct synod_service_options options = {
		.instance = {.address = "10.0.0.1", .port = 80}};

	assert_int_equal(synod_service_register(synod, "web", &options, &service), SYNOD_OK);
}

/* ---- closing twice ---- */

static void
ignore_leader(void *context, const struct synod_leader *leader)
{
	(void)context;
	(void)leader;
}

static void
close_everything_twice(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
	for (unsigned i = 0; i < 2; i++) {
		synod_watch_close(watch);
		synod_hook_remove(hook);
		synod_lock_release(lock, 0);
		synod_election_resign(election, 0);
		synod_observer_close(observer);
		synod_resolver_close(resolver);
		synod_service_deregister(service, 0);
	}
	call_count++;
}

static void
second_close_in_the_same_callback_has_no_effect(void **state)
{
	const struct synod_hook_options nothing = {0};

	(void)state;
	assert_int_equal(synod_watch_open(synod, "/a", NULL, &watch), SYNOD_OK);
	assert_int_equal(synod_hook_add(synod, &nothing, &hook), SYNOD_OK);
	assert_int_equal(synod_lock_acquire(synod, "/lock", NULL, &lock), SYNOD_OK);
	assert_int_equal(synod_election_campaign(synod, "/e", "", 0, NULL, &election), SYNOD_OK);
	assert_int_equal(synod_election_observe(synod, "/e", ignore_leader, NULL, &observer),
	                 SYNOD_OK);
	assert_int_equal(synod_resolver_open(synod, "web", NULL, &resolver), SYNOD_OK);
	register_instance();
	call_later(close_everything_twice);
	dispatch_until_called();
	assert_handle_works();
}

static void
release_on_failure(void *context, struct synod_lock *acquired, int error)
{
	(void)context;
	(void)acquired;
	call_count++;
	if (error != SYNOD_OK)
		synod_lock_release(lock, 0);
}

static void
cancelled_lock_may_be_released_by_its_callback_too(void **state)
{
	const struct synod_lock_options options = {.on_acquired = release_on_failure};

	(void)state;
	assert_int_equal(synod_lock_acquire(synod, "/lock", &options, &lock), SYNOD_OK);
	synod_lock_release(lock, 0);
	assert_int_equal(call_count, 1);
	assert_handle_works();
}

static void
deregister(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
	synod_service_deregister(service, 0);
	call_count++;
}

static void
callback_may_deregister_an_instance_that_is_draining(void **state)
{
	(void)state;
	register_instance();
	call_later(deregister);
	assert_int_equal(synod_service_deregister(service, 10 * PATIENCE_MS), SYNOD_OK);
	assert_int_equal(call_count, 1);
	assert_handle_works();
}

/* ---- closing the handle ---- */

static void
close_the_handle(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
	synod_close(synod);
	synod = NULL;
	call_count++;
}

static void
callback_may_close_the_handle_during_a_resignation(void **state)
{
	(void)state;
	assert_int_equal(synod_election_campaign(synod, "/e", "", 0, NULL, &election), SYNOD_OK);
	call_later(close_the_handle);
	synod_election_resign(election, 0);
	assert_int_equal(call_count, 1);
}

static void
callback_may_close_the_handle_during_a_release(void **state)
{
	(void)state;
	assert_int_equal(synod_lock_acquire(synod, "/lock", NULL, &lock), SYNOD_OK);
	call_later(close_the_handle);
	synod_lock_release(lock, 0);
	assert_int_equal(call_count, 1);
}

static void
callback_may_close_the_handle_during_a_deregistration(void **state)
{
	(void)state;
	register_instance();
	call_later(close_the_handle);
	synod_service_deregister(service, 10 * PATIENCE_MS);
	assert_int_equal(call_count, 1);
}

static void
close_again(void *context)
{
	call_count++;
	synod_close(context);
}

static void
hook_may_close_the_handle_that_is_closing(void **state)
{
	const struct synod_hook_options options = {.on_close = close_again, .context = synod};

	(void)state;
	assert_int_equal(synod_hook_add(synod, &options, &hook), SYNOD_OK);
	synod_close(synod);
	synod = NULL;
	assert_int_equal(call_count, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_handle, close_handle)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(second_close_in_the_same_callback_has_no_effect),
		TEST(cancelled_lock_may_be_released_by_its_callback_too),
		TEST(callback_may_deregister_an_instance_that_is_draining),
		TEST(callback_may_close_the_handle_during_a_resignation),
		TEST(callback_may_close_the_handle_during_a_release),
		TEST(callback_may_close_the_handle_during_a_deregistration),
		TEST(hook_may_close_the_handle_that_is_closing),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, start_member, ensemble_teardown);
}
