/* The decisions of three checkers, with simulated time, targets and replicated state. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "server/health/assignment.h"
#include "server/health/decision.h"
#include "server/health/dormancy.h"
#include "server/health/protection.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/protocol.h"

#define MEMBERS       3
#define INSTANCES_MAX 300
#define SETTLE_MS     2000
#define STEP_MS       100
#define INTERVAL_MS   10000

static const char *const names[MEMBERS] = {"a", "b", "c"};

struct instance {
	char name[16];
	struct synod_check_definition definition;
	struct synod_check_result check;
	uint64_t created, modified, defined; /* defined 0: there is no check node */
	uint64_t taken_revision;             /* another instance registered its address then */
	enum probe_outcome health;           /* of the target */
	unsigned probes[MEMBERS];
	const char *pattern; /* if set, probes cycle through it, and fail at each F */
	bool is_gone, is_address_taken, is_host_drained, is_agent_silent;
};

struct write {
	unsigned member;
	struct tracked_check *check;
	struct instance *instance;
	enum check_action action;
	bool is_protected;
};

static struct world {
	struct check_table tables[MEMBERS];
	bool is_alive[MEMBERS], is_cut_off[MEMBERS];
	struct instance instances[INSTANCES_MAX];
	unsigned count, brake_percent; /* 0: the default */
	struct outage_census sessions;
	const char *origin_host, *origin_member;
	uint64_t now_ms, revision;
	unsigned writes, fewest_usable, most_probes_per_step;
} world;

#define EACH_TABLE(table)                                                                          \
	for (struct check_table *table = world.tables; table < world.tables + MEMBERS; table++)

static void
cancel(struct tracked_check *check, bool is_removed)
{
	(void)check;
	(void)is_removed;
}

static void
describe_service(struct tracked_service *service)
{
	service->untracked = world.sessions;
	service->brake = world.brake_percent != 0
	                         ? (struct brake_setting){world.brake_percent, true}
	                         : brake_setting_of(NULL);
}

static struct instance *
instance_of(const struct tracked_check *check)
{
	return &world.instances[strtoul(check->instance->name + strlen("web-"), NULL, 10) - 1];
}

static bool
is_address_taken(const struct tracked_instance *tracked, uint64_t revision)
{
	const struct instance *instance = instance_of(LIST_FIRST(&tracked->checks));

	return instance->is_address_taken || instance->taken_revision > revision;
}

static void
load_nodes(struct check_table *table, struct tracked_instance *tracked)
{
	const struct instance *instance = instance_of(LIST_FIRST(&tracked->checks));
	struct buffer content = BUFFER_EMPTY, data = BUFFER_EMPTY;
	char name[CHECK_NODE_NAME_SIZE];
	struct synod_node node = {.path = name};

	check_node_name("check", name);
	check_definition_encode(&instance->definition, &content);
	check_node_encode(&data, &(struct check_node){slice_of(world.origin_host),
	                                              slice_of(world.origin_member),
	                                              buffer_slice(&content)});
	node.data = data.bytes;
	node.size = data.size;
	node.stat.created = node.stat.modified = instance->defined;
	node.stat.owner = instance->check.lease;
	check_table_put_nodes(table, tracked, world.revision, &node, instance->defined != 0);
	buffer_fini(&content);
	buffer_fini(&data);
}

static void
publish(struct instance *instance)
{
	const struct synod_check_result checks[] = {
		instance->check,
		{.id = instance->is_agent_silent ? HEARTBEAT_CHECK_ID : HOST_CHECK_ID,
	         .kind = SYNOD_CHECK_EXTERNAL,
	         .status = SYNOD_CRITICAL,
	         .source = SYNOD_SOURCE_PROBE}};
	size_t count = instance->is_host_drained || instance->is_agent_silent ? 2 : 1;
	const struct synod_instance record = {.id = instance->name,
	                                      .created = instance->created,
	                                      .modified = instance->modified = ++world.revision,
	                                      .checks = checks,
	                                      .check_count = instance->is_gone ? 0 : count};

	EACH_TABLE(table)
	{
		check_table_put(table, "web", &record);
		if (!instance->is_gone)
			load_nodes(table, check_table_find(table, "web", instance->name));
	}
}

static void
set_member(unsigned member, const char *host)
{
	world.is_alive[member] = host != NULL;
	EACH_TABLE(table)
	{
		if (host != NULL)
			roster_put(&table->roster, names[member], host, member + 1);
		else
			roster_remove(&table->roster, names[member]);
		assignment_on_members(table, (uint64_t)(table - world.tables) + 1);
	}
}

static struct instance *
add(unsigned count, struct synod_check_definition definition)
{
	definition.id = "check";
	if (definition.kind == 0)
		definition.kind = SYNOD_CHECK_TCP;
	if (definition.kind == SYNOD_CHECK_TCP && definition.target == NULL)
		definition.target = "10.1.1.1:80";
	if (definition.kind == SYNOD_CHECK_TCP)
		definition.timeout_ms = STEP_MS;
	for (; count > 0; count--) {
		struct instance *instance = &world.instances[world.count++];
		bool is_ttl = definition.kind == SYNOD_CHECK_TTL;

		*instance = (struct instance){
			.definition = definition,
			.check = {.id = "check",
		                  .kind = definition.kind,
		                  .status = is_ttl ? SYNOD_PASSING : SYNOD_CRITICAL,
		                  .since_ms = world.now_ms,
		                  .ttl_ms = definition.ttl_ms,
		                  .lease = is_ttl ? world.count : 0,
		                  .deregister_after_ms = definition.deregister_after_ms},
			.created = world.revision + 1,
			.defined = world.revision + 1,
			.health = PROBE_PASSING,
		};
		snprintf(instance->name, sizeof instance->name, "web-%u", world.count);
		publish(instance);
	}
	return &world.instances[world.count - 1];
}

