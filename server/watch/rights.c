/* What each watch may be told: nothing that its user could not read at this moment. */
#include "server/watch/table.h"

#include <stdlib.h>
#include <string.h>

#include "server/watch/node_acls.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/protocol/path.h"

static bool
note_contender_owner(void *context, const struct state_item *item)
{
	if (item->stat.kind == NODE_CONTENDER)
		*(uint64_t *)context = item->stat.owner;
	return false;
}

/* A client that takes a lock learns of the grant and of a loss by watching its contender. */
int
watch_is_of_contender(struct namespace *namespace, struct slice user,
                      const struct watch_request *request, bool *is_own)
{
	uint64_t owner = 0;
	int fault;

	*is_own = false;
	if (request->scope != WATCH_NODE || (request->flags & WATCH_WITH_DATA) != 0 ||
	    path_is_root(request->path) ||
	    namespace_permits(namespace, user, ACCESS_READ | ACCESS_WATCH, request->path) ||
	    !namespace_permits(namespace, user, ACCESS_LOCK, path_parent(request->path)))
		return SYNOD_OK;
	fault = namespace_each_node(namespace, request->path, WATCH_NODE, note_contender_owner,
	                            &owner);
	*is_own = fault == SYNOD_OK && owner != 0 &&
	          slice_equal(namespace_owner(namespace, owner), user);
	return fault;
}

bool
watch_permits_contender(const struct namespace *namespace, struct slice user,
                        struct slice contender)
{
	return namespace_permits(namespace, user, ACCESS_LOCK, path_parent(contender)) ||
	       namespace_permits(namespace, user, ACCESS_READ | ACCESS_WATCH, contender);
}

static bool
rules_permit(const struct namespace *namespace, const struct watch *watch)
{
	uint64_t session;

	if (watch->is_of_contender &&
	    watch_permits_contender(namespace, slice_of(watch->subscriber->user),
	                            watch_path(watch, &session)))
		return true;
	return watch->scope == WATCH_OWNED ||
	       namespace_permits(namespace, slice_of(watch->subscriber->user),
	                         ACCESS_READ | ACCESS_WATCH, watch_path(watch, &session));
}

bool
watch_is_permitted(const struct namespace *namespace, const struct watch *watch)
{
	return rules_permit(namespace, watch) && watch_acl_permits(namespace, watch);
}

uint64_t
watch_visibility(const struct namespace *namespace, const struct watch *watch)
{
	uint64_t session;

	if (watch->scope != WATCH_CHILDREN && watch->scope != WATCH_SUBTREE)
		return 0;
	return namespace_visibility(namespace, slice_of(watch->subscriber->user),
	                            ACCESS_READ | ACCESS_WATCH, watch_path(watch, &session),
	                            watch->scope == WATCH_CHILDREN ? 1 : PATH_DEPTH_MAX);
}

void
watch_deny(struct watches *watches, const struct namespace *namespace, struct watch *watch)
{
	struct buffer why = BUFFER_EMPTY;
	uint64_t session;

	if (rules_permit(namespace, watch))
		buffer_append(&why, WATCH_ACL_DENIAL, strlen(WATCH_ACL_DENIAL));
	else
		namespace_explain_denial(namespace, slice_of(watch->subscriber->user),
		                         ACCESS_READ | ACCESS_WATCH, watch_path(watch, &session),
		                         &why);
	event_end(watches, watch, SYNOD_DENIED, buffer_slice(&why));
	buffer_fini(&why);
	queue_remove(watches, watch);
	watch_table_remove(&watches->table, watch);
}

/* Whoever owns nodes, or did, is told what becomes of them in any case, but not what others have
 * written there. */
bool
watch_may_know(const struct namespace *namespace, const struct watch *watch,
               const struct change *change)
{
	struct slice user = slice_of(watch->subscriber->user);

	if (watch->is_of_contender)
		return watch_is_permitted(namespace, watch);
	if (watch->scope == WATCH_OWNED)
		return !watch->with_data ||
		       namespace_permits(namespace, user, ACCESS_READ, change->path);
	return namespace_permits(namespace, user, ACCESS_READ | ACCESS_WATCH, change->path);
}

void
watch_miss(struct watch *watch, struct slice path)
{
	struct slice place = path;

	if (path_is_reserved(path)) {
		watch->has_missed_reserved = true;
		return;
	}
	if (watch->missed != NULL) {
		place = (struct slice){watch->missed->path, watch->missed->size};
		while (!path_is_within(path, place))
			place = path_parent(place);
		watch->missed->size = (uint16_t)place.size;
		return;
	}
	watch->missed = check_malloc(sizeof *watch->missed + place.size);
	watch->missed->size = (uint16_t)place.size;
	memcpy(watch->missed->path, place.bytes, place.size);
}

bool
watch_may_make_up(const struct namespace *namespace, const struct watch *watch)
{
	const unsigned rights = ACCESS_READ | ACCESS_WATCH;
	struct slice user = slice_of(watch->subscriber->user);
	uint64_t session;

	if (watch->scope == WATCH_OWNED ||
	    !namespace_permits(namespace, user, rights, watch_path(watch, &session)))
		return false;
	if (watch->has_missed_reserved &&
	    namespace_permits(namespace, user, rights, slice_of(ACCESS_PATH)))
		return true;
	return watch->missed != NULL &&
	       namespace_permits_some(namespace, user, rights,
	                              (struct slice){watch->missed->path, watch->missed->size});
}

void
watch_miss_nothing(struct watch *watch)
{
	free(watch->missed);
	watch->missed = NULL;
	watch->has_missed_reserved = false;
}

uint64_t
watch_told_from(const struct namespace *namespace, const struct watch *watch)
{
	uint64_t session;

	/* After a change of its user's permissions it needs a state, which checks each contender.
	 */
	if (watch->is_of_locks)
		return namespace_told_from(namespace, slice_of(watch->subscriber->user),
		                           slice_of("/"));
	if (watch->scope == WATCH_OWNED)
		return namespace_history_from(namespace);
	return namespace_told_from(namespace, slice_of(watch->subscriber->user),
	                           watch_path(watch, &session));
}
