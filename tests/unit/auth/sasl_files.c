/* The names of principals, and the files of secrets and users. */
/* test: subject=zookeeper */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "shared/zookeeper/principal.h"
#include "shared/zookeeper/sasl_table.h"

static void
assert_id(const char *name, bool removes_host, bool removes_realm, const char *expected)
{
	char id[SASL_NAME_MAX + 1];

	assert_true(principal_is_acceptable(name));
	principal_shorten(name, NULL, "EXAMPLE.COM",
	                  (struct principal_shortening){removes_host, removes_realm}, id);
	assert_string_equal(id, expected);
}

static void
assert_rule_gives(const char *name, const char *local, bool removes_host, const char *expected)
{
	char id[SASL_NAME_MAX + 1];

	principal_shorten(name, local, "EXAMPLE.COM",
	                  (struct principal_shortening){removes_host, true}, id);
	assert_string_equal(id, expected);
}

static void
the_simple_result_of_a_rule_replaces_the_service(void **state)
{
	(void)state;
	assert_rule_gives("rm/h@EXAMPLE.COM", "yarn", true, "yarn");
	assert_rule_gives("rm/h@EXAMPLE.COM", "yarn", false, "yarn/h");
	assert_rule_gives("ann@EXAMPLE.ORG", "ann", true, "ann");
	assert_rule_gives("rm/h@EXAMPLE.ORG", "hdfs@EXAMPLE.COM", true, "rm/h@EXAMPLE.ORG");
	assert_rule_gives("rm/h@EXAMPLE.COM", "", true, "rm/h@EXAMPLE.COM");
}

static void
only_principals_of_the_default_realm_are_shortened(void **state)
{
	(void)state;
	assert_id("hbase/h@EXAMPLE.COM", false, false, "hbase/h@EXAMPLE.COM");
	assert_id("hbase/h@EXAMPLE.COM", true, false, "hbase@EXAMPLE.COM");
	assert_id("hbase/h@EXAMPLE.COM", false, true, "hbase/h");
	assert_id("hbase/h@EXAMPLE.COM", true, true, "hbase");
	assert_id("ann@EXAMPLE.COM", true, true, "ann");
	assert_id("admin/x@EXAMPLE.ORG", true, true, "admin/x@EXAMPLE.ORG");
	assert_id("admin@example.com", true, true, "admin@example.com");
	assert_id("admin@EXAMPLE.COM.B", true, true, "admin@EXAMPLE.COM.B");
}

static void
ambiguous_principals_are_refused(void **state)
{
	static const char *const names[] = {
		"",
		"ann",
		"ann@",
		"@A",
		"a/@A",
		"/h@A",
		"a/b/c@A",
		"a@A@B",
		"a@A/B",
		"a\\/b@A",
		"WELLKNOWN/ANONYMOUS@A",
		NULL,
	};

	(void)state;
	for (size_t i = 0; names[i] != NULL; i++)
		if (principal_is_acceptable(names[i]))
			fail_msg("accepted: %s", names[i]);
}

static void
a_wildcard_replaces_only_a_host(void **state)
{
	char pattern[SASL_NAME_MAX + 1];

	(void)state;
	assert_true(principal_with_any_host("hbase/h@EXAMPLE.COM", pattern));
	assert_string_equal(pattern, "hbase/*@EXAMPLE.COM");
	assert_false(principal_with_any_host("hbase@EXAMPLE.COM", pattern));
}

static bool
has_value(const struct sasl_table *table, const char *name, const char *value)
{
	return slice_equal(sasl_table_find(table, slice_of(name)), slice_of(value));
}

static void
ordinary_variations_of_a_file_are_read(void **state)
{
	static const char text[] = "\xef\xbb\xbf# a:b\r\n\r\n ann : a:#b \r\nbob:\" b \"\nAnn:c";
	struct sasl_table table = {0};
	char why[SASL_WHY_SIZE];

	(void)state;
	assert_true(sasl_table_parse(&table, SASL_TABLE_SECRETS, slice_of(text), why));
	assert_int_equal(table.count, 3);
	assert_true(has_value(&table, "ann", "a:#b"));
	assert_true(has_value(&table, "bob", " b "));
	assert_true(has_value(&table, "Ann", "c"));
	assert_int_equal(sasl_table_find(&table, slice_of("an")).size, 0);
	sasl_table_fini(&table);
	assert_true(sasl_table_parse(&table, SASL_TABLE_USERS, slice_of(""), why));
	assert_int_equal(sasl_table_find(&table, slice_of("ann")).size, 0);
	sasl_table_fini(&table);
}

static void
assert_refused(enum sasl_table_kind kind, const char *text, const char *expected)
{
	struct sasl_table table = {0};
	char why[SASL_WHY_SIZE];

	assert_false(sasl_table_parse(&table, kind, slice_of(text), why));
	assert_int_equal(table.count, 0);
	if (strstr(why, expected) == NULL || strstr(why, "hunter2") != NULL)
		fail_msg("%s: %s", text, why);
}

static void
an_invalid_line_is_named_without_its_secret(void **state)
{
	(void)state;
	assert_refused(SASL_TABLE_SECRETS, "a:b\nhunter2\n", "line 2: expected NAME:SECRET");
	assert_refused(SASL_TABLE_SECRETS, "a:\"\"", "line 1: a secret");
	assert_refused(SASL_TABLE_SECRETS, ":hunter2", "line 1: a name");
	assert_refused(SASL_TABLE_SECRETS, "user_a=\"hunter2:x\"", "line 1: a name");
	assert_refused(SASL_TABLE_SECRETS, "a:hunter2\nb:c\na:d", "line 3: an earlier line");
	assert_refused(SASL_TABLE_SECRETS, "# all\ra:hunter2\r", "a line ends in a bare CR");
	assert_refused(SASL_TABLE_USERS, "a:*", "not a valid user name");
	assert_refused(SASL_TABLE_USERS, "a:anonymous", "not a valid user name");
	assert_refused(SASL_TABLE_USERS, "a:b/1", "not a valid user name");
	assert_refused(SASL_TABLE_USERS, "*@A:ann", "only stand for the host");
	assert_refused(SASL_TABLE_USERS, "a/*@*:ann", "only stand for the host");
	assert_refused(SASL_TABLE_USERS, "a/h*@A:ann", "only stand for the host");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_principals_of_the_default_realm_are_shortened),
		cmocka_unit_test(the_simple_result_of_a_rule_replaces_the_service),
		cmocka_unit_test(ambiguous_principals_are_refused),
		cmocka_unit_test(a_wildcard_replaces_only_a_host),
		cmocka_unit_test(ordinary_variations_of_a_file_are_read),
		cmocka_unit_test(an_invalid_line_is_named_without_its_secret),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