static void
set_status(struct instance *instance, enum synod_health status, enum synod_check_source source,
           bool is_silent, bool is_protected)
{
	is_silent &= status == SYNOD_CRITICAL && instance->check.status != SYNOD_CRITICAL;
	check_result_set_silence(&instance->check, is_silent ? CHECK_SILENT : CHECK_NOT_SILENT);
	if (instance->check.status != status)
		instance->check.since_ms = world.now_ms;
	instance->check.status = status;
	instance->check.source = source;
	instance->check.is_protected = is_protected && is_silent;
}

static void
apply(const struct write *write)
{
	struct tracked_check *check = write->check;
	struct instance *instance = write->instance;
	enum check_action action = write->action;

	if (instance->is_gone) /* another member has deregistered it, which freed the check */
		return;
	world.writes++;
	decision_on_written(&world.tables[write->member], check, true, 0);
	if (action == CHECK_ACTION_VOTE || action == CHECK_ACTION_WITHDRAW_VOTE) {
		EACH_TABLE(table)
		assignment_on_vote(table, check->by_key.hash, write->member + 1,
		                   action == CHECK_ACTION_VOTE);
		return;
	}
	if (action == CHECK_ACTION_VOTE_ABSENT || action == CHECK_ACTION_WITHDRAW_ABSENT) {
		EACH_TABLE(table)
		assignment_on_vote(table, tracked_check_absence_key(check), write->member + 1,
		                   action == CHECK_ACTION_VOTE_ABSENT);
		return;
	}
	if (action == CHECK_ACTION_WRITE_ABSENCE)
		check_result_set_absence(&instance->check, world.tables[write->member].revision);
	if (action == CHECK_ACTION_WRITE_RESULT && check->output != NULL) {
		if (instance->check.status != SYNOD_CRITICAL)
			check_result_set_sharers_endpoint(&instance->check, 1);
		check_result_set_absence(
			&instance->check,
			tracked_check_is_silent(check) ? check->instance->absent_revision : 0);
		set_status(instance, check->result, SYNOD_SOURCE_PROBE,
		           probe_outcome_is_silent(check->outcome), write->is_protected);
	}
	if (action == CHECK_ACTION_REPORT_UNDEFINED)
		set_status(instance, SYNOD_CRITICAL, SYNOD_SOURCE_PROBE, false, false);
	if (action == CHECK_ACTION_EXPIRE) {
		set_status(instance, SYNOD_CRITICAL, SYNOD_SOURCE_EXPIRY, true,
		           write->is_protected);
		instance->check.lease = 0;
	}
	if (action == CHECK_ACTION_PROTECT || action == CHECK_ACTION_UNPROTECT)
		instance->check.is_protected = action == CHECK_ACTION_PROTECT;
	if (action == CHECK_ACTION_PROTECT || action == CHECK_ACTION_MAKE_DORMANT)
		check_result_set_silence(&instance->check, action == CHECK_ACTION_PROTECT
		                                                   ? CHECK_SILENT
		                                                   : CHECK_DORMANT);
	instance->is_gone = action == CHECK_ACTION_DEREGISTER;
	publish(instance);
}

static unsigned
count_usable(void)
{
	unsigned count = 0;

	for (const struct instance *at = world.instances; at < world.instances + world.count; at++)
		count += !at->is_gone &&
		         (at->check.status != SYNOD_CRITICAL || at->check.is_protected);
	return count;
}

static unsigned
total_probes(const struct instance *instance)
{
	return instance->probes[0] + instance->probes[1] + instance->probes[2];
}

static enum probe_outcome
respond(const struct instance *instance)
{
	const char *pattern = instance->pattern;

	return pattern == NULL || pattern[total_probes(instance) % strlen(pattern)] == 'F'
	               ? instance->health
	               : PROBE_PASSING;
}

static unsigned
run_probes(unsigned member)
{
	struct check_table *table = &world.tables[member];
	struct deadline *timer;
	unsigned count = 0;

	for (; (timer = deadlines_take(&table->probes, world.now_ms)) != NULL; count++) {
		struct tracked_check *check = CONTAINER_OF(timer, struct tracked_check, next_probe);
		enum probe_outcome outcome =
			world.is_cut_off[member] ? PROBE_UNREACHABLE : respond(instance_of(check));

		instance_of(check)->probes[member]++;
		table->revision = world.revision;
		assignment_schedule(table, check, world.now_ms);
		decision_on_outcome(table, check,
		                    check_table_refusal(table, check) != NULL ? PROBE_NOT_RUN
		                                                              : outcome,
		                    "output");
	}
	return count;
}

/* All members decide before any write is applied, as if their writes were in flight together. */
static void
step(void)
{
	static struct write writes[MEMBERS * INSTANCES_MAX];
	unsigned count = 0, probes = 0;

	for (unsigned member = 0; member < MEMBERS; member++) {
		struct check_table *table = &world.tables[member];
		struct write write = {.member = member};

		if (!world.is_alive[member])
			continue;
		probes += run_probes(member);
		while ((write.action = decision_next(table, &write.check)) != CHECK_ACTION_NONE) {
			write.instance = instance_of(write.check);
			write.is_protected = protection_covers(table, write.check->instance);
			writes[count++] = write;
		}
	}
	for (unsigned i = 0; i < count; i++) {
		apply(&writes[i]);
		if (count_usable() < world.fewest_usable)
			world.fewest_usable = count_usable();
	}
	if (probes > world.most_probes_per_step)
		world.most_probes_per_step = probes;
}

static void
advance(uint64_t elapsed_ms, bool has_quorum)
{
	world.now_ms += elapsed_ms;
	EACH_TABLE(table)
	{
		table->now_ms = table->wall_ms = world.now_ms;
		table->uptime_ms += has_quorum ? elapsed_ms : 0;
	}
}

static void
run(uint64_t duration_ms)
{
	for (uint64_t left = duration_ms / STEP_MS; left > 0; left--) {
		advance(STEP_MS, true);
		step();
	}
}

