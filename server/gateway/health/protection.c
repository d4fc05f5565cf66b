/* Detects instances of a service that fall silent together. */
#include "server/gateway/health/protection.h"

#include <sys/param.h>

#include "server/gateway/health/decision.h"
#include "shared/protocol/protocol.h"

#define SLACK_MS      2000  /* for votes and records to be written and to arrive */
#define LOAD_GRACE_MS 60000 /* protection that a restarted member finds lasts this long */

/* ---- instances ---- */

/* Return how long it can take to find INSTANCE silent, including the second member's probe. */
static uint64_t
detection_ms(const struct tracked_instance *instance)
{
	uint64_t shortest_ms = BRAKE_MS;

	for (const struct tracked_check *check = LIST_FIRST(&instance->checks); check != NULL;
	     check = LIST_NEXT(check, link)) {
		const struct synod_check_definition *probe = check->definition;

		if (check->stored.kind == SYNOD_CHECK_TTL)
			shortest_ms = MIN(shortest_ms, check->stored.ttl_ms);
		else if (probe != NULL)
			shortest_ms = MIN(shortest_ms,
			                  probe->failures_before_critical *
			                                  (check->interval_ms + probe->timeout_ms) +
			                          probe->timeout_ms);
	}
	return shortest_ms;
}

/* A failover restarts TTLs and probes, which can double the detection time. */
static uint64_t
window_ms(const struct tracked_instance *instance)
{
	return 2 * detection_ms(instance) + SLACK_MS;
}

/* Return whether a check is critical for another reason than silence, or cannot be run. */
static bool
has_definite_failure(const struct tracked_instance *instance)
{
	for (const struct tracked_check *check = LIST_FIRST(&instance->checks); check != NULL;
	     check = LIST_NEXT(check, link))
		if ((check->stored.status == SYNOD_CRITICAL && !tracked_check_is_silent(check)) ||
		    (check->node == CHECK_NODE_MISSING && check_kind_is_probe(check->stored.kind)))
			return true;
	return false;
}

static bool
is_failing(const struct check_table *table, const struct tracked_instance *instance)
{
	for (const struct tracked_check *check = LIST_FIRST(&instance->checks); check != NULL;
	     check = LIST_NEXT(check, link))
		if ((check->stored.kind == SYNOD_CHECK_TTL && check->node == CHECK_NODE_MISSING) ||
		    check->voter != 0 || (check->output != NULL && check->is_result_failure))
			return true;
	return table->uptime_ms < instance->suspected_until_ms;
}

/* Return whether INSTANCE, which is in use, may have been silent since the latest event began. */
static bool
joins_event(const struct check_table *table, const struct tracked_instance *instance)
{
	uint64_t event_ms = instance->service->event_ms;

	return event_ms != 0 && instance->state_ms <= event_ms &&
	       table->uptime_ms < event_ms + detection_ms(instance);
}

bool
protection_covers(const struct check_table *table, const struct tracked_instance *instance)
{
	if (instance->state == INSTANCE_HELD)
		return table->uptime_ms < protection_end_ms(instance);
	return instance->state <= INSTANCE_SILENT && !instance->is_draining &&
	       (instance->service->expects_event ||
	        (instance->state == INSTANCE_IN_USE && joins_event(table, instance)));
}

uint64_t
protection_end_ms(const struct tracked_instance *instance)
{
	if (instance->state == INSTANCE_OUT || has_definite_failure(instance))
		return 0;
	return instance->state_ms +
	       (instance->state == INSTANCE_HELD ? BRAKE_MS : MIN(BRAKE_MS, window_ms(instance)));
}

