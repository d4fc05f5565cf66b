/*
 * Quotas: accounting and enforcement.  shared/protocol/quota.h describes how they are defined.
 *
 * Usage.  A quota counts the node at its path and all descendants of any kind, including locks,
 * contenders and the nodes of sessions and leases.  The byte limit covers data only, so bounding
 * the number of nodes needs a node limit.  /synod is never counted, so a limit can be changed while
 * it is reached; check nodes count as data of their record (check_tree.h).
 * Nested quotas count independently, and each can refuse a write.
 *
 * The counters are in memory and in the table `quota`, which every commit updates.  Each change of
 * a node passes through quotas_charge(), which looks up the prefixes of its path.  Replacing data
 * charges the difference.  The state hash includes each counter times a key derived from the path:
 * a charge costs one multiplication, and members that count differently are detected.
 *
 * A subtree that is deleted with a cut (cut.c) leaves the usage at once, although its rows are not
 * read.  Each node stores its number of children and, below a quota, their data size (child_bytes).
 * One index has both, and a sum over it gives the subtree's usage.  Outside quotas, child_bytes is
 * not maintained and has no meaning.
 *
 * Initial count.  The nodes that predate a quota are counted in batches: the first in the command
 * that sets the quota, the others in the COLLECTs that the leader proposes until the count is done.
 * The children are counted first, then all deeper rows, each ordered by parent and name.  The quota
 * stores the last row counted.  A change at or before that row is charged; a later one is counted
 * when the scan reaches it.  After the last row of a parent, the sum becomes its child_bytes.  A
 * cut that spans the scan position restarts the count.  Until it is done, limits apply to the
 * usage counted so far.
 *
 * Limits are checked at the end of a write or transaction.  It is refused if it increased a usage
 * that is now above its limit, so deleting and shrinking nodes always succeed.  A refused write is
 * undone like a transaction (undo.c).
 * Limits that a transaction sets apply from the next write on.  Taking an instance out of service
 * is exempt from the byte limit: see safety.h.  Kept instances make room: see discovery/outage.h.
 *
 * Soft limit.  At the end of each command, a quota that has reached its soft limit gets the child
 * node KEY/warning, which is deleted when usage falls a tenth below that limit.  Watchers of
 * /synod/quotas see the node, and every member logs the warning.
 */
#ifndef SERVER_NAMESPACE_QUOTAS_H
#define SERVER_NAMESPACE_QUOTAS_H

#include "shared/base/hash_map.h"
#include "shared/protocol/path.h"
#include "shared/protocol/quota.h"

struct namespace;
struct state_hash;
struct answer;
struct operation;

/* The part of a quota that a rollback restores. */
struct quota_use {
	uint64_t nodes;
	uint64_t bytes;
	uint64_t parent_bytes; /* counted so far of the children of `parent` */
	bool is_counting;
	bool begins_anew; /* restart the count at the end of the command */
};

struct quota {
	struct hash_entry by_path;
	uint64_t keys[2]; /* of the state hash */
	struct quota_limits limits;
	struct quota_use use;
	uint64_t soft_nodes, soft_bytes; /* the soft limits */
	struct quota_use before;         /* the usage before a transaction */
	uint64_t recorded;               /* the number of that transaction */
	/* The last row that was counted, while it is counting. */
	bool is_deeper;
	struct buffer parent, name;
	bool has_warned;
	bool is_dirty;   /* newer than its row */
	bool is_touched; /* in this command */
	bool is_defined; /* while definitions are read again */
};

/* The quotas that cover a path, from the root down.  Consecutive paths often share their parent. */
struct quota_above {
	struct quota *quotas[PATH_DEPTH_MAX + 1];
	unsigned count;
	struct buffer parent; /* the first parent_count quotas cover it; empty: invalid */
	unsigned parent_count;
	unsigned depth; /* of the parent */
};

struct quota_table {
	struct quota **quotas; /* sorted by path */
	size_t count, capacity;
	struct hash_map by_path;
	struct quota_above above; /* the result of the last lookup */
	uint64_t depths;          /* bit N: some quota has a path of N components */
	bool is_outdated;         /* a definition has changed in this command */
	struct quota **touched;
	size_t touched_count, touched_capacity;
	struct buffer why;      /* the text of the last refusal */
	struct buffer warnings; /* packed paths and texts for namespace_take_warnings() */
};

void quotas_fini(struct quota_table *quotas);
int quotas_load(struct namespace *namespace);
int quotas_write_back(struct namespace *namespace);
/* Add the counters' terms of the state hash to SUM. */
void quotas_hash(const struct namespace *namespace, struct state_hash *sum);

/*
 * Charge the creation (NODES is 1) or deletion (-1) of the node at PATH, and BYTES more data,
 * modulo 2^64.  Returns true if the caller must update the parent's child_bytes.
 */
bool quotas_charge(struct namespace *namespace, struct slice path, uint64_t nodes, uint64_t bytes);
/* Credit the deletion of the NODES descendants of PATH, which held BYTES. */
void quotas_cut_off(struct namespace *namespace, struct slice path, uint64_t nodes, uint64_t bytes);
/* Revert the charges of the transaction that is being undone. */
void quotas_roll_back(struct namespace *namespace);

/* Run OPERATION, outside a transaction, and undo it if it exceeds a limit. */
int quotas_run(struct namespace *namespace, const struct operation *operation,
               struct answer *answer);
/* Set QUOTA, NO_SPACE or BAD_ARGUMENT in ANSWER if the current write must be undone. */
int quotas_judge(struct namespace *namespace, struct answer *answer);

/* Load changed definitions and update the warnings.  Called at the end of each command. */
int quotas_settle(struct namespace *namespace);
/* Count the next batch of an initial count, if one is in progress (quota_count.c). */
int quotas_count(struct namespace *namespace);
bool quotas_are_counting(const struct namespace *namespace);

#endif
