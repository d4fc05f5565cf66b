/* Copy-on-write snapshots of the children of a node, for listings that span several pages. */
#include "server/namespace/tree/listings.h"

#include <stdlib.h>
#include <string.h>

#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/protocol/path.h"

/* Copy BYTES to *AT and advance it.  Absent data stays absent. */
static struct slice
copy_slice(uint8_t **at, struct slice bytes)
{
	struct slice copy = {bytes.bytes != NULL ? *at : NULL, bytes.size};

	if (bytes.bytes != NULL)
		memcpy(*at, bytes.bytes, bytes.size);
	*at += bytes.size;
	return copy;
}

static size_t
size_of(const struct saved_child *child)
{
	return sizeof *child + child->name.size + child->data.size;
}

/* Unlink the snapshot that LINK points to, and free it. */
static void
drop(struct listings *listings, struct listing_snapshot **link)
{
	struct listing_snapshot *snapshot = *link;

	*link = snapshot->next;
	listings->count--;
	listings->size_bytes -= snapshot->size_bytes;
	for (size_t i = 0; i < snapshot->count; i++)
		free(snapshot->saved[i]);
	free(snapshot->saved);
	free(snapshot);
}

static int
compare_saved(const void *a, const void *b)
{
	const struct saved_child *left = *(struct saved_child *const *)a;
	const struct saved_child *right = *(struct saved_child *const *)b;
	int order = slice_compare(left->name, right->name);

	return order != 0 ? order : (left->order > right->order) - (left->order < right->order);
}

/* Sort by name, and keep only the first version of each child. */
static void
sort(struct listings *listings, struct listing_snapshot *snapshot)
{
	size_t kept = 0;

	if (snapshot->is_sorted)
		return;
	qsort(snapshot->saved, snapshot->count, sizeof *snapshot->saved, compare_saved);
	for (size_t i = 0; i < snapshot->count; i++) {
		struct saved_child *child = snapshot->saved[i];

		if (kept > 0 && slice_equal(snapshot->saved[kept - 1]->name, child->name)) {
			snapshot->size_bytes -= size_of(child);
			listings->size_bytes -= size_of(child);
			free(child);
			continue;
		}
		child->order = kept;
		snapshot->saved[kept++] = child;
	}
	snapshot->count = kept;
	snapshot->is_sorted = true;
}

struct listing_snapshot *
listings_find(struct listings *listings, struct slice path, uint64_t revision, bool with_data)
{
	for (struct listing_snapshot **link = &listings->first; *link; link = &(*link)->next) {
		struct listing_snapshot *snapshot = *link;

		if (snapshot->revision != revision || snapshot->with_data != with_data ||
		    !slice_equal(snapshot->path, path))
			continue;
		*link = snapshot->next;
		snapshot->next = listings->first;
		listings->first = snapshot;
		snapshot->expires_ms = 0;
		sort(listings, snapshot);
		return snapshot;
	}
	return NULL;
}

static void
drop_least_recently_used(struct listings *listings)
{
	struct listing_snapshot **link = &listings->first;

	CHECK(*link != NULL);
	while ((*link)->next != NULL)
		link = &(*link)->next;
	drop(listings, link);
}

void
listings_open(struct listings *listings, struct slice path, uint64_t revision, bool with_data,
              const struct node_stat *parent)
{
	struct listing_snapshot *snapshot = listings_find(listings, path, revision, with_data);
	uint8_t *room;

	if (snapshot != NULL) {
		snapshot->readers++;
		return;
	}
	if (listings->count == LISTINGS_MAX)
		drop_least_recently_used(listings);
	snapshot = check_malloc(sizeof *snapshot + path.size);
	room = (uint8_t *)(snapshot + 1);
	*snapshot = (struct listing_snapshot){
		.next = listings->first,
		.path = copy_slice(&room, path),
		.revision = revision,
		.with_data = with_data,
		.parent = *parent,
		.readers = 1,
		.is_sorted = true,
	};
	listings->first = snapshot;
	listings->count++;
}

void
listings_release(struct listings *listings, struct listing_snapshot *snapshot)
{
	CHECK(listings->first == snapshot); /* listings_find() has put it there */

	if (--snapshot->readers == 0)
		drop(listings, &listings->first);
}

static void
save(struct listings *listings, struct listing_snapshot *snapshot, struct slice name,
     const struct node_stat *stat, struct slice data)
{
	struct saved_child *child = check_malloc(sizeof *child + name.size + data.size);
	uint8_t *room = (uint8_t *)(child + 1);

	child->name = copy_slice(&room, name);
	child->data = copy_slice(&room, data);
	child->stat = *stat;
	child->order = snapshot->count;
	ARRAY_RESERVE(snapshot->saved, snapshot->capacity, snapshot->count + 1);
	snapshot->saved[snapshot->count++] = child;
	snapshot->is_sorted = false;
	snapshot->size_bytes += size_of(child);
	listings->size_bytes += size_of(child);
}

static void
drop_largest(struct listings *listings)
{
	struct listing_snapshot **largest = &listings->first;

	CHECK(*largest != NULL);
	for (struct listing_snapshot **link = largest; *link; link = &(*link)->next)
		if ((*link)->size_bytes > (*largest)->size_bytes)
			largest = link;
	drop(listings, largest);
}

/* A child that has changed since the snapshot's revision is either new or already saved. */
static bool
is_unsaved_child(const struct listing_snapshot *snapshot, struct slice parent,
                 const struct node_stat *stat)
{
	return stat->modified <= snapshot->revision &&
	       stat->children_modified <= snapshot->revision && slice_equal(snapshot->path, parent);
}

void
listings_on_change(struct listings *listings, struct slice path, const struct node_stat *stat,
                   struct slice data, uint64_t now_ms)
{
	struct listing_snapshot **link = &listings->first;
	struct slice parent;

	if (*link == NULL)
		return;
	parent = path_is_root(path) ? slice_of("") : path_parent(path);
	while (*link != NULL) {
		struct listing_snapshot *snapshot = *link;

		/* Uptime advances only with commands, so the idle time starts at the next write. */
		if (snapshot->expires_ms == 0)
			snapshot->expires_ms = now_ms + LISTING_IDLE_MS;
		if (now_ms > snapshot->expires_ms) {
			drop(listings, link);
			continue;
		}
		if (is_unsaved_child(snapshot, parent, stat))
			save(listings, snapshot, path_name(path), stat,
			     snapshot->with_data ? data : (struct slice){NULL, 0});
		link = &snapshot->next;
	}
	while (listings->size_bytes > LISTINGS_BYTES_MAX)
		drop_largest(listings);
}

void
listings_fini(struct listings *listings)
{
	while (listings->first != NULL)
		drop(listings, &listings->first);
}

size_t
listing_seek(const struct listing_snapshot *snapshot, struct slice after)
{
	size_t low = 0, high = snapshot->count;

	CHECK(snapshot->is_sorted);

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (slice_compare(snapshot->saved[middle]->name, after) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}
