/* Counts the children of a service. */
#include "client/record/service_tally.h"

#include "shared/protocol/lost_service.h"
#include "shared/protocol/outage.h"
#include "shared/protocol/protocol.h"

bool
service_tally_add(struct service_tally *tally, const struct synod_node *node,
                  const struct decoded_record *decoded)
{
	bool is_suspect = node->stat.kind == SYNOD_SUSPECT;
	bool is_instance = decoded->is_well_formed;
	bool is_resolvable = decoded->is_valid || (tally->has_all_protocols &&
	                                           (is_instance || decoded->consul.object != NULL));
	const struct synod_instance unread = {.health = SYNOD_CRITICAL, .is_suspect = is_suspect};
	const struct synod_instance *instance = is_instance ? &decoded->record->instance : &unread;
	struct instance_status status = instance_status_of(instance);

	if (status.is_dormant)
		return false;
	status.is_malformed = !is_instance && !is_suspect;
	service_counts_add(&tally->counts,
	                   is_resolvable ? instance_liveness(&decoded->record->instance)
	                                 : LIVENESS_FAILED,
	                   is_suspect, 1);
	if (is_suspect || !record_is_withheld(node))
		instance_counts_add(&tally->states, status);
	tally->drained += status.is_drained && !status_is_silent(status);
	tally->has_kept |= is_suspect ? node->stat.ttl_ms == BRAKE_MS : status.is_kept;
	tally->has_consul_instance |= is_instance && nonempty_or(decoded->consul.id, NULL) != NULL;
	return true;
}

bool
service_tally_keeps(const struct service_tally *tally, struct brake_setting brake)
{
	const struct service_counts *counts = &tally->counts;

	if (tally->has_kept)
		return true;
	if (brake.is_explicit)
		return counts->kept > 0 &&
		       brake_holds(counts->suspects, counts->instances, brake.percent);
	return counts->suspects > 0 &&
	       outage_holds((struct outage_census){counts->healthy, counts->kept});
}

bool
service_is_lost(const struct synod_stat *stat)
{
	return stat->token == SERVICE_LOST && stat->kind != SYNOD_CONTENDER;
}

bool
service_tally_is_lost(const struct service_tally *tally, const struct synod_stat *stat)
{
	return tally->counts.instances == 0 && stat != nullptr && service_is_lost(stat);
}

bool
service_is_down(struct service_counts counts, bool is_lost)
{
	return counts.instances > 0 ? counts.healthy == 0 : is_lost;
}

void
service_tally_summarize(const struct service_tally *tally, const struct synod_stat *stat,
                        struct synod_service_summary *summary)
{
	summary->instances = tally->counts.instances;
	for (unsigned health = 0; health <= SYNOD_DRAINING; health++) {
		summary->health[health] = tally->states.all[instance_state_for(health)];
		summary->reserved[2 + health] = tally->states.silent[instance_state_for(health)];
	}
	summary->suspects = tally->states.all[INSTANCE_SUSPECT];
	summary->malformed = tally->states.all[INSTANCE_MALFORMED];
	summary->brake_percent = brake_setting_of(stat).percent;
	summary->brake_holds = brake_holds(tally->counts.suspects, tally->counts.instances,
	                                   summary->brake_percent);
	summary->reserved[0] = brake_setting_of(stat).is_explicit;
	summary->reserved[1] = service_tally_keeps(tally, brake_setting_of(stat));
	summary->reserved[7] = service_tally_is_lost(tally, stat);
}
