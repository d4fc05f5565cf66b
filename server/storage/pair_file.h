/*
 * A small file of number pairs, for what a member notes outside consensus.
 *
 *   offset size
 *        0    8  magic
 *        8  496  31 pairs of 64-bit numbers
 *      504    8  XXH3-64 of bytes 0-503
 *
 * The file is one sector, written in place.
 */
#ifndef SERVER_STORAGE_PAIR_FILE_H
#define SERVER_STORAGE_PAIR_FILE_H

#include "server/storage/disk.h"

#define PAIR_FILE_COUNT 31

struct pair_file {
	const char *name;  /* in the data directory */
	const char *magic; /* 8 characters */
};

struct stored_pair {
	uint64_t key, value;
};

/* Return false, with PAIRS zeroed, if the file is missing, unreadable or damaged. */
bool pair_file_read(const struct pair_file *which, struct disk *disk, const char *directory,
                    struct stored_pair pairs[PAIR_FILE_COUNT]);
/* The file is durable when this returns SYNOD_OK. */
int pair_file_write(const struct pair_file *which, struct disk *disk, const char *directory,
                    const struct stored_pair pairs[PAIR_FILE_COUNT]);

#endif
