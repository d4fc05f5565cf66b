/* A subtree as it was at one revision, in memory. */
#ifndef CLIENT_CLI_SNAPSHOT_H
#define CLIENT_CLI_SNAPSHOT_H

#include "client/cli/cli.h"

struct snapshot_node {
	char *path;
	void *data; /* NULL: absent */
	size_t size;
	struct synod_stat stat;
	char *acl;        /* for node_file_format(), after snapshot_read_acls(); or NULL */
	bool is_listed;   /* snapshot_list() has read its children */
	uint64_t flags;   /* Consul's, if they were read: see consul_flags.h */
	bool holds_flags; /* of another node of the snapshot */
};

struct snapshot {
	struct snapshot_node *nodes; /* each before what is below it, siblings by name */
	size_t count;
	size_t capacity;
	uint64_t revision;
	uint64_t first_revision; /* after snapshot_list(): no node is older */
	bool is_mixed;      /* nodes changed faster than they could be read: they are of several
	                       revisions */
	bool is_incomplete; /* listings have missed a readable node */
};

/*
 * Read the node at PATH and everything below it, with the consistency of READ.
 * Returns 0, or an exit code after an error message; snapshot_fini() in both cases.
 */
int snapshot_take(struct cli *cli, const char *path, const struct synod_read_options *read,
                  struct snapshot *snapshot);

/* Say that the snapshot of PATH is_mixed; returns the exit code. */
int snapshot_say_mixed(const char *path);

void snapshot_fini(struct snapshot *snapshot);

/* While it is being taken: PATH becomes the snapshot's, the node is copied; it is taken out again.
 */
void snapshot_add(struct snapshot *snapshot, char *path, const struct synod_node *node);
void snapshot_remove(struct snapshot *snapshot, const char *path);

/* Add a piece of a watch's state, in the order of its nodes, and return whether it is the last.
 * A state that starts again after a reconnection replaces the incomplete one. */
bool snapshot_add_state(struct snapshot *snapshot, const struct synod_event *event);

/* Replace the nodes of SNAPSHOT with the state of a watch of the subtree at PATH, which has
 * OPTIONS.  Returns an error of the library. */
int snapshot_read_state(struct cli *cli, const char *path, struct synod_watch_options options,
                        struct snapshot *snapshot);

/* Put each node before what is below it, and siblings in the order of their names. */
void snapshot_sort(struct snapshot *snapshot);

/* Return the node at PATH in a sorted snapshot, or NULL. */
const struct snapshot_node *snapshot_find(const struct snapshot *snapshot, const char *path);

/* The name of the node at PATH: what follows its last '/'. */
const char *snapshot_name(const struct snapshot_node *node);

/* The index behind everything that is below the node INDEX. */
size_t snapshot_end(const struct snapshot *snapshot, size_t index);

#endif
