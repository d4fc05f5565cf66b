/* Turns the changes of a revision into notifications of path watches. */
#include "server/namespace/acl/view.h"
#include "server/watch/path_table.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

/* Up to this many watches, it is cheaper to ask of each whether a tombstone concerns it than to
 * read the rows below the tombstone. */
#define CONCERN_CHECKS_MAX 20000

/* One notification on its way to all connections. */
struct delivery {
	struct path_watches *watches;
	struct namespace *namespace;
	const struct change *change;
	uint8_t type;
	struct slice path; /* the change's, or its parent for CHILDREN_CHANGED */
	struct path_watcher *fired;
};

/* ---- one notification ---- */

/* A child that the rules hide is not in the watcher's listing, so that listing has not changed. */
static bool
is_hidden_child(const struct delivery *delivery, const struct path_watcher *watcher)
{
	return delivery->type == NOTIFY_CHILDREN_CHANGED &&
	       !namespace_permits(delivery->namespace, slice_of(watcher->user), ACCESS_READ,
	                          delivery->change->path);
}

static void
fire(struct delivery *delivery, struct path_watch *watch)
{
	struct path_watcher *watcher = watch->watcher;

	if (watcher->is_closed || is_hidden_child(delivery, watcher))
		return;
	if (watcher->fired == 0) {
		watcher->next_fired = delivery->fired;
		delivery->fired = watcher;
	}
	watcher->fired |= watch->kinds;
	if ((watch->kinds & PATH_WATCH_ONE_SHOT) != 0)
		path_table_remove(delivery->watches, watch);
}

static void
fire_exact(struct delivery *delivery, enum watch_mode mode)
{
	struct watched_path *path = path_table_path(delivery->watches, delivery->path);
	struct path_watch *watch = path != NULL ? LIST_FIRST(&path->watches[mode]) : NULL;

	while (watch != NULL) {
		struct path_watch *next = LIST_NEXT(watch, of_path);

		fire(delivery, watch);
		watch = next;
	}
}

/* Return the nearest path at or above AT that has recursive watches, or NULL. */
static struct watched_path *
nearest_recursive(const struct path_watches *watches, struct slice at)
{
	while (watches->recursive_count > 0) {
		struct watched_path *path = path_table_path(watches, at);

		if (path != NULL && !LIST_EMPTY(&path->watches[MODE_RECURSIVE]))
			return path;
		if (path_is_root(at))
			break;
		at = path_parent(at);
	}
	return NULL;
}

static void
fire_recursive(struct delivery *delivery)
{
	struct watched_path *path = nearest_recursive(delivery->watches, delivery->path);

	while (path != NULL) {
		struct slice at = watched_path_slice(path);

		for (struct path_watch *watch = LIST_FIRST(&path->watches[MODE_RECURSIVE]);
		     watch != NULL; watch = LIST_NEXT(watch, of_path))
			fire(delivery, watch);
		path = path_is_root(at) ? NULL
		                        : nearest_recursive(delivery->watches, path_parent(at));
	}
}

/* As in ZooKeeper, only the ACL of the notified node counts, and not those of its ancestors. */
static bool
may_notify(const struct delivery *delivery, const struct path_watcher *watcher)
{
	struct requester caller = {.user = slice_of(watcher->user),
	                           .identities = identities_current(watcher->identities)};

	return namespace_permits(delivery->namespace, caller.user, ACCESS_READ | ACCESS_WATCH,
	                         delivery->path) &&
	       namespace_acl_may_read(delivery->namespace, &caller, delivery->path,
	                              delivery->change->revision);
}

static void
notify(const struct delivery *delivery, struct path_watcher *watcher)
{
	struct notification notification = {delivery->type, delivery->path, watcher->fired};

	watcher->fired = 0;
	if (!may_notify(delivery, watcher)) {
		notification.type = NOTIFY_DENIED;
		notification.kinds &= PATH_WATCH_ONE_SHOT;
	}
	if (notification.kinds != 0)
		path_output_add(delivery->watches, watcher, delivery->change->revision,
		                &notification);
}

static void
deliver(struct delivery *delivery, uint8_t type, struct slice path)
{
	delivery->type = type;
	delivery->path = path;
	delivery->fired = NULL;
	if (type != NOTIFY_CHILDREN_CHANGED) {
		fire_exact(delivery, MODE_DATA);
		fire_recursive(delivery);
	}
	if (type == NOTIFY_CHILDREN_CHANGED || type == NOTIFY_DELETED)
		fire_exact(delivery, MODE_CHILDREN);
	fire_exact(delivery, MODE_PERSISTENT);
	for (struct path_watcher *watcher = delivery->fired; watcher; watcher = watcher->next_fired)
		notify(delivery, watcher);
}

/* ---- changes ---- */

static void
publish_change(struct delivery *delivery, const struct change *change)
{
	delivery->change = change;
	path_suspects_note_change(delivery->watches, change->path);
	if (change->kind == CHANGE_MODIFIED || change->kind == CHANGE_GRANTED)
		deliver(delivery, NOTIFY_DATA_CHANGED, change->path);
	if (change->kind != CHANGE_CREATED && change->kind != CHANGE_DELETED)
		return;
	deliver(delivery, change->kind == CHANGE_CREATED ? NOTIFY_CREATED : NOTIFY_DELETED,
	        change->path);
	deliver(delivery, NOTIFY_CHILDREN_CHANGED, path_parent(change->path));
}

