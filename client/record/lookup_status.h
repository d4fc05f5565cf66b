/*
 * Says whether lookups return an instance, and why not.  Commands, the REST API and the console
 * show this as "lookup".
 *
 * It describes a native lookup without filters, and is derived with the rule in usable.h.
 */
#ifndef CLIENT_RECORD_LOOKUP_STATUS_H
#define CLIENT_RECORD_LOOKUP_STATUS_H

#include "client/record/record.h"
#include "client/record/usable.h"

enum lookup_status {
	LOOKUP_RETURNED,
	LOOKUP_RETURNED_SILENT,
	LOOKUP_STARTING,
	LOOKUP_CRITICAL,
	LOOKUP_SILENT,
	LOOKUP_DRAINING,
	LOOKUP_HOST_DRAINED,
	LOOKUP_UNRESOLVABLE, /* it is healthy, but only other protocols can return it */
	LOOKUP_MALFORMED,
	LOOKUP_HIDDEN, /* by its ACL */
	LOOKUP_STATUSES,
};

struct lookup_counts {
	size_t by_status[LOOKUP_STATUSES];
};

/* A record that is not dormant.  The flags are those of struct decoded_record. */
struct lookup_record {
	const char *service;
	const struct synod_instance *instance;
	bool is_valid, is_well_formed, is_consul;
	/* A member knows the state of a Consul node before the leader has copied it into records.
	 */
	enum liveness liveness;
	bool has_drained_node;
};

/* USES_KEPT is service_uses_kept() for the records that resolvers accept. */
enum lookup_status lookup_status_of(const struct lookup_record *record, bool uses_kept);

/* The same for the child NODE of SERVICE, whose record is DECODED. */
enum lookup_status lookup_status_of_node(const char *service, const struct synod_node *node,
                                         const struct decoded_record *decoded, bool uses_kept);

const char *lookup_status_name(enum lookup_status status);

static inline size_t
lookup_counts_returned(const struct lookup_counts *counts)
{
	return counts->by_status[LOOKUP_RETURNED] + counts->by_status[LOOKUP_RETURNED_SILENT];
}

#endif
