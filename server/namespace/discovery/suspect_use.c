/* Applies the rule of client/record/usable.h to the stored records of a service.  Only reads use
 * the result, so it depends on no feature level. */
#include "server/namespace/counts.h"
#include "server/namespace/discovery/brake.h"
#include "server/namespace/discovery/outage.h"
#include "server/namespace/discovery/record_scan.h"
#include "shared/base/error.h"

struct census {
	size_t service_size;    /* of its path */
	uint64_t brake_percent; /* 0 unless the brake is explicit */
	uint64_t instances, suspects;
	bool has_healthy, has_protected;
};

static bool
count_instance(void *context, const struct state_item *item)
{
	struct census *census = context;
	const struct node_stat *stat = &item->stat;

	if (item->path.size == census->service_size) {
		if (stat->kind == NODE_SERVICE &&
		    brake_is_explicit(stat->brake_percent, stat->brake_mark & BRAKE_MARK_EXPLICIT))
			census->brake_percent = stat->brake_percent;
		return true;
	}
	if (record_scan_is_dormant(item->data))
		return true;
	census->instances++;
	if (stat->kind == NODE_SUSPECT)
		census->suspects++;
	else if (outage_is_healthy(item->path, stat, item->data))
		census->has_healthy = true;
	else if (record_scan_is_usable(item->data) && record_scan_is_protected(item->data))
		census->has_protected = true;
	return (!census->has_healthy || census->brake_percent != 0) != 0;
}

int
namespace_suspect_use(struct namespace *namespace, struct slice path, enum suspect_use *use)
{
	struct census census = {.service_size = path.size};

	*use = SUSPECTS_NONE;
	if (counts_suspects(namespace, path) == 0)
		return SYNOD_OK;

	int fault = namespace_each_node(namespace, path, WATCH_CHILDREN, count_instance, &census);

	*use = SUSPECTS_OMITTED;
	if (!census.has_healthy ||
	    (census.brake_percent != 0 &&
	     (census.has_protected ||
	      brake_holds(census.suspects, census.instances, census.brake_percent))))
		*use = SUSPECTS_RETURNED;
	return fault;
}