/* Let new checks get their first results, and reset the counters. */
static void
settle(void)
{
	run(2 * INTERVAL_MS);
	world.writes = world.most_probes_per_step = 0;
	world.fewest_usable = count_usable();
	for (unsigned i = 0; i < world.count; i++)
		memset(world.instances[i].probes, 0, sizeof world.instances[i].probes);
}

static void
set_targets(unsigned from, unsigned to, enum probe_outcome health)
{
	for (unsigned i = from; i < to; i++)
		world.instances[i].health = health;
}

static int
set_up(void **state)
{
	(void)state;
	world = (struct world){.origin_host = "10.1.1.1", .origin_member = ""};
	for (unsigned i = 0; i < MEMBERS; i++) {
		world.tables[i] = (struct check_table){.self = names[i],
		                                       .checks_max = INSTANCES_MAX,
		                                       .settle_ms = SETTLE_MS,
		                                       .cancel = cancel,
		                                       .describe_service = describe_service,
		                                       .is_address_taken = is_address_taken};
		check_table_setup(&world.tables[i]);
	}
	set_member(0, "10.0.0.1");
	set_member(1, "10.0.0.2");
	set_member(2, "10.0.0.3");
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	EACH_TABLE(table)
	check_table_fini(table);
	return 0;
}

#define DEFAULTS ((struct synod_check_definition){0})

static void
passing_checks_are_shared_spread_and_write_nothing(void **state)
{
	(void)state;
	add(INSTANCES_MAX, DEFAULTS);
	settle();
	run(5 * INTERVAL_MS);
	assert_int_equal(count_usable(), INSTANCES_MAX);
	assert_int_equal(world.writes, 0);
	assert_in_range(world.most_probes_per_step, 1, 12);
	for (unsigned i = 0; i < world.count; i++)
		assert_int_equal(total_probes(&world.instances[i]), 5);
	EACH_TABLE(table)
	assert_in_range(table->assigned, 70, 130);
}

static void
only_the_checks_of_a_dead_member_move(void **state)
{
	(void)state;
	add(60, DEFAULTS);
	settle();
	run(INTERVAL_MS);
	set_member(0, NULL);
	run(INTERVAL_MS / 4 + STEP_MS);
	for (const struct instance *at = world.instances; at < world.instances + 60; at++) {
		assert_true(at->probes[1] + at->probes[2] > 0);
		assert_true(at->probes[1] == 0 || at->probes[2] == 0);
	}
	assert_int_equal(world.writes, 0);
}

static void
a_failure_takes_two_members(void **state)
{
	struct instance *instance = add(1, DEFAULTS);

	(void)state;
	settle();
	instance->health = PROBE_SILENT;
	run(INTERVAL_MS + 3 * STEP_MS);
	assert_int_equal(count_usable(), 0);
	assert_int_equal(!!instance->probes[0] + !!instance->probes[1] + !!instance->probes[2], 2);
	run(5 * INTERVAL_MS);
	assert_int_equal(world.writes, 3); /* the vote, the status, and the vote's removal */
}

static void
one_bad_network_neither_removes_nor_holds_down_an_instance(void **state)
{
	(void)state;
	world.brake_percent = 100;
	add(30, DEFAULTS);
	settle();
	world.is_cut_off[0] = true;
	run(10 * INTERVAL_MS);
	assert_int_equal(world.fewest_usable, 30);
	assert_in_range(world.writes, 1, 29);
	assert_int_equal(world.writes, world.tables[0].unconfirmed);
	set_targets(0, 30, PROBE_SILENT);
	run(2 * INTERVAL_MS);
	assert_int_equal(count_usable(), 0);
	set_targets(0, 30, PROBE_PASSING);
	settle();
	run(10 * INTERVAL_MS);
	assert_int_equal(world.fewest_usable, 30);
	assert_int_equal(world.writes, 0);
	world.is_cut_off[0] = false;
	run(2 * INTERVAL_MS);
	assert_int_equal(world.tables[0].unconfirmed, 0);
}

static void
a_lone_member_waits_for_others_and_then_decides(void **state)
{
	(void)state;
	set_member(1, NULL);
	set_member(2, NULL);
	add(1, DEFAULTS)->health = PROBE_SILENT;
	run(SETTLE_MS - STEP_MS);
	assert_int_equal(world.writes, 0);
	run(2 * STEP_MS);
	assert_int_equal(world.instances[0].check.source, SYNOD_SOURCE_PROBE);
}

static void
run_until_status(const struct instance *instance, enum synod_health status)
{
	for (unsigned i = 0; i < 1000 && instance->check.status != status; i++)
		run(STEP_MS);
	assert_int_equal(instance->check.status, status);
}

static void
thresholds_count_consecutive_results(void **state)
{
	struct instance *instance =
		add(1, (struct synod_check_definition){.successes_before_passing = 3,
	                                               .failures_before_warning = 2,
	                                               .failures_before_critical = 4});
	uint64_t began_ms;

	(void)state;
	run(1000); /* the first result counts at once */
	assert_int_equal(instance->check.status, SYNOD_PASSING);
	settle();
	for (unsigned i = 0; i < 6; i++) {
		instance->health = i % 2 == 0 ? PROBE_SILENT : PROBE_PASSING;
		run(INTERVAL_MS);
	}
	assert_int_equal(world.writes, 0);
	instance->health = PROBE_SILENT;
	began_ms = world.now_ms;
	run_until_status(instance, SYNOD_WARNING);
	assert_in_range(world.now_ms - began_ms, INTERVAL_MS, 2 * INTERVAL_MS + STEP_MS);
	run_until_status(instance, SYNOD_CRITICAL);
	assert_in_range(world.now_ms - began_ms, 5 * INTERVAL_MS / 2,
	                9 * INTERVAL_MS / 2 + STEP_MS);
	instance->health = PROBE_PASSING;
	began_ms = world.now_ms;
	run_until_status(instance, SYNOD_PASSING);
	assert_in_range(world.now_ms - began_ms, 2 * INTERVAL_MS, 3 * INTERVAL_MS);
}

