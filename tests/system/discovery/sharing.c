/* Several registrations of one instance, each on its own handle, as the workers of a server have.
 */
/* test: suite=gate-asan */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "client/discovery.h"
#include "shared/protocol/quota.h"
#include "tests/support/ensemble.h"

#define PATH    "/services/web/one"
#define RECORD  "{\"address\":\"10.0.0.7\",\"port\":80}"
#define WAIT_MS 60000
#define HOUR_MS 3600000
#define WORKERS 6

#define AWAIT(condition)                                                                           \
	for (unsigned long end_ms = ensemble_now_ms() + WAIT_MS; !(condition); ensemble_pause())   \
	assert_true(ensemble_now_ms() < end_ms)

static struct ensemble ensemble;
static struct synod *admin;
static struct synod_watch *history;

static struct worker {
	struct synod *synod;
	struct synod_service *service;
	atomic_uint told; /* a bit for each status */
} workers[WORKERS];

static int
start_member(void **state)
{
	(void)state;
	ensemble_init(&ensemble, 1);
	if (!ensemble_start_all(&ensemble) || ensemble_leader(&ensemble, WAIT_MS) < 0)
		return -1;
	admin = ensemble_open(&ensemble);
	return 0;
}

static int
stop_member(void **state)
{
	synod_close(admin);
	return ensemble_teardown(state);
}

static void
close_worker(struct worker *worker)
{
	synod_close(worker->synod);
	memset(worker, 0, sizeof *worker);
}

/* An instance with another port ends every registration, so that none waits for a standby. */
static int
close_workers(void **state)
{
	const struct synod_registration other = {
		.instance = {.id = "one", .address = "10.0.0.8", .port = 1}};

	(void)state;
	synod_watch_close(history);
	history = NULL;
	synod_instance_register(admin, "web", &other, NULL);
	for (unsigned i = 0; i < WORKERS; i++)
		close_worker(&workers[i]);
	return synod_services_remove(admin, "web", "one");
}

/* ---- workers ---- */

static void
on_status(void *context, struct synod_service *service, enum synod_service_status status, int error)
{
	struct worker *worker = context;

	(void)service;
	(void)error;
	atomic_fetch_or(&worker->told, 1u << status);
}

static bool
was_told(unsigned index, enum synod_service_status status)
{
	return (atomic_load(&workers[index].told) & 1u << status) != 0;
}

static bool
is(unsigned index, enum synod_service_status status)
{
	return synod_service_status(workers[index].service) == status;
}

static struct synod_service_options
options_of(bool is_shared, enum synod_health health)
{
	return (struct synod_service_options){
		.instance = {.id = "one", .address = "10.0.0.7", .port = 80, .health = health},
		.shared = is_shared,
		.handover_ms = WAIT_MS,
	};
}

static void
start_with(unsigned index, struct synod_service_options options)
{
	struct worker *worker = &workers[index];

	options.on_status = on_status;
	options.context = worker;
	worker->synod = ensemble_open(&ensemble);
	assert_int_equal(synod_service_register(worker->synod, "web", &options, &worker->service),
	                 SYNOD_OK);
	AWAIT(atomic_load(&worker->told) > 1u << SYNOD_SERVICE_PENDING);
}

/* ---- the record ---- */

static bool
record_has(const char *text)
{
	struct synod_result *result;
	bool has = synod_get(admin, PATH, NULL, &result) == SYNOD_OK &&
	           strstr(result->node.data, text) != NULL;

	synod_result_free(result);
	return has;
}

static bool
owns(unsigned index)
{
	struct synod_result *result;
	bool is_owner = synod_stat(admin, PATH, NULL, &result) == SYNOD_OK &&
	                result->node.stat.owner != 0 &&
	                result->node.stat.owner == synod_session_id(workers[index].synod);

	synod_result_free(result);
	return is_owner;
}

static void
record_history(void)
{
	const struct synod_watch_options options = {.initial = true, .with_data = true};
	const struct synod_event *event;

	assert_int_equal(synod_watch_open(admin, PATH, &options, &history), SYNOD_OK);
	assert_int_equal(synod_watch_next(history, WAIT_MS, &event), SYNOD_OK);
}

