/* The binding's table, queues, calls and jobs: ordering, limits, threads, signals and fork. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/api/handle.h"
#include "client/binding/call.h"
#include "client/binding/client.h"
#include "client/binding/encode.h"
#include "client/internal/recipe_support.h"
#include "shared/protocol/protocol.h"
#include "tests/support/fake_local.h"

#define WAIT_MS     60000 /* only a failing test waits this long */
#define THREADS     4
#define JOB_THREADS 8
#define QUEUE_BYTES 1000
#define CHAIN_STEPS 100000

struct record {
	uint32_t kind, error, dropped;
	int32_t message_size;
	uint8_t bytes[2048];
};

struct probe {
	struct binding_object object;
	char name;
};

static struct fake_local local;
static uint64_t client;
static _Atomic uint64_t last_id;
static char closed[8]; /* the names of the probes that were closed, in order */
static atomic_uint probes_alive, jobs_started;
static atomic_bool is_stopping;

#define AWAIT(condition)                                                                           \
	for (unsigned waited_ms = 0; !(condition); waited_ms++) {                                  \
		assert_true(waited_ms < WAIT_MS);                                                  \
		usleep(1000);                                                                      \
	}

/* ---- a class to observe ---- */

static void
close_probe(struct binding_object *object)
{
	char name = ((struct probe *)object)->name;

	(void)synod_session_id(object->synod); /* the handle must still be valid */
	if (name != '\0')
		closed[strlen(closed)] = name;
}

static void
fini_probe(struct binding_object *object)
{
	(void)object;
	atomic_fetch_sub(&probes_alive, 1);
}

static int
post_number(struct binding_object *object, uint32_t kind, uint32_t number, bool replaces)
{
	struct buffer payload = BUFFER_EMPTY;

	binding_put_u32(&payload, number);
	return (replaces ? binding_post_latest : binding_post)(object, kind, &payload);
}

static void
refill_probe(struct binding_object *object)
{
	post_number(object, 9, 99, false);
}

static const struct binding_class probe_class = {
	.size = sizeof(struct probe),
	.queue_bytes_max = QUEUE_BYTES,
	.close = close_probe,
	.fini = fini_probe,
	.refill = refill_probe,
};

static const struct binding_class child_class = {
	.size = sizeof(struct probe),
	.parent = &probe_class,
	.close = close_probe,
	.fini = fini_probe,
};

/* Returns it pinned, or NULL. */
static struct binding_object *
new_probe(const struct binding_class *class, uint64_t parent, char name)
{
	struct probe *probe;

	if (binding_new(class, ++last_id, parent, &probe) != SYNOD_OK)
		return NULL;
	atomic_fetch_add(&probes_alive, 1);
	probe->name = name;
	return &probe->object;
}

static uint64_t
open_probe(const struct binding_class *class, uint64_t parent, char name)
{
	struct binding_object *probe = new_probe(class, parent, name);
	uint64_t id;

	assert_non_null(probe);
	id = probe->id;
	binding_unpin(probe);
	return id;
}

/* ---- helpers ---- */

static uint64_t
open_client(const char *endpoints)
{
	const struct synod_options options = {.endpoints = endpoints, .call_timeout_ms = 3600000};
	uint64_t id = ++last_id;

	return synod_binding_open(id, &options, false) == SYNOD_OK ? id : 0;
}

static struct record
outcome_of(uint64_t id)
{
	struct record event;
	int64_t size;

	AWAIT((size = synod_binding_outcome(id, 1, &event, sizeof event)) != 0);
	assert_in_range(size, 1, sizeof event);
	return event;
}

static void
expect_number(uint64_t id, uint32_t kind, uint32_t number, uint32_t dropped)
{
	struct record event;

	assert_int_equal(synod_binding_next(id, 0, &event, sizeof event), 20);
	assert_int_equal(event.kind, kind);
	assert_int_equal(event.dropped, dropped);
	assert_memory_equal(event.bytes, &number, sizeof number);
}

static int64_t
poll_event(uint64_t id)
{
	struct record event;

	return synod_binding_next(id, 0, &event, sizeof event);
}

