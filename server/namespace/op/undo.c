/*
 * Undoing a transaction that fails half-way.
 *
 * The image of every node is kept from before its first change; undoing puts the
 * images back, last one first, and marks the nodes dirty, so it does not matter
 * whether their rows were written back meanwhile.  A path has one image, however
 * often its node leaves the cache, and data is copied only when it is replaced.
 *
 * The deletion of a subtree changes rows that are in no cache and may be many.
 * For it the cache is written back and an SQLite savepoint is set; undoing rolls
 * back to it, forgets the cache, and then puts back the images of what changed
 * before the savepoint.  From then on no images are taken.
 *
 * Where its cache is full, SQLite writes pages to its log before the commit.  If it has done so
 * behind a savepoint and goes back there, 3.40 leaves frames that it writes then without their
 * checksums: the next start takes the log only as far as that, and all that was committed since is
 * gone.  So there pages are held until there are more than any transaction changes.
 */
#include <stdlib.h>
#include <string.h>

#include "server/namespace/access/access.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/acl/table.h"
#include "server/namespace/counts.h"
#include "server/namespace/history/change.h"
#include "server/namespace/lock/lock.h"
#include "server/namespace/op/undo.h"
#include "server/namespace/recipes/queue_index.h"
#include "server/namespace/session/session.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/versions/versions.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define HOLD_PAGES    "PRAGMA cache_spill=262144" /* 1 GiB */
#define HOLD_NO_PAGES "PRAGMA cache_spill=1"      /* as in the beginning: the cache's size counts */

#define IMAGES_MAX    25000 /* more than an ordinary transaction has */

void
undo_begin(struct namespace *namespace)
{
	struct undo *undo = &namespace->undo;

	CHECK(!undo->is_active);
	CHECK(undo->image_count == 0);

	undo->is_active = true;
	undo->has_savepoint = false;
	undo->number++;
	undo->hash = namespace->hash;
	undo->nodes = namespace->nodes;
	undo->revision = namespace->revision;
	undo->history = namespace->history;
	undo->access_notes = namespace->access.notes;
	undo->version_notes = namespace->versions.note_count;
	acls_undo_begin(namespace->acls);
}

static struct image *
find_image(const struct undo *undo, const struct node *node)
{
	HASH_MAP_EACH_MATCH (entry, &undo->by_path, node->by_path.hash) {
		struct image *image = HASH_ITEM(entry, struct image, by_path);

		if (slice_equal((struct slice){image->path, image->path_size}, node_path(node)))
			return image;
	}
	return NULL;
}

void
undo_record(struct namespace *namespace, struct node *node)
{
	struct undo *undo = &namespace->undo;
	struct image *image;

	if (!undo->is_active || undo->has_savepoint || find_image(undo, node) != NULL)
		return;
	image = check_malloc(sizeof *image + node->path_size);
	*image = (struct image){.stat = node->stat,
	                        .era = node->era,
	                        .child_bytes = node->child_bytes,
	                        .exists = node->exists,
	                        .path_size = node->path_size};
	memcpy(image->path, node->path, node->path_size);
	hash_map_insert(&undo->by_path, &image->by_path, node->by_path.hash);
	ARRAY_RESERVE(undo->images, undo->image_capacity, undo->image_count + 1);
	undo->images[undo->image_count++] = image;
}

void
undo_record_data(struct namespace *namespace, const struct node *node)
{
	const struct undo *undo = &namespace->undo;
	struct slice data = node_data(node);
	struct image *image;

	if (!undo->is_active || undo->has_savepoint)
		return;
	image = find_image(undo, node);
	CHECK(image != NULL);
	if (!image->has_new_data && data.size > 0) {
		image->data = check_malloc(data.size);
		memcpy(image->data, data.bytes, data.size);
	}
	image->has_new_data = true;
}

void
undo_record_contender(struct namespace *namespace, uint64_t session, int step)
{
	struct undo *undo = &namespace->undo;

	if (!undo->is_active)
		return;
	if (undo->contender_count > 0 &&
	    undo->contenders[undo->contender_count - 1].session == session) {
		undo->contenders[undo->contender_count - 1].step += step;
		return;
	}
	ARRAY_RESERVE(undo->contenders, undo->contender_capacity, undo->contender_count + 1);
	undo->contenders[undo->contender_count++] =
		(struct undo_contenders){.session = session, .step = step};
}

static int
tell_cache(struct namespace *namespace, const char *pragma)
{
	int code = sqlite3_exec(namespace->db, pragma, NULL, NULL, NULL);

	return code == SQLITE_OK ? SYNOD_OK : fault(namespace, pragma, code);
}

int
undo_savepoint(struct namespace *namespace)
{
	struct undo *undo = &namespace->undo;
	int error = nodes_write_back(namespace);

	if (error != SYNOD_OK || !undo->is_active || undo->has_savepoint)
		return error;
	error = history_write_back(namespace);
	if (error != SYNOD_OK)
		return error;
	buffer_clear(&undo->saved_changes);
	buffer_append(&undo->saved_changes, namespace->history.changes.bytes,
	              namespace->history.changes.size);
	CHECK(!undo->saved_changes.failed);
	undo->lock_holders = namespace->counts.lock_holders;
	undo->lock_waiters = namespace->counts.lock_waiters;
	undo->has_savepoint = true;
	deferred_savepoint(&namespace->deferred);
	error = tell_cache(namespace, HOLD_PAGES);
	return error == SYNOD_OK ? statement_run(namespace, STATEMENT_SAVEPOINT) : error;
}

