/* Watching for changes among a node's children. */
#include "client/recipes/children.h"

void
children_fini(struct children *children)
{
	synod_watch_close(children->watch);
	children->watch = NULL;
}

void
children_on_listing(struct children *children, uint64_t revision, uint64_t events)
{
	children->listed = revision;
	if (events == children->events)
		children->changed = 0;
}

bool
children_have_changed(const struct children *children)
{
	return children->changed > children->listed;
}

static bool
is_absorbed(const struct children *children, const struct synod_event *event)
{
	return event->kind == SYNOD_EVENT_CHANGES && !event->more &&
	       !children_have_changed(children) && children->absorb(children->context, event);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct children *children = context;

	(void)watch;
	if (is_absorbed(children, event)) {
		children->listed = event->revision;
		return;
	}
	switch (event->kind) {
	case SYNOD_EVENT_MARK: return;
	case SYNOD_EVENT_END: children->error = event->error; break;
	case SYNOD_EVENT_CHANGES: children->changed = event->revision; break;
	/* The ensemble may have been restored, with lower revisions than the listing's. */
	case SYNOD_EVENT_STATE: children->changed = UINT64_MAX; break;
	}
	children->events++;
	children->on_change(children->context);
}

int
children_watch(struct children *children)
{
	const struct synod_watch_options options = {
		.scope = SYNOD_WATCH_CHILDREN,
		.from = children->listed + 1,
		.on_event = on_event,
		.context = children,
	};
	int error = children->error;

	if (error != SYNOD_OK) {
		children->error = SYNOD_OK;
		children_fini(children);
		return error;
	}
	if (children->watch != NULL)
		return SYNOD_OK;
	return synod_watch_open(children->synod, children->path, &options, &children->watch);
}
