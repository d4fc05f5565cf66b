/* Bodies of operations, made up from the rows of shared/protocol/ops.def. */
#include "tests/support/invent.h"

#include "shared/base/check.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/legacy_limits.h"

unsigned
choose(struct choices *choices, unsigned bound)
{
	CHECK(bound > 0);
	CHECK(bound <= 256);

	return choices->at < choices->end ? *choices->at++ % bound : 0;
}

uint8_t
invent_op(struct choices *choices, enum op_class class)
{
	uint8_t ops[UINT8_MAX];
	unsigned count = 0;

	for (unsigned op = 0; op < UINT8_MAX; op++)
		if (op_class(op) == class)
			ops[count++] = (uint8_t)op;
	return ops[choose(choices, count)];
}

/* ---- the parts ---- */

/* Few, so that operations meet. */
static struct slice
invent_path(struct choices *choices)
{
	static const char *const paths[] = {"/a",          "/a/b",          "/a/b/c",   "/b",
	                                    "/b/c",        "/lock",         "/s",       "/services",
	                                    "/services/a", "/services/a/a", "/a/item-1"};

	return slice_of(paths[choose(choices, sizeof paths / sizeof paths[0])]);
}

/* Small ones are likely ids, revisions and tokens of what was made before. */
static uint64_t
invent_number(struct choices *choices, const struct argument *argument)
{
	uint64_t room = argument->most - argument->least;
	uint64_t step = choose(choices, 256);

	switch (choose(choices, 4)) {
	case 0: return argument->kind == ARGUMENT_OPTIONAL ? 0 : argument->least;
	case 1: return argument->most;
	default: return argument->least + (step < room ? step : room);
	}
}

static struct slice
invent_bytes(struct choices *choices)
{
	static const uint8_t secrets[4][32] = {{0}, {1}, {2}, {3}};

	return (struct slice){secrets[choose(choices, 4)], sizeof secrets[0]};
}

static void
invent_argument(struct choices *choices, struct operation *operation,
                const struct argument *argument)
{
	void *field = (char *)operation + argument->offset;

	switch ((enum argument_kind)argument->kind) {
	case ARGUMENT_ANY:
	case ARGUMENT_NUMBER:
	case ARGUMENT_OPTIONAL:
	case ARGUMENT_SKIPPED:
	case ARGUMENT_LATER: *(uint64_t *)field = invent_number(choices, argument); return;
	case ARGUMENT_KIND: *(uint8_t *)field = (uint8_t)choose(choices, NODE_SUSPECT); return;
	case ARGUMENT_FLAG: *(bool *)field = choose(choices, 2) != 0; return;
	case ARGUMENT_NAME:
	case ARGUMENT_TEXT:
	case ARGUMENT_ADDED: *(struct slice *)field = slice_of("b"); return;
	case ARGUMENT_PATH: *(struct slice *)field = invent_path(choices); return;
	case ARGUMENT_BYTES: *(struct slice *)field = invent_bytes(choices); return;
	case ARGUMENT_LATER_BYTES: return;
	}
}

static void
invent_arguments(struct choices *choices, struct operation *operation)
{
	const struct argument *argument = op_row(operation->op)->arguments;

	for (; argument->name != NULL; argument++)
		invent_argument(choices, operation, argument);
}

/* What the bounds of each argument do not say: which of them go together. */
static void
reconcile(struct operation *operation)
{
	if (operation->kind == NODE_LOCK || operation->kind == NODE_CONTENDER)
		operation->kind = NODE_PERSISTENT;
	if (operation->kind != NODE_LEASED && operation->op != OP_ACQUIRE &&
	    operation->op != OP_RELEASE)
		operation->lease = 0;
	else if (operation->lease == 0)
		operation->lease = 1;
	if (operation->kind != NODE_TTL)
		operation->ttl_ms = 0;
	else if (operation->ttl_ms < NODE_TTL_LEGACY_MIN_MS) /* valid at every feature level */
		operation->ttl_ms += NODE_TTL_LEGACY_MIN_MS;
	else
		operation->ttl_ms = NODE_TTL_LEGACY_MAX_MS;
	if (operation->kind != NODE_SERVICE)
		operation->brake_percent = 0;
	if ((operation->flags & OP_SHARED) != 0)
		operation->holders = 0;
}

static void
invent_condition(struct choices *choices, struct condition *condition)
{
	*condition = (struct condition){
		.kind = (uint8_t)(CONDITION_EXISTS + choose(choices, CONDITION_TOKEN)),
		.relation = RELATION_EQUAL,
		.path = invent_path(choices),
		.number = choose(choices, 2),
	};
}

