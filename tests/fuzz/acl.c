/* Node ACLs from bytes and from text: what is accepted is within the limits and stays as it is. */
/* test: subject=access */
#include "shared/protocol/acl.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/level.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static void
check_stored(struct slice stored, struct slice identities)
{
	struct buffer masked = BUFFER_EMPTY, text = BUFFER_EMPTY;
	unsigned world = acl_permissions(stored, slice_of(""));
	struct acl_reader reader;
	struct acl_entry entry;

	CHECK(stored.size <= ACL_SIZE_MAX);
	CHECK(acl_begin(&reader, stored) <= ACL_ENTRIES_MAX);
	while (acl_next(&reader, &entry))
		CHECK(acl_entry_problem(&entry) == NULL &&
		      !slice_equal(entry.scheme, slice_of(ACL_AUTH)));
	CHECK(reader.left == 0 && !reader.cursor.failed);
	CHECK((world & ~acl_permissions(stored, identities)) == 0);
	CHECK((acl_summary(stored) & ACL_ALL) == (ACL_ALL & ~world));
	acl_mask(&masked, stored);
	CHECK(acl_permissions(buffer_slice(&masked), slice_of("")) == world);
	acl_format(&text, stored);
	buffer_fini(&masked);
	buffer_fini(&text);
}

static void
check_request(struct slice acl)
{
	const struct slice identities = slice_of("\x92\xa2ip\xa3::1\x92\xa2ip\xa7"
	                                         "1.2.3.4\x92\xa6"
	                                         "digest\xa3u:h\x92\xa4x509\xa4"
	                                         "CN=a");
	struct buffer stored = BUFFER_EMPTY;
	const char *why = NULL;

	CHECK(acl_identities_are_valid(identities));
	if (acl_resolve(&stored, acl, identities, LEVEL_NEWEST, &why) == SYNOD_OK)
		check_stored(buffer_slice(&stored), identities);
	else
		CHECK(why != NULL && stored.size == 0);
	buffer_fini(&stored);
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct buffer parsed = BUFFER_EMPTY, text = BUFFER_EMPTY, again = BUFFER_EMPTY;
	const struct slice input = {bytes, size};

	check_request(input);
	CHECK(acl_permissions(acl_open(), input) == ACL_ALL);
	if (acl_parse(&parsed, input) == NULL) {
		check_request(buffer_slice(&parsed));
		acl_format(&text, buffer_slice(&parsed));
		CHECK(acl_parse(&again, buffer_slice(&text)) == NULL);
		CHECK(slice_equal(buffer_slice(&parsed), buffer_slice(&again)));
	}
	buffer_fini(&parsed);
	buffer_fini(&text);
	buffer_fini(&again);
	return 0;
}
