/* Operations on nodes, their conditions, and transactions: encoding, and all checks of bad input.
 */
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/arguments.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/ensemble_settings.h"
#include "shared/protocol/legacy_limits.h"
#include "shared/protocol/path.h"
#include "shared/protocol/protocol.h"

/* The error texts in this file are stored in responses that feed the state hash.  Members of all
 * versions must produce the same bytes, so rewording one needs a new feature level. */

/* What a message may contain.  Below feature level 2 that is what release 0.2.0 accepts. */
struct dialect {
	bool is_legacy;
	uint32_t flags;
	uint8_t last_condition;
	int (*check_path)(struct slice path, const char **why);
	size_t path_size_max;
	const char *ttl_missing;
	/* Of one branch.  Each condition may load a large node. */
	uint32_t operations_max, conditions_max;
	const char *too_many_operations, *too_many_conditions;
};

static const struct dialect newest = {
	.flags = OP_FLAGS_KNOWN,
	.last_condition = CONDITION_ACL_VERSION,
	.check_path = path_check,
	.path_size_max = PATH_SIZE_MAX,
	.ttl_missing = "a node of kind ttl needs a ttl of at least 1 ms",
	.operations_max = TXN_OPERATIONS_MAX,
	.conditions_max = 2 * TXN_OPERATIONS_MAX,
	.too_many_operations = "more than 10000 operations in a branch",
	.too_many_conditions = "more than 20000 conditions in a branch",
};

_Static_assert(READ_TXN_OPERATIONS_MAX == TXN_OPERATIONS_MAX, "one limit for both transactions");

static const struct dialect legacy = {
	.is_legacy = true,
	.flags = OP_TRY | (OP_TRY - 1),
	.last_condition = CONDITION_TOKEN,
	.check_path = path_check_short,
	.path_size_max = SHORT_PATH_SIZE_MAX,
	.ttl_missing = "a node of kind ttl needs a ttl: 1 second to 10 years",
	.operations_max = TXN_OPERATIONS_LEGACY_MAX,
	.conditions_max = TXN_OPERATIONS_LEGACY_MAX * CONDITIONS_MAX,
	.too_many_operations = "more than 128 operations in a branch",
	.too_many_conditions = "more than 8192 conditions in a branch",
};

static const struct dialect *
dialect_of(unsigned level)
{
	return level_has(level, RULE_EXTENDED_REQUESTS) ? &newest : &legacy;
}

/* Return OP, or 0 (an unknown operation) if DIALECT does not have it. */
static uint8_t
known_op(const struct dialect *dialect, uint8_t op)
{
	bool is_released = op <= OP_QUOTA || (op >= OP_CREATE && op <= OP_RELEASE) ||
	                   (op >= OP_SESSION_OPEN && op <= OP_LOGIN) ||
	                   (op >= OP_STATUS && op <= OP_JOIN) || op == OP_WATCH || op == OP_UNWATCH;

	return is_released || !dialect->is_legacy ? op : 0;
}

/* ---- encoding ---- */

void
condition_encode(struct buffer *out, const struct condition *condition)
{
	pack_array(out, 4);
	pack_u64(out, condition->kind);
	pack_u64(out, condition->relation);
	pack_optional_string(out, condition->path);
	if (condition->kind == CONDITION_DATA)
		pack_binary(out, condition->data);
	else
		pack_u64(out, condition->number);
}

void
operation_encode(struct buffer *out, const struct operation *operation,
                 const struct condition *conditions)
{
	const struct op_row *row = op_row(operation->op);

	pack_array(out, 4 + arguments_present(row, operation));
	pack_string(out, operation->path);
	pack_u64(out, operation->flags);
	pack_binary(out, operation->data);
	pack_array(out, operation->condition_count);
	for (uint32_t i = 0; i < operation->condition_count; i++)
		condition_encode(out, &conditions[i]);
	arguments_encode(out, row, operation);
}

