/* The counts of a service, and whether it keeps its silent instances. */
#ifndef CLIENT_RECORD_SERVICE_TALLY_H
#define CLIENT_RECORD_SERVICE_TALLY_H

#include "client/record/instance_status.h"
#include "client/record/record.h"
#include "client/record/usable.h"

/* All zero is empty. */
struct service_tally {
	bool has_all_protocols; /* set it to count the records that native lookups skip as usable */
	struct service_counts counts;
	struct instance_counts states; /* without the withheld records, except for suspects */
	size_t drained;                /* shown as draining, and not only because of the host */
	bool has_kept, has_consul_instance;
};

/* Return true if the ACL of NODE, which was listed with its data and its stat, hides the data. */
static inline bool
record_is_withheld(const struct synod_node *node)
{
	return node->stat.has_data && node->data == NULL;
}

/* Count the child NODE, whose record is DECODED, or return false if it is dormant. */
bool service_tally_add(struct service_tally *tally, const struct synod_node *node,
                       const struct decoded_record *decoded);

/* Return true if silent instances are kept, or will be at the end of their grace period. */
bool service_tally_keeps(const struct service_tally *tally, struct brake_setting brake);

/* Return true if the last instance to leave the service with STAT had failed. */
bool service_is_lost(const struct synod_stat *stat);

/* Return true if that is so, and the service is still empty.  STAT may be NULL. */
bool service_tally_is_lost(const struct service_tally *tally, const struct synod_stat *stat);

/* Return true if a service has no healthy instance, and was not shut down in order.  Silent
 * instances do not count even if lookups return them, because they may all be dead. */
bool service_is_down(struct service_counts counts, bool is_lost);

/* These are not part of the public interface, so they are kept in reserved fields. */
static inline bool
service_summary_has_brake(const struct synod_service_summary *summary)
{
	return summary->reserved[0] != 0;
}

static inline bool
service_summary_keeps(const struct synod_service_summary *summary)
{
	return summary->reserved[1] != 0;
}

static inline bool
service_summary_is_lost(const struct synod_service_summary *summary)
{
	return summary->reserved[7] != 0;
}

/* Return how many of the instances with HEALTH are silent. */
static inline size_t
service_summary_silent(const struct synod_service_summary *summary, unsigned health)
{
	return (size_t)summary->reserved[2 + health];
}

/* Fill in all of SUMMARY but the name.  STAT is that of the service's node, or NULL. */
void service_tally_summarize(const struct service_tally *tally, const struct synod_stat *stat,
                             struct synod_service_summary *summary);

#endif