/* Check that every change so far left a record with STATE, and return their number. */
static unsigned
assert_always(const char *state)
{
	const struct synod_event *event;
	unsigned count = 0;

	assert_true(record_has(state)); /* its events precede the result */
	while (synod_watch_next(history, 0, &event) == SYNOD_OK) {
		for (size_t i = 0; i < event->change_count; i++, count++) {
			const struct synod_change *change = &event->changes[i];

			assert_int_equal(change->kind, SYNOD_MODIFIED);
			assert_non_null(memmem(change->data, change->size, state, strlen(state)));
		}
	}
	return count;
}

/* The last one owns the record, and knows that it has standbys. */
static void
start(unsigned count, bool is_shared)
{
	for (unsigned i = 0; i < count; i++)
		start_with(i, options_of(is_shared, SYNOD_PASSING));
	for (unsigned i = 0; i + 1 < count; i++)
		AWAIT(was_told(i, is_shared ? SYNOD_SERVICE_STANDBY : SYNOD_SERVICE_TAKEN_OVER));
	AWAIT(count == 1 || record_has("standby"));
	assert_int_equal(synod_stat(workers[count - 1].synod, PATH, NULL, NULL), SYNOD_OK);
}

/* ---- leaving ---- */

static void
default_options_report_the_take_over_and_register_again(void **state)
{
	(void)state;
	start(2, false);
	record_history();
	assert_int_equal(synod_service_deregister(workers[1].service, HOUR_MS), SYNOD_OK);
	AWAIT(is(0, SYNOD_SERVICE_REGISTERED));
	assert_true(owns(0));
	assert_always("passing");
}

static void *
close_in_thread(void *worker)
{
	close_worker(worker);
	return NULL;
}

static void
workers_that_close_together_leave_no_gap(void **state)
{
	pthread_t threads[WORKERS];

	(void)state;
	start(WORKERS, true);
	record_history();
	for (unsigned i = 1; i < WORKERS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, close_in_thread, &workers[i]),
		                 0);
	for (unsigned i = 1; i < WORKERS; i++)
		pthread_join(threads[i], NULL);
	AWAIT(is(0, SYNOD_SERVICE_REGISTERED));
	assert_true(assert_always("passing") <= 3 * WORKERS);
	assert_false(was_told(0, SYNOD_SERVICE_TAKEN_OVER));
}

static void
the_last_worker_drains_and_deletes(void **state)
{
	struct synod_service_options options = options_of(true, SYNOD_PASSING);

	(void)state;
	options.handover_ms = 1;
	start_with(0, options);
	start_with(1, options_of(true, SYNOD_PASSING));
	close_worker(&workers[1]);
	AWAIT(is(0, SYNOD_SERVICE_REGISTERED));
	assert_int_equal(synod_service_deregister(workers[0].service, 1), SYNOD_OK);
	assert_int_equal(synod_stat(admin, PATH, NULL, NULL), SYNOD_NOT_FOUND);
}

/* Register on a handle that runs only during the test's calls. */
static void
start_in_own_loop(unsigned index, unsigned session_timeout_ms, unsigned handover_ms)
{
	const struct synod_options handle = {.endpoints = ensemble.endpoints,
	                                     .session_timeout_ms = session_timeout_ms,
	                                     .own_loop = true};
	struct synod_service_options options = options_of(false, SYNOD_PASSING);
	struct worker *worker = &workers[index];

	options.handover_ms = handover_ms;
	assert_int_equal(synod_open(&handle, &worker->synod), SYNOD_OK);
	assert_int_equal(synod_service_register(worker->synod, "web", &options, &worker->service),
	                 SYNOD_OK);
}

static void
a_standby_that_missed_the_handover_creates_the_record(void **state)
{
	struct synod_service_options options = options_of(false, SYNOD_PASSING);

	(void)state;
	start_in_own_loop(0, HOUR_MS, 1);
	options.handover_ms = 1;
	start_with(1, options);
	assert_int_equal(synod_service_deregister(workers[1].service, 1), SYNOD_OK);
	assert_int_equal(synod_stat(admin, PATH, NULL, NULL), SYNOD_NOT_FOUND);
	AWAIT(synod_dispatch(workers[0].synod) == SYNOD_OK && owns(0));
	assert_true(record_has("passing"));
}

