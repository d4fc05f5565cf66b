/* What shared/protocol/ops.def says of each operation, for everybody who has to know it. */
#ifndef SHARED_OP_H
#define SHARED_OP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "shared/protocol/access.h"
#include "shared/protocol/level.h"

enum op {
#define OP(name, number, class, text) OP_##name = (number),
#include "shared/protocol/ops.def"
#undef OP
};

enum op_class {
	OP_CLASS_NONE, /* no such operation */
	OP_CLASS_READ,
	OP_CLASS_WRITE,
	OP_CLASS_SESSION,
	OP_CLASS_MEMBER,
	OP_CLASS_WATCH,
};

/* What a user needs for it: see shared/protocol/access.h. */
enum op_right {
	RIGHT_NOTHING = 0,
	RIGHT_READ = ACCESS_READ,
	RIGHT_WRITE = ACCESS_WRITE,
	RIGHT_CREATE = ACCESS_CREATE,
	RIGHT_DELETE = ACCESS_DELETE,
	RIGHT_LOCK = ACCESS_LOCK,
	RIGHT_ADMIN = ACCESS_ADMIN,
	RIGHT_LOGIN = UINT8_MAX,
};

enum op_trait {
	OP_ALONE = 1 << 0,       /* may be a request of its own */
	OP_INSIDE = 1 << 1,      /* may stand in a transaction */
	OP_HAS_DATA = 1 << 2,    /* brings data with it */
	OP_TAKES_ROOT = 1 << 3,  /* a write that may be about the root */
	OP_WHEN_FULL = 1 << 4,   /* a write that is taken while the disk is nearly full */
	OP_OWN_BODY = 1 << 5,    /* has a codec of its own: transaction_decode() and others */
	OP_INSIDE_READ = 1 << 6, /* allowed in a READ_TXN, though not in a TXN */
	OP_HAS_STEPS = 1 << 7,   /* reads its node, and writes by running other operations */
};

enum op_flags {
	OP_SEQUENTIAL = 1 << 0, /* append the parent's counter to the name, %010 */
	OP_PARENTS = 1 << 1,    /* create missing parents, persistent */
	OP_RECURSIVE = 1 << 2,  /* the whole subtree */
	OP_PREVIOUS = 1 << 3,   /* answer with the node as it was */
	OP_WITH_STAT = 1 << 4,  /* writes: answer with the new stat.  LIST: each child's stat */
	OP_WITH_DATA = 1 << 5,  /* data too */
	OP_SHARED = 1 << 6,     /* together with other shared contenders */
	OP_TRY = 1 << 7,        /* at once or not at all */
	OP_WITH_WATCH = 1 << 8, /* the read leaves a one-shot path watch */
	OP_WITH_ACL = 1 << 9,   /* the new node gets the operation's ACL */
	OP_NO_BRAKE = 1 << 10,  /* the new node never becomes a suspect */
	OP_FLAGS_KNOWN = (1 << 11) - 1,
};

/* The form of the answer. */
enum op_result {
#define RESULT(name, form) RESULT_##name,
#include "shared/protocol/results.def"
#undef RESULT
};

enum argument_kind {
	ARGUMENT_ANY, /* numbers: a uint64_t */
	ARGUMENT_NUMBER,
	ARGUMENT_OPTIONAL,
	ARGUMENT_SKIPPED,
	ARGUMENT_LATER,
	ARGUMENT_KIND, /* a uint8_t: enum node_kind */
	ARGUMENT_FLAG, /* a bool */
	ARGUMENT_NAME, /* texts and bytes: a struct slice */
	ARGUMENT_PATH,
	ARGUMENT_TEXT,
	ARGUMENT_BYTES,
	ARGUMENT_ADDED, /* a text that older senders do not know */
	ARGUMENT_LATER_BYTES,
};

struct argument {
	const char *name; /* of its field */
	uint8_t kind;     /* enum argument_kind */
	uint16_t offset;  /* of its field in struct operation */
	uint64_t least;   /* of a NUMBER or OPTIONAL */
	uint64_t most;
	const char *wrong; /* said of one that is out of these bounds */
};

#define OP_ARGUMENTS_MAX 9

struct op_row {
	const char *name; /* "CREATE" */
	const char *word; /* "create"; NULL: not about a node */
	const char *text;
	uint8_t level;                                   /* the lowest feature level that has it */
	uint8_t class;                                   /* enum op_class */
	uint8_t right;                                   /* enum op_right */
	uint16_t traits;                                 /* enum op_trait */
	uint8_t result;                                  /* enum op_result */
	uint32_t flags;                                  /* that it knows: enum op_flags */
	struct argument arguments[OP_ARGUMENTS_MAX + 1]; /* up to the first without a name */
};

/* Never NULL: an unknown operation has the name "?", the class NONE and nothing else. */
const struct op_row *op_row(unsigned op);

enum op_class op_class(unsigned op);
const char *op_name(unsigned op); /* "CREATE", or "?" */
bool op_is_logged(unsigned op);   /* the leader proposes it; others send it there */

static inline bool
level_has_op(unsigned level, unsigned op)
{
	return level >= op_row(op)->level;
}

#endif