static uint64_t
start_get(const char *path, const char *trace)
{
	struct synod_read_options options = {0};
	struct binding_call *call;
	uint64_t id = ++last_id;

	assert_int_equal(binding_call_begin(id, client, trace, &options.call, &call), SYNOD_OK);
	binding_call_end(call, synod_get(call->object.synod, path, &options, &call->refusal));
	return id;
}

static void
ignore_gets(void)
{
	fake_member_fault(local.members[0],
	                  (struct fake_fault){.op = OP_GET, .count = 1000, .action = FAKE_IGNORE});
}

static int
set_up(void **state)
{
	(void)state;
	fake_local_start(&local, 1);
	client = open_client(fake_member_address(local.members[0]));
	memset(closed, 0, sizeof closed);
	atomic_store(&is_stopping, false);
	return client == 0;
}

static int
tear_down(void **state)
{
	(void)state;
	synod_binding_end(client);
	outcome_of(client);
	for (uint64_t id = client; id <= last_id; id++)
		synod_binding_release(id);
	AWAIT(probes_alive == 0);
	fake_local_stop(&local, NULL);
	return 0;
}

/* ---- the table ---- */

static void
refuses_stale_and_wrong_ids(void **state)
{
	uint64_t id = open_probe(&probe_class, client, 'a');
	struct binding_object *object;

	(void)state;
	assert_int_equal(binding_pin(&child_class, id, &object), SYNOD_BAD_ARGUMENT);
	assert_int_equal(binding_new(&probe_class, id, client, &object), SYNOD_BAD_ARGUMENT);
	assert_null(new_probe(&child_class, client, 'b'));
	assert_int_equal(synod_binding_descriptor(id), -SYNOD_BAD_ARGUMENT);
	synod_binding_release(id);
	synod_binding_release(id);
	assert_string_equal(closed, "a");
	assert_int_equal(probes_alive, 0);
	assert_int_equal(binding_pin(&probe_class, id, &object), SYNOD_CLOSED);
	assert_null(object);
	assert_int_equal(poll_event(id), -SYNOD_CLOSED);
	assert_true(synod_binding_reserve() != synod_binding_reserve());
}

static void
closes_children_first_and_waits_for_pins(void **state)
{
	uint64_t parent = open_probe(&probe_class, client, 'p');
	struct binding_object *pinned = new_probe(&child_class, parent, 'c');
	struct record event;

	(void)state;
	open_probe(&probe_class, client, 'a');
	open_probe(&probe_class, client, 'b');
	assert_int_equal(synod_binding_end(client), SYNOD_OK);
	assert_string_equal(closed, "ba");
	assert_null(new_probe(&probe_class, client, 'x'));
	assert_false(binding_try_pin(pinned));
	assert_true(binding_ends_with_client(pinned));
	assert_int_equal(synod_binding_outcome(client, 20, &event, sizeof event), 0);
	assert_int_equal(probes_alive, 4);
	binding_unpin(pinned);
	assert_string_equal(closed, "bacp");
	assert_int_equal(outcome_of(client).error, SYNOD_OK);
	assert_int_equal(probes_alive, 0);
}

/* ---- queues ---- */

static void
bounds_the_queue_and_counts_drops(void **state)
{
	struct binding_object *probe = new_probe(&probe_class, client, 'a');
	uint32_t count = 0;

	(void)state;
	while (post_number(probe, 1, count, false) == SYNOD_OK)
		assert_true(++count < QUEUE_BYTES);
	assert_true(binding_is_full(probe));
	assert_int_equal(post_number(probe, 1, 0, false), SYNOD_LIMIT);
	assert_int_equal(post_number(probe, 2, 7, true), SYNOD_OK);
	assert_int_equal(post_number(probe, 2, 8, true), SYNOD_OK);
	binding_request_refill(probe);
	for (uint32_t i = 0; i < count; i++)
		expect_number(probe->id, 1, i, i == 0 ? 2 : 0);
	expect_number(probe->id, 2, 8, 0);
	expect_number(probe->id, 9, 99, 0);
	assert_int_equal(poll_event(probe->id), 0);
	assert_int_equal(binding_queued_bytes(probe), 0);
	binding_unpin(probe);
}

