/* RELEASE: give a lock back, or leave its queue. */
#include "server/namespace/lock/lock.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* The contender of this session, or of the lease that is named, if it has the token that is asked
 * for. */
static int
find_contender(struct namespace *namespace, const struct operation *operation, struct lock **lock,
               struct contender *contender, struct answer *answer)
{
	uint64_t owner = lock_owner(namespace, operation);
	const struct contender *own = NULL;
	int error = lock_find(namespace, operation->path, lock);

	if (error == SYNOD_OK && owner != namespace->session)
		error = operation_check_lease(namespace, owner, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (*lock != NULL)
		own = lock_contender_of(*lock, owner);
	if (own == NULL || (operation->token != 0 && operation->token != own->token))
		return answer_error(answer, SYNOD_NOT_HELD, NULL);
	*contender = *own;
	return operation_check(namespace, operation, answer);
}

int
op_release(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct contender contender = {0};
	struct node *parent;
	struct node *node;
	struct lock *lock;
	int error = find_contender(namespace, operation, &lock, &contender, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	buffer_clear(&namespace->name);
	lock_contender_path(&namespace->name, lock, contender.sequence);
	error = node_find(namespace, buffer_slice(&namespace->name), &node);
	if (error == SYNOD_OK)
		error = node_find(namespace, operation->path, &parent);
	if (error != SYNOD_OK)
		return error;
	CHECK(node != NULL);
	CHECK(parent != NULL);
	/* An administrator may also release the lock of another user's lease. */
	namespace->locks.is_releasing = slice_equal(
		namespace_owner(namespace, lock_owner(namespace, operation)), namespace->user);
	error = node_delete(namespace, parent, node);
	namespace->locks.is_releasing = false;
	pack_array(answer->result, 1);
	pack_u64(answer->result, contender.token);
	return error;
}