static void
publish_packed(struct path_watches *watches, struct namespace *namespace, struct slice packed)
{
	struct delivery delivery = {.watches = watches, .namespace = namespace};
	struct cursor cursor;
	struct change change;

	if (packed.size == 0)
		return;
	cursor_init(&cursor, packed);
	while (cursor.at < cursor.end) {
		change_decode(&cursor, &change);
		CHECK(!cursor.failed);
		publish_change(&delivery, &change);
	}
}

/* ---- revisions that are too large to stay in memory ---- */

/* The watched changes are copied first, so that a connection gets all of them or none. */
struct selection {
	const struct path_watches *watches;
	struct buffer changes;
	uint64_t budget; /* the changes that may still be read */
	bool is_incomplete;
};

static bool
is_watched(const struct path_watches *watches, struct slice path)
{
	return path_table_path(watches, path) != NULL || nearest_recursive(watches, path) != NULL ||
	       (!path_is_root(path) && path_table_path(watches, path_parent(path)) != NULL);
}

static bool
select_change(void *context, const struct change *change)
{
	struct selection *selection = context;
	struct change copy = *change;

	if (selection->budget-- == 0) {
		selection->is_incomplete = true;
		return false;
	}
	copy.data = (struct slice){NULL, 0};
	if (is_watched(selection->watches, change->path))
		change_encode(&selection->changes, &copy);
	CHECK(!selection->changes.failed);
	return true;
}

/* Return true if a tombstone of REVISION may hide a node that WATCHER watches. */
static bool
is_concerned(struct namespace *namespace, uint64_t revision, const struct path_watcher *watcher)
{
	for (const struct path_watch *watch = LIST_FIRST(&watcher->watches); watch != NULL;
	     watch = LIST_NEXT(watch, of_watcher)) {
		uint8_t scope = watch->mode == MODE_DATA ? WATCH_NODE : WATCH_CHILDREN;
		bool concerns = false;

		if (watch->mode == MODE_RECURSIVE)
			scope = WATCH_SUBTREE;
		if (namespace_cut_concerns(namespace, revision, watched_path_slice(watch->path),
		                           scope, 0, &concerns) != SYNOD_OK ||
		    concerns)
			return true;
	}
	return false;
}

static bool
must_read_tombstones(const struct path_watches *watches, struct namespace *namespace,
                     uint64_t revision)
{
	if (watches->count > CONCERN_CHECKS_MAX)
		return true;
	for (const struct path_watcher *watcher = LIST_FIRST(&watches->connected); watcher != NULL;
	     watcher = LIST_NEXT(watcher, link))
		if (is_concerned(namespace, revision, watcher))
			return true;
	return false;
}

static void
close_concerned(struct path_watches *watches, struct namespace *namespace, uint64_t revision)
{
	for (struct path_watcher *watcher = LIST_FIRST(&watches->connected); watcher != NULL;
	     watcher = LIST_NEXT(watcher, link))
		if (is_concerned(namespace, revision, watcher))
			path_output_close(watcher,
			                  "a watched subtree was too large to notify its deletion");
}

/*
 * The command has already spent time on each change that it wrote, so these are always read.  The
 * rows below a tombstone cost it nothing, and may be millions.
 */
static int
select_changes(struct path_watches *watches, struct namespace *namespace, uint64_t revision,
               struct selection *selection)
{
	if (must_read_tombstones(watches, namespace, revision)) {
		int failure;

		selection->budget = PATH_WATCH_TOMBSTONE_CHANGES_MAX;
		failure = namespace_each_change(namespace, revision, select_change, selection);
		if (failure != SYNOD_OK || !selection->is_incomplete)
			return failure;
		close_concerned(watches, namespace, revision);
		buffer_clear(&selection->changes);
	}
	selection->budget = UINT64_MAX;
	return namespace_each_written_change(namespace, revision, select_change, selection);
}

static int
publish_large(struct path_watches *watches, struct namespace *namespace, uint64_t revision)
{
	struct selection selection = {.watches = watches};
	int failure = select_changes(watches, namespace, revision, &selection);

	if (failure == SYNOD_OK)
		publish_packed(watches, namespace, buffer_slice(&selection.changes));
	buffer_fini(&selection.changes);
	return failure;
}

/* The changes of a revision that IS_WHOLE have all been noted. */
static int
publish_suspects(struct path_watches *watches, struct namespace *namespace, uint64_t revision,
                 bool is_whole)
{
	struct buffer changes = BUFFER_EMPTY;
	int failure = path_suspects_review(watches, namespace, revision, !is_whole, &changes);

	if (failure == SYNOD_OK)
		publish_packed(watches, namespace, buffer_slice(&changes));
	buffer_fini(&changes);
	return failure;
}

int
path_watches_publish(struct path_watches *watches, struct namespace *namespace, uint64_t revision)
{
	struct slice packed;
	bool is_whole;
	int failure = SYNOD_OK;

	if (watches->count == 0 && watches->services.count == 0)
		return SYNOD_OK;
	packed = namespace_last_changes(namespace, &is_whole);
	if (is_whole)
		publish_packed(watches, namespace, packed);
	else
		failure = publish_large(watches, namespace, revision);
	if (failure == SYNOD_OK)
		failure = publish_suspects(watches, namespace, revision, is_whole);
	if (failure == SYNOD_OK)
		failure = namespace_acl_fault(namespace);
	if (failure != SYNOD_OK)
		path_watches_close_all(watches, "the database could not be read");
	path_output_finish(watches, revision);
	return failure;
}