static void
keeps_a_large_event_and_the_final_one(void **state)
{
	struct binding_object *probe = new_probe(&probe_class, client, 'a');
	uint8_t small[4];

	(void)state;
	post_number(probe, 1, 5, false);
	binding_finish(probe, SYNOD_DENIED, "why", NULL);
	binding_finish(probe, SYNOD_OK, NULL, NULL);
	assert_int_equal(post_number(probe, 1, 6, false), SYNOD_CLOSED);
	assert_int_equal(synod_binding_next(probe->id, 0, small, sizeof small), 20);
	assert_int_equal(outcome_of(probe->id).error, SYNOD_DENIED);
	expect_number(probe->id, 1, 5, 0);
	assert_int_equal(poll_event(probe->id), 19);
	assert_memory_equal(outcome_of(probe->id).bytes, "why", 3);
	binding_unpin(probe);
}

static void
reports_a_lack_of_memory(void **state)
{
	struct binding_object *probe = new_probe(&probe_class, client, 'a');
	struct buffer payload = {.failed = 1};

	(void)state;
	assert_int_equal(binding_post(probe, 1, &payload), SYNOD_NO_MEMORY);
	post_number(probe, 1, 5, false);
	expect_number(probe->id, 1, 5, 1);
	payload.failed = 1;
	assert_int_equal(binding_copy_out(&payload, NULL, 0), -SYNOD_NO_MEMORY);
	payload.failed = 1;
	binding_finish(probe, SYNOD_OK, NULL, &payload);
	assert_int_equal(outcome_of(probe->id).error, SYNOD_NO_MEMORY);
	binding_unpin(probe);
}

static bool
is_readable(int fd)
{
	return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) == 1;
}

static void
lists_subscribed_objects_once(void **state)
{
	struct binding_object *a = new_probe(&probe_class, client, 'a');
	struct binding_object *b = new_probe(&probe_class, client, 'b');
	int fd = synod_binding_descriptor(client);
	uint64_t ids[4];

	(void)state;
	post_number(a, 1, 1, false);
	synod_binding_subscribe_outcome(a->id);
	assert_false(is_readable(fd));
	synod_binding_subscribe(a->id);
	synod_binding_subscribe(b->id);
	post_number(b, 1, 1, false);
	post_number(a, 1, 2, false);
	assert_int_equal(synod_binding_ready(client, 0, ids, 1), 1);
	assert_true(ids[0] == a->id && is_readable(fd));
	assert_int_equal(synod_binding_ready(client, 0, ids, 4), 1);
	assert_true(ids[0] == b->id && !is_readable(fd));
	synod_binding_release(a->id);
	assert_true(is_readable(fd));
	binding_unpin(a);
	binding_unpin(b);
}

static void
on_alarm(int number)
{
	(void)number;
}

/* Without the interruptions, each wait takes longer than a test may run. */
static void
interrupts_a_wait(void **state)
{
	const struct itimerval often = {{0, 5000}, {0, 5000}}, never = {{0, 0}, {0, 0}};
	uint64_t id = open_probe(&probe_class, client, 'a');
	struct record event;

	(void)state;
	synod_binding_wake(id);
	assert_int_equal(synod_binding_next(id, 3600000, &event, sizeof event), 0);
	sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm, .sa_flags = SA_RESTART},
	          NULL);
	setitimer(ITIMER_REAL, &often, NULL);
	assert_int_equal(synod_binding_next(id, 3600000, &event, sizeof event), 0);
	setitimer(ITIMER_REAL, &never, NULL);
}

/* ---- calls and jobs ---- */

