/* ACQUIRE: a place in the queue for a lock, which is made if there is none. */
#include "server/namespace/kv/exclusion.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/lock/lock.h"
#include "server/namespace/lock/lock_delays.h"
#include "server/namespace/lock/lock_grant.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/session/owned.h"
#include "server/namespace/session/session.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

static uint64_t
holders_of(const struct operation *operation)
{
	return operation->holders > 0 ? operation->holders : 1;
}

static uint8_t
mode_of(const struct operation *operation)
{
	return (operation->flags & OP_SHARED) != 0 ? LOCK_SHARED : LOCK_EXCLUSIVE;
}

/* Find the node at PATH, after deleting the unused locks below it.  A refusal undoes that. */
static int
find_cleared(struct namespace *namespace, struct slice path, struct node **node)
{
	/* An entry for a missing node saves a query in each later lookup of a new lock. */
	int error = node_find_entry(namespace, path, node);

	if (error == SYNOD_OK)
		error = node_find(namespace, path, node);
	if (error != SYNOD_OK || !level_has(namespace->level, RULE_UNUSED_LOCKS_YIELD) ||
	    *node == NULL || (*node)->stat.kind != NODE_PERSISTENT || (*node)->stat.children == 0)
		return error;
	error = delete_unused_locks(namespace, path);
	return error == SYNOD_OK ? node_find(namespace, path, node) : error;
}

/* Can there be a lock at PATH, with contenders below it? */
static int
check_place(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct operation with_parents = *operation;
	size_t size_max = level_has(namespace->level, RULE_EXTENDED_REQUESTS) ? PATH_SIZE_MAX
	                                                                      : SHORT_PATH_SIZE_MAX;
	unsigned depth_max = level_has(namespace->level, RULE_EXTENDED_REQUESTS)
	                             ? PATH_DEPTH_MAX
	                             : SHORT_PATH_DEPTH_MAX;
	struct node *node;
	int error;

	if (operation->path.size + 1 + SEQUENCE_DIGITS_MAX > size_max ||
	    path_depth(operation->path) >= depth_max)
		return answer_error(
			answer, SYNOD_BAD_PATH,
			"the lock's path is too long or too deep to have contender nodes below it");
	error = find_cleared(namespace, operation->path, &node);
	if (error != SYNOD_OK)
		return error;
	if (node != NULL && node->stat.kind != NODE_LOCK &&
	    !lifetime_can_become_lock(namespace, node))
		return answer_error(answer, SYNOD_NOT_A_LOCK, NULL);
	if (node != NULL)
		return SYNOD_OK;
	with_parents.flags |= OP_PARENTS;
	return parent_check(namespace, &with_parents, operation->path, answer);
}

/* A lease is named by clients that have no session, and may not know whether they were heard: who
 * asks again for the same has the place that it has. */
static int
check_again(const struct operation *operation, const struct node *node,
            const struct contender *contender, struct answer *answer)
{
	if (contender->mode != mode_of(operation) || node->stat.holders != holders_of(operation))
		return answer_error(answer, SYNOD_EXISTS,
		                    "this lease already holds or waits for the lock, with a "
		                    "different mode or holder limit");
	if ((operation->flags & OP_TRY) != 0 && contender->token == 0)
		return answer_error(answer, SYNOD_HELD, NULL);
	return SYNOD_OK;
}

/* What a lock that exists has against one more contender. */
static int
check_queue(struct namespace *namespace, const struct operation *operation, struct lock *lock,
            struct answer *answer)
{
	uint64_t owner = lock_owner(namespace, operation);
	const struct contender *own = lock_contender_of(lock, owner);
	struct node *node;
	int error = node_find(namespace, operation->path, &node);

	if (error != SYNOD_OK)
		return error;
	CHECK(node != NULL);
	if (own != NULL && owner != namespace->session)
		return check_again(operation, node, own, answer);
	if (own != NULL)
		return answer_error(answer, SYNOD_EXISTS,
		                    "this session already holds or waits for the lock");
	if (lock->count > 0 && node->stat.holders != holders_of(operation))
		return answer_error(answer, SYNOD_CONFLICT,
		                    "the lock is in use with a different holder limit");
	if ((operation->flags & OP_TRY) != 0 &&
	    !lock_admits(namespace, lock, node, mode_of(operation), holders_of(operation)))
		return answer_error(answer, SYNOD_HELD, NULL);
	if (lock->count >= CONTENDERS_PER_LOCK_MAX)
		return answer_error(answer, SYNOD_LIMIT,
		                    "the lock has reached its limit of 10000 holders and waiters");
	return SYNOD_OK;
}

