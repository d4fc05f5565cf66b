/* Detects mass failures of a service's checks. */
#include "server/gateway/health/protection.h"

#include "server/gateway/health/decision.h"
#include "shared/protocol/protocol.h"

#define WINDOW_SLACK_MS  2000
#define SUSPICION_MS     2000  /* covers the delay between a vote's removal and the record */
#define LOAD_GRACE_MS    60000 /* protection that a restarted member finds lasts this long */
#define INSTANCES_PER_MS 500   /* limits how often a large service is evaluated */

static uint64_t
window_ms(const struct tracked_check *check)
{
	uint64_t period_ms =
		check->stored.kind == SYNOD_CHECK_TTL ? check->stored.ttl_ms : check->interval_ms;

	return period_ms + (period_ms > WINDOW_SLACK_MS ? period_ms : WINDOW_SLACK_MS);
}

static bool
is_protectable(const struct tracked_check *check)
{
	return check->is_protectable &&
	       (check->node != CHECK_NODE_MISSING || !check_kind_is_probe(check->stored.kind));
}

uint64_t
protection_end_ms(const struct tracked_check *check)
{
	if (!is_protectable(check))
		return 0;
	return check->failed_ms + (check->is_mass_failure ? BRAKE_MS : window_ms(check));
}

/* ---- the history of a check ---- */

void
protection_on_load(const struct check_table *table, struct tracked_check *check)
{
	uint64_t since_ms = check->stored.since_ms;
	uint64_t age_ms = table->wall_ms > since_ms ? table->wall_ms - since_ms : 0;

	if (age_ms > BRAKE_MS - LOAD_GRACE_MS)
		age_ms = BRAKE_MS - LOAD_GRACE_MS;
	check->failed_ms = table->uptime_ms - age_ms;
	check->critical_ms = table->uptime_ms;
	check->is_protectable = check->is_mass_failure = check->stored.is_protected;
}

void
protection_on_change(const struct check_table *table, struct tracked_check *check,
                     const struct synod_check_result *before)
{
	const struct synod_check_result *after = &check->stored;
	bool is_observed =
		after->source == SYNOD_SOURCE_PROBE || after->source == SYNOD_SOURCE_EXPIRY;

	/* A different time means that the table has missed a recovery. */
	if (before->status != after->status ||
	    (before->since_ms != after->since_ms && before->source != SYNOD_SOURCE_INITIAL)) {
		check->failed_ms = check->critical_ms = table->uptime_ms;
		check->suspected_until_ms = 0;
		check->is_protectable = after->status == SYNOD_CRITICAL && is_observed &&
		                        (before->status != SYNOD_CRITICAL || after->is_protected);
		check->is_mass_failure = false;
	} else if (before->is_protected != after->is_protected || !is_observed) {
		check->is_protectable = check->is_mass_failure = after->is_protected;
		if (before->is_protected)
			check->critical_ms = table->uptime_ms;
	}
}

void
protection_suspect(struct check_table *table, struct tracked_check *check)
{
	check->suspected_until_ms = table->uptime_ms + SUSPICION_MS;
	protection_invalidate(table, check->instance->service);
}

/* ---- services ---- */

enum instance_class {
	INSTANCE_USABLE,
	INSTANCE_FAILING, /* a failure is announced, but not written */
	INSTANCE_FAILED,  /* recently */
	INSTANCE_HELD,    /* it belongs to a mass failure */
	INSTANCE_OUT,     /* draining, starting, reported as critical, or failed long ago */
};

static bool
is_failing(const struct check_table *table, const struct tracked_check *check)
{
	if (check->stored.kind == SYNOD_CHECK_TTL)
		return check->node == CHECK_NODE_MISSING;
	return check->voter != 0 || table->uptime_ms < check->suspected_until_ms ||
	       (check->output != NULL && check->is_result_failure);
}

/* The classes are ordered so that an instance has the highest class of its checks. */
static enum instance_class
classify(const struct check_table *table, const struct tracked_instance *instance)
{
	enum instance_class highest = instance->is_draining ? INSTANCE_OUT : INSTANCE_USABLE;

	for (const struct tracked_check *check = LIST_FIRST(&instance->checks); check != NULL;
	     check = LIST_NEXT(check, link)) {
		enum instance_class class = INSTANCE_OUT;

		if (check->stored.status != SYNOD_CRITICAL)
			class = is_failing(table, check) ? INSTANCE_FAILING : INSTANCE_USABLE;
		else if (table->uptime_ms < protection_end_ms(check))
			class = check->is_mass_failure ? INSTANCE_HELD : INSTANCE_FAILED;
		if (class > highest)
			highest = class;
	}
	return highest;
}

static void
hold(struct check_table *table, struct tracked_instance *instance)
{
	for (struct tracked_check *check = LIST_FIRST(&instance->checks); check != NULL;
	     check = LIST_NEXT(check, link)) {
		if (check->stored.status != SYNOD_CRITICAL || check->is_mass_failure)
			continue;
		check->is_mass_failure = true;
		decision_review(table, check);
	}
}

static void
evaluate(struct check_table *table, struct tracked_service *service)
{
	size_t counts[INSTANCE_OUT + 1] = {0}, failed, size;
	struct tracked_instance *instance;
	bool is_mass_failure;

	table->describe_service(service);
	LIST_FOREACH(instance, &service->instances, link)
	counts[classify(table, instance)]++;
	failed = counts[INSTANCE_FAILED] + counts[INSTANCE_HELD];
	size = service->size > counts[INSTANCE_OUT] ? service->size - counts[INSTANCE_OUT] : 0;
	service->protects_failures =
		brake_holds(failed + counts[INSTANCE_FAILING], size, service->brake_percent);
	is_mass_failure = brake_holds(failed, size, service->brake_percent);
	service->evaluated_ms = table->now_ms;
	if (failed == 0)
		return;
	LIST_FOREACH(instance, &service->instances, link)
	{
		enum instance_class class = classify(table, instance);

		if (class == INSTANCE_HELD || (class == INSTANCE_FAILED && is_mass_failure))
			hold(table, instance);
	}
}

void
protection_invalidate(struct check_table *table, struct tracked_service *service)
{
	if (service->evaluation.position == 0)
		deadlines_set(&table->evaluations, &service->evaluation,
		              service->evaluated_ms + service->size / INSTANCES_PER_MS);
}

void
protection_evaluate(struct check_table *table)
{
	struct deadline *timer;

	while ((timer = deadlines_take(&table->evaluations, table->now_ms)) != NULL)
		evaluate(table, CONTAINER_OF(timer, struct tracked_service, evaluation));
}

bool
protection_covers(const struct check_table *table, const struct tracked_check *check)
{
	enum instance_class class = classify(table, check->instance);

	return check->stored.status != SYNOD_CRITICAL && class != INSTANCE_OUT &&
	       (class == INSTANCE_HELD || check->instance->service->protects_failures);
}
