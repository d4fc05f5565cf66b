/*
 * The distinct ACLs of all nodes.
 *
 * A node's row holds the number of its ACL, 0 for the open one.  The number is a hash of the list
 * with its summary in the low bits, so the state hash of the node covers the list, and what
 * world:anyone may do needs no lookup.
 *
 * A list is *in use* while a row has its number, a hidden row below a tombstone too.  The use
 * counts are in memory only.  A list that restricts reading stays afterwards, *released*, for as
 * long as the history may need it (past.h).  Members may trim their histories differently, so
 * released lists are not replicated state and no command depends on them.
 *
 * A hidden value outlasts its node in histories and journals, for a time that differs between
 * members.  So RECORD_HAS_HIDDEN says that there has been one, and only a restore removes it.
 */
#ifndef SERVER_NAMESPACE_ACL_TABLE_H
#define SERVER_NAMESPACE_ACL_TABLE_H

#include <sys/queue.h>

#include "server/namespace/namespace.h"
#include "shared/base/hash_map.h"
#include "shared/protocol/acl.h"

/* Each list counts with its size and ACL_OVERHEAD_BYTES. */
#define ACL_OVERHEAD_BYTES     128
#define ACL_USED_BYTES_MAX     (64U << 20)
#define ACL_RELEASED_BYTES_MAX (16U << 20) /* beyond this, the oldest ones deny everything */

#define ACL_SUMMARY_MASK       63

struct acl_list {
	struct hash_entry by_id;
	TAILQ_ENTRY(acl_list) link; /* among the released lists */
	uint64_t id;
	uint64_t uses;
	uint64_t released;   /* the revision in which `uses` became 0 */
	uint64_t generation; /* of the identities that `permissions` are for */
	uint32_t size;
	uint8_t permissions;
	bool is_dirty;
	uint8_t bytes[];
};

/* A change of a use count in the open transaction. */
struct acl_step {
	uint64_t id;
	int step;
};

/* The ACLs that the history needs: past.c. */
struct acl_past {
	struct buffer rows; /* packed, and not yet written */
	size_t undo_size;   /* of `rows` when the transaction began */
	uint64_t newest;    /* no row has a later revision; 0: there is none */
	uint64_t trimmed;   /* no row has an earlier one */
};

#define ACL_OPEN_PATHS 512

/* A path at which no ACL of the present or of the history restricts reading: view.c. */
struct acl_open_path {
	struct buffer path;
	uint64_t changes; /* it is valid while acl_table.changes has this value */
};

struct acl_table {
	struct namespace *namespace;
	bool lacks_schema; /* a read-only backup or snapshot of 0.2.0, whose nodes are all open */
	struct hash_map lists;
	TAILQ_HEAD(, acl_list) released; /* the oldest first */
	uint64_t used_count, used_bytes, released_bytes;
	uint64_t uses;         /* of all lists */
	uint64_t hiding_count; /* of the lists in memory that withhold READ from world:anyone */
	uint64_t used_hiding_count; /* those of them that are in use */
	bool is_hiding;             /* the running command has given one of them to a node */
	bool has_hidden;            /* there is a RECORD_HAS_HIDDEN */
	uint64_t *dirty;            /* the numbers whose rows must be written or deleted */
	size_t dirty_count, dirty_capacity;
	struct acl_step *steps;
	size_t step_count, step_capacity;
	struct acl_past past;
	uint64_t changes; /* counts the changes of uses and of past ACLs */
	struct acl_open_path open_paths[ACL_OPEN_PATHS];
	struct buffer identities; /* those that were matched last */
	uint64_t generation;      /* changes with them */
	struct buffer resolved;   /* the ACL of the running operation */
	int fault;                /* see namespace_acl_fault() */
};

static inline uint8_t
acl_summary_of(uint64_t id)
{
	return (uint8_t)(id & ACL_SUMMARY_MASK);
}

/* Return true if the ACL with the number ID gives all of PERMISSIONS to world:anyone. */
static inline bool
acl_gives_world(uint64_t id, unsigned permissions)
{
	return (id & permissions) == 0;
}

struct acl_table *acls_new(struct namespace *namespace);
void acls_free(struct acl_table *table);
int acls_load(struct namespace *namespace);
int acls_write_back(struct namespace *namespace);
/* Finish a command: record past ACLs, and drop what the history no longer needs. */
int acls_settle(struct namespace *namespace);

/* Return the number of ACL, a list from acl_resolve(). */
uint64_t acls_number(struct slice acl);
/* Return false if nodes cannot use ACL, which has the number ID, because of the limit. */
bool acls_have_room(const struct acl_table *table, uint64_t id, struct slice acl);
/* Count one more use of ACL, which has the number ID and for which there is room. */
void acls_retain(struct namespace *namespace, uint64_t id, struct slice acl);
/* Count one use less, as of REVISION: the node at PATH with STAT is gone or gets another ACL. */
void acls_release(struct namespace *namespace, struct slice path, const struct node_stat *stat,
                  uint64_t revision);

/* Return the list with the number ID, which is in use. */
struct slice acls_list(const struct acl_table *table, uint64_t id);
/* Return what the ACL with the number ID gives IDENTITIES; if it was dropped, what it gives all. */
unsigned acls_permissions(struct acl_table *table, uint64_t id, struct slice identities);

void acls_undo_begin(struct acl_table *table);
void acls_roll_back(struct namespace *namespace);

#endif
