/* Files of credentials: what is taken, and what is said of the rest. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/base/credentials.h"
#include "shared/base/error.h"

static struct credentials credentials;
static char why[CREDENTIALS_WHY_SIZE];

static int
parse(const char *text)
{
	why[0] = '\0';
	return credentials_parse(slice_of(text), "/there", &credentials, why);
}

#define assert_refused(text, words)                                                                \
	do {                                                                                       \
		assert_int_equal(SYNOD_BAD_CONFIG, parse(text));                                   \
		assert_non_null(strstr(why, words));                                               \
	} while (0)

static void
paths_begin_where_the_file_is(void **state)
{
	(void)state;
	assert_int_equal(SYNOD_OK, parse("# comment\n\nendpoints = a:1,b:2\n key=ann.key \r\n"
	                                 "authority = /etc/members.crt"));
	assert_string_equal("a:1,b:2", credentials.endpoints);
	assert_string_equal("/there/ann.key", credentials.key);
	assert_string_equal("/etc/members.crt", credentials.authority);
	assert_string_equal("", credentials.certificate);
	assert_true(credentials_encrypt(&credentials));
	assert_int_equal(SYNOD_OK, parse("endpoints = a:1"));
	assert_false(credentials_encrypt(&credentials));
}

static void
says_which_line_is_wrong(void **state)
{
	char *text = calloc(1, 6000);

	(void)state;
	assert_refused("\nkey ann.key", "line 2: missing '='");
	assert_refused("keys = ann.key", "line 1: unknown setting");
	assert_refused("key = a\nkey = b", "line 2: duplicate setting");
	assert_refused("key =  ", "line 1: the value after = is missing");
	assert_int_equal(SYNOD_BAD_CONFIG,
	                 credentials_parse((struct slice){(const uint8_t *)"key=\0", 6}, "",
	                                   &credentials, why));
	assert_non_null(strstr(why, "UTF-16 or binary"));
	memset(text, 'x', 5999);
	memcpy(text, "key=", 4);
	assert_refused(text, "the value is too long");
	free(text);
}

static void
the_environment_names_a_file_and_what_counts_over_it(void **state)
{
	char file[] = "/tmp/synod-credentials-XXXXXX";
	int fd = mkstemp(file);

	(void)state;
	assert_int_equal(29, write(fd, "key = a.key\nauthority = m.crt", 29));
	close(fd);
	setenv("SYNOD_CREDENTIALS", file, 1);
	setenv("SYNOD_KEY", "mine.key", 1);
	assert_int_equal(SYNOD_OK, credentials_find(NULL, &credentials, why));
	assert_string_equal("/tmp/m.crt", credentials.authority);
	assert_string_equal("mine.key", credentials.key);
	assert_int_equal(SYNOD_OK, credentials_find(file, &credentials, why));
	assert_string_equal("/tmp/a.key", credentials.key);
	assert_int_equal(SYNOD_OK, credentials_find("", &credentials, why));
	assert_false(credentials_encrypt(&credentials));
	unlink(file);
	assert_int_equal(SYNOD_IO, credentials_find(NULL, &credentials, why));
	assert_non_null(strstr(why, "No such file"));
}

static void
quotes_and_comments_are_not_part_of_a_value(void **state)
{
	(void)state;
	assert_int_equal(SYNOD_OK,
	                 parse("endpoints = a:1,b:2 #old\nkey = \"my #1.key\" # new\n"
	                       "authority = '/m.crt'\ntoken = t#1\t# ci\nuser = ann # ops"));
	assert_string_equal("a:1,b:2", credentials.endpoints);
	assert_string_equal("/there/my #1.key", credentials.key);
	assert_string_equal("/m.crt", credentials.authority);
	assert_string_equal("t#1", credentials.token);
	assert_string_equal("ann", credentials.user);
	assert_refused("key = \"a.key", "line 1: the quote is not closed");
	assert_refused("key = \"a\" b", "line 1: only a # comment may follow");
	assert_refused("key = \"\"", "line 1: the value after = is missing");
	assert_refused("key\xc2\xa0= k", "line 1: found a no-break space");
	assert_refused("token =\xc2\xa0t", "line 1: found a no-break space");
	assert_refused("key = # none", "line 1: the value after = is missing");
}

static void
password_and_existing_path_are_taken_literally(void **state)
{
	char file[] = "/tmp/synod 'ann' # XXXXXX", text[100];
	int fd = mkstemp(file);

	(void)state;
	snprintf(text, sizeof text, "user = ann #2\npassword = \"a b\" # c\nkey = %s\n", file);
	assert_int_equal(SYNOD_OK, parse(text));
	close(fd);
	unlink(file);
	assert_string_equal("ann #2", credentials.user);
	assert_string_equal("\"a b\" # c", credentials.password);
	assert_string_equal(file, credentials.key);
	assert_true(credentials_password_has_markup(&credentials));
	assert_int_equal(SYNOD_OK, parse("password = a#b\"c"));
	assert_false(credentials_password_has_markup(&credentials));
}

static void
bare_cr_is_refused(void **state)
{
	(void)state;
	assert_refused("# comment\rendpoints = a:1\r", "a line ends in a bare CR");
	assert_refused("user = u\npassword = p\rkey = k\n", "a line ends in a bare CR");
	assert_int_equal(SYNOD_OK, parse("\xef\xbb\xbfuser = u\r\npassword = p\r"));
	assert_string_equal("p", credentials.password);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(paths_begin_where_the_file_is),
		cmocka_unit_test(quotes_and_comments_are_not_part_of_a_value),
		cmocka_unit_test(password_and_existing_path_are_taken_literally),
		cmocka_unit_test(bare_cr_is_refused),
		cmocka_unit_test(says_which_line_is_wrong),
		cmocka_unit_test(the_environment_names_a_file_and_what_counts_over_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