static void
delivers_the_outcome_of_a_call(void **state)
{
	static const char trace[] = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
	struct record event = outcome_of(start_get("relative", NULL));
	uint64_t cancelled, abandoned;

	(void)state;
	assert_int_equal(event.error, SYNOD_BAD_PATH);
	assert_true(event.message_size > 0);
	assert_int_equal(outcome_of(start_get("/a", trace)).error, SYNOD_OK);
	assert_string_equal(fake_member_last_trace(local.members[0]).text, trace);
	assert_null(synod_cancel_use(NULL));
	ignore_gets();
	cancelled = start_get("/a", NULL);
	abandoned = start_get("/a", NULL);
	synod_binding_release(start_get("/a", NULL));
	synod_binding_cancel(cancelled);
	assert_int_equal(outcome_of(cancelled).error, SYNOD_CANCELLED);
	synod_binding_end(client);
	assert_int_equal(outcome_of(abandoned).error, SYNOD_CLOSED);
}

static int
blocking_get(struct binding_work *work)
{
	atomic_fetch_add(&jobs_started, 1);
	snprintf(work->message, sizeof work->message, "%s", work->texts[0]);
	return synod_get(work->synod, work->texts[0], NULL, NULL);
}

static int
start_job(uint64_t id)
{
	char path[] = "/job";

	return binding_job_start(id, client, NULL, blocking_get,
	                         &(struct binding_work){.texts = {path}});
}

static void
block_thread(void *is_blocked)
{
	atomic_store((atomic_bool *)is_blocked, true);
	while (!atomic_load(&is_stopping))
		usleep(1000);
}

static uint64_t
sent_bytes(struct synod *synod)
{
	struct synod_statistics statistics;

	synod_statistics(synod, &statistics);
	return statistics.sent_bytes;
}

static void
sends_without_the_io_thread_unless_many_calls_are_outstanding(void **state)
{
	struct binding_object *probe = new_probe(&probe_class, client, 'a');
	struct transport *transport = probe->synod->session->options.transport;
	atomic_bool is_blocked = false;
	struct timer *timer = transport->ops->timer_new(transport, block_thread, &is_blocked);
	uint64_t sent[4], last;

	(void)state;
	assert_int_equal(outcome_of(start_get("/a", NULL)).error, SYNOD_OK);
	transport_timer_set(timer, 0);
	AWAIT(is_blocked);
	sent[0] = sent_bytes(probe->synod);
	for (unsigned i = 1; i < 4; i++) {
		last = start_get("/a", NULL);
		sent[i] = sent_bytes(probe->synod);
	}
	atomic_store(&is_stopping, true);
	transport_timer_free(timer);
	binding_unpin(probe);
	assert_true(sent[1] > sent[0]);
	assert_int_equal(sent[3], sent[2]);
	assert_int_equal(outcome_of(last).error, SYNOD_OK);
}

static struct synod_hook *chain;
static thread_local unsigned steps_left;

static void
continue_chain(void *context)
{
	(void)context;
	if (steps_left > 0 && --steps_left > 0)
		synod_hook_after(chain, 0);
}

static void
leaves_a_stream_of_work_to_the_io_thread(void **state)
{
	struct binding_object *probe = new_probe(&probe_class, client, 'a');
	const struct synod_hook_options options = {.on_time = continue_chain};
	unsigned left;

	(void)state;
	assert_int_equal(synod_hook_add(probe->synod, &options, &chain), SYNOD_OK);
	do { /* until this thread finds the handle idle */
		steps_left = CHAIN_STEPS;
		handle_begin_batch(probe->synod);
		synod_hook_after(chain, 0);
		handle_end_batch();
	} while ((left = steps_left) == CHAIN_STEPS);
	steps_left = 0;
	binding_unpin(probe);
	assert_true(left > 0);
	assert_int_equal(outcome_of(start_get("/a", NULL)).error, SYNOD_OK);
}

