/* The arguments of operations: encoding, reading, and their bounds. */
#include "shared/protocol/arguments.h"

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

static const void *
field_of(const struct operation *operation, const struct argument *argument)
{
	return (const char *)operation + argument->offset;
}

uint32_t
arguments_count(const struct op_row *row)
{
	uint32_t count = 0;

	while (row->arguments[count].name != NULL)
		count++;
	return count;
}

/* ---- encoding ---- */

static bool
is_left_out(const struct operation *operation, const struct argument *argument)
{
	if (argument->kind == ARGUMENT_LATER_BYTES)
		return ((const struct slice *)field_of(operation, argument))->bytes == NULL;
	return argument->kind == ARGUMENT_LATER &&
	       *(const uint64_t *)field_of(operation, argument) == 0;
}

uint32_t
arguments_present(const struct op_row *row, const struct operation *operation)
{
	uint32_t count = arguments_count(row);

	return count > 0 && is_left_out(operation, &row->arguments[count - 1]) ? count - 1 : count;
}

static void
encode_one(struct buffer *out, enum argument_kind kind, const void *field)
{
	switch (kind) {
	case ARGUMENT_ANY:
	case ARGUMENT_NUMBER:
	case ARGUMENT_OPTIONAL:
	case ARGUMENT_SKIPPED:
	case ARGUMENT_LATER: pack_u64(out, *(const uint64_t *)field); return;
	case ARGUMENT_KIND: pack_u64(out, *(const uint8_t *)field); return;
	case ARGUMENT_FLAG: pack_bool(out, *(const bool *)field); return;
	case ARGUMENT_NAME:
	case ARGUMENT_PATH:
	case ARGUMENT_TEXT:
	case ARGUMENT_ADDED: pack_optional_string(out, *(const struct slice *)field); return;
	case ARGUMENT_LATER_BYTES:
	case ARGUMENT_BYTES: pack_binary(out, *(const struct slice *)field); return;
	}
}

void
arguments_encode(struct buffer *out, const struct op_row *row, const struct operation *operation)
{
	for (const struct argument *argument = row->arguments; argument->name != NULL; argument++)
		if (!is_left_out(operation, argument))
			encode_one(out, argument->kind, field_of(operation, argument));
}

/* ---- reading ---- */

/* 0 if it is no number. */
static uint64_t
read_skipped(struct fields *fields)
{
	struct cursor element;
	uint64_t number;

	if (!fields_next(fields))
		return 0;
	cursor_init(&element, cursor_raw(fields->cursor));
	number = cursor_u64(&element);
	return element.failed ? 0 : number;
}

/* Absent if the field holds no bytes: in an old journal it may hold anything. */
static struct slice
read_skipped_bytes(struct fields *fields)
{
	struct cursor element;
	struct slice bytes;

	if (!fields_next(fields))
		return (struct slice){NULL, 0};
	cursor_init(&element, cursor_raw(fields->cursor));
	bytes = cursor_binary(&element);
	return element.failed ? (struct slice){NULL, 0} : bytes;
}

static void
read_one(struct fields *fields, enum argument_kind kind, void *field)
{
	switch (kind) {
	case ARGUMENT_ANY:
	case ARGUMENT_NUMBER:
	case ARGUMENT_OPTIONAL: *(uint64_t *)field = field_u64(fields); return;
	case ARGUMENT_SKIPPED:
	case ARGUMENT_LATER: *(uint64_t *)field = read_skipped(fields); return;
	case ARGUMENT_KIND: *(uint8_t *)field = (uint8_t)field_number(fields, UINT8_MAX); return;
	case ARGUMENT_FLAG:
		*(bool *)field = fields_next(fields) && cursor_bool(fields->cursor);
		return;
	case ARGUMENT_NAME:
	case ARGUMENT_PATH:
	case ARGUMENT_TEXT:
	case ARGUMENT_ADDED: *(struct slice *)field = field_optional_string(fields); return;
	case ARGUMENT_BYTES: *(struct slice *)field = field_binary(fields); return;
	case ARGUMENT_LATER_BYTES: *(struct slice *)field = read_skipped_bytes(fields); return;
	}
}

void
arguments_read(struct fields *fields, const struct op_row *row, struct operation *operation)
{
	for (const struct argument *argument = row->arguments; argument->name != NULL; argument++)
		read_one(fields, argument->kind, (char *)operation + argument->offset);
}

/* ---- checking ---- */

static int
check_number(const struct argument *argument, uint64_t number, const char **why)
{
	if (number >= argument->least && number <= argument->most)
		return SYNOD_OK;
	if (number == 0 && argument->kind == ARGUMENT_OPTIONAL)
		return SYNOD_OK;
	*why = argument->wrong;
	return SYNOD_BAD_ARGUMENT;
}

static int
check_one(const struct argument *argument, const void *field, const char **why)
{
	const struct slice *text = field;

	switch ((enum argument_kind)argument->kind) {
	case ARGUMENT_NUMBER:
	case ARGUMENT_OPTIONAL: return check_number(argument, *(const uint64_t *)field, why);
	case ARGUMENT_NAME:
		return text->bytes != NULL ? path_check_component(*text, why) : SYNOD_OK;
	case ARGUMENT_PATH: return text->bytes != NULL ? path_check(*text, why) : SYNOD_OK;
	default: return SYNOD_OK;
	}
}

int
arguments_check(const struct op_row *row, const struct operation *operation, const char **why)
{
	int error = SYNOD_OK;

	for (const struct argument *argument = row->arguments;
	     argument->name != NULL && error == SYNOD_OK; argument++)
		error = check_one(argument, field_of(operation, argument), why);
	return error;
}

/* ---- bodies of nothing else ---- */

static uint32_t
required_count(const struct op_row *row)
{
	uint32_t count = 0;

	while (row->arguments[count].name != NULL && row->arguments[count].kind != ARGUMENT_ADDED &&
	       row->arguments[count].kind != ARGUMENT_LATER_BYTES)
		count++;
	return count;
}

void
request_body_encode(struct buffer *out, const struct operation *operation)
{
	const struct op_row *row = op_row(operation->op);

	CHECK(row->word == NULL);
	CHECK((row->traits & OP_OWN_BODY) == 0);

	pack_array(out, arguments_present(row, operation));
	arguments_encode(out, row, operation);
}

int
request_body_decode(uint8_t op, struct slice body, struct operation *operation, const char **why)
{
	const struct op_row *row = op_row(op);
	const char *wrong = NULL;
	struct fields fields;
	struct cursor cursor;
	int error;

	CHECK(row->word == NULL);
	CHECK((row->traits & OP_OWN_BODY) == 0);

	*operation = (struct operation){.op = op};
	cursor_init(&cursor, body);
	fields = fields_enter(&cursor, required_count(row));
	arguments_read(&fields, row, operation);
	fields_leave(&fields);
	if (cursor_finish(&cursor) != SYNOD_OK)
		return SYNOD_BAD_MESSAGE;
	error = arguments_check(row, operation, &wrong);
	if (error != SYNOD_OK && why != NULL)
		*why = wrong;
	return error;
}
