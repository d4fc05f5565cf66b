/* Reads and writes a file of number pairs.  pair_file.h has the format. */
#include "server/storage/pair_file.h"

#include <stdio.h>
#include <string.h>

#include <xxhash.h>

#include "server/storage/bytes.h"
#include "shared/base/error.h"

#define FILE_SIZE   512
#define MAGIC_SIZE  8
#define PAIR_SIZE   16
#define CHECKSUM_AT (FILE_SIZE - 8)

static int
open_file(const struct pair_file *which, struct disk *disk, const char *directory, unsigned flags,
          struct disk_file **file)
{
	char path[4096];

	snprintf(path, sizeof path, "%s/%s", directory, which->name);
	return disk->ops->open(disk, path, flags, file);
}

bool
pair_file_read(const struct pair_file *which, struct disk *disk, const char *directory,
               struct stored_pair pairs[PAIR_FILE_COUNT])
{
	uint8_t bytes[FILE_SIZE];
	struct disk_file *file;
	int error;

	memset(pairs, 0, PAIR_FILE_COUNT * sizeof *pairs);
	if (open_file(which, disk, directory, DISK_READ_ONLY, &file) != SYNOD_OK)
		return false;
	error = file->ops->read(file, 0, bytes, sizeof bytes);
	file->ops->close(file);
	if (error != SYNOD_OK || memcmp(bytes, which->magic, MAGIC_SIZE) != 0 ||
	    get_u64(bytes + CHECKSUM_AT) != XXH3_64bits(bytes, CHECKSUM_AT))
		return false;
	for (size_t i = 0; i < PAIR_FILE_COUNT; i++) {
		const uint8_t *pair = bytes + MAGIC_SIZE + i * PAIR_SIZE;

		pairs[i] = (struct stored_pair){get_u64(pair), get_u64(pair + 8)};
	}
	return true;
}

int
pair_file_write(const struct pair_file *which, struct disk *disk, const char *directory,
                const struct stored_pair pairs[PAIR_FILE_COUNT])
{
	uint8_t bytes[FILE_SIZE];
	struct disk_file *file;
	int error = open_file(which, disk, directory, DISK_CREATE, &file);

	if (error != SYNOD_OK)
		return error;
	memcpy(bytes, which->magic, MAGIC_SIZE);
	for (size_t i = 0; i < PAIR_FILE_COUNT; i++) {
		uint8_t *pair = bytes + MAGIC_SIZE + i * PAIR_SIZE;

		put_u64(pair, pairs[i].key);
		put_u64(pair + 8, pairs[i].value);
	}
	put_u64(bytes + CHECKSUM_AT, XXH3_64bits(bytes, CHECKSUM_AT));
	error = file->ops->write(file, 0, bytes, sizeof bytes);
	if (error == SYNOD_OK)
		error = file->ops->sync(file);
	file->ops->close(file);
	return error != SYNOD_OK ? error : disk->ops->sync_directory(disk, directory);
}
