/* The state hash: an order-independent sum of row hashes that members compare. */
#ifndef SERVER_NAMESPACE_HASH_H
#define SERVER_NAMESPACE_HASH_H

#include "server/namespace/namespace.h"
#include "shared/protocol/path.h"

void hash_add(struct state_hash *sum, struct state_hash row);
void hash_subtract(struct state_hash *sum, struct state_hash row);
struct state_hash hash_of(struct slice bytes);

/*
 * The fields of one row, concatenated in little-endian order so that every machine hashes the same
 * bytes.
 */
struct row {
	size_t size;
	uint8_t bytes[PATH_SIZE_MAX + 1024];
};

void row_number(struct row *row, uint64_t number);
void row_bytes(struct row *row, struct slice bytes); /* prefixed with its size */
void row_hash(struct row *row, struct state_hash hash);
struct state_hash hash_of_row(const struct row *row);

#endif
