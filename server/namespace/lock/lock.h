/* Locks and their contenders. */
#ifndef SERVER_NAMESPACE_LOCK_LOCK_H
#define SERVER_NAMESPACE_LOCK_LOCK_H

#include "server/namespace/lock/state.h"
#include "server/namespace/namespace.h"
#include "shared/base/hash_map.h"

struct node;

/*
 * The contenders of a lock in sequence order: an in-memory index over the rows.  It is loaded on
 * first use, after a write-back of the cache, and dropped when it is empty or a transaction is
 * undone.  The rows are authoritative: a contender's stat has its mode and token.
 */
struct contender {
	uint64_t sequence; /* its name */
	uint64_t owner;    /* a session, or a lease */
	uint64_t token;    /* 0: waiting */
	uint8_t mode;
};

struct lock {
	struct hash_entry by_path;
	struct contender *contenders; /* ascending by sequence; holders come first */
	uint32_t count, capacity;
	bool is_loaded;
	bool is_touched; /* settled at the end of the command */
	uint16_t path_size;
	char path[];
};

void locks_fini(struct lock_table *locks);
/* Find the lock at PATH with its contenders.  *LOCK is NULL if no lock node is there. */
int lock_find(struct namespace *namespace, struct slice path, struct lock **lock);
/* *NODE is NULL unless a lock is at PATH. */
int lock_find_node(struct namespace *namespace, struct slice path, struct node **node);
struct contender *lock_contender_of(const struct lock *lock, uint64_t owner);
/*
 * Return the contender's owner: the lease that OPERATION names (from feature level 1 on), or the
 * session.
 */
uint64_t lock_owner(const struct namespace *namespace, const struct operation *operation);
/* Append the path of the contender with this sequence. */
void lock_contender_path(struct buffer *out, const struct lock *lock, uint64_t sequence);
/* Append NODE, a contender that was just created, to LOCK. */
void lock_gain(struct namespace *namespace, struct lock *lock, const struct node *node);
/* Set *HAS if TOKEN belongs to a current holder of the lock at PATH. */
int lock_has_holder(struct namespace *namespace, struct slice path, uint64_t token, bool *has);
/* Return true if deleting the contender with STAT for CAUSE starts its lock delay. */
bool lock_loss_starts_delay(const struct namespace *namespace, const struct node_stat *stat,
                            enum change_cause cause);
/*
 * Remove the contender at PATH from the index before it is deleted with CAUSE.  All code that
 * removes contenders or their rows calls this.  It reads only the lock's row and writes nothing
 * back.
 */
int lock_lose(struct namespace *namespace, struct slice path, const struct node_stat *stat,
              enum change_cause cause);
/* If the node at PATH is a lock with contenders, try to grant it at the end of the command. */
int lock_wake(struct namespace *namespace, struct slice path);
/* Drop the whole index after a transaction was undone. */
void locks_forget(struct namespace *namespace);
/* Drop the locks at and below PATH, whose rows were removed without lock_lose(). */
void locks_cut_off(struct namespace *namespace, struct slice path);
/* Grant the locks that lost a contender.  Called at the end of each command. */
int locks_settle(struct namespace *namespace);

#endif