/* ---- reading the shape ---- */

static void
condition_read(const struct dialect *dialect, struct cursor *cursor, struct condition *condition)
{
	struct fields fields = fields_enter(cursor, 4);

	*condition = (struct condition){0};
	condition->kind = (uint8_t)field_number(&fields, UINT8_MAX);
	condition->relation = (uint8_t)field_number(&fields, UINT8_MAX);
	condition->path = field_optional_string(&fields);
	if (condition->kind == CONDITION_DATA)
		condition->data = field_binary(&fields);
	else if (condition->kind <= dialect->last_condition)
		condition->number = field_u64(&fields);
	fields_leave(&fields);
}

/* Leaves *FIRST at the first condition, to be read again later, and CURSOR behind the last. */
static uint32_t
conditions_read(struct cursor *cursor, struct cursor *first)
{
	uint32_t count = cursor_array(cursor);

	*first = *cursor;
	cursor_skip(cursor, count);
	cursor_leave(cursor);
	return count;
}

static void
operation_read(struct cursor *cursor, uint8_t op, struct operation *operation)
{
	struct fields fields = fields_enter(cursor, 1);

	*operation = (struct operation){.op = op};
	operation->path = field_string(&fields);
	operation->flags = (uint32_t)field_number(&fields, UINT32_MAX);
	operation->data = field_binary(&fields);
	if (fields_next(&fields))
		operation->condition_count = conditions_read(cursor, &operation->conditions);
	arguments_read(&fields, op_row(op), operation);
	fields_leave(&fields);
}

void
condition_next(struct cursor *conditions, struct condition *condition)
{
	condition_read(&newest, conditions, condition);
	CHECK(!conditions->failed);
}

static void
pair_read(const struct dialect *dialect, unsigned level, struct cursor *cursor,
          struct operation *operation)
{
	struct fields fields = fields_enter(cursor, 2);
	uint8_t op = known_op(dialect, (uint8_t)field_number(&fields, UINT8_MAX));

	if (level < LEVEL_NEWEST && !dialect->is_legacy && !level_has_op(level, op))
		op = 0;
	fields_next(&fields);
	operation_read(cursor, op, operation);
	fields_leave(&fields);
}

void
operation_next(struct cursor *operations, struct operation *operation)
{
	pair_read(&newest, LEVEL_NEWEST, operations, operation);
	CHECK(!operations->failed);
}

/* ---- checking what was read ---- */

/* The first thing found wrong. */
struct verdict {
	const struct dialect *dialect;
	int error;
	const char *why;
	bool refuses_as_of; /* its outcome would depend on the member's history */
	unsigned level;     /* of a transaction: later operations are unknown in it */
};

static void
overrule(struct verdict *verdict, int error, const char *why)
{
	verdict->error = error;
	verdict->why = why;
}

static void
refuse(struct verdict *verdict, int error, const char *why)
{
	if (verdict->error == SYNOD_OK)
		overrule(verdict, error, why);
}

static void
check_flags(struct verdict *verdict, const struct operation *operation, const struct op_row *row)
{
	if ((operation->flags & ~verdict->dialect->flags) != 0)
		refuse(verdict, SYNOD_UNSUPPORTED, "unknown flag");
	if ((operation->flags & ~row->flags) != 0)
		refuse(verdict, SYNOD_BAD_ARGUMENT, "a flag is not valid for this operation");
}

static void
check_path(struct verdict *verdict, struct slice path)
{
	const char *why = NULL;
	int error = verdict->dialect->check_path(path, &why);

	if (error != SYNOD_OK)
		refuse(verdict, error, why);
}

static void
check_written_path(struct verdict *verdict, struct slice path)
{
	check_path(verdict, path);
	if (verdict->error == SYNOD_OK && path_is_reserved(path) && !path_is_administered(path) &&
	    !check_is_checkers_path(path) &&
	    (verdict->dialect->is_legacy || !path_is_setting(path)))
		refuse(verdict, SYNOD_RESERVED,
		       "/synod is reserved: only the ensemble can write there");
}

