/* The state hash: an order-independent sum of row hashes that members compare. */
#ifndef SERVER_NAMESPACE_TREE_HASH_H
#define SERVER_NAMESPACE_TREE_HASH_H

#include <endian.h>
#include <string.h>

#include "server/namespace/namespace.h"
#include "shared/base/check.h"
#include "shared/protocol/path.h"

static inline void
hash_add(struct state_hash *sum, struct state_hash row)
{
	sum->low += row.low;
	sum->high += row.high;
}

static inline void
hash_subtract(struct state_hash *sum, struct state_hash row)
{
	sum->low -= row.low;
	sum->high -= row.high;
}

struct state_hash hash_of(struct slice bytes);

/*
 * The fields of one row, concatenated in little-endian order so that every machine hashes the same
 * bytes.
 */
struct row {
	size_t size;
	uint8_t bytes[PATH_SIZE_MAX + 1024];
};

/* Inline, because every write hashes some twenty numbers. */
static inline void
row_number(struct row *row, uint64_t number)
{
	uint64_t bytes = htole64(number);
	size_t size = row->size;

	CHECK(size + sizeof bytes <= sizeof row->bytes);
	memcpy(row->bytes + size, &bytes, sizeof bytes);
	row->size = size + sizeof bytes;
}

static inline void
row_hash(struct row *row, struct state_hash hash)
{
	row_number(row, hash.low);
	row_number(row, hash.high);
}

void row_bytes(struct row *row, struct slice bytes); /* prefixed with its size */
struct state_hash hash_of_row(const struct row *row);

#endif