static void
load_history(const struct check_table *table, struct tracked_instance *instance)
{
	uint64_t since_ms = 0, age_ms;

	for (const struct tracked_check *check = LIST_FIRST(&instance->checks); check != NULL;
	     check = LIST_NEXT(check, link)) {
		since_ms = MAX(since_ms, check->stored.since_ms);
		if (check->stored.is_protected && instance->state == INSTANCE_SILENT)
			instance->state = INSTANCE_HELD;
	}
	age_ms = table->wall_ms - MIN(table->wall_ms, since_ms);
	instance->state_ms = table->uptime_ms - MIN(age_ms, BRAKE_MS - LOAD_GRACE_MS);
	if (instance->state == INSTANCE_HELD)
		instance->service->event_ms = MAX(instance->service->event_ms, instance->state_ms);
	else if (instance->state == INSTANCE_SILENT && age_ms >= BRAKE_MS)
		instance->state = INSTANCE_OUT;
}

void
protection_on_record(const struct check_table *table, struct tracked_instance *instance,
                     bool is_new)
{
	enum protection_state state = INSTANCE_IN_USE;

	for (const struct tracked_check *check = LIST_FIRST(&instance->checks); check != NULL;
	     check = LIST_NEXT(check, link))
		if (check->stored.status == SYNOD_CRITICAL && state != INSTANCE_OUT)
			state = tracked_check_is_silent(check) ? INSTANCE_SILENT : INSTANCE_OUT;
	if (state == INSTANCE_SILENT && instance->state != INSTANCE_IN_USE)
		return;
	if (state == INSTANCE_SILENT && !is_new && !instance->is_draining &&
	    joins_event(table, instance))
		state = INSTANCE_HELD;
	if (state != instance->state) {
		instance->state = state;
		instance->state_ms = table->uptime_ms;
		instance->suspected_until_ms = 0;
	}
	if (is_new)
		load_history(table, instance);
}

void
protection_suspect(struct check_table *table, struct tracked_check *check)
{
	check->instance->suspected_until_ms = table->uptime_ms + SLACK_MS;
	check_table_touch_service(table, check->instance->service);
}

/* ---- services ---- */

static bool
fell_silent_within(const struct check_table *table, const struct tracked_instance *instance,
                   uint64_t period_ms)
{
	return instance->state == INSTANCE_SILENT && !instance->is_draining &&
	       table->uptime_ms < instance->state_ms + period_ms;
}

/* Instances that have failed earlier count towards the minimum if all others fall silent. */
static bool
is_event(const struct tracked_service *service, size_t silent, size_t size)
{
	if (silent > 1 && silent == size)
		silent = size = service->size;
	return brake_holds(silent, size, service->brake_percent);
}

static void
begin_event(struct check_table *table, struct tracked_service *service, uint64_t period_ms)
{
	service->event_ms = table->uptime_ms;
	service->expects_event = false;
	for (struct tracked_instance *instance = LIST_FIRST(&service->instances); instance != NULL;
	     instance = LIST_NEXT(instance, link)) {
		if (fell_silent_within(table, instance, period_ms))
			instance->state = INSTANCE_HELD;
		else if (instance->state == INSTANCE_HELD &&
		         table->uptime_ms >= instance->state_ms + period_ms)
			instance->state = INSTANCE_OUT;
		else
			continue;
		decision_review_instance(table, instance);
	}
}

void
protection_evaluate(struct check_table *table, struct tracked_service *service)
{
	size_t in_use = 0, failing = 0, silent = 0, size;
	const struct tracked_instance *instance;
	uint64_t period_ms = 0; /* the longest window of the instances that are concerned */

	for (instance = LIST_FIRST(&service->instances); instance != NULL;
	     instance = LIST_NEXT(instance, link)) {
		bool is_in_use = instance->state == INSTANCE_IN_USE && !instance->is_draining;
		bool is_announced = is_in_use && is_failing(table, instance);

		in_use += is_in_use;
		failing += is_announced;
		if (is_announced || fell_silent_within(table, instance, window_ms(instance)))
			period_ms = MAX(period_ms, window_ms(instance));
	}
	for (instance = LIST_FIRST(&service->instances); instance != NULL;
	     instance = LIST_NEXT(instance, link))
		silent += fell_silent_within(table, instance, period_ms);
	if (silent + failing > 1)
		table->describe_service(service);
	size = service->untracked + in_use + silent;
	service->expects_event = is_event(service, silent + failing, size);
	if (is_event(service, silent, size))
		begin_event(table, service, period_ms);
}
