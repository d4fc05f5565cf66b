/* Derives the lookup status of an instance.  See lookup_status.h. */
#include "client/record/lookup_status.h"

#include "client/record/instance_status.h"
#include "client/record/service_tally.h"

/* If several reasons apply, return the one that the shown health gives. */
static enum lookup_status
reason_for_omission(const struct lookup_record *record)
{
	struct instance_status status = instance_status_of(record->instance);

	if (status_is_silent(status) || record->liveness == LIVENESS_KEPT)
		return LOOKUP_SILENT;
	if (status.is_drained)
		return LOOKUP_DRAINING;
	if (status.host_drain != nullptr || record->has_drained_node)
		return LOOKUP_HOST_DRAINED;
	return status.stored == SYNOD_STARTING ? LOOKUP_STARTING : LOOKUP_CRITICAL;
}

enum lookup_status
lookup_status_of(const struct lookup_record *record, bool uses_kept)
{
	static const struct synod_filter usable;
	bool has_valid_name = record_name_is_valid(record->service);
	bool is_resolvable = record->is_valid && has_valid_name;
	const struct instance_query query = {.filter = &usable,
	                                     .uses_kept = uses_kept && is_resolvable};

	if (!record->is_well_formed || !(has_valid_name || record->is_consul))
		return LOOKUP_MALFORMED;
	if (!query_returns(&query, record->instance, record->liveness))
		return reason_for_omission(record);
	if (!is_resolvable)
		return LOOKUP_UNRESOLVABLE;
	return record->liveness == LIVENESS_KEPT ? LOOKUP_RETURNED_SILENT : LOOKUP_RETURNED;
}

enum lookup_status
lookup_status_of_node(const char *service, const struct synod_node *node,
                      const struct decoded_record *decoded, bool uses_kept)
{
	const struct lookup_record record = {
		.service = service,
		.instance = &decoded->record->instance,
		.is_valid = decoded->is_valid,
		.is_well_formed = decoded->is_well_formed,
		.is_consul = decoded->consul.object != nullptr,
		.liveness = instance_liveness(&decoded->record->instance),
	};

	return record_is_withheld(node) ? LOOKUP_HIDDEN : lookup_status_of(&record, uses_kept);
}

const char *
lookup_status_name(enum lookup_status status)
{
	static const char *const names[LOOKUP_STATUSES] = {
		[LOOKUP_RETURNED] = "returned",
		[LOOKUP_RETURNED_SILENT] = "returned_silent",
		[LOOKUP_STARTING] = "starting",
		[LOOKUP_CRITICAL] = "critical",
		[LOOKUP_SILENT] = "silent",
		[LOOKUP_DRAINING] = "draining",
		[LOOKUP_HOST_DRAINED] = "host_drained",
		[LOOKUP_UNRESOLVABLE] = "unresolvable",
		[LOOKUP_MALFORMED] = "malformed",
		[LOOKUP_HIDDEN] = "hidden",
	};

	return names[status];
}
