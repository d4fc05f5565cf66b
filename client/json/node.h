/* JSON for nodes, changes and locks.  `synod --json` and the REST API use the same fields. */
#ifndef CLIENT_JSON_NODE_H
#define CLIENT_JSON_NODE_H

#include "client/synod.h"
#include "shared/base/json_writer.h"

/* Write DATA as a base64 string. */
void json_base64(struct json_writer *json, const char *key, const void *data, size_t size);

/* Write DATA as a string under KEY, or null if it is NULL.  Data that is not UTF-8 goes under
 * KEY_base64 instead. */
void json_data(struct json_writer *json, const char *key, const void *data, size_t size);

/* Write "stat": {...}, if the node has one. */
void json_stat(struct json_writer *json, const struct synod_node *node);

/* Write the fields of CHANGE into the open object. */
void json_change(struct json_writer *json, const struct synod_change *change);

/* Write the result of one operation of a transaction, as an element of an array. */
void json_operation_result(struct json_writer *json, const struct synod_operation *operation,
                           const struct synod_result *result);

/* Write the paths or names of the children in RESULT as an array of strings. */
void json_child_names(struct json_writer *json, const char *key, const struct synod_result *result);

/* Write the lock at PATH, as an element or a whole document: begin it, add its Consul holder if it
 * has one, and end it with the children in CONTENDERS. */
void json_lock_begin(struct json_writer *json, const char *path, const struct synod_stat *lock);
void json_contender(struct json_writer *json, const struct synod_stat *lock,
                    const struct synod_node *contender);
void json_lock_end(struct json_writer *json, const struct synod_stat *lock,
                   const struct synod_result *contenders);

/* Return LISTING with its contenders in the order of their numbers, which from 10^10 on is not that
 * of their names.  Free its `children`. */
struct synod_result contenders_in_order(const struct synod_result *listing);

/* The holder of a Consul key (consul_lock.h) is a leased node, and has no token. */
bool contender_holds(const struct synod_stat *contender);

/* Return the Unix time of the grant.  It is 0 for a waiter, and for a holder that waited and has
 * changed its value since, because a node records only its creation and its last change. */
uint64_t contender_granted_ms(const struct synod_stat *contender);

/* "exclusive", "shared" or "semaphore". */
const char *contender_mode_name(const struct synod_stat *lock, const struct synod_stat *contender);

const char *node_kind_name(enum synod_node_kind kind);

/* Where rules hide some of a node's children, all counts in its STAT can read 0. */
static inline bool
stat_hides_children(const struct synod_stat *stat)
{
	return stat->children == 0 && stat->children_modified == 0;
}

static inline bool
stat_may_have_children(const struct synod_stat *stat)
{
	return stat->children > 0 || stat_hides_children(stat);
}

#endif