static void
a_new_definition_discards_results_and_votes(void **state)
{
	struct instance *instance = add(1, DEFAULTS);

	(void)state;
	settle();
	instance->health = PROBE_SILENT;
	while (world.writes == 0)
		run(STEP_MS);
	instance->health = PROBE_PASSING;
	instance->defined = ++world.revision;
	publish(instance);
	run(2 * INTERVAL_MS);
	assert_int_equal(world.writes, 1);
	assert_int_equal(world.tables[0].abandoned_count + world.tables[1].abandoned_count +
	                         world.tables[2].abandoned_count,
	                 1);
}

static void
loopback_targets_stay_on_their_host(void **state)
{
	(void)state;
	world.origin_host = "10.0.0.2";
	world.origin_member = "b";
	add(20, (struct synod_check_definition){.target = "localhost:80"});
	assert_int_equal(world.tables[1].assigned, 20);
	set_member(1, NULL);
	assert_int_equal(world.tables[0].assigned + world.tables[2].assigned, 20);
	assert_false(LIST_FIRST(&check_table_find(world.tables, "web", "web-1")->checks)
	                     ->is_origin_local);
	set_member(2, "10.0.0.2");
	assert_int_equal(world.tables[2].assigned, 20);
}

static void
members_on_loopback_share_loopback_targets(void **state)
{
	(void)state;
	world.origin_host = "127.0.0.1";
	world.origin_member = "removed";
	set_member(0, "127.0.0.1");
	set_member(1, "127.0.0.2");
	set_member(2, "localhost");
	add(60, (struct synod_check_definition){.target = "127.0.0.1:80"});
	EACH_TABLE(table)
	{
		assert_in_range(table->assigned, 10, 30);
		assert_true(LIST_FIRST(&check_table_find(table, "web", "web-1")->checks)
		                    ->is_origin_local);
	}
}

static void
an_explicit_brake_keeps_instances_beside_healthy_ones_for_an_hour(void **state)
{
	(void)state;
	world.brake_percent = BRAKE_PERCENT;
	add(10, DEFAULTS);
	settle();
	set_targets(0, 10, PROBE_SILENT);
	run(2 * INTERVAL_MS);
	assert_in_range(world.fewest_usable, 5, 10);
	assert_int_equal(count_usable(), 10);
	set_targets(0, 8, PROBE_PASSING);
	run(BRAKE_MS - 3 * INTERVAL_MS);
	assert_int_equal(count_usable(), 10);
	assert_int_equal(world.tables[0].protected, 2);
	run(3 * INTERVAL_MS);
	assert_int_equal(count_usable(), 8);
}

static void
concurrent_failures_never_empty_a_service(void **state)
{
	(void)state;
	add(3, DEFAULTS);
	settle();
	set_targets(0, 3, PROBE_SILENT);
	advance(INTERVAL_MS, true); /* all probes are due in the same step */
	run(5 * INTERVAL_MS);
	assert_int_equal(world.fewest_usable, 3);
	assert_int_equal(world.tables[0].protected, 3);
}

static void
none_is_kept_beside_a_healthy_instance_or_brought_back_later(void **state)
{
	(void)state;
	add(8, DEFAULTS);
	settle();
	set_targets(0, 6, PROBE_SILENT);
	run(4 * INTERVAL_MS);
	assert_int_equal(count_usable(), 2);
	for (unsigned i = 6; i < 8; i++) {
		world.instances[i].health = PROBE_SILENT;
		run(4 * INTERVAL_MS);
	}
	assert_int_equal(count_usable(), 0);
}

static void
only_usable_instances_count_and_are_protected(void **state)
{
	(void)state;
	add(10, DEFAULTS);
	set_targets(0, 7, PROBE_SILENT); /* these never pass */
	settle();
	assert_int_equal(count_usable(), 3);
	set_targets(7, 10, PROBE_SILENT);
	run(5 * INTERVAL_MS);
	assert_int_equal(count_usable(), 3);
}

static void
protection_for_failures_that_are_never_confirmed_ends(void **state)
{
	(void)state;
	world.brake_percent = 10;
	add(30, DEFAULTS);
	world.is_cut_off[0] = true;
	settle();
	world.instances[0].health = PROBE_SILENT;
	run_until_status(&world.instances[0], SYNOD_CRITICAL);
	assert_int_equal(count_usable(), 30);
	run(3 * INTERVAL_MS);
	assert_int_equal(count_usable(), 29);
}

static void
expire(unsigned from, unsigned to)
{
	for (unsigned i = from; i < to; i++) {
		world.instances[i].defined = 0;
		publish(&world.instances[i]);
	}
	run(3 * STEP_MS);
}

static void
expiries_are_protected_and_reports_are_not(void **state)
{
	(void)state;
	add(6, (struct synod_check_definition){
		       .kind = SYNOD_CHECK_TTL, .ttl_ms = 5000, .deregister_after_ms = 60000});
	settle();
	set_status(&world.instances[5], SYNOD_CRITICAL, SYNOD_SOURCE_REPORT, false, false);
	publish(&world.instances[5]);
	expire(0, 2);
	assert_int_equal(world.instances[0].check.source, SYNOD_SOURCE_EXPIRY);
	assert_int_equal(count_usable(), 3);
	expire(2, 6);
	assert_int_equal(count_usable(), 5);
	run(BRAKE_MS + 50000);
	for (unsigned i = 0; i < 6; i++)
		assert_int_equal(world.instances[i].is_gone, i == 5);
	run(11000);
	for (unsigned i = 0; i < 5; i++)
		assert_int_equal(check_result_silence(&world.instances[i].check), CHECK_DORMANT);
}

static void
a_long_ttl_outlasts_its_lease(void **state)
{
	struct instance *instance =
		add(1, (struct synod_check_definition){.kind = SYNOD_CHECK_TTL,
	                                               .ttl_ms = LEASE_TTL_MAX_MS});

	(void)state;
	check_result_set_extra_ttl(&instance->check, 60000);
	publish(instance);
	settle();
	expire(0, 1);
	run(58000);
	assert_int_equal(instance->check.status, SYNOD_PASSING);
	run(3000);
	assert_int_equal(instance->check.source, SYNOD_SOURCE_EXPIRY);
}

