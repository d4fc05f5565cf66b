/* The rows of shared/protocol/ops.def as a table. */
#include "shared/protocol/op.h"

#include "shared/protocol/protocol.h"

#define FIELD(field, kind, least, most, wrong)                                                     \
	{#field, ARGUMENT_##kind, offsetof(struct operation, field), least, most, wrong},

#define ANY(field)                          FIELD(field, ANY, 0, UINT64_MAX, NULL)
#define NUMBER(field, least, most, wrong)   FIELD(field, NUMBER, least, most, wrong)
#define OPTIONAL(field, least, most, wrong) FIELD(field, OPTIONAL, least, most, wrong)
#define SKIPPED(field)                      FIELD(field, SKIPPED, 0, UINT64_MAX, NULL)
#define LATER(field)                        FIELD(field, LATER, 0, UINT64_MAX, NULL)
#define LATER_BYTES(field)                  FIELD(field, LATER_BYTES, 0, 0, NULL)
#define KIND(field)                         FIELD(field, KIND, 0, UINT8_MAX, NULL)
#define FLAG(field)                         FIELD(field, FLAG, 0, 1, NULL)
#define NAME(field)                         FIELD(field, NAME, 0, 0, NULL)
#define PATH(field)                         FIELD(field, PATH, 0, 0, NULL)
#define TEXT(field)                         FIELD(field, TEXT, 0, 0, NULL)
#define ADDED(field)                        FIELD(field, ADDED, 0, 0, NULL)
#define BYTES(field)                        FIELD(field, BYTES, 0, 0, NULL)

/* clang-format off */
static const struct op_row rows[] = {
#define OPERATION(name, word, number, level, class, right, traits, flags, arguments, result, text) \
	[number] = {#name, #word, text, level, OP_CLASS_##class, RIGHT_##right, traits, RESULT_##result, flags, {arguments {0}}},
#define REQUEST(name, number, level, class, right, traits, arguments, result, text) \
	[number] = {#name, NULL, text, level, OP_CLASS_##class, RIGHT_##right, traits, RESULT_##result, 0, {arguments {0}}},
#include "shared/protocol/ops.def"
};
/* clang-format on */

const struct op_row *
op_row(unsigned op)
{
	static const struct op_row unknown = {.name = "?", .text = ""};

	return op < sizeof rows / sizeof rows[0] && rows[op].name != NULL ? &rows[op] : &unknown;
}

enum op_class
op_class(unsigned op)
{
	return op_row(op)->class;
}

const char *
op_name(unsigned op)
{
	return op_row(op)->name;
}

bool
op_is_logged(unsigned op)
{
	return op_class(op) == OP_CLASS_WRITE || op == OP_SESSION_OPEN || op == OP_JOIN ||
	       op == OP_SESSION_RESUME || op == OP_REJOIN || op == OP_SESSION_LOCATE;
}
