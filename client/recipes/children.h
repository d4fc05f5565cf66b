/* Tracks whether the latest listing of a node's children is still current.  All functions run in
 * the callbacks of the handle. */
#ifndef CLIENT_RECIPES_CHILDREN_H
#define CLIENT_RECIPES_CHILDREN_H

#include "client/synod.h"

struct children {
	struct synod *synod;
	const char *path;
	void (*on_change)(void *context); /* call children_watch() again; may free the structure */
	/* Applies EVENT to the caller's view of the latest listing, and returns true if
	 * that spares a new one.  on_change is then not called. */
	bool (*absorb)(void *context, const struct synod_event *event);
	void *context;
	struct synod_watch *watch;
	uint64_t events;  /* how many the watch has delivered */
	uint64_t changed; /* the revision of the last one */
	uint64_t listed;  /* the revision of the latest listing */
	int error;        /* with which the watch has ended */
};

void children_fini(struct children *children);

/* Record a listing at REVISION.  EVENTS is children->events from when it was requested. */
void children_on_listing(struct children *children, uint64_t revision, uint64_t events);

bool children_have_changed(const struct children *children);

/* Have on_change called after a change that the latest listing lacks.  Returns SYNOD_OK, or the
 * error with which the watch failed; the next call then opens a new one. */
int children_watch(struct children *children);

#endif
