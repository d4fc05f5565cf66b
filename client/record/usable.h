/*
 * Decides which instances a lookup returns, for resolvers and for every gateway.
 *
 * The decision is made for the whole service.  Filters and permissions only narrow its result.
 */
#ifndef CLIENT_RECORD_USABLE_H
#define CLIENT_RECORD_USABLE_H

#include "client/discovery.h"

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
	size_t healthy;
	size_t protected; /* kept instances that are not suspect */
};

/* Return true if INSTANCE is a suspect or has a protected check. */
bool instance_is_silent(const struct synod_instance *instance);

enum liveness instance_liveness(const struct synod_instance *instance);

/* STAT is that of the service's node, or NULL if there is none. */
struct brake_setting brake_setting_of(const struct synod_stat *stat);

/* Return true if lookups return the kept instances of a service, besides the healthy ones. */
bool service_uses_kept(struct service_counts counts, struct brake_setting brake);

static inline bool
liveness_is_usable(enum liveness liveness, bool uses_kept)
{
	return liveness == LIVENESS_HEALTHY || (liveness == LIVENESS_KEPT && uses_kept);
}

#endif