static int
check_owner(struct namespace *namespace, uint64_t id, struct answer *answer)
{
	const struct session *owner = session_find(namespace, id);
	uint64_t contenders = 0;
	int error = SYNOD_OK;

	CHECK(owner != NULL);

	if (owner->contender_count >= CONTENDERS_PER_SESSION_MAX)
		error = owned_contenders(namespace, owner, &contenders);
	if (error != SYNOD_OK)
		return error;
	if (contenders >= CONTENDERS_PER_SESSION_MAX)
		return answer_error(answer, SYNOD_LIMIT,
		                    owner->is_lease
		                            ? "this lease has reached its limit of 1024 locks"
		                            : "this session has reached its limit of 1024 locks");
	return SYNOD_OK;
}

static int
check_consul_lock(struct namespace *namespace, const struct operation *operation,
                  struct answer *answer)
{
	uint64_t until_ms = 0;
	int error = SYNOD_OK;

	if ((operation->flags & OP_TRY) != 0)
		error = kv_blocks_native_lock(namespace, operation->path, &until_ms);
	if (error != SYNOD_OK || until_ms == 0)
		return error;
	return answer_error(answer, SYNOD_HELD,
	                    "a Consul session holds the lock, or its lock delay has not ended");
}

/* *OWN: the place that a lease has already, or NULL. */
static int
check(struct namespace *namespace, const struct operation *operation, struct answer *answer,
      struct lock **lock, const struct contender **own)
{
	uint64_t owner = lock_owner(namespace, operation);
	int error = SYNOD_OK;

	*own = NULL;
	lock_delays_check(namespace, operation, answer);
	if (answer->error == SYNOD_OK && owner != namespace->session)
		error = operation_check_lease(namespace, owner, answer);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = check_place(namespace, operation, answer);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = operation_check(namespace, operation, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	error = lock_find(namespace, operation->path, lock);
	if (error == SYNOD_OK && *lock != NULL)
		error = check_queue(namespace, operation, *lock, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (*lock != NULL)
		*own = lock_contender_of(*lock, owner);
	if (*own != NULL)
		return SYNOD_OK;
	error = check_consul_lock(namespace, operation, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	return check_owner(namespace, owner, answer);
}

/* The lock and its node.  Without contenders it takes the limit of the first. */
static int
make_lock(struct namespace *namespace, const struct operation *operation, struct lock **lock,
          struct node **node)
{
	struct node_life life = {.kind = NODE_LOCK, .holders = holders_of(operation)};
	int error = node_find(namespace, operation->path, node);

	if (error == SYNOD_OK && *node == NULL)
		error = create_with_parents(namespace, operation->path, NO_DATA, &life, node);
	if (error == SYNOD_OK &&
	    ((*node)->stat.kind != NODE_LOCK || (*node)->stat.holders != life.holders)) {
		node_begin_change(namespace, *node);
		if ((*node)->stat.kind != NODE_LOCK)
			lifetime_begin_lock(&(*node)->stat);
		(*node)->stat.holders = life.holders;
		node_end_change(namespace, *node);
	}
	if (error == SYNOD_OK)
		error = lock_find(namespace, operation->path, lock);
	return error;
}

static void
answer_acquired(struct namespace *namespace, const struct lock *lock,
                const struct contender *contender, struct answer *answer)
{
	CHECK(contender != NULL);

	buffer_clear(&namespace->name);
	lock_contender_path(&namespace->name, lock, contender->sequence);
	pack_array(answer->result, 3);
	pack_u64(answer->result, contender->token);
	pack_string(answer->result, buffer_slice(&namespace->name));
	pack_u64(answer->result,
	         contender->token != 0 ? 0 : (uint64_t)(contender - lock->contenders));
}

int
op_acquire(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct node_life life = {
		.kind = NODE_CONTENDER,
		.owner = lock_owner(namespace, operation),
		.delay_ms = operation->delay_ms,
		.mode = mode_of(operation),
	};
	const struct contender *own;
	struct node *contender;
	struct node *node;
	struct lock *lock;
	int error = check(namespace, operation, answer, &lock, &own);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (own != NULL) {
		answer_acquired(namespace, lock, own, answer);
		return SYNOD_OK;
	}
	error = make_lock(namespace, operation, &lock, &node);
	if (error != SYNOD_OK)
		return error;
	buffer_clear(&namespace->name);
	lock_contender_path(&namespace->name, lock, node->stat.sequence);
	error = cuts_make_way(namespace, buffer_slice(&namespace->name));
	if (error != SYNOD_OK)
		return error;
	node_create(namespace, node, buffer_slice(&namespace->name),
	            stored_verbatim(operation->data), &life, &contender);
	lock_gain(namespace, lock, contender);
	error = lock_let_in(namespace, lock, node);
	if (error == SYNOD_OK)
		answer_acquired(namespace, lock, lock_contender_of(lock, life.owner), answer);
	return error;
}
