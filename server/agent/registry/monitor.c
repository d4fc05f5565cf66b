/* Schedules the runs of checks, and applies their thresholds. */
#include "server/agent/registry/monitor.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/agent/registry/script.h"
#include "server/gateway/consul_format/values.h"
#include "server/gateway/event_loop.h"
#include "shared/base/check.h"

#define PROBES_MAX         512
#define BODY_BYTES         2048
#define START_GAP_MS       10 /* between the first runs of checks that start together */
#define BUSY_RETRY_MS      100
#define OVERDUE_MS         5000
#define SCRIPT_TIMEOUT_MS  30000
#define OUTPUT_INTERVAL_MS 300000

bool
monitors_init(struct monitors *all, struct event_loop *loop,
              void (*on_change)(struct monitor *monitor))
{
	const struct prober_options options = {.output_bytes = BODY_BYTES,
	                                       .probes_max = PROBES_MAX};

	*all = (struct monitors){
		.loop = loop,
		.on_change = on_change,
		.prober = prober_new(loop, &options),
		.rules = {.allowed = &all->networks, .is_origin_local = true, .is_for_agent = true},
	};
	return all->prober != NULL;
}

void
monitors_fini(struct monitors *all)
{
	if (all->prober != NULL)
		prober_free(all->prober);
	deadlines_fini(&all->timers);
}

static size_t
output_max(const struct monitor *monitor)
{
	uint64_t size =
		consul_stored_number(definition_field(monitor->check->json, "OutputMaxSize"));

	return size > 0 && size < CHECK_OUTPUT_MAX ? size : CHECK_OUTPUT_MAX;
}

static void
run(struct monitor *monitor)
{
	const struct synod_check_definition *definition = &monitor->check->definition;
	struct monitors *all = monitor->all;

	if (definition->kind == SYNOD_CHECK_COMMAND)
		monitor->script = script_start(
			all->loop, definition_field(monitor->check->json, "Args"),
			definition->timeout_ms, output_max(monitor), monitor_on_result, monitor);
	else if (prober_make_room(all->prober))
		monitor->probe =
			prober_start(all->prober, definition, &all->rules,
		                     monitor->status == SYNOD_PASSING, monitor_on_result, monitor);
	else
		deadlines_set(&all->timers, &monitor->timer, all->loop->now_ms + BUSY_RETRY_MS);
}

uint64_t
monitors_turn(struct monitors *all)
{
	struct deadline *timer;

	prober_turn(all->prober);
	while ((timer = deadlines_take(&all->timers, all->loop->now_ms)) != NULL)
		run(CONTAINER_OF(timer, struct monitor, timer));
	return MIN(deadlines_next(&all->timers), prober_next_ms(all->prober));
}

bool
monitor_can_run(const struct consul_check *check)
{
	return check->definition.kind == SYNOD_CHECK_COMMAND ||
	       check_kind_is_probe(check->definition.kind);
}

void
monitor_start(struct monitor *monitor, struct monitors *all, struct consul_check *check)
{
	if (monitor->all != NULL || !monitor_can_run(check))
		return;
	check_definition_set_defaults(&check->definition);
	if (check->definition.timeout_ms == 0)
		check->definition.timeout_ms = SCRIPT_TIMEOUT_MS;
	*monitor = (struct monitor){
		.all = all, .check = check, .status = SYNOD_STARTING, .output = check_strdup("")};
	all->last_start_ms = MAX(all->last_start_ms + START_GAP_MS, all->loop->now_ms);
	deadlines_set(&all->timers, &monitor->timer, all->last_start_ms);
}

void
monitor_stop(struct monitor *monitor)
{
	if (monitor->all == NULL)
		return;
	probe_cancel(monitor->probe);
	script_cancel(monitor->script);
	deadlines_remove(&monitor->all->timers, &monitor->timer);
	free(monitor->output);
	*monitor = (struct monitor){0};
}

void
monitor_resume(struct monitor *monitor, enum synod_health stored)
{
	if (monitor->valid_ms == 0)
		monitor->status = stored != SYNOD_CRITICAL ? stored : SYNOD_STARTING;
}

bool
monitor_is_current(const struct monitor *monitor)
{
	return monitor->all != NULL && monitor->all->loop->now_ms < monitor->valid_ms;
}

static enum synod_health
next_status(const struct monitor *monitor, enum probe_outcome outcome)
{
	const struct synod_check_definition *definition = &monitor->check->definition;
	bool counts_at_once = monitor->status == SYNOD_STARTING || outcome == PROBE_NOT_RUN;

	if (monitor->failures == 0) {
		if (counts_at_once || monitor->successes >= definition->successes_before_passing)
			return outcome == PROBE_PASSING ? SYNOD_PASSING : SYNOD_WARNING;
	} else if (counts_at_once || monitor->failures >= definition->failures_before_critical) {
		return SYNOD_CRITICAL;
	} else if (monitor->status == SYNOD_PASSING && definition->failures_before_warning > 0 &&
	           monitor->failures >= definition->failures_before_warning) {
		return SYNOD_WARNING;
	}
	return monitor->status;
}

/* A script has limited its own output. */
static void
keep_output(struct monitor *monitor, const char *output)
{
	char *copy =
		strndup(output, monitor->script != NULL ? CHECK_OUTPUT_MAX : output_max(monitor));

	CHECK(copy != NULL);
	monitor->has_new_output |= strcmp(copy, monitor->output) != 0;
	free(monitor->output);
	monitor->output = copy;
}

void
monitor_on_result(void *context, enum probe_outcome outcome, const char *output)
{
	struct monitor *monitor = context;
	const struct synod_check_definition *definition = &monitor->check->definition;
	enum synod_health before = monitor_is_current(monitor) ? monitor->status : SYNOD_STARTING;
	uint64_t now_ms = monitor->all->loop->now_ms;
	bool is_failure = outcome > PROBE_WARNING;

	keep_output(monitor, output);
	monitor->probe = NULL;
	monitor->script = NULL;
	monitor->successes = is_failure ? 0 : monitor->successes + 1;
	monitor->failures = is_failure ? monitor->failures + 1 : 0;
	monitor->status = next_status(monitor, outcome);
	monitor->valid_ms = now_ms + definition->interval_ms + definition->timeout_ms + OVERDUE_MS;
	deadlines_set(&monitor->all->timers, &monitor->timer, now_ms + definition->interval_ms);
	if (monitor->status != before ||
	    (monitor->has_new_output && now_ms >= monitor->changed_ms + OUTPUT_INTERVAL_MS)) {
		monitor->has_new_output = false;
		monitor->changed_ms = now_ms;
		monitor->all->on_change(monitor);
	}
}