static void
an_outage_does_not_count_as_a_critical_period(void **state)
{
	struct instance *instance =
		add(1, (struct synod_check_definition){.deregister_after_ms = 60000});

	(void)state;
	instance->health = PROBE_SILENT;
	run(30000);
	advance(BRAKE_MS, false);
	run(29000);
	assert_false(instance->is_gone);
	run(2000);
	assert_true(instance->is_gone);
}

static void
checks_that_cannot_run_turn_critical(void **state)
{
	(void)state;
	add(5, DEFAULTS);
	settle();
	EACH_TABLE(table)
	table->checks_max = 4;
	run(2 * INTERVAL_MS);
	assert_int_equal(world.instances[4].check.status, SYNOD_CRITICAL);
	assert_int_equal(count_usable(), 4);
	expire(0, 4); /* their definitions are missing, which is never protected */
	for (unsigned i = 0; i < 4; i++)
		assert_false(world.instances[i].check.status != SYNOD_CRITICAL ||
		             world.instances[i].check.is_protected);
	run(2 * INTERVAL_MS);
	assert_int_equal(count_usable(), 1);
}

static void
restart_members(void)
{
	EACH_TABLE(table)
	{
		check_table_unmark(table);
		check_table_sweep(table);
	}
	for (unsigned i = 0; i < world.count; i++)
		publish(&world.instances[i]);
}

static void
a_definite_failure_is_never_protected_and_ends_protection(void **state)
{
	(void)state;
	add(10, DEFAULTS);
	settle();
	set_targets(0, 6, PROBE_BAD_RESPONSE);
	run(2 * INTERVAL_MS);
	assert_int_equal(count_usable(), 4);
	set_targets(0, 10, PROBE_SILENT);
	run(2 * INTERVAL_MS);
	assert_int_equal(count_usable(), 4);
	set_targets(6, 7, PROBE_BAD_RESPONSE);
	set_targets(7, 8, PROBE_NOT_RUN);
	run(INTERVAL_MS / 2 + STEP_MS);
	assert_int_equal(count_usable(), 3);
	set_targets(0, 10, PROBE_SILENT);
	restart_members();
	run(10 * INTERVAL_MS);
	assert_int_equal(count_usable(), 3);
	assert_true(world.fewest_usable > 0);
}

static void
begin_outage(unsigned count)
{
	add(count, DEFAULTS);
	settle();
	set_targets(0, count, PROBE_SILENT);
	run(5 * INTERVAL_MS);
	assert_int_equal(count_usable(), count);
}

static void
the_hour_of_an_outage_survives_a_restart(void **state)
{
	(void)state;
	begin_outage(3);
	advance(BRAKE_MS / 2, true);
	restart_members();
	run((BRAKE_MS / 2) - (6 * INTERVAL_MS));
	assert_int_equal(count_usable(), 3);
	run(3 * INTERVAL_MS);
	assert_int_equal(count_usable(), 0);
}

static void
a_healthy_instance_drops_the_kept_ones_for_good(void **state)
{
	(void)state;
	begin_outage(5);
	set_targets(0, 1, PROBE_PASSING);
	run_until_status(&world.instances[0], SYNOD_PASSING);
	run(STEP_MS);
	assert_int_equal(count_usable(), 1);
	set_targets(0, 1, PROBE_SILENT);
	run(4 * INTERVAL_MS);
	assert_int_equal(count_usable(), 0);
	restart_members();
	run(5 * INTERVAL_MS);
	assert_int_equal(count_usable(), 0);
}

static void
drain_hosts(unsigned count, bool is_drained)
{
	for (unsigned i = 0; i < count; i++) {
		world.instances[i].is_host_drained = is_drained;
		publish(&world.instances[i]);
	}
	run(5 * INTERVAL_MS);
}

static void
a_drain_of_its_host_leaves_an_instance_kept_until_another_is_healthy(void **state)
{
	(void)state;
	begin_outage(3);
	world.writes = 0;
	drain_hosts(3, true);
	drain_hosts(3, false);
	assert_int_equal(count_usable(), 3);
	assert_int_equal(world.writes, 0);
	drain_hosts(3, true);
	add(1, DEFAULTS);
	run(INTERVAL_MS);
	drain_hosts(3, false);
	assert_int_equal(count_usable(), 1);
}

static void
sessions_count_with_checks(void **state)
{
	(void)state;
	world.sessions.silent = 2;
	begin_outage(1);
	world.sessions = (struct outage_census){.healthy = 1, .silent = 1};
	run(INTERVAL_MS);
	assert_int_equal(count_usable(), 0);
}

static void
a_kept_instance_is_dropped_when_its_address_is_taken(void **state)
{
	(void)state;
	begin_outage(3);
	world.instances[0].is_address_taken = true;
	run(INTERVAL_MS);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(world.instances[i].check.is_protected, i > 0);
}

static void
a_probe_does_not_revive_a_silent_instance_whose_address_is_taken(void **state)
{
	(void)state;
	add(5, DEFAULTS);
	settle();
	set_targets(0, 3, PROBE_SILENT);
	set_targets(3, 4, PROBE_BAD_RESPONSE);
	run(3 * INTERVAL_MS);
	set_targets(1, 2, PROBE_BAD_RESPONSE); /* the next machine is booting */
	run(3 * INTERVAL_MS);
	for (unsigned i = 0; i < 5; i++)
		world.instances[i].is_address_taken = i != 2;
	set_targets(0, 5, PROBE_PASSING);
	run(3 * INTERVAL_MS);
	for (unsigned i = 0; i < 5; i++)
		assert_int_equal(world.instances[i].is_gone, i < 2);
	assert_int_equal(count_usable(), 3);
}

