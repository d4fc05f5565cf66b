/* Node ACLs for numbered watches. */
#include "server/watch/node_acls.h"

static struct requester
caller_of(const struct watch *watch)
{
	return (struct requester){.user = slice_of(watch->subscriber->user),
	                          .identities = identities_current(watch->subscriber->identities)};
}

static struct slice
top_of(const struct watch *watch)
{
	uint64_t session;

	return watch_path(watch, &session);
}

/* A session knows the paths of its own nodes, whatever their parents hide. */
static bool
is_of_owner(const struct watch *watch)
{
	return watch->scope == WATCH_OWNED || watch->is_of_contender;
}

static enum acl_view
view_since(const struct namespace *namespace, struct watch *watch, struct slice path,
           uint64_t since)
{
	struct requester caller;
	enum acl_view view;

	if (!namespace_acl_hides(namespace))
		return ACL_VIEW_ALL;
	caller = caller_of(watch);
	view = namespace_acl_view(namespace, &caller, is_of_owner(watch) ? path : top_of(watch),
	                          path, since);
	if (view == ACL_VIEW_NOTHING || (view == ACL_VIEW_STAT && watch->with_data))
		watch->was_withheld = true;
	return view;
}

enum acl_view
watch_acl_view(const struct namespace *namespace, struct watch *watch, struct slice path)
{
	return view_since(namespace, watch, path, ACL_PRESENT);
}

/* Return true unless CHANGE, a SET_ACL, has certainly left the same things visible to WATCH. */
static bool
may_change_view(const struct namespace *namespace, const struct watch *watch,
                const struct change *change, enum acl_view view)
{
	struct requester caller = caller_of(watch);

	if (!watch->with_data && watch->scope != WATCH_SUBTREE &&
	    !slice_equal(change->path, top_of(watch)))
		return false;
	return view != ACL_VIEW_ALL ||
	       !namespace_acl_may_read(namespace, &caller, change->path, change->revision - 1);
}

enum watch_verdict
watch_acl_verdict(const struct namespace *namespace, struct watch *watch,
                  const struct change *change)
{
	enum acl_view view = view_since(namespace, watch, change->path, change->revision);

	if (view == ACL_VIEW_NOTHING)
		return VERDICT_SKIP;
	if (change->kind == CHANGE_ACL) {
		if (!is_of_owner(watch) && may_change_view(namespace, watch, change, view))
			return VERDICT_SEND_STATE;
		if (!watch->with_acl_changes)
			return VERDICT_SKIP;
	}
	if (view == ACL_VIEW_ALL)
		return VERDICT_SEND;
	/* Before the state is sent, the watch ends if its node is still unreadable. */
	if (!is_of_owner(watch) && slice_equal(change->path, top_of(watch)))
		return VERDICT_SEND_STATE;
	return VERDICT_WITHOUT_DATA;
}

bool
watch_acl_permits(const struct namespace *namespace, const struct watch *watch)
{
	struct requester caller = caller_of(watch);

	return is_of_owner(watch) ||
	       namespace_acl_may_read(namespace, &caller, top_of(watch), ACL_PRESENT);
}

bool
watch_acl_note_bypass(const struct namespace *namespace, struct watch *watch)
{
	struct requester caller = caller_of(watch);
	bool bypassed = watch->bypasses_acls;

	watch->bypasses_acls = namespace_acl_is_bypassed(namespace, &caller);
	return watch->bypasses_acls != bypassed && !is_of_owner(watch) &&
	       namespace_acl_hides(namespace);
}

void
subscriber_check_identities(struct watches *watches, struct subscriber *subscriber)
{
	size_t size = identities_current(subscriber->identities).size;

	if (size == subscriber->identities_size)
		return;
	subscriber->identities_size = size;
	for (struct watch *watch = subscriber->watches; watch != NULL; watch = watch->next_of)
		if (watch->was_withheld && !is_of_owner(watch))
			queue_for_state(watches, watch);
}