/* A prefix is as good as what it becomes with the longest counter. */
static void
check_prefix(struct verdict *verdict, struct slice prefix)
{
	uint8_t path[PATH_SIZE_MAX + SEQUENCE_DIGITS_MAX];

	if (prefix.size == 0 || prefix.size > verdict->dialect->path_size_max) {
		check_path(verdict, prefix);
		return;
	}
	memcpy(path, prefix.bytes, prefix.size);
	memset(path + prefix.size, '0', SEQUENCE_DIGITS_MAX);
	check_written_path(verdict, (struct slice){path, prefix.size + SEQUENCE_DIGITS_MAX});
}

static bool
is_sequential(const struct operation *operation)
{
	return (operation->flags & op_row(operation->op)->flags & OP_SEQUENTIAL) != 0;
}

static void
check_target(struct verdict *verdict, const struct operation *operation, const struct op_row *row)
{
	if (is_sequential(operation)) {
		check_prefix(verdict, operation->path);
		return;
	}
	if (row->class != OP_CLASS_WRITE) {
		check_path(verdict, operation->path);
		return;
	}
	check_written_path(verdict, operation->path);
	if (verdict->error == SYNOD_OK && (row->traits & OP_HAS_STEPS) != 0 &&
	    path_is_reserved(operation->path))
		refuse(verdict, SYNOD_RESERVED, "a counter or a queue cannot be below /synod");
	if (verdict->error == SYNOD_OK && path_is_root(operation->path) &&
	    (row->traits & OP_TAKES_ROOT) == 0)
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "the root node cannot be created or deleted, only set");
}

static void
check_data(struct verdict *verdict, const struct operation *operation, const struct op_row *row)
{
	if (operation->data.size > DATA_SIZE_MAX)
		refuse(verdict, SYNOD_TOO_LARGE, "the data is larger than 1 MiB");
	if (operation->data.bytes != NULL && (row->traits & OP_HAS_DATA) == 0)
		refuse(verdict, SYNOD_BAD_ARGUMENT, "this operation does not take data");
}

/* What is said of whose a node is and how long it lives must fit its kind.  All is zero, and fits,
 * where an operation makes no node. */
static void
check_life(struct verdict *verdict, const struct operation *operation)
{
	if (operation->kind > NODE_SUSPECT)
		refuse(verdict, SYNOD_UNSUPPORTED, "unknown kind of node");
	if (operation->kind == NODE_LOCK || operation->kind == NODE_CONTENDER)
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "lock and contender nodes are created only by acquiring a lock");
	if (operation->kind == NODE_SUSPECT)
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "a node becomes suspect only when its session or lease expires");
	if ((operation->kind == NODE_LEASED) != (operation->lease != 0))
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "a leased node requires a lease, and other kinds cannot have one");
	if (operation->kind != NODE_TTL && operation->ttl_ms != 0)
		refuse(verdict, SYNOD_BAD_ARGUMENT, "only a node of kind ttl can have a ttl");
	if (operation->kind == NODE_TTL && operation->ttl_ms == 0)
		refuse(verdict, SYNOD_BAD_ARGUMENT, verdict->dialect->ttl_missing);
	if (operation->kind != NODE_SERVICE && operation->brake_percent != 0 &&
	    operation->op != OP_REGISTER)
		refuse(verdict, SYNOD_BAD_ARGUMENT, "only a service node can have a brake");
}

static bool
is_origin_part(struct slice text, const char *separators)
{
	for (size_t i = 0; i < text.size; i++)
		if (strchr(separators, text.bytes[i]) != NULL)
			return false;
	return text.size <= CHECK_ORIGIN_PART_MAX;
}