static void
respond_for_a_while(enum probe_outcome outcome)
{
	set_targets(0, world.count, outcome);
	run(4 * INTERVAL_MS);
}

static void
register_second_names(void)
{
	world.revision++;
	for (unsigned i = 0; i < world.count; i++)
		world.instances[i].taken_revision = world.revision;
}

/* Half of them need several successes.  Their checks are spread over all pairs of members. */
static void
add_unprotected(void)
{
	world.brake_percent = 100;
	add(10, DEFAULTS);
	add(10, (struct synod_check_definition){.successes_before_passing = 3});
}

static void
expect_after_success(bool are_gone)
{
	set_targets(0, world.count, PROBE_PASSING);
	for (unsigned i = 0; i < 15 * INTERVAL_MS / STEP_MS; i++) {
		run(STEP_MS);
		assert_true(!are_gone || count_usable() == 0);
	}
	for (unsigned i = 0; i < world.count; i++)
		assert_int_equal(world.instances[i].is_gone, are_gone);
	assert_int_equal(count_usable(), are_gone ? 0 : world.count);
}

static void
an_absence_outlasts_refusals_and_a_restart_of_the_members(void **state)
{
	for (int is_taken_later = 0; is_taken_later < 2; is_taken_later++) {
		tear_down(state);
		set_up(state);
		add_unprotected();
		settle();
		register_second_names();
		respond_for_a_while(PROBE_UNREACHABLE);
		respond_for_a_while(PROBE_BAD_RESPONSE);
		restart_members();
		if (is_taken_later)
			register_second_names();
		expect_after_success(is_taken_later);
	}
}

static void
an_instance_that_crashed_before_its_host_vanished_is_replaced(void **state)
{
	unsigned writes;

	(void)state;
	add_unprotected();
	settle();
	respond_for_a_while(PROBE_BAD_RESPONSE);
	writes = world.writes;
	respond_for_a_while(PROBE_UNREACHABLE);
	respond_for_a_while(PROBE_BAD_RESPONSE);
	/* A vote, the absence, and the withdrawal of the vote. */
	assert_int_equal(world.writes, writes + 3 * world.count);
	register_second_names();
	expect_after_success(true);
}

static void
the_members_may_restart_at_any_time_after_a_crash(void **state)
{
	const enum probe_outcome phases[] = {PROBE_BAD_RESPONSE, PROBE_UNREACHABLE,
	                                     PROBE_BAD_RESPONSE};

	for (unsigned restart_after = 0; restart_after < 3; restart_after++) {
		tear_down(state);
		set_up(state);
		add_unprotected();
		settle();
		for (unsigned i = 0; i < 3; i++) {
			respond_for_a_while(phases[i]);
			if (i == restart_after)
				restart_members();
		}
		register_second_names();
		expect_after_success(true);
	}
}

static void
a_sole_member_stores_the_absence_of_a_host(void **state)
{
	(void)state;
	set_member(1, NULL);
	set_member(2, NULL);
	add_unprotected();
	settle();
	respond_for_a_while(PROBE_BAD_RESPONSE);
	respond_for_a_while(PROBE_UNREACHABLE);
	restart_members();
	register_second_names();
	expect_after_success(true);
}

static void
a_host_that_the_members_have_missed_in_turn_keeps_its_instances(void **state)
{
	(void)state;
	add_unprotected();
	settle();
	respond_for_a_while(PROBE_BAD_RESPONSE);
	for (unsigned member = 0; member < MEMBERS; member++) {
		unsigned writes = world.writes;

		world.is_cut_off[member] = true;
		run(4 * INTERVAL_MS);
		world.is_cut_off[member] = false;
		run(2 * INTERVAL_MS);
		assert_in_range(world.writes - writes, 0, 2 * world.count);
	}
	restart_members();
	register_second_names();
	expect_after_success(false);
}

static void
a_restart_displaces_no_instance_whose_host_has_yet_to_start(void **state)
{
	(void)state;
	add_unprotected();
	respond_for_a_while(PROBE_UNREACHABLE);
	restart_members();
	respond_for_a_while(PROBE_UNREACHABLE);
	register_second_names();
	expect_after_success(false);
}

static void
a_host_that_only_one_member_has_missed_keeps_its_instances(void **state)
{
	(void)state;
	add_unprotected();
	settle();
	respond_for_a_while(PROBE_BAD_RESPONSE);
	world.is_cut_off[0] = true;
	run(4 * INTERVAL_MS);
	world.is_cut_off[0] = false;
	register_second_names();
	expect_after_success(false);
}

static void
a_second_name_displaces_no_program_that_is_starting_down_or_slow(void **state)
{
	(void)state;
	add_unprotected();
	respond_for_a_while(PROBE_UNREACHABLE);
	register_second_names();
	expect_after_success(false);

	respond_for_a_while(PROBE_BAD_RESPONSE);
	respond_for_a_while(PROBE_SILENT);
	register_second_names();
	expect_after_success(false);

	respond_for_a_while(PROBE_BAD_RESPONSE);
	register_second_names();
	respond_for_a_while(PROBE_UNREACHABLE); /* a reboot */
	expect_after_success(false);
}

static void
an_explicit_brake_keeps_an_instance_whose_address_is_taken_for_its_hour(void **state)
{
	(void)state;
	world.brake_percent = BRAKE_PERCENT;
	begin_outage(3);
	world.instances[0].is_address_taken = true;
	set_targets(0, 3, PROBE_PASSING);
	run(5 * INTERVAL_MS);
	assert_false(world.instances[0].is_gone);
	assert_true(world.instances[0].check.is_protected);
	run(BRAKE_MS);
	assert_true(world.instances[0].is_gone);
	assert_int_equal(count_usable(), 2);
}

