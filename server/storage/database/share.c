/* What the connections of one process share of a database. */
#include "server/storage/database/share.h"

#include <stdlib.h>
#include <string.h>

#include "shared/base/array.h"
#include "shared/base/check.h"

/* Of the index: https://www.sqlite.org/walformat.html#the_wal_index_file_format.  Numbers are in
 * the machine's own order. */
#define INDEX_VERSION       3007000
#define INDEX_PAGES_OFFSET  16 /* valid frames */
#define INDEX_COPIED_OFFSET 96 /* of them, in the main file */

/* Each region begins with the page numbers of its frames.  In the first, the header takes the
 * place of some. */
#define INDEX_REGION_FRAMES 4096
#define INDEX_HEADER_WORDS  34

struct share *
share_new(void)
{
	struct share *share = check_calloc(1, sizeof *share);

	CHECK(pthread_mutex_init(&share->mutex, NULL) == 0);
	share->references = 1;
	return share;
}

struct share *
share_join(struct share *share)
{
	pthread_mutex_lock(&share->mutex);
	share->references++;
	pthread_mutex_unlock(&share->mutex);
	return share;
}

static void
drop_regions(struct share *share)
{
	for (unsigned i = 0; i < SHARE_REGIONS_MAX && share->regions[i]; i++) {
		free(share->regions[i]);
		share->regions[i] = NULL;
	}
}

void
share_leave(struct share *share)
{
	if (!share)
		return;
	pthread_mutex_lock(&share->mutex);
	bool is_last = --share->references == 0;
	pthread_mutex_unlock(&share->mutex);
	if (!is_last)
		return;
	drop_regions(share);
	free(share->frames);
	pthread_mutex_destroy(&share->mutex);
	free(share);
}

/* ---- the main file's lock ---- */

/* Many may read; one may reserve the right to write; who writes is alone. */
static bool
may_lock(int level, int other)
{
	if (level >= SQLITE_LOCK_PENDING)
		return other == SQLITE_LOCK_NONE;
	if (level == SQLITE_LOCK_RESERVED)
		return other < SQLITE_LOCK_RESERVED;
	return other < SQLITE_LOCK_PENDING;
}

int
share_lock(struct share *share, unsigned place, int level)
{
	int result = SQLITE_OK;

	pthread_mutex_lock(&share->mutex);
	if (share->levels[place] < level) {
		if (may_lock(level, share->levels[1 - place]))
			share->levels[place] = level;
		else
			result = SQLITE_BUSY;
	}
	pthread_mutex_unlock(&share->mutex);
	return result;
}

void
share_unlock(struct share *share, unsigned place, int level)
{
	pthread_mutex_lock(&share->mutex);
	if (share->levels[place] > level)
		share->levels[place] = level;
	pthread_mutex_unlock(&share->mutex);
}

bool
share_is_reserved(struct share *share, unsigned place)
{
	pthread_mutex_lock(&share->mutex);
	bool is_reserved = share->levels[1 - place] >= SQLITE_LOCK_RESERVED;
	pthread_mutex_unlock(&share->mutex);
	return is_reserved;
}

/* ---- the index of the log ---- */

int
share_map(struct share *share, unsigned place, int region, int size, bool is_extended,
          void volatile **memory)
{
	*memory = NULL;
	if (region >= SHARE_REGIONS_MAX)
		return SQLITE_FULL;
	pthread_mutex_lock(&share->mutex);
	share->mapped |= 1u << place;
	for (int i = 0; i <= region && is_extended; i++)
		if (!share->regions[i])
			share->regions[i] = check_calloc(1, (size_t)size);
	*memory = share->regions[region];
	pthread_mutex_unlock(&share->mutex);
	return SQLITE_OK;
}

static bool
may_lock_index(const struct share *share, unsigned place, int slot, bool is_exclusive)
{
	unsigned others = share->exclusive[slot] | (is_exclusive ? share->shared[slot] : 0);

	return (others & ~(1u << place)) == 0;
}

