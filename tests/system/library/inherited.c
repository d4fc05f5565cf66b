/* Every public function on inherited objects, in children that are forked while threads use them.
 */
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
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/discovery.h"
#include "tests/support/ensemble.h"

#define WAIT_MS 60000
#define FORKS   40
#define THREADS 2

/* In a child, where cmocka's assertions would continue with the next test. */
#define EXPECT(condition) expect(condition, #condition)
#define FORKED(call)      expect((call) == SYNOD_FORKED, #call)

static struct ensemble ensemble;
static struct synod *synod, *looped;
static struct synod_watch *watch;
static struct synod_hook *hook;
static struct synod_cancel *cancel;
static struct synod_lock *lock;
static struct synod_election *election;
static struct synod_candidate *candidate;
static struct synod_term term;
static struct synod_observer *observer;
static struct synod_cache *cache;
static struct synod_service *service;
static struct synod_resolver *resolver;
static struct synod_pick pick;
static uint64_t lease;
static atomic_bool is_over;

static const struct synod_service_options web = {
	.instance = {.id = "one", .address = "10.0.0.7", .port = 80}};

static void
expect(bool is_true, const char *text)
{
	if (is_true)
		return;
	dprintf(STDERR_FILENO, "in the child: %s\n", text);
	_exit(1);
}

static void
on_leader(void *context, const struct synod_leader *leader)
{
	(void)context;
	(void)leader;
}

static void
on_result(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
}

static int
on_bytes(void *context, uint64_t offset, const void *bytes, size_t size)
{
	(void)context;
	(void)offset;
	(void)bytes;
	return size == 0;
}

/* ---- the child ---- */

static void
walk_handle(void)
{
	const struct synod_hook_options nothing = {0};
	struct synod_statistics statistics;
	struct synod_session_key key;
	struct synod_hook *other;
	char text[512];

	FORKED(synod_enter(synod));
	FORKED(synod_dispatch(looped));
	FORKED(synod_problem(synod, text, sizeof text));
	FORKED(synod_session_export(synod, &key));
	FORKED(synod_add_digest(synod, "user", "password"));
	FORKED(synod_hook_add(synod, &nothing, &other));
	EXPECT(synod_session_id(synod) == 0 && synod_session_remaining_ms(synod) == 0);
	synod_statistics(synod, &statistics);
	EXPECT(statistics.succeeded == 0 && statistics.member == NULL);
	FORKED(synod_lease_grant(synod, WAIT_MS, NULL, NULL));
	FORKED(synod_lease_keep(synod, lease, WAIT_MS, NULL, NULL));
	FORKED(synod_lease_let_go(synod, lease));
	FORKED(synod_lease_revoke(synod, lease, NULL, NULL));
	EXPECT(synod_lease_remaining_ms(synod, lease) == 0);
	synod_hook_after(hook, 0);
	synod_hook_remove(hook);
	synod_cancel(cancel);
	EXPECT(!synod_is_cancelled(cancel));
	synod_cancel_free(cancel);
}

static void
walk_nodes(void)
{
	const struct synod_operation get = {.op = SYNOD_OP_GET, .path = "/a"};
	const struct synod_transaction txn = {.then_operations = &get, .then_count = 1};
	const struct synod_acl_entry anyone = {SYNOD_ACL_ALL, "world", "anyone"};
	const struct synod_write_options later = {.call.done = on_result};
	const struct synod_event *event;
	struct synod_watch *other;

	FORKED(synod_create(synod, "/a", "", 0, NULL, NULL));
	FORKED(synod_set(synod, "/a", "", 0, NULL, NULL));
	FORKED(synod_put(synod, "/a", "", 0, &later, NULL));
	FORKED(synod_delete(synod, "/a", NULL, NULL));
	FORKED(synod_get(synod, "/a", NULL, NULL));
	FORKED(synod_stat(synod, "/a", NULL, NULL));
	FORKED(synod_list(synod, "/a", NULL, NULL));
	FORKED(synod_log(synod, "/a", NULL, NULL));
	FORKED(synod_quotas(synod, "/a", NULL, NULL));
	FORKED(synod_count(synod, "/a", NULL, NULL));
	FORKED(synod_get_acl(synod, "/a", NULL, NULL));
	FORKED(synod_set_acl(synod, "/a", &(struct synod_acl){&anyone, 1}, NULL, NULL));
	FORKED(synod_txn(synod, &txn, NULL, NULL));
	FORKED(synod_read_txn(synod, &txn, NULL, NULL));
	FORKED(synod_watch_open(synod, "/a", NULL, &other));
	FORKED(synod_watch_next(watch, UINT_MAX, &event));
	EXPECT(synod_watch_revision(watch) == 0);
	synod_watch_close(watch);
}