static void
bounds_jobs_and_closes_past_them(void **state)
{
	uint64_t first = ++last_id, queued;
	int error;

	(void)state;
	assert_int_equal(start_job(first), SYNOD_OK);
	assert_memory_equal(outcome_of(first).bytes, "/job", 4);
	ignore_gets();
	first = last_id + 1;
	while ((error = start_job(++last_id)) == SYNOD_OK)
		assert_true(last_id < first + 10000);
	assert_int_equal(error, SYNOD_BUSY);
	AWAIT(jobs_started == 1 + JOB_THREADS);
	queued = first + 100;
	synod_binding_cancel(queued);
	assert_int_equal(outcome_of(queued).error, SYNOD_CANCELLED);
	synod_binding_end(client);
	outcome_of(client);
	assert_int_equal(outcome_of(first).error, SYNOD_CLOSED);
	assert_int_equal(outcome_of(queued + 1).error, SYNOD_CLOSED);
	assert_int_equal(jobs_started, 1 + JOB_THREADS);
}

/* ---- threads and fork ---- */

/* Create objects, and use and release those of the other threads. */
static void *
churn(void *context)
{
	struct record event;
	uint64_t ids[8];

	(void)context;
	for (unsigned round = 0; round < 20000 && !is_stopping; round++) {
		struct binding_object *probe = new_probe(&probe_class, client, '\0'), *child;
		uint64_t other = last_id - round % THREADS;

		if (probe == NULL)
			break;
		synod_binding_subscribe(probe->id);
		post_number(probe, 1, round, false);
		binding_request_refill(probe);
		binding_unpin(probe);
		child = new_probe(&child_class, other, '\0');
		if (child != NULL)
			binding_unpin(child);
		if (other == client)
			continue;
		synod_binding_next(other, 0, &event, sizeof event);
		synod_binding_ready(client, 0, ids, 8);
		synod_binding_release(other);
	}
	return NULL;
}

static void
start_threads(pthread_t *threads)
{
	uint64_t before = atomic_fetch_add(&last_id, THREADS);

	for (unsigned i = 0; i < THREADS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, churn, NULL), 0);
	AWAIT(last_id > before + 2000);
}

static void
join_threads(pthread_t *threads)
{
	for (unsigned i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
}

static void
closes_while_threads_use_objects(void **state)
{
	pthread_t threads[THREADS];

	(void)state;
	start_threads(threads);
	synod_binding_end(client);
	join_threads(threads);
}

static bool
child_sees_fork(uint64_t probe, int fd)
{
	struct binding_object *object;

	synod_binding_release(probe);
	synod_binding_release(client);
	return poll_event(probe) == -SYNOD_FORKED && synod_binding_end(client) == SYNOD_FORKED &&
	       binding_pin(&probe_class, probe, &object) == SYNOD_FORKED && !is_readable(fd) &&
	       closed[0] == '\0';
}

/* Sanitizers' allocators may be locked in the child, so it does not allocate. */
static void
forks_while_threads_hold_the_mutex(void **state)
{
	uint64_t probe = open_probe(&probe_class, client, 'a');
	int fd = synod_binding_descriptor(client), status;
	pthread_t threads[THREADS];

	(void)state;
	start_threads(threads);
	for (unsigned i = 0; i < 10; i++) {
		pid_t child = fork();

		if (child == 0)
			_exit(child_sees_fork(probe, fd) ? 0 : 1);
		assert_int_equal(waitpid(child, &status, 0), child);
		assert_int_equal(status, 0);
	}
	atomic_store(&is_stopping, true);
	join_threads(threads);
	assert_int_equal(outcome_of(start_get("/a", NULL)).error, SYNOD_OK);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(refuses_stale_and_wrong_ids),
		TEST(closes_children_first_and_waits_for_pins),
		TEST(bounds_the_queue_and_counts_drops),
		TEST(keeps_a_large_event_and_the_final_one),
		TEST(reports_a_lack_of_memory),
		TEST(lists_subscribed_objects_once),
		TEST(interrupts_a_wait),
		TEST(delivers_the_outcome_of_a_call),
		TEST(sends_without_the_io_thread_unless_many_calls_are_outstanding),
		TEST(leaves_a_stream_of_work_to_the_io_thread),
		TEST(bounds_jobs_and_closes_past_them),
		TEST(closes_while_threads_use_objects),
		TEST(forks_while_threads_hold_the_mutex),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
