/* Classifies the children of a service, and counts them. */
#include "client/record/service_tally.h"

#include <stdio.h>

#include "client/record/check_result.h"
#include "shared/protocol/outage.h"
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

bool
instance_shows_silent(const struct synod_instance *instance)
{
	/* A drained instance is expected to stop responding. */
	return instance->is_suspect || (instance_has_silent_check(instance) &&
	                                instance_true_health(instance) != SYNOD_DRAINING);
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
	struct decoded_record decoded;
	bool has_memory = record_decode_node(node->path, node, &decoded);

	*child = (struct service_child){.node = node,
	                                .is_resolvable = decoded.is_valid,
	                                .is_withheld = stat->has_data && node->data == NULL};
	snprintf(child->why, sizeof child->why, "%s",
	         child->is_withheld ? "its ACL does not permit reading" : decoded.why);
	if (has_memory && decoded.is_well_formed) {
		snprintf(child->consul_id, sizeof child->consul_id, "%s",
		         nonempty_or(decoded.consul.id, ""));
		child->record = decoded.record;
		record_retain(child->record);
	}
	decoded_record_fini(&decoded);
	return has_memory;
}

bool
service_tally_add(struct service_tally *tally, const struct service_child *child)
{
	const struct synod_instance *instance =
		child->record != NULL ? &child->record->instance : NULL;
	bool is_suspect = child->node->stat.kind == SYNOD_SUSPECT;
	bool is_silent = instance != NULL ? instance_shows_silent(instance) : is_suspect;
	enum instance_state state = is_suspect ? INSTANCE_SUSPECT : instance_classify(instance);

	if (instance != NULL && instance_is_dormant(instance))
		return false;
	service_counts_add(&tally->counts,
	                   instance != NULL && child->is_resolvable ? instance_liveness(instance)
	                                                            : LIVENESS_FAILED,
	                   is_suspect, 1);
	tally->states[state] += is_suspect || !child->is_withheld;
	tally->silent_states[state] += is_silent;
	tally->silent += is_silent;
	tally->protected += !is_suspect && instance != NULL && instance_is_silent(instance);
	tally->has_kept_suspect |= is_suspect && child->node->stat.ttl_ms == BRAKE_MS;
	tally->has_consul_instance |= child->consul_id[0] != '\0';
	return true;
}

bool
service_tally_keeps(const struct service_tally *tally, struct brake_setting brake)
{
	const struct service_counts *counts = &tally->counts;

	if (tally->has_kept_suspect || tally->protected > 0)
		return true;
	if (brake.is_explicit)
		return brake_holds(counts->suspects, counts->instances, brake.percent);
	return counts->suspects > 0 &&
	       outage_holds((struct outage_census){counts->healthy, counts->kept});
}

void
service_tally_summarize(const struct service_tally *tally, const struct synod_stat *stat,
                        struct synod_service_summary *summary)
{
	summary->instances = tally->counts.instances;
	for (size_t health = 0; health <= SYNOD_DRAINING; health++) {
		summary->health[health] = tally->states[health_states[health]];
		summary->reserved[2 + health] = tally->silent_states[health_states[health]];
	}
	summary->suspects = tally->states[INSTANCE_SUSPECT];
	summary->malformed = tally->states[INSTANCE_MALFORMED];
	summary->brake_percent = brake_setting_of(stat).percent;
	summary->brake_holds = brake_holds(tally->counts.suspects, tally->counts.instances,
	                                   summary->brake_percent);
	summary->reserved[0] = brake_setting_of(stat).is_explicit;
	summary->reserved[1] = service_tally_keeps(tally, brake_setting_of(stat));
}
