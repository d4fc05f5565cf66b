/* The library inside a program: forks, guards that outlive their locks, mutexes around calls. */
/* test: suite=gate-asan */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <limits.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/ensemble.h"

#define PUTS 5000

static struct ensemble ensemble;

static int
set_up(void **state)
{
	(void)state;
	ensemble_init(&ensemble, 1);
	assert_true(ensemble_start_all(&ensemble));
	return ensemble_leader(&ensemble, 30000) >= 0 ? 0 : -1;
}

static int
tear_down(void **state)
{
	return ensemble_teardown(state);
}

/* In the child.  0, or the number of the step that went wrong. */
static int
use_inherited(struct synod *synod, struct synod_watch *watch, struct synod_lock *lock)
{
	const struct synod_event *event;
	struct synod_watch *other;
	struct synod *own;

	if (synod_put(synod, "/child", "", 0, NULL, NULL) != SYNOD_FORKED)
		return 1;
	if (synod_watch_open(synod, "/child", NULL, &other) != SYNOD_FORKED)
		return 2;
	if (synod_watch_next(watch, UINT_MAX, &event) != SYNOD_FORKED)
		return 3;
	if (synod_lock_release(lock, 0) != SYNOD_FORKED)
		return 4;
	synod_watch_close(watch);
	synod_close(synod);
	own = ensemble_open(&ensemble);
	if (synod_put(own, "/child", "", 0, NULL, NULL) != SYNOD_OK)
		return 5;
	synod_close(own);
	return 0;
}

static void
a_child_opens_its_own_handle_and_leaves_the_parents_alone(void **state)
{
	const struct synod_write_options mine = {.kind = SYNOD_EPHEMERAL};
	struct synod *synod = ensemble_open(&ensemble);
	struct synod_watch *watch;
	struct synod_lock *lock;
	int status;
	pid_t child;

	(void)state;
#ifdef __SANITIZE_THREAD__
	skip(); /* ThreadSanitizer knows no new threads after a fork */
#endif
	assert_int_equal(synod_put(synod, "/mine", "", 0, &mine, NULL), SYNOD_OK);
	assert_int_equal(synod_watch_open(synod, "/mine", NULL, &watch), SYNOD_OK);
	assert_int_equal(synod_lock_acquire(synod, "/lock", NULL, &lock), SYNOD_OK);
	child = fork();
	if (child == 0) {
		alarm(60);
		_exit(use_inherited(synod, watch, lock));
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
	assert_int_equal(synod_stat(synod, "/mine", NULL, NULL), SYNOD_OK);
	assert_int_not_equal(synod_lock_token(lock), 0);
	assert_int_equal(synod_lock_release(lock, 0), SYNOD_OK);
	synod_close(synod);
}

static _Thread_local bool is_ending;
static atomic_bool is_cleaning_up, has_cleaned_up;

/* Hold an ending thread inside OpenSSL's clean-up. */
static void
free_slowly(void *memory, const char *file, int line)
{
	(void)file;
	(void)line;
	if (is_ending) {
		is_ending = false;
		atomic_store(&is_cleaning_up, true);
		usleep(300000);
		atomic_store(&has_cleaned_up, true);
	}
	free(memory);
}

static void *
use_tls_and_end(void *unused)
{
	synod_close(ensemble_open(&ensemble));
	is_ending = true;
	return unused;
}

static void
a_fork_waits_for_a_thread_that_frees_its_tls_state(void **state)
{
	pthread_t thread;
	int status;
	pid_t child;

	(void)state;
	assert_int_equal(pthread_create(&thread, NULL, use_tls_and_end, NULL), 0);
	while (!atomic_load(&is_cleaning_up))
		usleep(1000);
	child = fork();
	if (child == 0)
		_exit(atomic_load(&has_cleaned_up) ? 0 : 1);
	pthread_join(thread, NULL);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

static void
the_guard_of_a_released_lock_fences_for_ever(void **state)
{
	struct synod *synod = ensemble_open(&ensemble);
	struct synod *other = ensemble_open(&ensemble);
	struct synod_write_options late = {0};
	struct synod_lock *lock;

	(void)state;
	assert_int_equal(synod_lock_acquire(synod, "/guarded", NULL, &lock), SYNOD_OK);
	late.guard = synod_lock_guard(lock);
	assert_int_equal(synod_put(other, "/late", "", 0, &late, NULL), SYNOD_OK);
	assert_int_equal(synod_lock_release(lock, 0), SYNOD_OK);
	assert_int_equal(synod_put(synod, "/late", "", 0, &late, NULL), SYNOD_FENCED);
	synod_close(synod);
	assert_int_equal(synod_put(other, "/late", "", 0, &late, NULL), SYNOD_FENCED);
	synod_close(other);
}

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static atomic_uint called, called_inside;
static _Thread_local bool is_in_call;

static void
on_put(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
	if (is_in_call)
		atomic_fetch_add(&called_inside, 1);
	pthread_mutex_lock(&mutex);
	pthread_mutex_unlock(&mutex);
	atomic_fetch_add(&called, 1);
}

static void *
put_many(void *synod)
{
	const struct synod_write_options options = {.call.done = on_put};

	for (unsigned i = 0; i < PUTS; i++) {
		pthread_mutex_lock(&mutex);
		is_in_call = true;
		if (synod_put(synod, "/mutex", "", 0, &options, NULL) != SYNOD_OK)
			atomic_fetch_add(&called, 1);
		is_in_call = false;
		pthread_mutex_unlock(&mutex);
	}
	return NULL;
}

static void
a_mutex_that_callbacks_take_may_be_held_around_calls_that_return_at_once(void **state)
{
	struct synod *synod = ensemble_open(&ensemble);
	pthread_t threads[2];

	(void)state;
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, put_many, synod), 0);
	for (unsigned i = 0; i < 2; i++)
		pthread_join(threads[i], NULL);
	synod_close(synod);
	assert_int_equal(atomic_load(&called), 2 * PUTS);
	assert_int_equal(atomic_load(&called_inside), 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_child_opens_its_own_handle_and_leaves_the_parents_alone),
		cmocka_unit_test(a_fork_waits_for_a_thread_that_frees_its_tls_state),
		cmocka_unit_test(the_guard_of_a_released_lock_fences_for_ever),
		cmocka_unit_test(
			a_mutex_that_callbacks_take_may_be_held_around_calls_that_return_at_once),
	};

	alarm(300);
	CRYPTO_set_mem_functions(NULL, NULL, free_slowly);
	return cmocka_run_group_tests(tests, set_up, tear_down);
}
