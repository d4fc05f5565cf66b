/* Decides when the record of a dormant instance is deleted. */
#include "server/health/dormancy.h"

#include "server/health/decision.h"

/* NEWEST has the highest revisions so far, in ascending order. */
static void
keep_newest(uint64_t newest[DORMANCY_SUCCESSORS], uint64_t revision)
{
	for (size_t i = 0; i < DORMANCY_SUCCESSORS && newest[i] < revision; i++) {
		if (i > 0)
			newest[i - 1] = newest[i];
		newest[i] = revision;
	}
}

void
dormancy_evaluate(struct check_table *table, struct tracked_service *service)
{
	uint64_t newest[DORMANCY_SUCCESSORS] = {0};
	struct tracked_instance *instance;

	for (instance = LIST_FIRST(&service->instances); instance != NULL;
	     instance = LIST_NEXT(instance, link))
		if (instance->is_dormant)
			keep_newest(newest, instance->created);
	if (service->superseded_revision == newest[0])
		return;
	service->superseded_revision = newest[0];
	for (instance = LIST_FIRST(&service->instances); instance != NULL;
	     instance = LIST_NEXT(instance, link))
		if (instance->is_dormant && instance->modified < newest[0])
			decision_review_instance(table, instance);
}

/* The wall clock measures the time, so that restarts do not extend it. */
uint64_t
dormancy_left_ms(const struct check_table *table, const struct tracked_check *check)
{
	const struct tracked_instance *instance = check->instance;
	uint64_t end_ms = check->stored.since_ms + check->stored.deregister_after_ms + DORMANCY_MS;
	bool is_crowded = table->definitions.count >= table->checks_max - table->checks_max / 10;

	if (instance->modified < instance->service->superseded_revision ||
	    (is_crowded && check_kind_is_probe(check->stored.kind)))
		return 0;
	return end_ms > table->wall_ms ? end_ms - table->wall_ms : 0;
}
