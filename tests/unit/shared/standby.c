/* A poller with a standby thread runs offered actors itself, and is still served if they block. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "shared/base/check.h"
#include "shared/net/poller.h"

#define PATIENCE_MS 30000
#define REQUESTS    10000

#define wait_until(condition)                                                                      \
	do {                                                                                       \
		for (unsigned i_ = 0; !(condition) && i_ < PATIENCE_MS; i_++)                      \
			usleep(1000);                                                              \
		assert_true(condition);                                                            \
	} while (0)

/* The path of a write: poller, strand, writer, strand, applier.  The strand offers the items. */
enum step {
	STEP_PING,
	STEP_WRITE,
	STEP_APPLY
};

struct request {
	struct actor_item item; /* its kind is the next step */
	struct poller_task task;
	unsigned number;
};

struct worker {
	struct actor *actor;
	struct actor_item *finished; /* for on_idle() to report */
	unsigned next_number;        /* not atomic, so that a sanitizer sees an overlap */
	atomic_uint entered, count, count_on_poller;
	atomic_bool is_blocked, has_entered_on_poller, is_stopping, is_stopped;
};

static struct poller *poller;
static struct actor *strand;
static struct worker writer, applier;
static atomic_uint pings;

static bool
is_on_poller_thread(void)
{
	char name[16] = "";

	pthread_getname_np(pthread_self(), name, sizeof name);
	return strcmp(name, "poller") == 0;
}

static void
on_strand_item(void *owner, struct actor_item *item)
{
	(void)owner;
	if (item->kind == STEP_PING) {
		free(item);
		pings++;
	} else {
		actor_offer(item->kind == STEP_WRITE ? writer.actor : applier.actor, item);
	}
}

static void
on_worker_item(void *owner, struct actor_item *item)
{
	struct worker *worker = owner;
	unsigned number = ((struct request *)item)->number;

	CHECK(!poller_is_inside(poller));
	CHECK(number == 0 || number == ++worker->next_number);
	worker->has_entered_on_poller = is_on_poller_thread();
	worker->entered++;
	while (worker->is_blocked)
		usleep(1000);
	if (worker->finished != NULL)
		actor_post(strand, worker->finished);
	item->kind = STEP_APPLY;
	if (worker == &writer)
		worker->finished = item;
	else
		free(item);
	worker->count_on_poller += is_on_poller_thread();
	worker->count++;
}

static void
on_worker_idle(void *owner)
{
	struct worker *worker = owner;
	struct actor_item *finished = worker->finished;

	worker->finished = NULL;
	if (finished != NULL)
		actor_post_last(strand, finished);
}

static void
on_task(struct poller_task *task)
{
	actor_post(strand, (struct actor_item *)((char *)task - offsetof(struct request, task)));
}

/* NUMBER counts from 1; 0: the order is not checked. */
static void
submit(enum step step, unsigned number)
{
	struct request *request = check_calloc(1, sizeof *request);

	*request = (struct request){.item.kind = step, .task.run = on_task, .number = number};
	poller_post(poller, &request->task);
}

static bool
is_idle(void)
{
	return actor_backlog(strand) + actor_backlog(writer.actor) + actor_backlog(applier.actor) ==
	       0;
}

static int
start_without_standby(void **state)
{
	static const struct actor_handler of_strand = {on_strand_item, NULL};
	static const struct actor_handler of_worker = {on_worker_item, on_worker_idle};

	(void)state;
	pings = 0;
	writer = applier = (struct worker){0};
	poller = poller_new("poller", true);
	strand = actor_new("strand", ACTOR_STRAND, &of_strand, NULL);
	writer.actor = actor_new("writer", ACTOR_THREAD, &of_worker, &writer);
	applier.actor = actor_new("applier", ACTOR_THREAD, &of_worker, &applier);
	return !poller || !strand || !writer.actor || !applier.actor;
}

static int
start(void **state)
{
	return start_without_standby(state) || !poller_add_standby(poller, "poller");
}

static int
stop(void **state)
{
	(void)state;
	writer.is_blocked = false;
	applier.is_blocked = false;
	poller_end(poller);
	actor_free(writer.actor);
	actor_stop(strand);
	actor_free(applier.actor);
	actor_free(strand);
	poller_free(poller);
	return 0;
}

static void
write_once(void)
{
	unsigned count = applier.count;

	submit(STEP_WRITE, 0);
	wait_until(applier.count > count && is_idle());
}

/* Block WORKER and check that the rest goes on.  Repeat until that was on a thread of the poller,
 * which claims nothing before its standby waits. */
