/* The instances that `synod resolve --watch` has shown.  An update costs only what has changed. */
#ifndef CLIENT_CLI_INSTANCE_VIEW_H
#define CLIENT_CLI_INSTANCE_VIEW_H

#include "client/discovery.h"
#include "shared/base/hash_map.h"

/* Zero the rest to initialize. */
struct instance_view {
	struct synod_resolver *resolver; /* which must have no other view */
	const struct synod_filter *filter;
	unsigned healths; /* see status_matches() */
	struct hash_map shown;
	uint64_t updates;
};

/* Call TELL as instances_compare() does, for the differences since the last update. */
void instance_view_update(struct instance_view *view,
                          void (*tell)(void *context, const char *kind,
                                       const struct synod_instance *instance),
                          void *context);

void instance_view_fini(struct instance_view *view);

#endif
