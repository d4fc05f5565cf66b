/* The state hash: a sum over the hashes of all rows. */
#include <string.h>
#include <xxhash.h>

#include "server/namespace/tree/hash.h"
#include "shared/base/check.h"

struct state_hash
hash_of(struct slice bytes)
{
	XXH128_hash_t hash = XXH3_128bits(bytes.bytes, bytes.size);

	return (struct state_hash){hash.low64, hash.high64};
}

void
row_bytes(struct row *row, struct slice bytes)
{
	row_number(row, bytes.size);
	CHECK(row->size + bytes.size <= sizeof row->bytes);
	if (bytes.size > 0)
		memcpy(row->bytes + row->size, bytes.bytes, bytes.size);
	row->size += bytes.size;
}

struct state_hash
hash_of_row(const struct row *row)
{
	return hash_of((struct slice){row->bytes, row->size});
}
