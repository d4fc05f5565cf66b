/* The table of operations, and the page that shows it to whoever writes a client. */
#include "tests/unit/shared/protocol_page.h"

#include <inttypes.h>
#include <unistd.h>

#include "shared/protocol/protocol.h"

static const char *const classes[] = {
	[OP_CLASS_NONE] = "-",        [OP_CLASS_READ] = "read",     [OP_CLASS_WRITE] = "write",
	[OP_CLASS_SESSION] = "other", [OP_CLASS_MEMBER] = "member", [OP_CLASS_WATCH] = "watch",
};

static const char *const forms[] = {
#define RESULT(name, form) form,
#include "shared/protocol/results.def"
#undef RESULT
};

static const char *const flags[] = {"SEQUENTIAL", "PARENTS",   "RECURSIVE", "PREVIOUS",
                                    "WITH_STAT",  "WITH_DATA", "SHARED",    "TRY",
                                    "WITH_WATCH", "WITH_ACL",  "NO_BRAKE"};

static const char *const types[] = {
	[ARGUMENT_FLAG] = ":bool",       [ARGUMENT_NAME] = ":str",  [ARGUMENT_PATH] = ":str",
	[ARGUMENT_TEXT] = ":str",        [ARGUMENT_BYTES] = ":bin", [ARGUMENT_ADDED] = ":str",
	[ARGUMENT_LATER_BYTES] = ":bin",
};

/* "limit 1-10000 or 0" */
static void
print_argument(FILE *out, const struct argument *argument)
{
	fputs(argument->name, out);
	if (types[argument->kind] != NULL)
		fputs(types[argument->kind], out);
	if (argument->kind == ARGUMENT_NUMBER || argument->kind == ARGUMENT_OPTIONAL)
		fprintf(out, " %" PRIu64 "-%" PRIu64, argument->least, argument->most);
	if (argument->kind == ARGUMENT_OPTIONAL)
		fputs(" or 0", out);
	if (argument->kind == ARGUMENT_PATH)
		fputs(" (a path)", out);
	if (argument[1].name != NULL)
		fputs(", ", out);
}

static void
print_arguments(FILE *out, unsigned op)
{
	const struct argument *argument = op_row(op)->arguments;

	if (op == OP_TXN || op == OP_READ_TXN)
		fputs("conditions, then, else", out);
	if (op == OP_WATCH)
		fputs("watch, path:str, scope, flags, from", out);
	if (op == OP_PATH_WATCH)
		fputs("action, since, watches", out);
	for (; argument->name != NULL; argument++)
		print_argument(out, argument);
}

static void
print_flags(FILE *out, const struct op_row *row)
{
	bool is_first = true;

	for (unsigned bit = 0; bit < sizeof flags / sizeof flags[0]; bit++) {
		if ((row->flags & 1u << bit) == 0)
			continue;
		fprintf(out, "%s%s", is_first ? "" : " ", flags[bit]);
		is_first = false;
	}
}

/* The line of an operation on nodes, or of another request, up to its result. */
static void
print_row(FILE *out, unsigned op)
{
	const struct op_row *row = op_row(op);
	bool is_alone = (row->traits & OP_ALONE) != 0;

	fprintf(out, "| %u | %s | %s | %s | ", op, row->name, row->text, classes[row->class]);
	print_arguments(out, op);
	if (row->word != NULL) {
		fputs(" | ", out);
		print_flags(out, row);
		fprintf(out, " | %s",
		        (row->traits & OP_INSIDE_READ) != 0 ? "in READ_TXN"
		        : (row->traits & OP_INSIDE) == 0    ? "no"
		        : is_alone                          ? "yes"
		                                            : "only");
	}
	fputs(" |", out);
}

static void
print_result(FILE *out, unsigned op)
{
	if (op == OP_STATUS)
		fputs(" [see below](#members-and-status) |\n", out);
	else if (op_row(op)->result == RESULT_CONFIGURATION)
		fputs(" internal |\n", out);
	else
		fprintf(out, " `%s` |\n", forms[op_row(op)->result]);
}

/* Remove the types from the results in TABLE: results.def has none. */
static char *
without_result_types(char *table)
{
	bool is_in_result = false;
	char *to = table;

	for (const char *at = table; *at != '\0';) {
		is_in_result ^= *at == '`';
		if (is_in_result && *at == ':')
			at += strspn(at, ":abcdefghijklmnopqrstuvwxyz");
		else
			*to++ = *at++;
	}
	*to = '\0';
	return table;
}

static void
check_table(bool is_of_nodes)
{
	const char *header = is_of_nodes ? "| number | operation |" : "| number | request |";
	unsigned columns = is_of_nodes ? 8 : 6;
	struct excerpt rows;
	FILE *out = table_open(&rows);

	for (unsigned op = 0; op <= UINT8_MAX; op++) {
		if (op_class(op) == OP_CLASS_NONE || (op_row(op)->word != NULL) != is_of_nodes)
			continue;
		print_row(out, op);
		print_result(out, op);
	}
	fputc('\n', out);
	excerpt_check_in(&rows, without_result_types(page_table(header, columns)));
}

static void
the_page_shows_every_operation_on_nodes(void **state)
{
	(void)state;
	check_table(true);
}

static void
the_page_shows_every_other_request(void **state)
{
	(void)state;
	check_table(false);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_page_shows_every_operation_on_nodes),
		cmocka_unit_test(the_page_shows_every_other_request),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