static void
a_handle_in_the_applications_loop_hands_over_when_it_closes(void **state)
{
	(void)state;
	start(1, false);
	start_in_own_loop(1, HOUR_MS, WAIT_MS);
	AWAIT(record_has("standby"));
	assert_int_equal(synod_stat(workers[1].synod, PATH, NULL, NULL), SYNOD_OK);
	record_history();
	close_worker(&workers[1]);
	assert_true(owns(0));
	assert_always("passing");
}

static void
a_standby_replaces_an_owner_that_expires_or_is_killed(void **state)
{
	(void)state;
	start(2, true);
	assert_int_equal(synod_session_end(admin, synod_session_id(workers[1].synod), NULL, NULL),
	                 SYNOD_OK);
	AWAIT(owns(0) || owns(1));
	start_in_own_loop(2, 5000, 1);
	record_history();
	AWAIT(owns(0) || owns(1));
	assert_always("passing");
}

/* ---- operators ---- */

static void
a_removal_ends_every_registration(void **state)
{
	(void)state;
	start(3, false);
	assert_int_equal(synod_services_remove(admin, "web", "one"), SYNOD_OK);
	for (unsigned i = 0; i < 3; i++)
		AWAIT(is(i, SYNOD_SERVICE_REMOVED));
	assert_int_equal(synod_stat(admin, PATH, NULL, NULL), SYNOD_NOT_FOUND);
}

/* Drain the instance, and wait until its owner has written the record in response. */
static void
drain(unsigned owner)
{
	assert_int_equal(synod_instance_drain(admin, "web", "one", "upgrade", NULL), SYNOD_OK);
	AWAIT(is(owner, SYNOD_SERVICE_DRAINED));
	synod_service_set_metadata(workers[owner].service, "noticed", "yes");
	AWAIT(record_has("noticed"));
}

static void
a_drain_reaches_every_worker_and_outlasts_them(void **state)
{
	(void)state;
	start(2, true);
	drain(1);
	AWAIT(record_has("standby"));
	record_history();
	start_with(2, options_of(true, SYNOD_PASSING));
	for (unsigned i = 0; i < 3; i++)
		AWAIT(is(i, SYNOD_SERVICE_DRAINED));
	close_worker(&workers[1]);
	close_worker(&workers[0]);
	AWAIT(owns(2));
	assert_always("draining");
	assert_true(record_has("upgrade"));
}

static void
the_end_of_a_drain_reaches_every_worker(void **state)
{
	(void)state;
	start(2, true);
	drain(1);
	AWAIT(is(0, SYNOD_SERVICE_DRAINED));
	assert_int_equal(synod_instance_undrain(admin, "web", "one", NULL), SYNOD_OK);
	AWAIT(is(0, SYNOD_SERVICE_STANDBY) && is(1, SYNOD_SERVICE_REGISTERED));
	record_history();
	close_worker(&workers[1]);
	AWAIT(owns(0));
	assert_always("passing");
}

static void
a_drain_passes_to_the_next_process(void **state)
{
	(void)state;
	start(1, false);
	drain(0);
	record_history();
	for (unsigned next = 1; next < 3; next++) {
		start_with(next, options_of(next == 2, SYNOD_PASSING));
		AWAIT(is(next, SYNOD_SERVICE_DRAINED));
		assert_false(was_told(next, SYNOD_SERVICE_REGISTERED));
	}
	assert_always("upgrade");
}

static void
closing_the_handle_ends_a_drain(void **state)
{
	(void)state;
	start(1, true);
	drain(0);
	close_worker(&workers[0]);
	start(1, true);
	assert_true(is(0, SYNOD_SERVICE_REGISTERED) && record_has("passing"));
}

/* ---- quotas ---- */

static void
set_quota(uint64_t bytes)
{
	const struct quota_limits limits = {slice_of(PATH), QUOTA_NONE, bytes, QUOTA_SOFT_PERCENT};
	const struct synod_write_options options = {.make_parents = true};
	struct buffer path = {0}, text = {0};

	quota_path(&path, limits.path);
	buffer_append(&path, "", 1);
	quota_format(&text, &limits);
	assert_int_equal(
		synod_put(admin, (const char *)path.bytes, text.bytes, text.size, &options, NULL),
		SYNOD_OK);
	buffer_fini(&path);
	buffer_fini(&text);
}

