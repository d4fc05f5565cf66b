/* Names of rights, and the paths of what says who has them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "shared/protocol/access.h"
#include "shared/protocol/mistakes.h"

static unsigned
rights_of(const char *text)
{
	unsigned rights;

	assert_true(access_parse(slice_of(text), &rights, NULL));
	return rights;
}

static void
reads_rights_as_people_write_them(void **state)
{
	(void)state;
	assert_int_equal(rights_of("read"), ACCESS_READ);
	assert_int_equal(rights_of("read,write"), ACCESS_READ | ACCESS_WRITE);
	assert_int_equal(rights_of("Watch, LOCK\r\n"), ACCESS_WATCH | ACCESS_LOCK);
	assert_int_equal(rights_of("all"), ACCESS_ALL);
	assert_int_equal(rights_of("none"), 0);
	assert_int_equal(rights_of(""), 0);
}

static void
names_the_word_that_is_no_right(void **state)
{
	struct slice wrong;
	unsigned rights;

	(void)state;
	assert_false(access_parse(slice_of("read,wirte"), &rights, &wrong));
	assert_true(slice_equal(wrong, slice_of("wirte")));
	assert_false(access_parse(slice_of("rea"), &rights, NULL));
	assert_false(access_parse(slice_of("reads"), &rights, NULL));
}

static void
writes_what_it_reads(void **state)
{
	char text[ACCESS_TEXT_SIZE];

	(void)state;
	for (unsigned rights = 0; rights <= ACCESS_ALL; rights++)
		assert_int_equal(rights_of(access_format(rights, text)), rights);
	access_format(0, text);
	assert_string_equal(text, "none");
	assert_string_equal(access_format(ACCESS_ALL, text),
	                    "read,write,create,delete,lock,watch,admin");
}

static void
assert_appended(struct buffer *path, const char *expected)
{
	assert_int_equal(path->size, strlen(expected));
	assert_memory_equal(path->bytes, expected, path->size);
	buffer_clear(path);
}

/* They are stored: another version must find them at the same place. */
static void
keeps_the_places_of_rules_and_tokens(void **state)
{
	struct buffer path = BUFFER_EMPTY;

	(void)state;
	access_rules_path(&path, slice_of("/"));
	assert_appended(&path, "/synod/access/rules/8a5edab282632443219e051e4ade2d1d");
	access_rule_path(&path, slice_of("/"), slice_of("alice"));
	assert_appended(&path, "/synod/access/rules/8a5edab282632443219e051e4ade2d1d/alice");
	access_token_path(&path, slice_of("abc"));
	assert_appended(&path, "/synod/access/tokens/"
	                       "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
	buffer_fini(&path);
}

static void
refuses_names_that_mean_somebody_else(void **state)
{
	char longest[ACCESS_NAME_MAX + 2];
	const char *why;

	(void)state;
	assert_true(access_name_is_good(slice_of("grün 日本"), NULL));
	assert_false(access_name_is_good(slice_of("everyone"), &why));
	assert_string_equal(why, "this name is reserved");
	assert_false(access_name_is_good(slice_of("anonymous"), NULL));
	assert_false(access_name_is_good(slice_of("*"), NULL));
	assert_false(access_name_is_good(slice_of(""), NULL));
	assert_false(access_name_is_good(slice_of("a/b"), NULL));
	memset(longest, 'a', sizeof longest);
	assert_true(access_name_is_good((struct slice){(const uint8_t *)longest, ACCESS_NAME_MAX},
	                                NULL));
	assert_false(access_name_is_good(
		(struct slice){(const uint8_t *)longest, ACCESS_NAME_MAX + 1}, NULL));
}

static void
hides_what_was_made_of_passwords(void **state)
{
	(void)state;
	assert_true(access_hides_data(slice_of("/synod/access/users/alice/password")));
	assert_false(access_hides_data(slice_of("/synod/access/users/alice")));
	assert_false(access_hides_data(slice_of("/synod/access/users/password")));
	assert_false(access_hides_data(slice_of("/users/alice/password")));
}

static void
finds_invisible_characters_only_at_the_ends_of_names(void **state)
{
	static const char *const wrong[] = {"/a ",      "/a\u3000",       "/a\u202f/b", "/\u200ea",
	                                    "a\u00a0",  "\ufeffa",        "/a\u2060",   "/a\u3164",
	                                    "/a\ufe0f", "/a\u3000\ufe0f", "/ "};
	static const char *const right[] = {"/",
	                                    "/a b",
	                                    "/a\u3000b/c",
	                                    "/\u2764\ufe0f",
	                                    "/\u0939\u0942\u0901",
	                                    "/\u06cc\u200c\u06cc",
	                                    "/e\u0301"};

	(void)state;
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_non_null(mistake_at_ends(wrong[i]));
	for (size_t i = 0; i < sizeof right / sizeof right[0]; i++)
		assert_null(mistake_at_ends(right[i]));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(finds_invisible_characters_only_at_the_ends_of_names),
		cmocka_unit_test(reads_rights_as_people_write_them),
		cmocka_unit_test(names_the_word_that_is_no_right),
		cmocka_unit_test(writes_what_it_reads),
		cmocka_unit_test(keeps_the_places_of_rules_and_tokens),
		cmocka_unit_test(refuses_names_that_mean_somebody_else),
		cmocka_unit_test(hides_what_was_made_of_passwords),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
