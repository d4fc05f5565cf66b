/*
 * Quotas: what is used of them, and what happens at a limit.  How they are written is in
 * shared/protocol/quota.h.
 *
 * Use.  A quota counts the node at its path and all below it, whatever their kinds: also locks,
 * contenders, and what sessions and leases own.  Bytes are those of their data; whoever is to have
 * few nodes needs a limit of nodes.  /synod counts for none, so that limits can be changed at a
 * limit. Quotas above each other all count, each for itself, and each of them can refuse.
 *
 * The counters are in memory and in the table `quota`, written with every commit.  Every change of
 * a node passes through quotas_charge(), which finds the quotas above it by the hashes of its
 * path's beginnings; data that is replaced charges the difference.  The state hash has each counter
 * times a key that belongs to the path, so that a charge costs one multiplication, and members that
 * count differently are found out.
 *
 * Subtrees that are cut off (cut.c) drop out of the use at once, though nobody has read their rows:
 * a node knows how many children it has, and, below a quota, how much data these have
 * (child_bytes).  Both stand in one index, and a sum over that is what the subtree held.  Outside
 * of all quotas child_bytes is not kept, and means nothing.
 *
 * Counting.  What was there before a quota is counted in slices, the first with the command that
 * sets the quota, the others with the next COLLECTs, which the leader proposes for as long as there
 * is something to count.  The rows come in the order of the children first, then all that is
 * deeper, each by parent and name.  The quota remembers the last row counted: what changes up to
 * there is charged, what changes behind it is counted when its row comes.  When the rows of one
 * parent are through, their sum becomes its child_bytes.  If a cut goes through the place that was
 * reached, counting begins anew.  Until it is done a quota refuses by what it has counted.
 *
 * Limits.  They are judged at the end of a write, or of a whole transaction: refused is what leaves
 * a quota above its limit and has added to it.  So whatever frees room is done, above the limit
 * too, and writes that make a node smaller are.  A write that is refused is undone like a
 * transaction (undo.c); for one that cannot come near a limit nothing is kept for that.  Limits
 * that a transaction sets hold from the next write on.  Taking an instance out of service is exempt
 * from the limit of bytes: safety.h.
 *
 * The soft share.  At the end of each command, a quota whose use has reached it gets the node
 * KEY/warning, and loses it when the use is a tenth below.  So whoever watches /synod/quotas is
 * told; and it is put into the log of every member.
 *
 * All of this begins with feature level 1: before, nobody can write below /synod.
 */
#ifndef SERVER_NAMESPACE_QUOTAS_H
#define SERVER_NAMESPACE_QUOTAS_H

#include "shared/protocol/path.h"
#include "shared/protocol/quota.h"

struct namespace;
struct state_hash;
struct answer;
struct operation;

/* What a transaction that is undone puts back. */
struct quota_use {
	uint64_t nodes;
	uint64_t bytes;
	uint64_t parent_bytes; /* counted so far of the children of `parent` */
	bool is_counting;
	bool begins_anew; /* at the end of the command */
};

struct quota {
	struct quota *next; /* in its bucket */
	uint64_t hash;      /* of the path */
	uint64_t keys[2];   /* of the state hash */
	struct quota_limits limits;
	struct quota_use use;
	uint64_t soft_nodes, soft_bytes; /* the soft share of its limits */
	struct quota_use before;         /* that transaction, */
	uint64_t recorded;               /* whose number this is */
	/* The last row that was counted, while it is counting. */
	bool is_deeper;
	struct buffer parent, name;
	bool has_warned;
	bool is_dirty;   /* its row is older */
	bool is_touched; /* in this command */
	bool is_defined; /* while definitions are read again */
};

/* Those at a path and above it, from the root on; the next path is often beside it. */
struct quota_above {
	struct quota *quotas[PATH_DEPTH_MAX + 1];
	unsigned count;
	struct buffer parent; /* whose are the first ones; empty: there are others now */
	unsigned parent_count;
	unsigned depth; /* of the parent */
};

struct quota_table {
	struct quota **quotas; /* by path */
	size_t count, capacity;
	struct quota *buckets[256];
	struct quota_above above; /* what was last looked for */
	uint64_t depths;          /* bit N: there is one with a path of N components */
	bool is_outdated;         /* a definition has changed in this command */
	struct quota **touched;
	size_t touched_count;
	struct buffer why;      /* a write was refused */
	struct buffer warnings; /* paths and texts, packed, until somebody takes them */
};

void quotas_fini(struct quota_table *quotas);
int quotas_load(struct namespace *namespace);
int quotas_write_back(struct namespace *namespace);
/* Add what the counters add to the state hash. */
void quotas_hash(const struct namespace *namespace, struct state_hash *sum);

/*
 * A node at PATH came (NODES is 1) or went (-1), or its data has BYTES more, modulo 2^64.  True:
 * its parent's child_bytes is kept, and must follow.
 */
bool quotas_charge(struct namespace *namespace, struct slice path, uint64_t nodes, uint64_t bytes);
/* All below PATH is gone: NODES, with BYTES. */
void quotas_cut_off(struct namespace *namespace, struct slice path, uint64_t nodes, uint64_t bytes);
/* A transaction is undone: put back what it has charged. */
void quotas_roll_back(struct namespace *namespace);

/* Execute OPERATION, which stands alone, unless it goes beyond a limit. */
int quotas_run(struct namespace *namespace, const struct operation *operation,
               struct answer *answer);
/* At the end of what can be undone: QUOTA, NO_SPACE or BAD_ARGUMENT in ANSWER if it must be. */
int quotas_judge(struct namespace *namespace, struct answer *answer);

/* At the end of each command: take over changed definitions, and warn. */
int quotas_settle(struct namespace *namespace);
/* The next slice, if something is to be counted (quota_count.c). */
int quotas_count(struct namespace *namespace);
bool quotas_are_counting(const struct namespace *namespace);

/* Has QUOTA counted the row of NAME below PARENT? */
bool quota_has_counted(const struct quota *quota, struct slice parent, struct slice name);
/* Begin to count: there is nothing yet but the node at its path. */
int quota_begin(struct namespace *namespace, struct quota *quota);
/* For whoever counts: the row at PATH is there. */
void quota_add(struct namespace *namespace, struct quota *quota, uint64_t nodes, uint64_t bytes);

#endif
