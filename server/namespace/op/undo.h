/* Undoing a transaction, or a write that a limit refuses. */
#ifndef SERVER_NAMESPACE_UNDO_H
#define SERVER_NAMESPACE_UNDO_H

#include "server/namespace/history/change.h"
#include "server/namespace/namespace.h"
#include "shared/base/hash_map.h"

struct node;

struct image {
	struct hash_entry by_path;
	struct node_stat stat;
	uint64_t era;
	uint64_t child_bytes;
	uint8_t *data;     /* NULL: it had none, or the node still has it */
	bool has_new_data; /* the node's data was replaced */
	bool exists;
	uint16_t path_size;
	uint8_t path[];
};

/* The change in a session's number of contenders. */
struct undo_contenders {
	uint64_t session;
	int64_t step;
};

struct undo {
	bool is_active;
	bool has_savepoint;
	uint64_t number;         /* of the transaction, in this process */
	struct hash_map by_path; /* of the images */
	struct image **images;
	size_t image_count;
	size_t image_capacity;
	struct undo_contenders *contenders;
	size_t contender_count;
	size_t contender_capacity;
	/* The values at the start of the transaction: */
	struct state_hash hash;
	uint64_t nodes;
	uint64_t revision;
	MEMBER_LOCAL struct history history;
	uint64_t access_notes;
	size_t version_notes;
	/* The values at the savepoint: */
	struct buffer saved_changes; /* the open chunk's content */
	uint64_t lock_holders, lock_waiters;
};

void undo_begin(struct namespace *namespace);
/* Save the image of NODE before it changes. */
void undo_record(struct namespace *namespace, struct node *node);
/* Save the data of NODE, whose image is saved, before it is replaced. */
void undo_record_data(struct namespace *namespace, const struct node *node);
void undo_record_contender(struct namespace *namespace, uint64_t session, int step);
/* Set an SQLite savepoint, before rows change without passing through the cache. */
int undo_savepoint(struct namespace *namespace);
/* Set it once there are many images, because it is faster to roll back. */
int undo_relieve(struct namespace *namespace);
int undo_rollback(struct namespace *namespace);
/* Keep the changes, or return METER_EXCEEDED and leave them to meter_conclude(). */
int undo_forget(struct namespace *namespace);
void undo_fini(struct undo *undo);

#endif
