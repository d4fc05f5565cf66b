/*
 * One namespace with its database.  replica.c is also compiled against earlier releases, so
 * this interface uses no structure of the server.  A fault of the namespace fails the test.
 */
#ifndef TESTS_PROPERTY_REPLICA_H
#define TESTS_PROPERTY_REPLICA_H

#include <stdbool.h>

#include "shared/base/buffer.h"
#include "tests/property/failure.h"

#define VIEW_HOLDERS_MAX 16

struct replica;

/* See struct namespace_options.  Zero means the default. */
struct replica_settings {
	uint64_t cache_nodes, cache_bytes, row_bytes, history_changes;
	uint64_t write_buffer_bytes; /* if not 0, rows are always deferred */
	bool holds_history;
	/* The same for all replicas: */
	uint64_t chunk_bytes, page_bytes, cut_nodes, purge_nodes, count_nodes, work_max,
		kv_work_max;
};

enum input_kind {
	INPUT_COMMAND,
	INPUT_STOP, /* the membership change that is due, or an empty slot */
	INPUT_READ, /* also SESSION_ATTACH, whose bytes are the secret */
};

struct input {
	enum input_kind kind;
	struct slice bytes; /* an encoded command, or the body of a read */
	/* Of a read: */
	uint8_t op;
	struct slice user, identities;
	uint64_t session;
	bool is_local; /* its result may depend on the replica's history */
};

struct outcome {
	int error;
	struct slice result; /* valid until the replica's next input */
	uint64_t response_digest, changes_digest, state_digest;
	uint64_t work;          /* 0 below feature level 3 */
	uint64_t opened, ended; /* a session or a lease */
	uint64_t revision, next_due_ms;
	unsigned level;
};

struct holder {
	uint64_t owner, token;
	bool is_shared;
};

/* The part of a stat that SET_STAT sets, as a ZooKeeper client sees it. */
struct stat_view {
	uint64_t version, cversion, aversion, ctime, mtime, czxid, mzxid, pzxid;
};

/* What clients can see at a path.  All is zero if there is no node. */
struct node_view {
	bool exists;
	uint8_t kind;
	uint64_t created, modified, version, owner, children, acl;
	uint64_t value; /* value_digest() */
	uint64_t children_modified;
	struct stat_view stat; /* zero in 0.3.0 */
	uint64_t holder_limit;
	unsigned holder_count;
	struct holder holders[VIEW_HOLDERS_MAX];
};

typedef struct slice log_reader(void *context, uint64_t slot);

struct replica_ops {
	unsigned level; /* the newest that this version supports */
	struct replica *(*open)(const struct replica_settings *settings);
	/* Check the state hash against the rows, and free the replica. */
	void (*close)(struct replica *replica);
	void (*execute)(struct replica *replica, const struct input *input,
	                struct outcome *outcome);
	/* On a full disk, first drop the history and drain the write buffer. */
	void (*commit)(struct replica *replica, bool is_disk_full);
	/* Lose what is not committed, and return the last slot that remains applied. */
	uint64_t (*restart)(struct replica *replica, log_reader *read, void *context);
	void (*inspect)(struct replica *replica, struct slice path, struct node_view *view);
	bool (*permits)(struct replica *replica, struct slice user, unsigned rights,
	                struct slice path);
};

EXPORTED extern const struct replica_ops replica_ops;

/* Return 0 for an absent value. */
uint64_t value_digest(struct slice value);

#endif