static void
walk_cache(void)
{
	struct synod_cache_status status;
	struct synod_snapshot *snapshot;
	struct synod_cache *other;

	FORKED(synod_cache_open(synod, "/a", NULL, &other));
	FORKED(synod_cache_wait(cache, 0, NULL));
	FORKED(synod_cache_snapshot(cache, &snapshot));
	synod_cache_status(cache, &status);
	FORKED(status.error);
	synod_cache_close(cache);
}

static void
walk_locks(void)
{
	struct synod_election *other_election;
	struct synod_observer *other_observer;
	struct synod_lock *other;

	FORKED(synod_contend(synod, "/l", NULL, NULL));
	FORKED(synod_withdraw(synod, "/l", 0, NULL, NULL));
	FORKED(synod_lease_withdraw(synod, "/l", lease, 0, NULL, NULL));
	FORKED(synod_lock_acquire(synod, "/l", NULL, &other));
	EXPECT(synod_lock_token(lock) == 0 && synod_lock_remaining_ms(lock) == 0);
	EXPECT(synod_lock_guard(lock).token == 0);
	(void)synod_lock_contender(lock);
	FORKED(synod_lock_release(lock, 0));
	FORKED(synod_election_campaign(synod, "/l", "", 0, NULL, &other_election));
	FORKED(synod_election_leader(synod, "/election", NULL, NULL));
	FORKED(synod_election_observe(synod, "/l", on_leader, NULL, &other_observer));
	EXPECT(synod_election_token(election) == 0 && synod_election_remaining_ms(election) == 0);
	EXPECT(synod_election_guard(election).token == 0);
	FORKED(synod_election_proclaim(election, "", 0, 0));
	FORKED(synod_election_resign(election, 0));
	synod_observer_close(observer);
}

static void
walk_recipes(void)
{
	struct synod_candidate *other;
	struct synod_result *item;
	struct synod_term none;
	int64_t value;
	char text[512];

	FORKED(synod_candidate_open(synod, "/l", "", 0, NULL, &other));
	FORKED(synod_candidate_wait(candidate, UINT_MAX, &none));
	EXPECT(synod_candidate_remaining_ms(candidate, term.token) == 0);
	FORKED(synod_candidate_yield(candidate, term.token));
	FORKED(synod_candidate_proclaim(candidate, "", 0, 0));
	FORKED(synod_candidate_problem(candidate, text, sizeof text));
	FORKED(synod_candidate_close(candidate, 0));
	FORKED(synod_barrier_enter(synod, "/b", 2, 0));
	FORKED(synod_barrier_leave(synod, "/b", 0));
	FORKED(synod_counter_add(synod, "/c", 1, &value));
	FORKED(synod_queue_put(synod, "/q", "", 0));
	FORKED(synod_queue_take(synod, "/q", UINT_MAX, &item));
}

static void
walk_administration(void)
{
	const struct synod_copy_options copying = {.write = on_bytes};
	struct synod_members *members;
	struct synod_status *status;
	struct synod_owners *owners;
	struct synod_access *access;
	struct synod_copy copy;

	FORKED(synod_session_end(synod, 1, NULL, NULL));
	FORKED(synod_owned(synod, lease, NULL, NULL));
	FORKED(synod_owners(synod, 0, &owners));
	FORKED(synod_status(synod, 0, &status));
	FORKED(synod_status_of(synod, ensemble.members[0].client, 0, &status));
	FORKED(synod_members(synod, 0, &members));
	FORKED(synod_access(synod, "/", NULL, 0, &access));
	FORKED(synod_transfer(synod, "a", 0));
	FORKED(synod_member_add(synod, "z", ensemble.members[0].peer, NULL, NULL));
	FORKED(synod_member_change(synod, "z", &(struct synod_member_options){0}, NULL));
	FORKED(synod_revision_raise(synod, 1, NULL, NULL));
	FORKED(synod_copy(synod, &copying, &copy));
}

static void
on_status(void *context, struct synod_service *of, enum synod_service_status status, int error)
{
	(void)context;
	(void)of;
	(void)status;
	(void)error;
}

static void
walk_registration(void)
{
	const struct synod_registration instance = {.instance = web.instance};
	const struct synod_update_options later = {.call.done = on_result};
	struct synod_service_options options = web;
	struct synod_service *other;

	FORKED(synod_service_register(synod, "web", &options, &other));
	options.on_status = on_status;
	FORKED(synod_service_register(synod, "web", &options, &other));
	EXPECT(synod_service_id(service) != NULL);
	EXPECT(synod_service_status(service) == SYNOD_SERVICE_FORKED);
	EXPECT(synod_service_health(service) == SYNOD_CRITICAL);
	FORKED(synod_service_set_health(service, SYNOD_CRITICAL));
	FORKED(synod_service_set_weight(service, 1));
	FORKED(synod_service_set_tags(service, NULL, 0));
	FORKED(synod_service_set_metadata(service, "a", "b"));
	EXPECT(!synod_service_keep_drain(service));
	FORKED(synod_service_deregister(service, WAIT_MS));
	FORKED(synod_instance_register(synod, "web", &instance, NULL));
	FORKED(synod_instance_deregister(synod, "web", "one", &later));
	FORKED(synod_instance_report(synod, "web", "one", NULL, SYNOD_PASSING, NULL, NULL));
	FORKED(synod_instance_drain(synod, "web", "one", NULL, NULL));
	FORKED(synod_instance_undrain(synod, "web", "one", NULL));
}