static void
check_register(struct verdict *verdict, const struct operation *operation)
{
	struct check_node_change changes[CHECK_CHANGES_MAX];
	const char *why = NULL;
	uint32_t count;
	int error = check_changes_decode(operation->checks, changes, &count, &why);

	if (verdict->error == SYNOD_OK && !check_is_record_path(operation->path))
		refuse(verdict, SYNOD_BAD_PATH,
		       "the path of an instance must be /services/SERVICE/ID");
	if (operation->kind > NODE_LEASED)
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "an instance must be persistent, ephemeral or leased");
	if (!is_origin_part(operation->address, " \n") || !is_origin_part(operation->member, "\n"))
		refuse(verdict, SYNOD_BAD_ARGUMENT, "the origin is not a valid address");
	if (error != SYNOD_OK)
		refuse(verdict, error, why);
}

static void
check_relation(struct verdict *verdict, const struct condition *condition)
{
	uint8_t relation = condition->relation;

	if (relation < RELATION_EQUAL || relation > RELATION_GREATER)
		refuse(verdict, SYNOD_UNSUPPORTED, "unknown relation in a condition");
	if (condition->kind == CONDITION_EXISTS && relation != RELATION_EQUAL)
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "a condition on existence must test for equality with 0 or 1");
	if (condition->kind == CONDITION_TOKEN && relation != RELATION_EQUAL)
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "a condition on a fencing token must test for equality");
	if (condition->kind == CONDITION_DATA && relation > RELATION_NOT_EQUAL)
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "a condition on data must test for equality or inequality");
}

static void
check_condition(struct verdict *verdict, const struct condition *condition, bool has_own_path)
{
	if (condition->kind < CONDITION_EXISTS ||
	    condition->kind > verdict->dialect->last_condition)
		refuse(verdict, SYNOD_UNSUPPORTED, "unknown kind of condition");
	check_relation(verdict, condition);
	if (condition->path.bytes != NULL)
		check_path(verdict, condition->path);
	else if (!has_own_path)
		refuse(verdict, SYNOD_BAD_ARGUMENT, "this condition requires a path");
	if (condition->kind == CONDITION_EXISTS && condition->number > 1)
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "a condition on existence must test for equality with 0 or 1");
	if (condition->data.size > DATA_SIZE_MAX)
		refuse(verdict, SYNOD_TOO_LARGE, "the data of a condition is larger than 1 MiB");
}

/* FIRST is a copy: the caller's cursor stays at the first condition. */
static void
check_conditions(struct verdict *verdict, struct cursor first, uint32_t count, bool has_own_path)
{
	struct condition condition;

	if (count > CONDITIONS_MAX) {
		refuse(verdict, SYNOD_BAD_ARGUMENT, "more than 64 conditions");
		return;
	}
	for (uint32_t i = 0; i < count && !first.failed; i++) {
		condition_read(verdict->dialect, &first, &condition);
		check_condition(verdict, &condition, has_own_path);
	}
	if (first.failed)
		overrule(verdict, SYNOD_BAD_MESSAGE, "malformed condition");
}

/* The former limits of arguments.  In each row, these are the first arguments that have any. */
static void
check_legacy_arguments(struct verdict *verdict, const struct operation *operation)
{
	const char *why = NULL;

	if (operation->ttl_ms != 0 && (operation->ttl_ms < NODE_TTL_LEGACY_MIN_MS ||
	                               operation->ttl_ms > NODE_TTL_LEGACY_MAX_MS))
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "the ttl of a node is 1 second to 10 years (1000 to 315360000000 ms)");
	if (operation->op == OP_LIST && operation->after.bytes != NULL &&
	    path_check_short_component(operation->after, &why) != SYNOD_OK)
		refuse(verdict, SYNOD_BAD_PATH, why);
}