static void
block_on_poller(struct worker *worker)
{
	for (unsigned i = 0; i < PATIENCE_MS; i++) {
		unsigned entered = worker->entered, before = worker->count_on_poller;
		unsigned applied = applier.count, pinged = pings;

		worker->is_blocked = true;
		submit(STEP_WRITE, 0);
		wait_until(worker->entered > entered);
		submit(STEP_PING, 0);
		wait_until(pings > pinged);
		if (worker == &writer) {
			submit(STEP_APPLY, 0);
			wait_until(applier.count > applied);
		} else {
			unsigned written = writer.count;

			submit(STEP_WRITE, 0);
			wait_until(writer.count > written);
		}
		worker->is_blocked = false;
		wait_until(applier.count == applied + 2 && is_idle());
		if (worker->count_on_poller > before)
			return;
	}
	fail();
}

static void
without_a_standby_actors_run_on_their_own_threads(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 10; i++)
		write_once();
	assert_int_equal(writer.count_on_poller + applier.count_on_poller, 0);
}

static void
the_poller_runs_both_actors_of_a_write(void **state)
{
	(void)state;
	for (unsigned i = 0; i < PATIENCE_MS && applier.count_on_poller == 0; i++)
		write_once();
	assert_true(writer.count_on_poller > 0);
	assert_true(applier.count_on_poller > 0);
}

static void
a_blocked_writer_stops_neither_the_strand_nor_the_applier(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 4; i++) /* the threads swap roles each time */
		block_on_poller(&writer);
}

static void
a_blocked_applier_stops_neither_the_strand_nor_the_writer(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 4; i++)
		block_on_poller(&applier);
}

static void
items_keep_their_order_while_actors_change_threads(void **state)
{
	(void)state;
	for (unsigned i = 1; i <= REQUESTS; i++) {
		submit(STEP_WRITE, i);
		if (i % 10 == 0)
			usleep(1);
		if (i % 1000 == 0)
			wait_until(applier.count == i);
	}
	wait_until(applier.count == REQUESTS && is_idle());
}

static void *
stop_applier(void *argument)
{
	applier.is_stopping = true;
	actor_stop(applier.actor);
	applier.is_stopped = true;
	return argument;
}

/* Leave the applier blocked on a thread of the poller. */
static void
claim_applier(void)
{
	for (unsigned i = 0; i < PATIENCE_MS; i++) {
		unsigned entered = applier.entered;

		applier.is_blocked = true;
		submit(STEP_APPLY, 0);
		wait_until(applier.entered > entered);
		if (applier.has_entered_on_poller)
			return;
		applier.is_blocked = false;
		wait_until(is_idle());
	}
	fail();
}

static void
a_claimed_actor_can_be_stopped(void **state)
{
	pthread_t thread;

	(void)state;
	claim_applier();
	assert_int_equal(pthread_create(&thread, NULL, stop_applier, NULL), 0);
	wait_until(applier.is_stopping);
	usleep(20000); /* makes it likely that actor_stop() is waiting */
	assert_false(applier.is_stopped);
	applier.is_blocked = false;
	wait_until(applier.is_stopped);
	pthread_join(thread, NULL);
}

/* Its owner is already using and freeing what the handler would use. */
static void
a_stopped_actor_is_not_claimed(void **state)
{
	static struct request late = {.item.kind = STEP_APPLY, .task.run = on_task};
	unsigned entered;

	(void)state;
	claim_applier();
	applier.is_blocked = false;
	wait_until(is_idle());
	actor_stop(applier.actor);
	entered = applier.entered;
	applier.is_blocked = true;
	usleep(20000); /* makes it likely that the standby is waiting again */
	poller_post(poller, &late.task);
	wait_until(actor_backlog(applier.actor) == 1);
	usleep(20000);
	assert_int_equal(applier.entered, entered);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(without_a_standby_actors_run_on_their_own_threads,
	                                        start_without_standby, stop),
		cmocka_unit_test_setup_teardown(the_poller_runs_both_actors_of_a_write, start,
	                                        stop),
		cmocka_unit_test_setup_teardown(
			a_blocked_writer_stops_neither_the_strand_nor_the_applier, start, stop),
		cmocka_unit_test_setup_teardown(
			a_blocked_applier_stops_neither_the_strand_nor_the_writer, start, stop),
		cmocka_unit_test_setup_teardown(items_keep_their_order_while_actors_change_threads,
	                                        start, stop),
		cmocka_unit_test_setup_teardown(a_claimed_actor_can_be_stopped, start, stop),
		cmocka_unit_test_setup_teardown(a_stopped_actor_is_not_claimed, start, stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