int
share_lock_index(struct share *share, unsigned place, int first, int count, int flags)
{
	bool is_exclusive = (flags & SQLITE_SHM_EXCLUSIVE) != 0;
	unsigned bit = 1u << place;
	int result = SQLITE_OK;

	pthread_mutex_lock(&share->mutex);
	for (int i = first; i < first + count && (flags & SQLITE_SHM_LOCK); i++)
		if (!may_lock_index(share, place, i, is_exclusive))
			result = SQLITE_BUSY;
	for (int i = first; i < first + count && result == SQLITE_OK; i++) {
		share->shared[i] &= ~bit;
		share->exclusive[i] &= ~bit;
		if (flags & SQLITE_SHM_LOCK)
			*(is_exclusive ? &share->exclusive[i] : &share->shared[i]) |= bit;
	}
	pthread_mutex_unlock(&share->mutex);
	return result;
}

/* Who comes next when nobody uses it reads the log anew. */
void
share_unmap(struct share *share, unsigned place)
{
	share_lock_index(share, place, 0, SQLITE_SHM_NLOCK, SQLITE_SHM_UNLOCK);
	pthread_mutex_lock(&share->mutex);
	share->mapped &= ~(1u << place);
	if (share->mapped == 0)
		drop_regions(share);
	pthread_mutex_unlock(&share->mutex);
}

static uint32_t
number_at(const void *index, size_t offset)
{
	return __atomic_load_n((const uint32_t *)index + offset / sizeof(uint32_t),
	                       __ATOMIC_ACQUIRE);
}

void
share_log(struct share *share, uint64_t *pages, uint64_t *copied)
{
	*pages = *copied = 0;
	pthread_mutex_lock(&share->mutex);
	const void *index = share->regions[0];
	if (index && number_at(index, 0) != 0) {
		CHECK(number_at(index, 0) == INDEX_VERSION);
		*copied = number_at(index, INDEX_COPIED_OFFSET);
		*pages = number_at(index, INDEX_PAGES_OFFSET);
	}
	pthread_mutex_unlock(&share->mutex);
}

void
share_locate_pages(struct share *share, uint64_t frame_count, uint32_t *frames, uint64_t page_count)
{
	pthread_mutex_lock(&share->mutex);
	for (uint64_t frame = 0; frame < frame_count; frame++) {
		uint64_t word = INDEX_HEADER_WORDS + frame;
		uint32_t page = number_at(share->regions[word / INDEX_REGION_FRAMES],
		                          word % INDEX_REGION_FRAMES * sizeof(uint32_t));

		CHECK(page > 0);
		if (page <= page_count) /* or a later commit has shrunk the database */
			frames[page - 1] = (uint32_t)frame + 1;
	}
	pthread_mutex_unlock(&share->mutex);
}

/* ---- frames ---- */

uint64_t
share_frame(struct share *share, uint64_t frame)
{
	pthread_mutex_lock(&share->mutex);
	uint64_t hash = frame < share->frame_count ? share->frames[frame] : 0;
	pthread_mutex_unlock(&share->mutex);
	return hash;
}

static void
make_room(struct share *share, uint64_t frame)
{
	uint64_t count = share->frame_count;

	ARRAY_RESERVE(share->frames, share->frame_count, frame + 1);
	memset(share->frames + count, 0, (share->frame_count - count) * sizeof *share->frames);
}

void
share_note_frame(struct share *share, uint64_t frame, uint64_t hash)
{
	pthread_mutex_lock(&share->mutex);
	if (frame >= share->frame_count)
		make_room(share, frame);
	share->frames[frame] = hash;
	pthread_mutex_unlock(&share->mutex);
}

void
share_forget_frames(struct share *share, uint64_t first)
{
	pthread_mutex_lock(&share->mutex);
	if (first < share->frame_count)
		memset(share->frames + first, 0,
		       (share->frame_count - first) * sizeof *share->frames);
	pthread_mutex_unlock(&share->mutex);
}

uint64_t
share_known_frames(struct share *share)
{
	uint64_t count = 0;

	pthread_mutex_lock(&share->mutex);
	while (count < share->frame_count && share->frames[count] != 0)
		count++;
	pthread_mutex_unlock(&share->mutex);
	return count;
}
