/* Operations on nodes, and the steps that they share. */
#ifndef SERVER_NAMESPACE_OPERATION_H
#define SERVER_NAMESPACE_OPERATION_H

#include "server/namespace/namespace.h"

struct node;
struct node_life;

struct answer {
	int error;
	const char *why;       /* valid until the next operation, or NULL */
	bool is_repeated;      /* a stored response, valid at its original revision */
	bool is_bulk;          /* see namespace_read_bulk() */
	struct buffer *result; /* receives one packed element when there is no error */
};

/*
 * Set the error of ANSWER and return SYNOD_OK.  Below feature level 4, the message of a write
 * enters the state hash: see legacy_texts.def before changing a WHY.
 */
int answer_error(struct answer *answer, int error, const char *why);
/* If ANSWER is an error with no result from START on, append its reason as the result. */
void answer_finish(const struct namespace *namespace, struct answer *answer, size_t start);

typedef int operation_function(struct namespace *namespace, const struct operation *operation,
                               struct answer *answer);

/* Each operation checks its conditions, then reads or changes nodes. */
#define OPERATION(name, word, ...) operation_function op_##word;
#define REQUEST(...)
#include "shared/protocol/ops.def"

/* Run a decoded operation other than TXN. */
int operation_run(struct namespace *namespace, const struct operation *operation,
                  struct answer *answer);
/* Run a valid STEP of an operation with OP_HAS_STEPS.  Only an error reaches ANSWER. */
int operation_run_step(struct namespace *namespace, const struct operation *step,
                       struct answer *answer);
int transaction_run(struct namespace *namespace, struct slice body, struct answer *answer);
int read_transaction_run(struct namespace *namespace, struct slice body, struct answer *answer);

/*
 * Evaluate CONDITIONS.  *VERDICT is SYNOD_OK if all hold, FENCED if a fencing token is stale,
 * otherwise CONFLICT.  Conditions without a path refer to OWN.
 */
int conditions_check(struct namespace *namespace, struct slice own, uint32_t count,
                     struct cursor conditions, int *verdict);

/* Set CONFLICT or FENCED in ANSWER unless the operation's conditions hold. */
int operation_check(struct namespace *namespace, const struct operation *operation,
                    struct answer *answer);
/*
 * Find the node that OPERATION names.  *NODE is NULL, with an error in ANSWER, if it is missing
 * (NOT_FOUND) or the conditions fail (CONFLICT).
 */
int operation_target(struct namespace *namespace, const struct operation *operation,
                     struct answer *answer, struct node **node);

/*
 * Check that PATH can be created.  Set NO_PARENT, NO_CHILDREN (the parent has an owner or is
 * suspect) or BAD_ARGUMENT (the parent is a lock) in ANSWER if not.
 */
int parent_check(struct namespace *namespace, const struct operation *operation, struct slice path,
                 struct answer *answer);
/* Set NO_LEASE in ANSWER unless ID is a lease. */
int operation_check_lease(struct namespace *namespace, uint64_t id, struct answer *answer);
/* Derive LIFE from OPERATION.  Set NO_LEASE in ANSWER if its lease does not exist. */
int operation_life(struct namespace *namespace, const struct operation *operation,
                   struct answer *answer, struct node_life *life);
/* Raise the sequence counter of NODE as OPERATION requests, from feature level 1 on. */
void operation_count(struct namespace *namespace, const struct operation *operation,
                     struct node *node);

/* Append the stat of NODE as GET and STAT show it.  Returns SYNOD_OK, or a fault. */
int operation_show_stat(struct namespace *namespace, struct buffer *out, const struct node *node);
/* The same for a STAT that a listing has read for PATH. */
int operation_show_stat_at(struct namespace *namespace, struct buffer *out, struct slice path,
                           const struct node_stat *stat);
/* "[stat, data]": the result of GET, and `previous`. */
void answer_node(const struct namespace *namespace, struct buffer *out, const struct node *node);
/* Save the current state of NODE in namespace->previous if OPERATION asks for it. */
struct slice previous_of(struct namespace *namespace, const struct operation *operation,
                         const struct node *node);
/* The result of CREATE, SET and PUT.  PREVIOUS is packed, or empty. */
void answer_written(const struct namespace *namespace, struct buffer *out,
                    const struct operation *operation, const struct node *node,
                    struct slice previous);

/* Delete the descendants of PATH if all of them are unused locks or their implicit parents, and the
 * caller may lock each of them. */
int delete_unused_locks(struct namespace *namespace, struct slice path);

#endif
