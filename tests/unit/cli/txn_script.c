/* The language of transactions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/node/txn_script.h"
#include "shared/base/text.h"

static void
parse(struct txn_script *script, const char *text)
{
	if (txn_script_parse(script, text, strlen(text)) != 0)
		fail_msg("line %zu: %s", script->line, script->problem);
}

static void
assert_refused(const char *text, size_t line, const char *problem)
{
	struct txn_script script;

	assert_int_equal(txn_script_parse(&script, text, strlen(text)), -1);
	assert_string_equal(script.problem, problem);
	assert_int_equal(script.line, line);
	txn_script_fini(&script);
}

static void
reads_conditions_and_both_branches(void **state)
{
	struct txn_script script;
	const struct synod_transaction *transaction = &script.transaction;

	(void)state;
	parse(&script, "# a comment\n"
	               "if /a version = 3\n"
	               "if /b exists   # another\n"
	               "if /c data != \"x y\"\n"
	               "\n"
	               "then\n"
	               "  put -p /a/b 4\n"
	               "  delete -r /old\n"
	               "else\n"
	               "  get /a\n");
	assert_int_equal(transaction->condition_count, 3);
	assert_string_equal(transaction->conditions[0].path, "/a");
	assert_int_equal(transaction->conditions[0].kind, SYNOD_IF_VERSION);
	assert_int_equal(transaction->conditions[0].relation, SYNOD_EQUAL);
	assert_int_equal(transaction->conditions[0].number, 3);
	assert_int_equal(transaction->conditions[1].kind, SYNOD_IF_EXISTS);
	assert_int_equal(transaction->conditions[1].number, 1);
	assert_int_equal(transaction->conditions[2].kind, SYNOD_IF_DATA);
	assert_int_equal(transaction->conditions[2].relation, SYNOD_NOT_EQUAL);
	assert_int_equal(transaction->conditions[2].size, 3);
	assert_memory_equal(transaction->conditions[2].data, "x y", 3);
	assert_int_equal(transaction->then_count, 2);
	assert_int_equal(transaction->then_operations[0].op, SYNOD_OP_PUT);
	assert_string_equal(transaction->then_operations[0].path, "/a/b");
	assert_true(transaction->then_operations[0].write->make_parents);
	assert_int_equal(transaction->then_operations[0].size, 1);
	assert_true(transaction->then_operations[1].write->recursive);
	assert_null(transaction->then_operations[1].data);
	assert_int_equal(script.then_lines[1], 8);
	assert_int_equal(transaction->else_count, 1);
	assert_int_equal(transaction->else_operations[0].op, SYNOD_OP_GET);
	assert_true(script.has_else);
	txn_script_fini(&script);
}

static void
reads_everything_from_one_line(void **state)
{
	struct txn_script script;

	(void)state;
	parse(&script, "if /a missing then create -s /q/j- 1 ; put /b \"else\" else get /a");
	assert_int_equal(script.transaction.condition_count, 1);
	assert_int_equal(script.transaction.conditions[0].number, 0);
	assert_int_equal(script.transaction.then_count, 2);
	assert_true(script.transaction.then_operations[0].write->sequential);
	assert_memory_equal(script.transaction.then_operations[1].data, "else", 4);
	assert_int_equal(script.transaction.else_count, 1);
	txn_script_fini(&script);
}

static void
needs_no_then_without_conditions(void **state)
{
	struct txn_script script;

	(void)state;
	parse(&script, "create /a\nset /b \"\"\nlist /\nstat /a\ncheck /c version > 7\n");
	assert_int_equal(script.transaction.then_count, 5);
	assert_null(script.transaction.then_operations[0].data);
	assert_non_null(script.transaction.then_operations[1].data);
	assert_int_equal(script.transaction.then_operations[1].size, 0);
	assert_int_equal(script.transaction.then_operations[4].op, SYNOD_OP_CHECK);
	assert_int_equal(script.transaction.then_operations[4].write->condition_count, 1);
	assert_int_equal(script.transaction.then_operations[4].write->conditions[0].relation,
	                 SYNOD_GREATER);
	assert_false(script.has_else);
	txn_script_fini(&script);
}

static void
reads_quoted_words(void **state)
{
	static const char wanted[] = "a \"b\" \\ \n\t;#\0\xff";
	struct txn_script script;

	(void)state;
	parse(&script, "put \"/with space\" \"a \\\"b\\\" \\\\ \\n\\t;#\\x00\\xFF\"");
	assert_string_equal(script.transaction.then_operations[0].path, "/with space");
	assert_int_equal(script.transaction.then_operations[0].size, sizeof wanted - 1);
	assert_memory_equal(script.transaction.then_operations[0].data, wanted, sizeof wanted - 1);
	txn_script_fini(&script);
}

static void
keeps_marks_inside_of_words(void **state)
{
	struct txn_script script;

	(void)state;
	parse(&script, "put /a;b x;y#z\r\nget /else\r\n");
	assert_string_equal(script.transaction.then_operations[0].path, "/a;b");
	assert_int_equal(script.transaction.then_operations[0].size, 5);
	assert_memory_equal(script.transaction.then_operations[0].data, "x;y#z", 5);
	assert_string_equal(script.transaction.then_operations[1].path, "/else");
	txn_script_fini(&script);
}

static void
compares_with_absent_data(void **state)
{
	struct txn_script script;

	(void)state;
	parse(&script, "if /a data =\nif /b data = \"\"\nthen delete /a");
	assert_null(script.transaction.conditions[0].data);
	assert_non_null(script.transaction.conditions[1].data);
	assert_int_equal(script.transaction.conditions[1].size, 0);
	txn_script_fini(&script);
}

static void
says_where_and_what_is_wrong(void **state)
{
	(void)state;
	assert_refused("", 1, "the transaction is empty");
	assert_refused("\n\nfrob /a\n", 3,
	               "unknown statement 'frob'; expected if, then, else, get, stat, list, check, "
	               "create, "
	               "set, put, delete, ack");
	assert_refused("ack /queue/item-1", 1, "ack needs ITEM:TOKEN, as in $SYNOD_CLAIM");
	assert_refused("ack", 1, "ack needs ITEM:TOKEN, as in $SYNOD_CLAIM");
	assert_refused("put a 1", 1, "invalid path 'a': a path must start with '/'");
	assert_refused("\nput /a two words", 2,
	               "unexpected word 'words'; text that contains spaces must be quoted");
	assert_refused("get /a -r", 1, "unexpected word '-r'");
	assert_refused("get -r /a", 1, "get does not take '-r'");
	assert_refused("delete", 1, "delete needs a path");
	assert_refused("put /a \"open\nget /b", 1, "missing closing quote on this line");
	assert_refused("put /a \"open", 1, "missing closing quote on this line");
	assert_refused("put /a \"x\"y", 1, "a space is missing after the closing quote");
	assert_refused("put /a \"\\q\"", 1,
	               "invalid escape: a backslash must be followed by \", \\, n, t or xNN");
	assert_refused("put /a \"\\", 1,
	               "invalid escape: a backslash must be followed by \", \\, n, t or xNN");
	assert_refused("put /a \"\\x4", 1, "\\x needs two hexadecimal digits");
	assert_refused("get \"/a\\x00b\"", 1, "a path must not contain a NUL byte");
	assert_refused("get /a b c d e f g h i", 1,
	               "too many words; text that contains spaces must be quoted");
}

static void
says_what_is_wrong_with_a_condition(void **state)
{
	(void)state;
	assert_refused(
		"if /a", 1,
		"expected a condition: PATH exists, PATH missing, or PATH FIELD OPERATOR VALUE");
	assert_refused("if /a versoin = 3", 1,
	               "unknown condition 'versoin'; expected exists, missing, version, created, "
	               "modified, owner, "
	               "children, children_version or data");
	assert_refused("if /a version", 1, "expected an operator after version: =, !=, < or >");
	assert_refused("if /a version == 3", 1, "unknown operator '=='; expected =, !=, < or >");
	assert_refused("if /a version = x", 1, "'x' is not a whole number");
	assert_refused("if /a version = -1", 1, "'-1' is not a whole number");
	assert_refused("if /a version =", 1, "expected one number after the operator");
	assert_refused("if /a data < x", 1, "data can be compared only with = or !=");
	assert_refused("if /a data = x y", 1, "text that contains spaces must be quoted");
}

static void
insists_on_the_order_of_the_parts(void **state)
{
	(void)state;
	assert_refused("get /a\nif /b exists", 2,
	               "'if' must come before 'then' and all operations");
	assert_refused("then\nif /b exists", 2, "'if' must come before 'then' and all operations");
	assert_refused("get /a\nthen get /b", 2, "'then' must come once, before all operations");
	assert_refused("else get /a", 1, "'else' requires an 'if'");
	assert_refused("if /a exists else get /a else get /b", 1, "'else' may appear only once");
}

static void
survives_every_beginning_of_a_script(void **state)
{
	static const char text[] =
		"if /a data = \"\\x41\\\"\" ; if /b version < 3 # c\n"
		"then create -s -p \"/q/\\n\" v ; delete -r /x\nelse check /a exists";

	(void)state;
	for (size_t size = 0; size < sizeof text; size++) {
		struct txn_script script;

		txn_script_parse(&script, text, size);
		txn_script_fini(&script);
	}
}

static void
cr_is_data_only_inside_quotes(void **state)
{
	struct txn_script script;

	(void)state;
	parse(&script, "# comment\r\nput /a 1 # one\r\nput /b \"x\ry\"\r");
	assert_int_equal(script.transaction.then_count, 2);
	assert_string_equal(script.transaction.then_operations[1].data, "x\ry");
	txn_script_fini(&script);
	assert_refused("put /a \"1\"\r\r put /b 2\r", 1, TEXT_BARE_CR);
	assert_refused("put /a 1\n# comment\rput /b 2\n", 2, TEXT_BARE_CR);
}

static void
a_value_is_not_mistaken_for_a_comment_or_a_keyword(void **state)
{
	static const char *const ambiguous[] = {"put /colour #ff0000", "set /prompt # \r\n",
	                                        "create /a #1", "if /a data != #fff\nget /a",
	                                        "if /a exists then put /word else\nput /b 1"};
	struct txn_script script;

	(void)state;
	for (size_t i = 0; i < sizeof ambiguous / sizeof *ambiguous; i++)
		assert_refused(ambiguous[i], 1,
		               "ambiguous value: quote a value that begins with '#' or is 'else', "
		               "or end the statement with ' ;'");
	parse(&script, "#a\ncreate /a\ncreate /b # b\ncreate /c ; #c\nget /d #d\nput /e \"#e\" #e");
	assert_int_equal(script.transaction.then_count, 5);
	assert_string_equal(script.transaction.then_operations[4].data, "#e");
	txn_script_fini(&script);
}

static void
a_value_is_erased_only_on_request(void **state)
{
	static const char *const omitted[] = {"put /a", "put /a # the new one",
	                                      "put -p /a ; put /b 1",
	                                      "if /a exists then put /a else get /a"};
	struct txn_script script;

	(void)state;
	for (size_t i = 0; i < sizeof omitted / sizeof *omitted; i++)
		assert_refused(
			omitted[i], 1,
			"put needs a value: write \"\" for an empty one, or put --no-data PATH");
	assert_refused("put --no-data /a 1", 1, "unexpected word '1'");
	assert_refused("get --no-data /a", 1, "get does not take '--no-data'");
	parse(&script, "put -p --no-data /a # none\nset --no-data /b");
	assert_true(script.transaction.then_operations[0].write->make_parents);
	assert_null(script.transaction.then_operations[0].data);
	assert_null(script.transaction.then_operations[1].data);
	txn_script_fini(&script);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(cr_is_data_only_inside_quotes),
		cmocka_unit_test(a_value_is_erased_only_on_request),
		cmocka_unit_test(reads_conditions_and_both_branches),
		cmocka_unit_test(reads_everything_from_one_line),
		cmocka_unit_test(needs_no_then_without_conditions),
		cmocka_unit_test(reads_quoted_words),
		cmocka_unit_test(keeps_marks_inside_of_words),
		cmocka_unit_test(compares_with_absent_data),
		cmocka_unit_test(says_where_and_what_is_wrong),
		cmocka_unit_test(says_what_is_wrong_with_a_condition),
		cmocka_unit_test(insists_on_the_order_of_the_parts),
		cmocka_unit_test(survives_every_beginning_of_a_script),
		cmocka_unit_test(a_value_is_not_mistaken_for_a_comment_or_a_keyword),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