static void
walk_resolver(void)
{
	struct synod_resolver_status status;
	struct synod_instances *instances;
	struct synod_services *services;
	enum synod_breaker_state breaker;
	struct synod_resolver *other;
	struct synod_pick none;
	char text[512];

	FORKED(synod_resolver_open(synod, "web", NULL, &other));
	FORKED(synod_resolver_wait(resolver, 1, UINT_MAX));
	synod_resolver_status(resolver, &status);
	FORKED(status.error);
	FORKED(synod_resolver_problem(resolver, text, sizeof text));
	FORKED(synod_resolver_list(resolver, NULL, &instances));
	FORKED(synod_resolver_pick(resolver, NULL, &none));
	FORKED(synod_resolver_use_keys(resolver));
	FORKED(synod_resolver_breaker(resolver, "one", &breaker));
	synod_pick_done(&pick, SYNOD_FAILED);
	synod_resolver_close(resolver);
	FORKED(synod_services(synod, 0, &services));
	FORKED(synod_services_drain(synod, "web", "one"));
	FORKED(synod_services_remove(synod, "web", "one"));
	FORKED(synod_services_brake(synod, "web", 60));
}

static void
walk(void)
{
	alarm(WAIT_MS / 1000);
	walk_handle();
	walk_nodes();
	walk_cache();
	walk_locks();
	walk_recipes();
	walk_administration();
	walk_registration();
	walk_resolver();
	synod_close(looped);
	synod_close(synod);
	_exit(0);
}

/* ---- the parent ---- */

static void
open_recipes(void)
{
	assert_int_equal(synod_lock_acquire(synod, "/lock", NULL, &lock), SYNOD_OK);
	assert_int_equal(synod_election_campaign(synod, "/election", "", 0, NULL, &election), 0);
	assert_int_equal(synod_election_observe(synod, "/election", on_leader, NULL, &observer), 0);
	assert_int_equal(synod_candidate_open(synod, "/candidate", "", 0, NULL, &candidate), 0);
	assert_int_equal(synod_candidate_wait(candidate, WAIT_MS, &term), SYNOD_OK);
	assert_int_equal(synod_cache_open(synod, "/services", NULL, &cache), SYNOD_OK);
	assert_int_equal(synod_cache_wait(cache, 0, NULL), SYNOD_OK);
	assert_int_equal(synod_service_register(synod, "web", &web, &service), SYNOD_OK);
	assert_int_equal(synod_resolver_open(synod, "web", NULL, &resolver), SYNOD_OK);
	assert_int_equal(synod_resolver_wait(resolver, 1, WAIT_MS), SYNOD_OK);
	assert_int_equal(synod_resolver_pick(resolver, NULL, &pick), SYNOD_OK);
}

static void
open_all(void)
{
	struct synod_options options = {.endpoints = ensemble.endpoints,
	                                .session_timeout_ms = WAIT_MS};
	const struct synod_watch_options initial = {.initial = true};
	const struct synod_event *event;
	struct synod_result *granted;

	assert_int_equal(synod_open(&options, &synod), SYNOD_OK);
	options.own_loop = true;
	assert_int_equal(synod_open(&options, &looped), SYNOD_OK);
	assert_int_equal(synod_cancel_new(&cancel), SYNOD_OK);
	assert_int_equal(synod_hook_add(synod, &(struct synod_hook_options){0}, &hook), SYNOD_OK);
	assert_int_equal(synod_lease_grant(synod, WAIT_MS, NULL, &granted), SYNOD_OK);
	lease = granted->id;
	synod_result_free(granted);
	assert_int_equal(synod_lease_keep(synod, lease, WAIT_MS, NULL, NULL), SYNOD_OK);
	assert_int_equal(synod_watch_open(synod, "/lock", &initial, &watch), SYNOD_OK);
	assert_int_equal(synod_watch_next(watch, WAIT_MS, &event), SYNOD_OK);
	open_recipes();
}

/* Hold each object's mutex as often as possible.  Nothing here allocates, because a sanitizer's
 * allocator does not survive a fork. */