/* A write at or below SETTINGS_PATH. */
static void
check_setting(struct verdict *verdict, const struct operation *operation)
{
	const struct ensemble_setting *setting = ensemble_setting_find(path_name(operation->path));
	uint8_t op = operation->op;
	uint64_t value;

	if (op == OP_DELETE)
		return;
	if ((op != OP_CREATE && op != OP_PUT && op != OP_SET) || is_sequential(operation) ||
	    operation->kind != NODE_PERSISTENT)
		refuse(verdict, SYNOD_BAD_ARGUMENT, "a setting must be a persistent node");
	if (slice_equal(operation->path, slice_of(SETTINGS_PATH)))
		return;
	if (setting == NULL || !slice_equal(operation->path, slice_of(setting->path)))
		refuse(verdict, SYNOD_BAD_ARGUMENT, "unknown setting: `synod settings` lists them");
	else if (!ensemble_setting_parse(setting, operation->data, &value))
		refuse(verdict, SYNOD_BAD_ARGUMENT, setting->invalid);
}

static void
check_operation(struct verdict *verdict, const struct operation *operation)
{
	const struct op_row *row = op_row(operation->op);
	const char *why = NULL;
	int error;

	check_flags(verdict, operation, row);
	check_target(verdict, operation, row);
	check_data(verdict, operation, row);
	if (operation->op == OP_REGISTER)
		check_register(verdict, operation);
	if (row->arguments[0].kind == ARGUMENT_KIND)
		check_life(verdict, operation);
	if ((operation->flags & OP_SHARED) != 0 && operation->holders > 1)
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "a lock is either shared or limited to a number of holders");
	if (verdict->dialect->is_legacy)
		check_legacy_arguments(verdict, operation);
	else if (verdict->error == SYNOD_OK && row->class == OP_CLASS_WRITE &&
	         path_is_setting(operation->path))
		check_setting(verdict, operation);
	error = arguments_check(row, operation, &why);
	if (error != SYNOD_OK)
		refuse(verdict, error, why);
	check_conditions(verdict, operation->conditions, operation->condition_count,
	                 !is_sequential(operation));
}

/* A malformed message outweighs what was found in the part of it that could be read. */
static int
conclude(struct verdict *verdict, const struct cursor *cursor, const char **why)
{
	if (cursor_finish(cursor) != SYNOD_OK)
		overrule(verdict, SYNOD_BAD_MESSAGE, "malformed message");
	if (verdict->error != SYNOD_OK && why != NULL)
		*why = verdict->why;
	return verdict->error;
}

static int
decode_operation(const struct dialect *dialect, uint8_t op, struct slice body,
                 struct operation *operation, const char **why)
{
	const struct op_row *row = op_row(known_op(dialect, op));
	struct verdict verdict = {.dialect = dialect};
	struct cursor cursor;

	if (row->word == NULL) {
		if (why != NULL)
			*why = "not an operation on a node";
		return SYNOD_UNSUPPORTED;
	}
	cursor_init(&cursor, body);
	operation_read(&cursor, op, operation);
	if ((row->traits & OP_ALONE) == 0)
		refuse(&verdict, SYNOD_BAD_ARGUMENT,
		       "this operation is allowed only inside a transaction");
	if (!cursor.failed)
		check_operation(&verdict, operation);
	return conclude(&verdict, &cursor, why);
}

int
operation_decode(uint8_t op, struct slice body, struct operation *operation, const char **why)
{
	return decode_operation(&newest, op, body, operation, why);
}

int
operation_decode_at(unsigned level, uint8_t op, struct slice body, struct operation *operation,
                    const char **why)
{
	return decode_operation(dialect_of(level), op, body, operation, why);
}

/* ---- transactions ---- */

static void
check_inside(struct verdict *verdict, uint8_t op)
{
	const struct op_row *row = op_row(op);

	if (row->class == OP_CLASS_NONE)
		refuse(verdict, SYNOD_UNSUPPORTED, "unknown operation in a transaction");
	if (op == OP_TXN)
		refuse(verdict, SYNOD_BAD_ARGUMENT, "transactions cannot be nested");
	if ((row->traits & OP_INSIDE) == 0)
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "this operation is not allowed inside a transaction");
}

