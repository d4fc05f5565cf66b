/* Reads and writes DATA/peers.  used_peers.h has the format. */
#include "server/storage/used_peers.h"

#include <stdio.h>
#include <string.h>

#include <xxhash.h>

#include "server/storage/bytes.h"
#include "shared/base/error.h"

#define FILE_SIZE   512
#define CHECKSUM_AT (FILE_SIZE - 8)
#define ENTRY_SIZE  16

static const char magic[8] = {'S', 'Y', 'N', 'O', 'D', 'P', 'R', 'S'};

static int
open_file(struct disk *disk, const char *directory, unsigned flags, struct disk_file **file)
{
	char path[4096];

	snprintf(path, sizeof path, "%s/peers", directory);
	return disk->ops->open(disk, path, flags, file);
}

bool
used_peers_read(struct disk *disk, const char *directory, struct used_peers *used)
{
	uint8_t bytes[FILE_SIZE];
	struct disk_file *file;
	int error;

	memset(used, 0, sizeof *used);
	if (open_file(disk, directory, DISK_READ_ONLY, &file) != SYNOD_OK)
		return false;
	error = file->ops->read(file, 0, bytes, sizeof bytes);
	file->ops->close(file);
	if (error != SYNOD_OK || memcmp(bytes, magic, sizeof magic) != 0 ||
	    get_u64(bytes + CHECKSUM_AT) != XXH3_64bits(bytes, CHECKSUM_AT))
		return false;
	for (size_t i = 0; i < USED_PEERS_MAX; i++) {
		const uint8_t *entry = bytes + sizeof magic + i * ENTRY_SIZE;

		used->entries[i] = (struct used_peer){get_u64(entry), get_u64(entry + 8)};
	}
	return true;
}

int
used_peers_write(struct disk *disk, const char *directory, const struct used_peers *used)
{
	uint8_t bytes[FILE_SIZE];
	struct disk_file *file;
	int error = open_file(disk, directory, DISK_CREATE, &file);

	if (error != SYNOD_OK)
		return error;
	memcpy(bytes, magic, sizeof magic);
	for (size_t i = 0; i < USED_PEERS_MAX; i++) {
		uint8_t *entry = bytes + sizeof magic + i * ENTRY_SIZE;

		put_u64(entry, used->entries[i].name);
		put_u64(entry + 8, used->entries[i].address);
	}
	put_u64(bytes + CHECKSUM_AT, XXH3_64bits(bytes, CHECKSUM_AT));
	error = file->ops->write(file, 0, bytes, sizeof bytes);
	if (error == SYNOD_OK)
		error = file->ops->sync(file);
	file->ops->close(file);
	return error != SYNOD_OK ? error : disk->ops->sync_directory(disk, directory);
}

static uint64_t
hash_of(const char *text)
{
	return XXH3_64bits(text, strlen(text));
}

/* Return the index of the entry for NAME, or the last one. */
static size_t
index_of(const struct used_peers *used, uint64_t name)
{
	size_t index = 0;

	while (index + 1 < USED_PEERS_MAX && used->entries[index].name != name)
		index++;
	return index;
}

bool
used_peers_has(const struct used_peers *used, const char *name, const char *address)
{
	const struct used_peer *entry = &used->entries[index_of(used, hash_of(name))];

	return entry->name == hash_of(name) && entry->address == hash_of(address);
}

void
used_peers_add(struct used_peers *used, const char *name, const char *address)
{
	memmove(&used->entries[1], &used->entries[0],
	        index_of(used, hash_of(name)) * sizeof used->entries[0]);
	used->entries[0] = (struct used_peer){hash_of(name), hash_of(address)};
}

bool
used_peers_remove(struct used_peers *used, const char *name)
{
	size_t index = index_of(used, hash_of(name));

	if (used->entries[index].name != hash_of(name))
		return false;
	memmove(&used->entries[index], &used->entries[index + 1],
	        (USED_PEERS_MAX - 1 - index) * sizeof used->entries[0]);
	used->entries[USED_PEERS_MAX - 1] = (struct used_peer){0};
	return true;
}