static void *
keep_busy(void *context)
{
	struct synod_resolver_status resolver_status;
	struct synod_cache_status cache_status;
	struct synod_session_key key;
	char text[512];

	while (!atomic_load(&is_over)) {
		synod_problem(synod, text, sizeof text);
		synod_session_export(synod, &key);
		synod_lease_remaining_ms(synod, lease);
		synod_hook_after(hook, UINT_MAX);
		synod_lock_remaining_ms(lock);
		synod_election_remaining_ms(election);
		synod_candidate_remaining_ms(candidate, term.token);
		synod_cache_status(cache, &cache_status);
		synod_service_health(service);
		synod_resolver_status(resolver, &resolver_status);
	}
	return context;
}

static int
status_of_walk(void)
{
	pid_t child = fork();
	int status = -1;

	if (child == 0)
		walk();
	waitpid(child, &status, 0);
	return status;
}

static void
assert_parent_is_untouched(void)
{
	const struct synod_write_options guarded = {.guard = synod_lock_guard(lock)};

	assert_int_equal(synod_put(synod, "/after", "", 0, &guarded, NULL), SYNOD_OK);
	assert_int_equal(synod_stat(synod, "/services/web/one", NULL, NULL), SYNOD_OK);
	assert_int_equal(synod_service_status(service), SYNOD_SERVICE_REGISTERED);
	assert_int_not_equal(synod_election_token(election), 0);
	assert_int_not_equal(synod_lease_remaining_ms(synod, lease), 0);
	assert_int_not_equal(synod_candidate_remaining_ms(candidate, term.token), 0);
}

static void
every_function_reports_the_fork(void **state)
{
	pthread_t threads[THREADS];
	int status = 0;

	(void)state;
	open_all();
	for (unsigned i = 0; i < THREADS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, keep_busy, NULL), 0);
	for (unsigned i = 0; i < FORKS && status == 0; i++)
		status = status_of_walk();
	atomic_store(&is_over, true);
	for (unsigned i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
	assert_int_equal(status, 0);
	assert_parent_is_untouched();
	synod_pick_done(&pick, SYNOD_SUCCEEDED);
	synod_resolver_close(resolver);
	synod_cache_close(cache);
	synod_observer_close(observer);
	synod_cancel_free(cancel);
	synod_close(looped);
	synod_close(synod);
}

/* ---- a child that outlives its parent ---- */

static unsigned
count_sockets(void)
{
	unsigned count = 0;

	for (int fd = STDERR_FILENO + 1; fd < 1024; fd++) {
		struct sockaddr_storage peer = {0};
		socklen_t size = sizeof peer;

		count += getpeername(fd, (struct sockaddr *)&peer, &size) == 0 &&
		         peer.ss_family != AF_UNIX;
	}
	return count;
}

/* Own a node, fork a child that lives until the test closes CHANNEL, and die. */
static void
be_parent(int channel)
{
	const struct synod_options options = {.endpoints = ensemble.endpoints,
	                                      .session_timeout_ms = 4000};
	const struct synod_write_options mine = {.kind = SYNOD_EPHEMERAL};
	char count;

	EXPECT(synod_open(&options, &synod) == SYNOD_OK);
	EXPECT(synod_put(synod, "/parent", "", 0, &mine, NULL) == SYNOD_OK);
	if (fork() != 0)
		raise(SIGKILL);
	count = (char)count_sockets();
	EXPECT(write(channel, &count, 1) == 1);
	_exit(read(channel, &count, 1) != 0);
}

static void
a_child_keeps_neither_the_connection_nor_the_session(void **state)
{
	unsigned long end_ms = ensemble_now_ms() + WAIT_MS;
	int channel[2];
	pid_t parent;
	char count;

	(void)state;
#ifdef __SANITIZE_THREAD__
	skip(); /* ThreadSanitizer allows no new threads after a fork */
#endif
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, channel), 0);
	parent = fork();
	close(channel[parent == 0 ? 0 : 1]);
	if (parent == 0)
		be_parent(channel[1]);
	assert_int_equal(waitpid(parent, NULL, 0), parent);
	assert_int_equal(read(channel[0], &count, 1), 1);
	assert_int_equal(count, 0);
	synod = ensemble_open(&ensemble);
	while (synod_stat(synod, "/parent", NULL, NULL) != SYNOD_NOT_FOUND) {
		assert_true(ensemble_now_ms() < end_ms);
		ensemble_pause();
	}
	synod_close(synod);
	close(channel[0]);
}

static int
start_member(void **state)
{
	(void)state;
	ensemble_init(&ensemble, 1);
	return ensemble_start_all(&ensemble) && ensemble_leader(&ensemble, WAIT_MS) >= 0 ? 0 : -1;
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_child_keeps_neither_the_connection_nor_the_session),
		cmocka_unit_test(every_function_reports_the_fork),
	};

	return cmocka_run_group_tests(tests, start_member, ensemble_teardown);
}