static void
check_inside_read(struct verdict *verdict, uint8_t op)
{
	const struct op_row *row = op_row(op);

	if (row->class == OP_CLASS_WRITE)
		refuse(verdict, SYNOD_BAD_ARGUMENT,
		       "a read-only transaction cannot contain a write");
	if ((row->traits & OP_INSIDE_READ) == 0)
		check_inside(verdict, op);
}

/* Checks that a kind of transaction may contain OP. */
typedef void inside_check(struct verdict *verdict, uint8_t op);

/* As conditions_read(), checking each operation on the way. */
static uint32_t
branch_read(struct verdict *verdict, inside_check *check, struct cursor *cursor,
            struct cursor *first)
{
	const struct dialect *dialect = verdict->dialect;
	struct operation operation;
	uint32_t count = cursor_array(cursor);
	uint64_t conditions = 0;

	*first = *cursor;
	if (count > dialect->operations_max) {
		refuse(verdict, SYNOD_BAD_ARGUMENT, dialect->too_many_operations);
		cursor_skip(cursor, count);
		cursor_leave(cursor);
		return 0;
	}
	for (uint32_t i = 0; i < count && !cursor->failed; i++) {
		pair_read(dialect, verdict->level, cursor, &operation);
		if (cursor->failed)
			break;
		check(verdict, operation.op);
		check_operation(verdict, &operation);
		if ((operation.flags & OP_WITH_WATCH) != 0)
			refuse(verdict, SYNOD_BAD_ARGUMENT,
			       "a read inside a transaction cannot leave a watch");
		if (verdict->refuses_as_of && operation.op == OP_LIST && operation.as_of != 0)
			refuse(verdict, SYNOD_BAD_ARGUMENT,
			       "a listing in a transaction cannot have as_of: use a read-only "
			       "transaction, or a condition");
		conditions += operation.condition_count;
	}
	if (conditions > dialect->conditions_max)
		refuse(verdict, SYNOD_BAD_ARGUMENT, dialect->too_many_conditions);
	cursor_leave(cursor);
	return count;
}

static int
decode_transaction(struct verdict verdict, inside_check *check, struct slice body,
                   struct transaction *transaction, const char **why)
{
	struct cursor cursor;
	struct fields fields;

	*transaction = (struct transaction){0};
	cursor_init(&cursor, body);
	fields = fields_enter(&cursor, 2);
	if (fields_next(&fields))
		transaction->condition_count = conditions_read(&cursor, &transaction->conditions);
	if (fields_next(&fields))
		transaction->then_count =
			branch_read(&verdict, check, &cursor, &transaction->then_operations);
	if (fields_next(&fields))
		transaction->else_count =
			branch_read(&verdict, check, &cursor, &transaction->else_operations);
	fields_leave(&fields);
	if (!cursor.failed)
		check_conditions(&verdict, transaction->conditions, transaction->condition_count,
		                 false);
	return conclude(&verdict, &cursor, why);
}

int
transaction_decode(struct slice body, struct transaction *transaction, const char **why)
{
	return decode_transaction((struct verdict){.dialect = &newest, .level = LEVEL_NEWEST},
	                          check_inside, body, transaction, why);
}

int
transaction_decode_at(unsigned level, struct slice body, struct transaction *transaction,
                      const char **why)
{
	const struct verdict verdict = {.dialect = dialect_of(level),
	                                .refuses_as_of = level_has(level, RULE_TXN_REFUSES_AS_OF),
	                                .level = level};

	return decode_transaction(verdict, check_inside, body, transaction, why);
}

int
read_transaction_decode(struct slice body, struct transaction *transaction, const char **why)
{
	return decode_transaction((struct verdict){.dialect = &newest, .level = LEVEL_NEWEST},
	                          check_inside_read, body, transaction, why);
}
