/*
 * Decides which instances a lookup returns, for resolvers and for every gateway.
 *
 * An interface counts all instances of the service with service_counts_add(), passes the counts to
 * service_uses_kept(), and asks query_returns() about each instance.  Filters and permissions thus
 * only narrow the result for the whole service.  The Go module has its own copy of the rule;
 * tests/system/discovery/lookup_cases.json tests both.
 */
#ifndef CLIENT_RECORD_USABLE_H
#define CLIENT_RECORD_USABLE_H

#include "client/discovery.h"

#define ANY_HEALTH ((1u << (SYNOD_DRAINING + 1)) - 1) /* in a filter */

/* From best to worst. */
enum liveness {
	LIVENESS_HEALTHY, /* passing or warning */
	LIVENESS_KEPT,    /* it was healthy when it fell silent */
	LIVENESS_FAILED,  /* any other state, silent or not */
};

struct brake_setting {
	unsigned percent;
	bool is_explicit;
};

struct service_counts {
	size_t instances, suspects;
	size_t healthy, kept;
	size_t protected; /* kept instances that are not suspect */
};

struct instance_query {
	const struct synod_filter *filter; /* NULL: any instance in any state */
	bool ignores_case;                 /* of tags, as DNS and Consul's API require */
	bool uses_kept;
};

/* Return true if lookups use INSTANCE only together with the kept ones: it is a suspect or has a
 * protected check.  Resolvers ask this for every instance, so it derives no whole status. */
bool instance_is_fallback(const struct synod_instance *instance);

enum liveness instance_liveness(const struct synod_instance *instance);

/* STAT is that of the service's node, or NULL if there is none. */
struct brake_setting brake_setting_of(const struct synod_stat *stat);

/* Count a child of the service, or subtract it if STEP is SIZE_MAX instead of 1.  A malformed
 * record counts as failed, and a dormant one not at all. */
void service_counts_add(struct service_counts *counts, enum liveness liveness, bool is_suspect,
                        size_t step);

/* Return true if lookups return the kept instances of a service, besides the healthy ones. */
bool service_uses_kept(struct service_counts counts, struct brake_setting brake);

/* Return true if INSTANCE satisfies the filter of QUERY, whether it is silent or not. */
bool query_matches(const struct instance_query *query, const struct synod_instance *instance);

/* Return true if QUERY returns INSTANCE.  LIVENESS is the one with which it was counted. */
bool query_returns(const struct instance_query *query, const struct synod_instance *instance,
                   enum liveness liveness);

#endif
