/* A table by hash; who comes takes the place of who was there. */
#include "shared/tls/tls_known.h"

#include <string.h>

static unsigned
place_of(const uint8_t key[TLS_KNOWN_KEY_SIZE])
{
	return (key[0] | (unsigned)key[1] << 8) & (TLS_KNOWN_MAX - 1);
}

bool
tls_known_find(const struct tls_known *known, const uint8_t key[TLS_KNOWN_KEY_SIZE], int64_t now_s,
               bool *is_member)
{
	const struct tls_known_row *row = &known->rows[place_of(key)];

	*is_member = row->is_member;
	return memcmp(row->key, key, sizeof row->key) == 0 && now_s >= row->begin_s &&
	       now_s < row->end_s;
}

void
tls_known_add(struct tls_known *known, unsigned generation, const struct tls_known_row *row)
{
	if (generation == known->generation)
		known->rows[place_of(row->key)] = *row;
}

void
tls_known_clear(struct tls_known *known)
{
	memset(known->rows, 0, sizeof known->rows);
	known->generation++;
}