static void
silence_that_another_writer_found_is_kept_and_dropped_alike(void **state)
{
	(void)state;
	add(3, (struct synod_check_definition){.kind = SYNOD_CHECK_EXTERNAL,
	                                       .deregister_after_ms = BRAKE_MS});
	for (unsigned i = 0; i < 3; i++) {
		world.instances[i].check.id = HOST_CHECK_ID;
		world.instances[i].check.status = SYNOD_PASSING;
		publish(&world.instances[i]);
		run(INTERVAL_MS);
	}
	for (unsigned i = 0; i < 3; i++) {
		world.instances[i].check.deregister_after_ms = 0;
		set_status(&world.instances[i], SYNOD_CRITICAL, SYNOD_SOURCE_EXPIRY, true, false);
		publish(&world.instances[i]);
		run(INTERVAL_MS);
		assert_int_equal(count_usable(), i < 2 ? 2 - i : 3);
	}
	world.sessions.healthy = 1;
	run(INTERVAL_MS);
	assert_int_equal(count_usable(), 0);
}

static void
a_failover_prolongs_the_grace_period(void **state)
{
	(void)state;
	add(3, (struct synod_check_definition){.kind = SYNOD_CHECK_TTL, .ttl_ms = INTERVAL_MS});
	settle();
	expire(0, 1);
	run(INTERVAL_MS);
	set_member(0, NULL);
	run(INTERVAL_MS);
	expire(1, 3);
	assert_int_equal(count_usable(), 3);
}

static void
an_explicit_brake_keeps_one_generation_of_a_crash_loop(void **state)
{
	(void)state;
	world.brake_percent = BRAKE_PERCENT;
	begin_outage(4);
	add(3, DEFAULTS);
	settle();
	set_targets(4, 7, PROBE_SILENT);
	run(5 * INTERVAL_MS);
	for (unsigned i = 0; i < 7; i++)
		assert_int_equal(world.instances[i].check.is_protected, i >= 4);
}

static void
an_explicit_brake_keeps_a_group_but_no_later_failure(void **state)
{
	(void)state;
	world.brake_percent = BRAKE_PERCENT;
	add(10, DEFAULTS);
	settle();
	set_targets(0, 7, PROBE_SILENT);
	run(3 * INTERVAL_MS);
	set_targets(7, 8, PROBE_SILENT);
	run(3 * INTERVAL_MS);
	for (unsigned i = 0; i < 10; i++)
		assert_int_equal(world.instances[i].check.is_protected, i < 7);
}

static void
a_definite_failure_of_the_others_revives_no_silent_instance(void **state)
{
	(void)state;
	add(3, DEFAULTS);
	settle();
	set_targets(0, 1, PROBE_SILENT);
	run_until_status(&world.instances[0], SYNOD_CRITICAL);
	set_targets(1, 3, PROBE_BAD_RESPONSE);
	run(3 * INTERVAL_MS);
	assert_int_equal(count_usable(), 0);
}

/* A member that is behind gets several records at once, and its clock stops during an outage. */
static void
a_later_failure_that_arrives_at_the_same_time_revives_no_silent_instance(void **state)
{
	(void)state;
	add(3, DEFAULTS);
	settle();
	set_targets(0, 1, PROBE_SILENT);
	set_targets(1, 3, PROBE_BAD_RESPONSE);
	for (unsigned i = 0; i < 3; i++) {
		set_status(&world.instances[i], SYNOD_CRITICAL, SYNOD_SOURCE_PROBE, i == 0, false);
		publish(&world.instances[i]);
	}
	run(3 * INTERVAL_MS);
	assert_int_equal(count_usable(), 0);
}

static void
a_member_that_missed_the_first_success_keeps_the_silent_instances(void **state)
{
	(void)state;
	add(3, DEFAULTS);
	set_targets(0, 3, PROBE_SILENT);
	for (unsigned i = 0; i < 3; i++) {
		world.instances[i].check.status = SYNOD_PASSING;
		set_status(&world.instances[i], SYNOD_CRITICAL, SYNOD_SOURCE_PROBE, true, true);
		publish(&world.instances[i]);
	}
	run(10 * INTERVAL_MS);
	assert_int_equal(count_usable(), 3);
}

static void
no_partition_empties_a_service(void **state)
{
	for (unsigned seed = 0; seed < 200; seed++) {
		unsigned count = 3 + seed % 5;
		uint64_t random = hash_integer(seed);

		tear_down(state);
		set_up(state);
		add(count, (struct synod_check_definition){
				   .interval_ms = 1000U << random % 4,
				   .failures_before_critical = 1 + (unsigned)(random >> 8) % 4});
		settle();
		set_targets(0, count, PROBE_SILENT);
		run((uint64_t)seed * STEP_MS);
		if (seed % 3 == 1)
			set_member(seed % 2, NULL);
		if (seed % 3 == 2)
			restart_members();
		run(20 * INTERVAL_MS);
		assert_true(world.fewest_usable > 0);
		assert_int_equal(count_usable(), count);
	}
}

static void
successes_count_in_a_row_whichever_member_probes(void **state)
{
	static const char *const patterns[] = {"SF", "FS", "SSF", "SFSSF"};

	(void)state;
	add(4, (struct synod_check_definition){.successes_before_passing = 3});
	add(4, (struct synod_check_definition){.successes_before_passing = 3,
	                                       .failures_before_warning = 1,
	                                       .failures_before_critical = 100});
	settle();
	set_targets(0, 8, PROBE_BAD_RESPONSE);
	settle();
	for (unsigned i = 0; i < 8; i++)
		world.instances[i].pattern = patterns[i % 4];
	for (unsigned round = 0; round < 300; round++) {
		run(INTERVAL_MS / 10);
		for (unsigned i = 0; i < 8; i++)
			assert_int_equal(world.instances[i].check.status,
			                 i < 4 ? SYNOD_CRITICAL : SYNOD_WARNING);
	}
	world.is_cut_off[0] = true;
	set_targets(0, 8, PROBE_PASSING);
	run(5 * INTERVAL_MS);
	for (unsigned i = 0; i < 8; i++)
		assert_int_equal(world.instances[i].check.status, SYNOD_PASSING);
}

static bool
is_dormant(unsigned index)
{
	return !world.instances[index].is_gone &&
	       check_result_silence(&world.instances[index].check) == CHECK_DORMANT;
}

