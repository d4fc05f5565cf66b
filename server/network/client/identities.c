/* Keeps the versions of a connection's identities in a list, newest first. */
#include "server/network/client/identities.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"

struct version {
	struct version *older;
	size_t size;
	uint8_t bytes[];
};

struct identities {
	atomic_uint references;
	struct version *_Atomic newest;
};

struct identities *
identities_new(void)
{
	struct identities *identities = check_calloc(1, sizeof *identities);

	identities->references = 1;
	return identities;
}

struct identities *
identities_retain(struct identities *identities)
{
	if (identities != NULL)
		atomic_fetch_add(&identities->references, 1);
	return identities;
}

void
identities_release(struct identities *identities)
{
	struct version *older;

	if (identities == NULL || atomic_fetch_sub(&identities->references, 1) != 1)
		return;
	for (struct version *version = identities->newest; version != NULL; version = older) {
		older = version->older;
		free(version);
	}
	free(identities);
}

struct slice
identities_current(const struct identities *identities)
{
	const struct version *version = identities != NULL ? identities->newest : NULL;

	return version != NULL ? (struct slice){version->bytes, version->size}
	                       : (struct slice){NULL, 0};
}

static bool
contains(struct slice packed, const struct acl_identity *identity)
{
	struct acl_identity known;
	struct cursor cursor;

	for (cursor_init(&cursor, packed); acl_identity_next(&cursor, &known);)
		if (slice_equal(known.scheme, identity->scheme) &&
		    slice_equal(known.id, identity->id))
			return true;
	return false;
}

bool
identities_add(struct identities *identities, const struct acl_identity *identity)
{
	struct slice current = identities_current(identities);
	struct buffer packed = BUFFER_EMPTY;
	bool fits;

	if (contains(current, identity))
		return true;
	buffer_append(&packed, current.bytes, current.size);
	acl_identity_encode(&packed, identity);
	CHECK(!packed.failed);
	fits = acl_identities_are_valid(buffer_slice(&packed));
	if (fits) {
		struct version *version = check_malloc(sizeof *version + packed.size);

		version->older = identities->newest;
		version->size = packed.size;
		memcpy(version->bytes, packed.bytes, packed.size);
		identities->newest = version;
	}
	buffer_fini(&packed);
	return fits;
}
