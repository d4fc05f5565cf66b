/*
 * The meter: the budget of one command or read.
 *
 * It counts work and memory by what a command does to the replicated state: the distinct paths that
 * it looks up, the rows that it scans, and the changes that it makes.  It never counts what a
 * member does to carry that out, so a cached node costs as much as one on disk.  A large value
 * stays in the cache until the command ends, which makes further lookups of it as cheap as they are
 * charged.
 *
 * A request is refused past its budget.  Between meter_allow_refusal() and meter_conclude(), the
 * functions that charge return METER_EXCEEDED, which callers pass on like a fault.  So a loop needs
 * no test of its own.
 *
 * Work that cannot be refused runs in slices.  It asks meter_slice_is_full() after each step, and
 * leaves the rest to a later COLLECT.
 *
 * The costs decide the outcome of writes from feature level 3 on.  After a release it takes a new
 * level to change them, or the paths and rows that an operation reads.  Below level 3 only reads
 * are refused, and nothing is sliced.
 */
#ifndef SERVER_NAMESPACE_METER_H
#define SERVER_NAMESPACE_METER_H

#include "server/namespace/namespace.h"
#include "shared/base/error.h"

#define METER_WORK_MAX   10000000 /* the default of namespace_options.work_max */
#define METER_MEMORY_MAX (96U << 20)
#define METER_EXCEEDED   SYNOD_TOO_LARGE

/* Units of work, besides those for the bytes of paths and values. */
#define METER_COST_RULE   1    /* a path with access rules, below that of an operation */
#define METER_COST_INDEX  3    /* an index entry */
#define METER_COST_ROW    13   /* a row of a scan */
#define METER_COST_LOOKUP 8    /* the first lookup of a path */
#define METER_COST_CHANGE 35   /* a node that is created, written or deleted */
#define METER_COST_QUERY  24   /* the start of a scan */
#define METER_COST_CUT    5000 /* a subtree tombstone */

/* Slices, as fractions of the budget. */
#define METER_SLICE_LARGE 4
#define METER_SLICE_SMALL 8

struct answer;
struct node;

enum meter_mode {
	METER_OFF,
	METER_COUNTING,
	METER_REFUSING,
};

struct meter {
	enum meter_mode mode;
	bool is_enforced;
	uint64_t work, work_max;
	uint64_t memory, memory_max;
	/* The hashes of the paths that were looked up, with open addressing; 0 is a free entry. */
	uint64_t *paths;
	size_t path_count, path_capacity;
	uint64_t seed;
};

/* Start to meter a command or read.  Unless IS_ENFORCED, nothing is refused or sliced. */
int meter_begin(struct namespace *namespace, bool is_enforced);
/* Stop, and release the large values.  ERROR is the result so far, and is returned if it is set. */
int meter_end(struct namespace *namespace, int error);
void meter_fini(struct meter *meter);

/* From here on the request may be refused.  It must change nothing without undo_begin(). */
void meter_allow_refusal(struct namespace *namespace);
/* Return METER_EXCEEDED, or accept the request: then it can no longer be refused. */
int meter_accept(struct namespace *namespace);
/*
 * Finish a request that returned ERROR.  If it has exceeded its budget, roll it back, and replace
 * the result from START on by TOO_LARGE.  Returns SYNOD_OK or a fault.
 */
int meter_conclude(struct namespace *namespace, int error, struct answer *answer, size_t start);

/* Allow 1 / FRACTION of the budget for work that cannot be refused. */
void meter_begin_slice(struct namespace *namespace, unsigned fraction);
bool meter_slice_is_full(const struct namespace *namespace);

/* Each of these returns SYNOD_OK or METER_EXCEEDED.  A caller that cannot fail may ignore that: the
 * next one returns it again. */
int meter_charge(struct namespace *namespace, uint64_t work, uint64_t memory);
/* An operation or a condition on PATH. */
int meter_on_operation(struct namespace *namespace, struct slice path);
/* Lookups of all ancestors of PATH that bypass node_find(), or that it may have to repeat. */
int meter_on_ancestors(struct namespace *namespace, struct slice path);
/* NODE is NULL if there is none at PATH. */
int meter_on_lookup(struct namespace *namespace, struct slice path, struct node *node);
/* COST is that of an index entry or a row.  DATA_SIZE is 0 if the scan omits values. */
int meter_on_row(struct namespace *namespace, unsigned cost, size_t path_size, size_t data_size);
int meter_on_change(struct namespace *namespace, size_t path_size, size_t data_size);

#endif
