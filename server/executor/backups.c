/* Copies of the database that clients or other members are fetching. */
#include "server/executor/backups.h"

#include <xxhash.h>

#include "server/base/log.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/pack.h"

static struct backup *
find(struct backups *backups, uint64_t id)
{
	for (unsigned i = 0; i < BACKUPS_MAX; i++)
		if (backups->places[i].id == id)
			return &backups->places[i];
	return NULL;
}

static void
end(struct backup *backup)
{
	copy_end(&backup->copy);
	*backup = (struct backup){0};
}

int
backups_begin(struct backups *backups, struct database *database, uint64_t id, uint64_t revision,
              struct ballot promised, uint64_t now_ms)
{
	struct backup *backup = find(backups, 0);
	struct copy copy;

	CHECK(id != 0);

	if (!backup)
		return SYNOD_BUSY;
	int error = copy_begin(&copy, database);
	if (error != SYNOD_OK)
		return error;
	*backup = (struct backup){
		.id = id,
		.revision = revision,
		.promised = promised,
		.asked_ms = now_ms,
		.copy = copy,
	};
	log_info("backup started revision=%lu", (unsigned long)revision);
	return SYNOD_OK;
}

static void
pack_piece(struct buffer *out, const struct backup *backup, const struct copy_piece *piece)
{
	bool has_ballot = !ballot_is_none(backup->promised);

	pack_array(out, has_ballot ? 6 : 5);
	pack_u64(out, backup->id);
	pack_u64(out, backup->revision);
	pack_u64(out, backup->copy.file_pages * COPY_PAGE_BYTES);
	pack_u64(out, piece->next);
	pack_array(out, piece->size > 0 ? 1 : 0);
	if (piece->size > 0) {
		pack_array(out, 2);
		pack_u64(out, piece->offset);
		pack_binary(out, (struct slice){piece->bytes, piece->size});
	}
	if (!has_ballot)
		return;
	pack_array(out, 3);
	pack_u64(out, backup->promised.epoch);
	pack_u64(out, backup->promised.round);
	pack_u64(out, backup->promised.member);
}

/* The pages may be there already, from a transfer that was broken off. */
static bool
is_held(const struct copy_piece *piece, uint64_t held)
{
	return held != 0 && XXH3_64bits(piece->bytes, piece->size) == held;
}

static int
refuse(struct buffer *result, int error, const char *why)
{
	pack_string(result, slice_of(why));
	return error;
}

/* A copy that cannot go on is of no use any more. */
static int
break_off(struct backup *backup, struct buffer *result, int error)
{
	end(backup);
	if (error == SYNOD_CLOSED)
		return refuse(result, SYNOD_LIMIT,
		              "the backup was aborted: concurrent writes exceeded the space that "
		              "the member reserves for them");
	log_error("backup failed: cannot read the database");
	return refuse(result, error, "the member cannot read its database");
}

int
backups_read(struct backups *backups, uint64_t id, uint64_t position, uint64_t held,
             uint64_t now_ms, uint64_t *revision, struct buffer *result)
{
	struct backup *backup = id != 0 ? find(backups, id) : NULL;
	struct copy_piece piece;

	if (!backup)
		return refuse(result, SYNOD_NOT_FOUND, "the member has no backup with this id");
	if (position >= backup->copy.file_pages) {
		end(backup);
		return refuse(result, SYNOD_NOT_FOUND,
		              "the position is beyond the end of the backup");
	}
	int error = copy_read(&backup->copy, position, &piece);
	if (error == SYNOD_OK) {
		backup->asked_ms = now_ms;
		*revision = backup->revision;
		if (is_held(&piece, held))
			piece.size = 0;
		pack_piece(result, backup, &piece);
	}
	copy_piece_fini(&piece);
	return error == SYNOD_OK ? SYNOD_OK : break_off(backup, result, error);
}

void
backups_tick(struct backups *backups, uint64_t now_ms)
{
	for (unsigned i = 0; i < BACKUPS_MAX; i++) {
		struct backup *backup = &backups->places[i];

		if (backup->id != 0 && now_ms >= backup->asked_ms + BACKUP_IDLE_MS)
			end(backup);
	}
}

void
backups_end_all(struct backups *backups)
{
	for (unsigned i = 0; i < BACKUPS_MAX; i++)
		if (backups->places[i].id != 0)
			end(&backups->places[i]);
}
