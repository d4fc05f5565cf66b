/* Reads a node together with its ACL and Consul flags, and replaces all of that atomically. */
#ifndef CLIENT_CLI_NODE_STATE_H
#define CLIENT_CLI_NODE_STATE_H

#include "client/synod.h"
#include "shared/base/buffer.h"

struct node_state {
	bool exists;
	struct synod_stat stat;
	struct slice data;    /* owned */
	struct synod_acl acl; /* owned; without entries: the open ACL */
	uint64_t flags;
	bool is_held; /* by a Consul session */
};

void node_state_fini(struct node_state *state);
/* Replace the data of STATE with a copy of DATA, which may be absent. */
void node_state_set_data(struct node_state *state, struct slice data);
/* Absent data differs from empty data. */
bool node_state_has_data(const struct node_state *state, struct slice data);
/* Compare the kinds, with their TTL or threshold.  A lock counts as persistent. */
bool node_kinds_equal(const struct synod_stat *a, const struct synod_stat *b);

/* Read the node at PATH.  CALL and RESULT are as in the library's calls. */
int node_state_read(struct synod *synod, const char *path, struct synod_call call,
                    struct synod_result **result);
/* Fill STATE from the RESULT of that read.  Returns NULL, or the part of RESULT that failed. */
const struct synod_result *node_state_parse(struct node_state *state,
                                            const struct synod_result *result);

/*
 * Give the node at PATH the data, ACL, flags, kind and at least the sequence counter of WANTED.
 * Fails with SYNOD_CONFLICT, EXISTS or NOT_FOUND unless the node is still as in CURRENT.
 *
 * No operation makes a node persistent, so for that it is deleted and created in one revision.
 * This fails with SYNOD_NOT_EMPTY if it has children.
 */
int node_state_write(struct synod *synod, const char *path, const struct node_state *current,
                     const struct node_state *wanted, struct synod_call call,
                     struct synod_result **result);

#endif
