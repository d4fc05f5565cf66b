/* Classifies the children of a service, and counts them. */
#include "client/record/service_tally.h"

#include <stdio.h>

#include "client/record/check_result.h"
#include "shared/protocol/protocol.h"

static const enum instance_state health_states[] = {
	[SYNOD_PASSING] = INSTANCE_PASSING,   [SYNOD_WARNING] = INSTANCE_WARNING,
	[SYNOD_STARTING] = INSTANCE_STARTING, [SYNOD_CRITICAL] = INSTANCE_CRITICAL,
	[SYNOD_DRAINING] = INSTANCE_DRAINING,
};

enum instance_state
instance_classify(const struct synod_instance *instance)
{
	if (instance == NULL)
		return INSTANCE_MALFORMED;
	return instance->is_suspect ? INSTANCE_SUSPECT
	                            : health_states[instance_true_health(instance)];
}

const char *
instance_state_name(enum instance_state state)
{
	static const char *const names[INSTANCE_STATES] = {
		[INSTANCE_CRITICAL] = "critical", [INSTANCE_MALFORMED] = "malformed",
		[INSTANCE_SUSPECT] = "suspect",   [INSTANCE_WARNING] = "warning",
		[INSTANCE_STARTING] = "starting", [INSTANCE_DRAINING] = "draining",
		[INSTANCE_PASSING] = "passing",
	};

	return names[state];
}

bool
service_child_read(const struct synod_node *node, struct service_child *child)
{
	const struct synod_stat *stat = &node->stat;
	struct record *parsed = NULL;
	int error;

	*child = (struct service_child){.node = node,
	                                .is_withheld = stat->has_data && node->data == NULL};
	error = record_read(node->path, node->data, node->size, &parsed, child->why);
	if (child->is_withheld)
		snprintf(child->why, sizeof child->why, "its ACL does not permit reading");
	if (error != SYNOD_OK)
		return error != SYNOD_NO_MEMORY;
	child->record = record_with(parsed, stat->kind == SYNOD_SUSPECT, stat->owner, stat->created,
	                            stat->modified);
	record_release(parsed);
	return child->record != NULL;
}

bool
service_tally_add(struct service_tally *tally, const struct service_child *child)
{
	const struct synod_instance *instance =
		child->record != NULL ? &child->record->instance : NULL;
	bool is_suspect = child->node->stat.kind == SYNOD_SUSPECT;

	if (instance != NULL && instance_is_dormant(instance))
		return false;
	service_counts_add(&tally->counts,
	                   instance != NULL ? instance_liveness(instance) : LIVENESS_FAILED,
	                   is_suspect, 1);
	if (is_suspect)
		tally->states[INSTANCE_SUSPECT]++;
	else if (!child->is_withheld)
		tally->states[instance_classify(instance)]++;
	return true;
}

void
service_tally_summarize(const struct service_tally *tally, const struct synod_stat *stat,
                        struct synod_service_summary *summary)
{
	summary->instances = tally->counts.instances;
	for (size_t health = 0; health <= SYNOD_DRAINING; health++)
		summary->health[health] = tally->states[health_states[health]];
	summary->suspects = tally->states[INSTANCE_SUSPECT];
	summary->malformed = tally->states[INSTANCE_MALFORMED];
	summary->brake_percent = brake_setting_of(stat).percent;
	summary->brake_holds = brake_holds(tally->counts.suspects, tally->counts.instances,
	                                   summary->brake_percent);
}