static void
add_dormant(unsigned count)
{
	world.brake_percent = 100;
	add(count, (struct synod_check_definition){.deregister_after_ms = 2 * INTERVAL_MS});
	settle();
	set_targets(world.count - count, world.count, PROBE_SILENT);
	run(4 * INTERVAL_MS);
	for (unsigned i = world.count - count; i < world.count; i++)
		assert_true(is_dormant(i));
}

static void
the_first_answer_decides_about_a_dormant_instance(void **state)
{
	(void)state;
	add_dormant(4);
	restart_members();
	set_targets(0, 2, PROBE_PASSING);
	world.instances[1].is_address_taken = true;
	set_targets(2, 4, PROBE_BAD_RESPONSE);
	run(INTERVAL_MS);
	assert_int_equal(world.instances[0].check.status, SYNOD_PASSING);
	assert_true(world.instances[1].is_gone);
	assert_false(world.instances[3].is_gone || is_dormant(3));
	set_targets(2, 3, PROBE_PASSING); /* its host has finished booting */
	run(2 * INTERVAL_MS);
	assert_int_equal(world.instances[2].check.status, SYNOD_PASSING);
	assert_true(world.instances[3].is_gone);
}

static void
dormancy_is_limited_in_time_and_number(void **state)
{
	(void)state;
	add_dormant(40);
	for (unsigned i = 0; i < DORMANCY_SUCCESSORS; i++) {
		assert_true(is_dormant(0));
		add_dormant(1);
	}
	assert_int_equal(world.tables[0].instances.count, DORMANCY_SUCCESSORS);
	advance(DORMANCY_MS - BRAKE_MS, true);
	restart_members();
	run(INTERVAL_MS);
	assert_int_equal(world.tables[0].instances.count, DORMANCY_SUCCESSORS);
	EACH_TABLE(table)
	table->checks_max = 10;
	run(2 * INTERVAL_MS);
	assert_in_range(world.tables[0].instances.count, 1, 8);
	advance(BRAKE_MS, true);
	run(INTERVAL_MS);
	assert_int_equal(world.tables[0].instances.count, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void
the_last_result_of_a_silent_agent_deregisters_nothing(void **state)
{
	struct instance *instance =
		add(1, (struct synod_check_definition){.kind = SYNOD_CHECK_EXTERNAL,
	                                               .deregister_after_ms = 60000});

	(void)state;
	instance->is_agent_silent = true;
	publish(instance);
	run(120000);
	assert_false(instance->is_gone);
	instance->is_agent_silent = false;
	publish(instance);
	run(50000);
	assert_false(instance->is_gone);
	run(20000);
	assert_true(instance->is_gone);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(passing_checks_are_shared_spread_and_write_nothing),
		TEST(only_the_checks_of_a_dead_member_move),
		TEST(a_failure_takes_two_members),
		TEST(one_bad_network_neither_removes_nor_holds_down_an_instance),
		TEST(a_lone_member_waits_for_others_and_then_decides),
		TEST(thresholds_count_consecutive_results),
		TEST(a_new_definition_discards_results_and_votes),
		TEST(loopback_targets_stay_on_their_host),
		TEST(members_on_loopback_share_loopback_targets),
		TEST(an_explicit_brake_keeps_instances_beside_healthy_ones_for_an_hour),
		TEST(concurrent_failures_never_empty_a_service),
		TEST(none_is_kept_beside_a_healthy_instance_or_brought_back_later),
		TEST(only_usable_instances_count_and_are_protected),
		TEST(protection_for_failures_that_are_never_confirmed_ends),
		TEST(expiries_are_protected_and_reports_are_not),
		TEST(a_long_ttl_outlasts_its_lease),
		TEST(an_outage_does_not_count_as_a_critical_period),
		TEST(checks_that_cannot_run_turn_critical),
		TEST(a_definite_failure_is_never_protected_and_ends_protection),
		TEST(the_hour_of_an_outage_survives_a_restart),
		TEST(a_healthy_instance_drops_the_kept_ones_for_good),
		TEST(a_drain_of_its_host_leaves_an_instance_kept_until_another_is_healthy),
		TEST(sessions_count_with_checks),
		TEST(a_kept_instance_is_dropped_when_its_address_is_taken),
		TEST(a_probe_does_not_revive_a_silent_instance_whose_address_is_taken),
		TEST(an_absence_outlasts_refusals_and_a_restart_of_the_members),
		TEST(an_instance_that_crashed_before_its_host_vanished_is_replaced),
		TEST(the_members_may_restart_at_any_time_after_a_crash),
		TEST(a_sole_member_stores_the_absence_of_a_host),
		TEST(a_host_that_the_members_have_missed_in_turn_keeps_its_instances),
		TEST(a_restart_displaces_no_instance_whose_host_has_yet_to_start),
		TEST(a_host_that_only_one_member_has_missed_keeps_its_instances),
		TEST(a_second_name_displaces_no_program_that_is_starting_down_or_slow),
		TEST(an_explicit_brake_keeps_an_instance_whose_address_is_taken_for_its_hour),
		TEST(silence_that_another_writer_found_is_kept_and_dropped_alike),
		TEST(a_failover_prolongs_the_grace_period),
		TEST(an_explicit_brake_keeps_one_generation_of_a_crash_loop),
		TEST(an_explicit_brake_keeps_a_group_but_no_later_failure),
		TEST(a_member_that_missed_the_first_success_keeps_the_silent_instances),
		TEST(a_definite_failure_of_the_others_revives_no_silent_instance),
		TEST(a_later_failure_that_arrives_at_the_same_time_revives_no_silent_instance),
		TEST(no_partition_empties_a_service),
		TEST(successes_count_in_a_row_whichever_member_probes),
		TEST(the_first_answer_decides_about_a_dormant_instance),
		TEST(dormancy_is_limited_in_time_and_number),
		TEST(the_last_result_of_a_silent_agent_deregisters_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