static bool
is_counting(void)
{
	struct synod_result *result;
	bool is_so;

	assert_int_equal(synod_quotas(admin, PATH, NULL, &result), SYNOD_OK);
	is_so = result->quota_count == 0 || result->quotas[0].is_counting;
	synod_result_free(result);
	return is_so;
}

/* Let the record grow no further. */
static void
fill_quota(void)
{
	struct synod_result *record;

	assert_int_equal(synod_get(admin, PATH, NULL, &record), SYNOD_OK);
	set_quota(record->node.size);
	AWAIT(!is_counting());
	synod_result_free(record);
}

static void
a_full_quota_does_not_turn_a_departure_into_a_removal(void **state)
{
	struct synod_service_options options = options_of(false, SYNOD_PASSING);

	(void)state;
	start(1, false);
	options.handover_ms = 1;
	start_with(1, options);
	AWAIT(record_has("standby"));
	fill_quota();
	assert_int_equal(synod_service_deregister(workers[1].service, 0), SYNOD_OK);
	AWAIT(owns(0));
	set_quota(1 << 20);
}

/* The standby has not announced itself, so no shorter mark fits. */
static void
an_owner_drains_to_get_its_mark_past_a_quota(void **state)
{
	struct synod_service_options options = options_of(false, SYNOD_PASSING);

	(void)state;
	start_in_own_loop(0, HOUR_MS, 1);
	options.handover_ms = 1;
	start_with(1, options);
	fill_quota();
	assert_int_equal(synod_service_deregister(workers[1].service, 0), SYNOD_OK);
	set_quota(1 << 20);
	AWAIT(synod_dispatch(workers[0].synod) == SYNOD_OK && owns(0));
}

static void
a_standby_whose_writes_are_refused_stays_pending(void **state)
{
	struct synod_service_options larger = options_of(true, SYNOD_PASSING);

	(void)state;
	larger.instance.version = "longer than the record of the owner";
	start_with(0, larger);
	start_with(1, options_of(true, SYNOD_PASSING));
	AWAIT(record_has("standby"));
	assert_int_equal(synod_stat(workers[1].synod, PATH, NULL, NULL), SYNOD_OK);
	fill_quota();
	synod_service_set_health(workers[1].service, SYNOD_CRITICAL);
	AWAIT(is(0, SYNOD_SERVICE_PENDING));
	atomic_store(&workers[0].told, 0);
	set_quota(1 << 20);
	AWAIT(owns(0));
	assert_false(was_told(0, SYNOD_SERVICE_STANDBY));
}

/* ---- health ---- */

static void
a_healthy_worker_takes_the_record_from_an_unhealthy_one(void **state)
{
	(void)state;
	start(2, true);
	synod_service_set_health(workers[1].service, SYNOD_DRAINING);
	AWAIT(owns(0) && is(1, SYNOD_SERVICE_STANDBY));
	assert_true(record_has("passing"));
	assert_false(was_told(0, SYNOD_SERVICE_DRAINED));
	synod_service_set_health(workers[0].service, SYNOD_CRITICAL);
	AWAIT(record_has("critical"));
	synod_service_set_health(workers[1].service, SYNOD_WARNING);
	AWAIT(owns(1) && record_has("warning"));
}

static void
the_instance_is_usable_until_its_last_process_drains(void **state)
{
	struct synod_service_options options = options_of(false, SYNOD_PASSING);

	(void)state;
	start(2, false);
	record_history();
	synod_service_set_health(workers[1].service, SYNOD_DRAINING);
	AWAIT(owns(0));
	assert_always("passing");
	synod_service_set_health(workers[0].service, SYNOD_DRAINING);
	AWAIT(record_has("own_drain"));
	close_workers(NULL);

	/* A standby that has missed the offer takes the draining record. */
	start_in_own_loop(0, HOUR_MS, 1);
	options.handover_ms = 1;
	start_with(1, options);
	AWAIT(synod_dispatch(workers[0].synod) == SYNOD_OK && record_has("standby"));
	synod_service_set_health(workers[1].service, SYNOD_DRAINING);
	AWAIT(record_has("own_drain"));
	AWAIT(synod_dispatch(workers[0].synod) == SYNOD_OK && owns(0));
	assert_true(record_has("passing"));
}

