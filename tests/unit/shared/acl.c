/* The format, validation, matching and text form of node ACLs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "shared/base/error.h"
#include "shared/protocol/acl.h"
#include "shared/protocol/level.h"

#define COUNT_OF(array) (sizeof(array) / sizeof *(array))

static void
assert_text(struct buffer *text, const char *expected)
{
	buffer_append(text, "", 1);
	assert_string_equal((const char *)text->bytes, expected);
	buffer_fini(text);
}

static void
add_identity(struct buffer *identities, const char *scheme, const char *id)
{
	acl_identity_encode(identities, &(struct acl_identity){slice_of(scheme), slice_of(id)});
}

static unsigned
permissions_of(const char *text, const char *scheme, const char *id)
{
	struct buffer acl = BUFFER_EMPTY, identities = BUFFER_EMPTY;
	unsigned permissions;

	assert_null(acl_parse(&acl, slice_of(text)));
	add_identity(&identities, scheme, id);
	permissions = acl_permissions(buffer_slice(&acl), buffer_slice(&identities));
	buffer_fini(&acl);
	buffer_fini(&identities);
	return permissions;
}

/* The expected ids are those of ZooKeeper's DigestAuthenticationProvider. */
static void
digest_ids_are_those_of_zookeeper(void **state)
{
	static const char *const examples[][2] = {
		{"super:test", "super:D/InIHSb7yEEbrWz8b9l71RjZJU="},
		{"abc", "abc:qZk+NkcGgWq6PiVxeFDCbJzQ2J0="},
		{"", ":2jmj7l5rSw0yVb/vlWAYkK/YBwk="},
	};

	(void)state;
	for (size_t i = 0; i < COUNT_OF(examples); i++) {
		struct buffer id = BUFFER_EMPTY;

		acl_digest_id(&id, slice_of(examples[i][0]));
		assert_text(&id, examples[i][1]);
	}
}

static void
entries_match_only_their_identities(void **state)
{
	static const struct {
		const char *acl, *scheme, *id;
		unsigned permissions;
	} examples[] = {
		{"world:anyone:r,digest:a:h:w,digest:a:h:c", "digest", "a:h", 7},
		{"digest:a:h:r", "digest", "a:H", 0},
		{"digest:a:h:r", "ip", "a:h", 0},
		{"digest:a:h:", "super", "", ACL_ALL},
		{"ip:10.1.2.3:r", "ip", "10.1.2.3", 1},
		{"ip:10.1.2.3:r", "ip", "10.1.2.30", 0},
		{"ip:010.1.2.3/23:r", "ip", "10.1.3.255", 1},
		{"ip:10.1.2.3/23:r", "ip", "10.1.4.0", 0},
		{"ip:0.0.0.0/0:r", "ip", "255.1.2.3", 1},
		{"ip:0.0.0.0/0:r", "ip", "::1", 0},
		{"ip:::/0:r", "ip", "10.0.0.1", 0},
		{"ip:0:0:0:0:0:0:0:1:r", "ip", "::1", 1},
		{"ip:2001:DB8::/33:r", "ip", "2001:db8:7fff::1", 1},
		{"ip:2001:db8::/33:r", "ip", "2001:db8:8000::1", 0},
	};

	(void)state;
	for (size_t i = 0; i < COUNT_OF(examples); i++)
		if (permissions_of(examples[i].acl, examples[i].scheme, examples[i].id) !=
		    examples[i].permissions)
			fail_msg("%s for %s", examples[i].acl, examples[i].id);
}

static void
malformed_text_is_refused(void **state)
{
	static const char *const texts[] = {
		"",
		"world:anyone",
		"world:anyone:x",
		"world:me:r",
		"world:anyone:r,",
		"user:a:r",
		"sasl:a@B@C:r",
		"sasl:a/b/c@D:r",
		"sasl:a@B/c:r",
		"x509::r",
		"x509:app:r",
		"x509:CN=a:r,",
		"x509:CN=a\\",
		"super::r",
		"digest:a:r",
		"digest:a::r",
		"digest:a:b:c:r",
		"digest:\xff:b:r",
		"ip::r",
		"ip:1.2.3:r",
		"ip:1.2.3.4.5:r",
		"ip:1.2.3.256:r",
		"ip:1.2.3.4/33:r",
		"ip:1.2.3.4/:r",
		"ip:1.2.3.4294967297:r",
		"ip:host:r",
		"ip:1::2::3:r",
		"ip:::::r",
		"ip:12345:::r",
		"ip:1:2:3:4:5:6:7:r",
		"ip:1:2:3:4:5:6:7:8:9:r",
		"ip:1:2:3:4::5:6:7:8:r",
		"ip:::1/129:r",
	};
	struct buffer acl = BUFFER_EMPTY;

	(void)state;
	for (size_t i = 0; i < COUNT_OF(texts); i++)
		if (acl_parse(&acl, slice_of(texts[i])) == NULL || acl.size > 0)
			fail_msg("accepted: %s", texts[i]);
	buffer_fini(&acl);
}

