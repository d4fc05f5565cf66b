/* One of everything that the library does, for valgrind: tests/system/library/valgrind.sh. */
#include <limits.h>
#include <poll.h>

#include "tests/support/program.h"
#include <synod/discovery.h>

/* For what takes a moment: under valgrind, on a busy machine, a long one. */
#define PATIENCE_MS 30000

static void
on_log(void *context, enum synod_log_level level, const char *text)
{
	(void)level;
	MUST(text[0] != '\0');
	++*(unsigned *)context;
}

static void
on_done(void *context, const struct synod_result *result)
{
	MUST_DO(result->error);
	++*(unsigned *)context;
}

static void
nodes(struct synod *synod)
{
	const struct synod_write_options parents = {.make_parents = true, .want_stat = true};
	const struct synod_write_options previous = {.recursive = true, .want_previous = true};
	const struct synod_read_options all = {
		.with_data = true, .with_stat = true, .recursive = true};
	const struct synod_operation then[] = {
		{.op = SYNOD_OP_PUT, .path = "/tree/b", .data = "2", .size = 1},
		{.op = SYNOD_OP_GET, .path = "/tree/a"},
	};
	const struct synod_transaction transaction = {.then_operations = then, .then_count = 2};
	struct synod_result *result;

	MUST_DO(synod_put(synod, "/tree/a", "1", 1, &parents, &result));
	synod_result_free(result);
	MUST_DO(synod_txn(synod, &transaction, NULL, &result));
	MUST(result->result_count == 2);
	synod_result_free(result);
	MUST_DO(synod_list(synod, "/tree", &all, &result));
	MUST(result->child_count == 2);
	synod_result_free(result);
	MUST_DO(synod_log(synod, "/tree", &all, &result));
	synod_result_free(result);
	MUST(synod_get(synod, "/none", NULL, &result) == SYNOD_NOT_FOUND);
	synod_result_free(result);
	MUST_DO(synod_delete(synod, "/tree", &previous, &result));
	synod_result_free(result);
}

static void
watches(struct synod *synod)
{
	const struct synod_watch_options options = {
		.scope = SYNOD_WATCH_SUBTREE, .initial = true, .with_data = true};
	const struct synod_event *event;
	struct synod_watch *watch;

	MUST_DO(synod_watch_open(synod, "/", &options, &watch));
	MUST_DO(synod_watch_next(watch, UINT_MAX, &event));
	MUST(event->kind == SYNOD_EVENT_STATE);
	MUST_DO(synod_put(synod, "/watched", "x", 1, NULL, NULL));
	MUST_DO(synod_watch_next(watch, UINT_MAX, &event));
	MUST_DO(synod_put(synod, "/watched", "never taken", 11, NULL, NULL));
	synod_watch_close(watch);
}

static void
recipes(struct synod *synod)
{
	struct synod_election *election;
	struct synod_result *result;
	struct synod_lock *lock;
	int64_t value;

	MUST_DO(synod_lock_acquire(synod, "/lock", NULL, &lock));
	MUST_DO(synod_lock_release(lock, 0));
	MUST_DO(synod_election_campaign(synod, "/leader", "me", 2, NULL, &election));
	MUST_DO(synod_election_leader(synod, "/leader", NULL, &result));
	synod_result_free(result);
	MUST_DO(synod_election_resign(election, 0));
	MUST_DO(synod_counter_add(synod, "/counter", 5, &value));
	MUST_DO(synod_queue_put(synod, "/queue", "item", 4));
	MUST_DO(synod_queue_take(synod, "/queue", PATIENCE_MS, &result));
	synod_result_free(result);
	MUST_DO(synod_barrier_enter(synod, "/barrier", 1, 0));
	MUST_DO(synod_barrier_leave(synod, "/barrier", 0));
	MUST_DO(synod_lease_grant(synod, 5000, NULL, &result));
	MUST_DO(synod_lease_keep(synod, result->id, result->ttl_ms, NULL, NULL));
	synod_result_free(result); /* closing the handle revokes the lease */
}

static void
ensemble(struct synod *synod)
{
	struct synod_statistics statistics;
	struct synod_members *members;
	struct synod_status *status;
	struct synod_owners *owners;

	MUST_DO(synod_status(synod, PATIENCE_MS, &status));
	synod_status_free(status);
	MUST_DO(synod_members(synod, PATIENCE_MS, &members));
	synod_members_free(members);
	MUST_DO(synod_owners(synod, PATIENCE_MS, &owners));
	synod_owners_free(owners);
	synod_statistics(synod, &statistics);
	MUST(statistics.succeeded > 10 && statistics.refused >= 1 && statistics.member != NULL);
}

static enum synod_health
check(void *context)
{
	(void)context;
	return SYNOD_PASSING;
}

static void
discovery(struct synod *synod)
{
	const struct synod_check checks[] = {{.kind = SYNOD_CHECK_FUNCTION, .run = check},
	                                     {.kind = SYNOD_CHECK_COMMAND, .target = "true"}};
	const struct synod_service_options options = {
		.instance = {.address = "127.0.0.1", .port = 80},
		.checks = checks,
		.check_count = 2};
	struct synod_instances *instances;
	struct synod_resolver *resolver;
	struct synod_services *services;
	struct synod_service *service;
	struct synod_pick pick;

	MUST_DO(synod_service_register(synod, "web", &options, &service));
	MUST_DO(synod_resolver_open(synod, "web", NULL, &resolver));
	MUST_DO(synod_resolver_wait(resolver, 1, PATIENCE_MS));
	MUST_DO(synod_resolver_pick(resolver, NULL, &pick));
	synod_pick_done(&pick, SYNOD_SUCCEEDED);
	MUST_DO(synod_resolver_list(resolver, NULL, &instances));
	synod_instances_free(instances);
	MUST_DO(synod_services(synod, PATIENCE_MS, &services));
	synod_services_free(services);
	synod_resolver_close(resolver);
	MUST_DO(synod_service_deregister(service, 0));
}

static void
own_loop(void)
{
	const struct synod_options options = {.own_loop = true};
	unsigned done = 0;
	const struct synod_write_options write = {.call = {.done = on_done, .context = &done}};
	struct synod *synod;

	MUST_DO(synod_open(&options, &synod));
	MUST_DO(synod_put(synod, "/own-loop", "", 0, &write, NULL));
	while (done == 0) {
		struct pollfd polled = {synod_fd(synod), POLLIN, 0};

		MUST(poll(&polled, 1, PATIENCE_MS) == 1);
		MUST_DO(synod_dispatch(synod));
	}
	synod_close(synod);
}

int
main(void)
{
	unsigned line_count = 0;
	const struct synod_options options = {
		.on_log = on_log, .log_level = SYNOD_LOG_DEBUG, .context = &line_count};
	struct synod *synod;

	MUST_DO(synod_open(&options, &synod));
	nodes(synod);
	watches(synod);
	recipes(synod);
	ensemble(synod);
	discovery(synod);
	own_loop();
	synod_close(synod);
	MUST(line_count > 0);
	return 0;
}