/* Make OPERATION a valid REGISTER, with its changes packed in CHECKS. */
static void
invent_registration(struct choices *choices, struct operation *operation, struct buffer *checks)
{
	static const char *const paths[] = {"/services/a/a", "/services/a/b", "/services/b/a"};
	static const char *const names[] = {"x", "y", "z"};
	struct check_node_change changes[3] = {0};
	uint32_t count = choose(choices, 4);

	for (uint32_t i = 0; i < count; i++) {
		changes[i].name = slice_of(names[i]);
		changes[i].action = (uint8_t)(choose(choices, 5) % (CHECK_NODE_KEEP + 1));
		if (changes[i].action != CHECK_NODE_SET)
			continue;
		changes[i].content = invent_bytes(choices);
		changes[i].lease = choose(choices, 4) == 0 ? choose(choices, 16) : 0;
	}
	check_changes_encode(checks, changes, count);
	operation->checks = buffer_slice(checks);
	operation->path = slice_of(paths[choose(choices, 3)]);
	operation->kind %= NODE_LEASED + 1;
}

/* Open, read-only, unreadable, and for one address. */
static struct slice
invent_acl(struct choices *choices)
{
	static const char *const acls[] = {
		"\x91\x93\x1f\xa5world\xa6"
		"anyone",
		"\x91\x93\x11\xa5world\xa6"
		"anyone",
		"\x91\x93\x1e\xa5world\xa6"
		"anyone",
		"\x91\x93\x1f\xa2ip\xa3::1",
	};

	return slice_of(acls[choose(choices, sizeof acls / sizeof acls[0])]);
}

/* ---- the whole ---- */

static void
invent_operation(struct choices *choices, uint8_t op, struct buffer *out)
{
	const struct op_row *row = op_row(op);
	struct operation operation = {.op = op, .path = invent_path(choices)};
	struct buffer checks = BUFFER_EMPTY;
	struct condition condition;

	operation.flags = choose(choices, 256) & row->flags;
	if ((row->traits & OP_HAS_DATA) != 0 && choose(choices, 4) != 0)
		operation.data = slice_of("data");
	if (choose(choices, 8) == 7) {
		invent_condition(choices, &condition);
		operation.condition_count = 1;
	}
	invent_arguments(choices, &operation);
	if (op == OP_REGISTER)
		invent_registration(choices, &operation, &checks);
	if (op == OP_CREATE && (operation.flags & OP_WITH_STAT) != 0 && choose(choices, 2) != 0)
		operation.flags |= OP_WITH_ACL;
	if (op == OP_SET_ACL || (operation.flags & OP_WITH_ACL) != 0)
		operation.acl = invent_acl(choices);
	reconcile(&operation);
	operation_encode(out, &operation, &condition);
	buffer_fini(&checks);
}

static uint8_t
invent_op_inside(struct choices *choices, uint8_t transaction)
{
	static const uint8_t reads[] = {OP_GET, OP_STAT, OP_LIST, OP_CHECK, OP_ACCESS};

	if (transaction == OP_READ_TXN)
		return reads[choose(choices, sizeof reads)];
	for (;;) {
		uint8_t op =
			invent_op(choices, choose(choices, 3) ? OP_CLASS_WRITE : OP_CLASS_READ);

		if ((op_row(op)->traits & OP_INSIDE) != 0)
			return op;
		if (choices->at == choices->end)
			return OP_GET;
	}
}

static void
invent_transaction(struct choices *choices, uint8_t transaction, struct buffer *out)
{
	struct condition condition;

	pack_array(out, 3);
	pack_array(out, 1);
	invent_condition(choices, &condition);
	condition_encode(out, &condition);
	for (unsigned branch = 0; branch < 2; branch++) {
		unsigned count = choose(choices, 5);

		pack_array(out, count);
		for (unsigned i = 0; i < count; i++) {
			uint8_t op = invent_op_inside(choices, transaction);

			pack_array(out, 2);
			pack_u64(out, op);
			invent_operation(choices, op, out);
		}
	}
}

void
invent_body(struct choices *choices, uint8_t op, struct buffer *out)
{
	struct operation operation = {.op = op};

	if (op == OP_TXN || op == OP_READ_TXN) {
		invent_transaction(choices, op, out);
	} else if (op_row(op)->word != NULL) {
		invent_operation(choices, op, out);
	} else {
		invent_arguments(choices, &operation);
		request_body_encode(out, &operation);
	}
}