static void
resolving_drops_duplicates_and_expands_auth(void **state)
{
	struct buffer acl = BUFFER_EMPTY, identities = BUFFER_EMPTY, stored = BUFFER_EMPTY;
	struct buffer text = BUFFER_EMPTY;
	const char *why;

	(void)state;
	assert_null(acl_parse(&acl, slice_of("world:anyone:r,auth:ignored:aw,world:anyone:r")));
	add_identity(&identities, "ip", "10.0.0.1");
	assert_int_equal(acl_resolve(&stored, buffer_slice(&acl), buffer_slice(&identities),
	                             LEVEL_NEWEST, &why),
	                 SYNOD_BAD_ACL);
	add_identity(&identities, "digest", "a:1");
	add_identity(&identities, "super", "");
	add_identity(&identities, "digest", "b:2");
	assert_int_equal(acl_resolve(&stored, buffer_slice(&acl), buffer_slice(&identities),
	                             LEVEL_NEWEST, &why),
	                 SYNOD_OK);
	acl_format(&text, buffer_slice(&stored));
	assert_text(&text, "world:anyone:r,digest:a:1:wa,digest:b:2:wa");
	assert_int_equal(acl_summary(buffer_slice(&stored)),
	                 ACL_SUMMARY_SET | (ACL_ALL - ACL_READ));
	buffer_clear(&acl);
	acl_mask(&acl, buffer_slice(&stored));
	acl_format(&text, buffer_slice(&acl));
	assert_text(&text, "world:anyone:r,digest:a:x:wa,digest:b:x:wa");
	acl_format(&text, acl_open());
	assert_text(&text, "world:anyone:cdrwa");
	buffer_fini(&acl);
	buffer_fini(&identities);
	buffer_fini(&stored);
}

static void
subjects_keep_their_commas_and_match_exactly(void **state)
{
	const char *acl = "x509:CN=a:r,x509:CN=a\\,ip:b,O=c\\\\,C=DE:w,digest:u:h=:c";

	(void)state;
	assert_int_equal(permissions_of(acl, "x509", "CN=a"), ACL_READ);
	assert_int_equal(permissions_of(acl, "x509", "CN=a\\,ip:b,O=c\\\\,C=DE"), ACL_WRITE);
	assert_int_equal(permissions_of(acl, "digest", "u:h="), ACL_CREATE);
	assert_int_equal(permissions_of(acl, "x509", "CN=A"), 0);
	assert_int_equal(permissions_of(acl, "digest", "CN=a"), 0);
}

static void
sasl_ids_match_exactly_or_as_super(void **state)
{
	const char *acl = "sasl:a:r,sasl:a/h@R:w,digest:a:h:c";

	(void)state;
	assert_int_equal(permissions_of(acl, "sasl", "a"), ACL_READ);
	assert_int_equal(permissions_of(acl, "sasl", "a/h@R"), ACL_WRITE);
	assert_int_equal(permissions_of(acl, "sasl", "super"), ACL_READ | ACL_WRITE);
	assert_int_equal(permissions_of(acl, "sasl", "a@R"), 0);
	assert_int_equal(permissions_of(acl, "user", "a"), 0);
	assert_int_equal(permissions_of(acl, "digest", "super"), 0);
}

/* Resolve COUNT different entries of the scheme auth for one identity with an id of ID_SIZE. */
static int
resolve_many(uint32_t count, size_t id_size)
{
	struct buffer acl = BUFFER_EMPTY, identities = BUFFER_EMPTY, stored = BUFFER_EMPTY;
	char id[200] = "a:";
	const char *why;
	int error;

	memset(id + 2, 'h', id_size - 2);
	add_identity(&identities, "digest", id);
	pack_array(&acl, count);
	for (uint32_t i = 0; i < count; i++)
		acl_entry_encode(&acl, &(struct acl_entry){i, slice_of("auth"), slice_of("")});
	error = acl_resolve(&stored, buffer_slice(&acl), buffer_slice(&identities), LEVEL_NEWEST,
	                    &why);
	assert_true((error == SYNOD_OK) == (stored.size > 0));
	buffer_fini(&acl);
	buffer_fini(&identities);
	buffer_fini(&stored);
	return error;
}

static void
lists_have_limits(void **state)
{
	(void)state;
	assert_int_equal(resolve_many(0, 40), SYNOD_BAD_ACL);
	assert_int_equal(resolve_many(ACL_ENTRIES_MAX, 40), SYNOD_OK);
	assert_int_equal(resolve_many(ACL_ENTRIES_MAX + 1, 40), SYNOD_BAD_ACL);
	assert_int_equal(resolve_many(ACL_ENTRIES_MAX, 100), SYNOD_BAD_ACL);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(digest_ids_are_those_of_zookeeper),
		cmocka_unit_test(entries_match_only_their_identities),
		cmocka_unit_test(malformed_text_is_refused),
		cmocka_unit_test(resolving_drops_duplicates_and_expands_auth),
		cmocka_unit_test(subjects_keep_their_commas_and_match_exactly),
		cmocka_unit_test(sasl_ids_match_exactly_or_as_super),
		cmocka_unit_test(lists_have_limits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
