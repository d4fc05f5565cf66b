/*
 * What a file cannot show of a node: its kind, its time to live, how many children
 * it ever had (the counter of sequential ones).  It stands in the file .synod-node in
 * the node's directory, as lines "key: value" with the words of `synod stat`:
 *
 *     kind: ttl
 *     ttl_ms: 60000
 *     sequence: 17
 *     brake_percent: 30
 *     format 3
 *     flags: 42                         of a Consul key
 *     acl: digest:ann:HASH:cdrwa        one line for each entry
 *
 * Missing lines mean an ordinary node.  Empty lines and comments, which start with '#', are
 * skipped, and any other line is an error.  So is a file without a key, which may have lost its ACL
 * in a failed write.  Releases up to 0.10.0 skip unknown keys, but refuse an unknown format.  So a
 * file with flags says "format 3", and one with only an ACL "format 2".
 */
#ifndef CLIENT_CLI_NODE_FILE_H
#define CLIENT_CLI_NODE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/synod.h"
#include "shared/base/buffer.h"

#define NODE_FILE_ACL_KEY "acl: "

/* A restore gives a node that never had children a multiple of this prime as its counter.  If that
 * node is a plain value, an export omits the counter, so that the node is still a file. */
#define NODE_FILE_UNUSED_STEP 1000003

/* Return true if the counter is 0 or such a multiple, and no child has used it. */
bool node_file_counter_is_unused(const struct synod_stat *stat);

/* Return true if the node ends with its owner, or is a lock without data or an ACL.  An import
 * would make it permanent, so it is not exported. */
bool node_file_is_living(const struct synod_stat *stat);
/* Return true for a container or service that is deleted once it has no children. */
bool node_file_goes_when_empty(const struct synod_stat *stat);

/* The text for a node of which CHILDREN children are kept, to be freed; NULL when its files show
 * all that there is.  ACL is NULL, or the lines of its ACL without the first key. */
char *node_file_format(const struct synod_stat *stat, uint64_t children, const char *acl,
                       uint64_t flags);

/* Read TEXT into STAT, ACL (acl_list.h) and FLAGS.  Returns NULL, or what is wrong, to be freed. */
char *node_file_parse(struct slice text, struct synod_stat *stat, struct synod_acl *acl,
                      uint64_t *flags);

#endif
