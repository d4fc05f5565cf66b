/* Reads and writes DATA/peers.  used_peers.h has the format. */
#include "server/storage/used_peers.h"

#include <string.h>

#include <xxhash.h>

static const struct pair_file file = {"peers", "SYNODPRS"};

bool
used_peers_read(struct disk *disk, const char *directory, struct used_peers *used)
{
	return pair_file_read(&file, disk, directory, used->entries);
}

int
used_peers_write(struct disk *disk, const char *directory, const struct used_peers *used)
{
	return pair_file_write(&file, disk, directory, used->entries);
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

	while (index + 1 < USED_PEERS_MAX && used->entries[index].key != name)
		index++;
	return index;
}

bool
used_peers_has(const struct used_peers *used, const char *name, const char *address)
{
	const struct stored_pair *entry = &used->entries[index_of(used, hash_of(name))];

	return entry->key == hash_of(name) && entry->value == hash_of(address);
}

void
used_peers_add(struct used_peers *used, const char *name, const char *address)
{
	memmove(&used->entries[1], &used->entries[0],
	        index_of(used, hash_of(name)) * sizeof used->entries[0]);
	used->entries[0] = (struct stored_pair){hash_of(name), hash_of(address)};
}

bool
used_peers_remove(struct used_peers *used, const char *name)
{
	size_t index = index_of(used, hash_of(name));

	if (used->entries[index].key != hash_of(name))
		return false;
	memmove(&used->entries[index], &used->entries[index + 1],
	        (USED_PEERS_MAX - 1 - index) * sizeof used->entries[0]);
	used->entries[USED_PEERS_MAX - 1] = (struct stored_pair){0};
	return true;
}