int
undo_relieve(struct namespace *namespace)
{
	const struct undo *undo = &namespace->undo;

	if (!level_has(namespace->level, RULE_METERED_WRITES) || undo->has_savepoint ||
	    undo->image_count < IMAGES_MAX)
		return SYNOD_OK;
	return undo_savepoint(namespace);
}

static int
release_savepoint(struct namespace *namespace)
{
	int error = statement_run(namespace, STATEMENT_SAVEPOINT_RELEASE);

	deferred_release(&namespace->deferred);
	return error == SYNOD_OK ? tell_cache(namespace, HOLD_NO_PAGES) : error;
}

static int
put_back(struct namespace *namespace, struct image *image)
{
	struct slice path = {image->path, image->path_size};
	struct slice data = {NULL, 0};
	struct node *node;
	int error = node_find_entry(namespace, path, &node);

	if (error != SYNOD_OK)
		return error;
	if (image->stat.has_data)
		data = image->data != NULL ? (struct slice){image->data, image->stat.data_size}
		                           : slice_of("");
	node_begin_change(namespace, node);
	node->stat = image->stat;
	node->era = image->era;
	node->child_bytes = image->child_bytes;
	if (image->has_new_data)
		cache_set_data(&namespace->cache, node, data);
	node->exists = image->exists;
	if (!node->exists)
		cache_unlink_child(node);
	node_end_change(namespace, node);
	free(image->data);
	image->data = NULL;
	return nodes_trim(namespace);
}

static int
roll_back_rows(struct namespace *namespace)
{
	int error = statement_run(namespace, STATEMENT_SAVEPOINT_ROLLBACK);

	deferred_roll_back(&namespace->deferred);
	if (error == SYNOD_OK)
		error = release_savepoint(namespace);
	cache_discard(&namespace->cache);
	queue_index_forget(&namespace->queues, slice_of("/"));
	namespace->counts.lock_holders = namespace->undo.lock_holders;
	namespace->counts.lock_waiters = namespace->undo.lock_waiters;
	if (error == SYNOD_OK)
		error = counts_load_suspects(namespace);
	return error == SYNOD_OK ? cuts_load(namespace) : error;
}

/* The history as it was: nothing but the content of the open chunk lies outside the struct, and
 * without a savepoint that has only grown. */
static void
roll_back_history(struct namespace *namespace)
{
	struct undo *undo = &namespace->undo;
	struct buffer changes = namespace->history.changes;
	struct buffer closed = namespace->history.closed;
	size_t size = undo->history.changes.size;

	namespace->history = undo->history;
	namespace->history.changes = changes;
	namespace->history.closed = closed;
	if (undo->has_savepoint) {
		buffer_clear(&namespace->history.changes);
		buffer_append(&namespace->history.changes, undo->saved_changes.bytes, size);
	}
	namespace->history.changes.size = size;
	namespace->history.is_dirty = true;
	CHECK(!namespace->history.changes.failed);
	held_prune_sources(namespace);
}

/* No session ends inside a transaction: all of them are there. */
static void
roll_back_contenders(struct namespace *namespace)
{
	const struct undo *undo = &namespace->undo;

	for (size_t i = 0; i < undo->contender_count; i++) {
		struct session *session =
			session_find_owner(namespace, undo->contenders[i].session);

		CHECK(session != NULL);
		session->contender_count -= (uint32_t)undo->contenders[i].step;
	}
}

static void
finish(struct undo *undo)
{
	for (size_t i = 0; i < undo->image_count; i++) {
		free(undo->images[i]->data);
		free(undo->images[i]);
	}
	hash_map_fini(&undo->by_path);
	undo->image_count = 0;
	undo->contender_count = 0;
	buffer_clear(&undo->saved_changes);
}

int
undo_rollback(struct namespace *namespace)
{
	struct undo *undo = &namespace->undo;
	int error = SYNOD_OK;

	CHECK(undo->is_active);

	undo->is_active = false;
	if (undo->has_savepoint)
		error = roll_back_rows(namespace);
	for (size_t i = undo->image_count; i > 0 && error == SYNOD_OK; i--)
		error = put_back(namespace, undo->images[i - 1]);
	/* Rules that went with a changed node do not come back with its image. */
	if (namespace->access.notes != undo->access_notes)
		access_note_below(namespace, slice_of(ACCESS_PATH));
	if (undo->image_count > 0 || undo->has_savepoint) {
		roll_back_history(namespace);
		locks_forget(namespace);
	}
	roll_back_contenders(namespace);
	quotas_roll_back(namespace);
	acls_roll_back(namespace);
	versions_drop_notes(&namespace->versions, undo->version_notes);
	namespace->hash = undo->hash;
	namespace->nodes = undo->nodes;
	namespace->revision = undo->revision;
	finish(undo);
	return error;
}

int
undo_forget(struct namespace *namespace)
{
	struct undo *undo = &namespace->undo;
	int error = meter_accept(namespace);

	CHECK(undo->is_active);

	if (error != SYNOD_OK)
		return error;
	undo->is_active = false;
	finish(undo);
	return undo->has_savepoint ? release_savepoint(namespace) : SYNOD_OK;
}

void
undo_fini(struct undo *undo)
{
	finish(undo);
	free(undo->images);
	free(undo->contenders);
	buffer_fini(&undo->saved_changes);
}
