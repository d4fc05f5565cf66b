/* What disks have been said to hold: packed, and in a file.  The formats stand in pledge.h. */
#include "server/storage/pledge.h"

#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "server/paxos/codec.h"
#include "server/storage/bytes.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define FORMAT      1u
#define HEADER_SIZE 24u
#define PLACE_SIZE  4096u
#define FIELDS      4u

static const char magic[8] = {'S', 'Y', 'N', 'O', 'D', 'P', 'L', 'G'};

/* ---- packed ---- */

void
pledges_encode(struct buffer *out, const struct pledge *pledges, unsigned count)
{
	CHECK(count <= MEMBERS_MAX);

	pack_array(out, count);
	for (unsigned i = 0; i < count; i++) {
		pack_array(out, FIELDS);
		pack_binary(out, (struct slice){pledges[i].disk_id, DISK_ID_SIZE});
		ballot_encode(out, pledges[i].held.promised);
		ballot_encode(out, pledges[i].held.accepted);
		pack_u64(out, pledges[i].held.length);
	}
}

static void
decode_pledge(struct cursor *cursor, struct pledge *pledge)
{
	uint32_t fields = cursor_array(cursor);
	struct slice disk_id = cursor_binary(cursor);

	if (fields < FIELDS || disk_id.size != DISK_ID_SIZE)
		cursor_fail(cursor);
	else
		memcpy(pledge->disk_id, disk_id.bytes, DISK_ID_SIZE);
	ballot_decode(cursor, &pledge->held.promised);
	ballot_decode(cursor, &pledge->held.accepted);
	pledge->held.length = cursor_u64(cursor);
	cursor_skip(cursor, fields > FIELDS ? fields - FIELDS : 0);
	cursor_leave(cursor);
}

int
pledges_decode(struct slice packed, struct pledge *pledges, unsigned *count)
{
	struct cursor cursor;
	uint32_t said;
	int error;

	cursor_init(&cursor, packed);
	said = cursor_array(&cursor);
	if (said > MEMBERS_MAX)
		cursor_fail(&cursor);
	for (uint32_t i = 0; i < said && !cursor.failed; i++)
		decode_pledge(&cursor, &pledges[i]);
	cursor_leave(&cursor);
	error = cursor_finish(&cursor);
	*count = error != SYNOD_OK ? 0 : said;
	return error;
}

/* ---- the file ---- */

static uint64_t
checksum(const uint8_t *place, size_t size)
{
	uint64_t seed = XXH3_64bits(place, HEADER_SIZE - 8);

	return XXH3_64bits_withSeed(place + HEADER_SIZE, size, seed);
}

static void
path_of(const char *directory, char *path, size_t size)
{
	snprintf(path, size, "%s/pledges", directory);
}

static int
open_or_create(struct disk *disk, const char *directory, struct disk_file **file)
{
	char path[4096];
	int error;

	path_of(directory, path, sizeof path);
	error = disk->ops->open(disk, path, 0, file);
	if (error != SYNOD_NOT_FOUND)
		return error;
	error = disk->ops->open(disk, path, DISK_CREATE, file);
	return error == SYNOD_OK ? disk->ops->sync_directory(disk, directory) : error;
}

int
pledges_write(struct disk *disk, const char *directory, enum pledge_place place,
              const struct pledge *pledges, unsigned count)
{
	uint8_t bytes[PLACE_SIZE] = {0};
	struct buffer packed = BUFFER_EMPTY;
	struct disk_file *file = NULL;
	int error;

	pledges_encode(&packed, pledges, count);
	CHECK(!packed.failed && packed.size <= PLACE_SIZE - HEADER_SIZE);
	memcpy(bytes, magic, sizeof magic);
	put_u32(bytes + 8, FORMAT);
	put_u32(bytes + 12, (uint32_t)packed.size);
	memcpy(bytes + HEADER_SIZE, packed.bytes, packed.size);
	put_u64(bytes + 16, checksum(bytes, packed.size));
	buffer_fini(&packed);

	error = open_or_create(disk, directory, &file);
	if (error == SYNOD_OK)
		error = file->ops->write(file, place * PLACE_SIZE, bytes, sizeof bytes);
	if (error == SYNOD_OK)
		error = file->ops->sync(file);
	if (file != NULL)
		file->ops->close(file);
	return error;
}

static unsigned
read_place(struct disk_file *file, unsigned place, struct pledge *pledges)
{
	uint8_t bytes[PLACE_SIZE];
	unsigned count;
	uint32_t size;

	if (file->ops->read(file, place * PLACE_SIZE, bytes, sizeof bytes) != SYNOD_OK)
		return 0;
	size = get_u32(bytes + 12);
	if (memcmp(bytes, magic, sizeof magic) != 0 || get_u32(bytes + 8) != FORMAT ||
	    size > PLACE_SIZE - HEADER_SIZE || get_u64(bytes + 16) != checksum(bytes, size))
		return 0;
	pledges_decode((struct slice){bytes + HEADER_SIZE, size}, pledges, &count);
	return count;
}

unsigned
pledges_read(struct disk *disk, const char *directory, struct pledge *pledges)
{
	struct disk_file *file;
	char path[4096];
	unsigned count = 0;

	path_of(directory, path, sizeof path);
	if (disk->ops->open(disk, path, DISK_READ_ONLY, &file) != SYNOD_OK)
		return 0;
	for (unsigned place = 0; place < PLEDGE_PLACES; place++)
		count += read_place(file, place, pledges + count);
	file->ops->close(file);
	return count;
}