static void
a_starting_worker_waits_until_it_is_ready(void **state)
{
	(void)state;
	start(1, true);
	record_history();
	start_with(1, options_of(true, SYNOD_STARTING));
	assert_true(is(1, SYNOD_SERVICE_STANDBY));
	synod_service_set_health(workers[1].service, SYNOD_PASSING);
	AWAIT(owns(1));
	assert_always("passing");
}

static void
a_restarted_copy_that_is_starting_is_not_displaced(void **state)
{
	(void)state;
	start(1, true);
	start_with(1, options_of(false, SYNOD_STARTING));
	AWAIT(record_has("standby"));
	synod_service_set_health(workers[1].service, SYNOD_WARNING);
	AWAIT(record_has("warning"));
	assert_false(was_told(1, SYNOD_SERVICE_TAKEN_OVER));
}

/* ---- other owners ---- */

static void
another_port_ends_standbys_too(void **state)
{
	struct synod_service_options options = options_of(true, SYNOD_PASSING);

	(void)state;
	start(2, true);
	options.instance.port = 81;
	start_with(2, options);
	AWAIT(is(0, SYNOD_SERVICE_TAKEN_OVER) && is(1, SYNOD_SERVICE_TAKEN_OVER));
	assert_false(record_has("standby"));
}

static void
a_leased_instance_is_no_peer(void **state)
{
	struct synod_registration leased = {.instance = options_of(true, SYNOD_PASSING).instance};
	struct synod_result *lease;

	(void)state;
	start(1, true);
	assert_int_equal(synod_lease_grant(admin, HOUR_MS, NULL, &lease), SYNOD_OK);
	leased.lease = lease->id;
	synod_result_free(lease);
	assert_int_equal(synod_instance_register(admin, "web", &leased, NULL), SYNOD_OK);
	AWAIT(is(0, SYNOD_SERVICE_TAKEN_OVER));
}

/* Earlier releases write the record without the field, and close without a handover. */
static void
an_owner_of_an_earlier_release_is_replaced_when_it_closes(void **state)
{
	const struct synod_write_options claim = {.kind = SYNOD_EPHEMERAL};

	(void)state;
	start(1, false);
	workers[1].synod = ensemble_open(&ensemble);
	assert_int_equal(synod_put(workers[1].synod, PATH, RECORD, strlen(RECORD), &claim, NULL),
	                 SYNOD_OK);
	AWAIT(record_has("standby"));
	assert_true(owns(1));
	close_worker(&workers[1]);
	AWAIT(owns(0));
}

#define TEST(name) cmocka_unit_test_teardown(name, close_workers)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(default_options_report_the_take_over_and_register_again),
		TEST(workers_that_close_together_leave_no_gap),
		TEST(the_last_worker_drains_and_deletes),
		TEST(a_standby_that_missed_the_handover_creates_the_record),
		TEST(a_handle_in_the_applications_loop_hands_over_when_it_closes),
		TEST(a_standby_replaces_an_owner_that_expires_or_is_killed),
		TEST(a_removal_ends_every_registration),
		TEST(a_drain_reaches_every_worker_and_outlasts_them),
		TEST(the_end_of_a_drain_reaches_every_worker),
		TEST(a_drain_passes_to_the_next_process),
		TEST(closing_the_handle_ends_a_drain),
		TEST(a_full_quota_does_not_turn_a_departure_into_a_removal),
		TEST(an_owner_drains_to_get_its_mark_past_a_quota),
		TEST(a_standby_whose_writes_are_refused_stays_pending),
		TEST(a_healthy_worker_takes_the_record_from_an_unhealthy_one),
		TEST(the_instance_is_usable_until_its_last_process_drains),
		TEST(a_starting_worker_waits_until_it_is_ready),
		TEST(a_restarted_copy_that_is_starting_is_not_displaced),
		TEST(another_port_ends_standbys_too),
		TEST(a_leased_instance_is_no_peer),
		TEST(an_owner_of_an_earlier_release_is_replaced_when_it_closes),
	};

	return cmocka_run_group_tests(tests, start_member, stop_member);
}
