/*
 * KV transactions below feature level 2: one or more KV operations, run as a single Synod
 * transaction.
 *
 * The state of each key is read first, and the transaction commits only if that state is unchanged;
 * otherwise both steps are retried.  A single set or delete without flags skips the read: its
 * transaction asserts that the key has no metadata, which is the common case.
 */
#ifndef SERVER_GATEWAY_CONSUL_LEGACY_KV_TXN_H
#define SERVER_GATEWAY_CONSUL_LEGACY_KV_TXN_H

#include "server/gateway/consul/legacy/kv.h"

struct kv_txn;

/* The state of a key and its metadata nodes. */
struct key_state {
	bool exists, has_data; /* a node without data is not a key */
	uint64_t created, modified, owner, children;
	uint64_t flags; /* 0 if there is no !flags node */
	bool has_lock;  /* the key has been locked at some time */
	uint64_t lock_version, lock_index;
	bool has_delay; /* the !delay node exists */
	char holder[SHORT_PATH_COMPONENT_MAX + 1];
	uint64_t held_by;
	bool is_predicted; /* the result of earlier operations, so it needs no conditions */
};

struct kv_op {
	struct kv_txn *txn;
	enum kv_verb verb;
	const char *key;
	struct slice data;
	uint64_t flags;
	bool has_index; /* check-and-set on `index`; index 0 means that the key must not exist */
	uint64_t index;
	uint64_t session;

	char node[CONSUL_PATH_SIZE], metadata[CONSUL_PATH_SIZE], flags_node[CONSUL_PATH_SIZE],
		lock_node[CONSUL_PATH_SIZE], delay_node[CONSUL_PATH_SIZE];
	struct key_state state;
	bool session_exists;
	bool session_deletes; /* the session's Behavior is "delete" */
	uint64_t delay_lease; /* the session's lock-delay lease, or 0 */

	bool is_unstorable; /* below feature level 2, so the key is missing */

	enum kv_failure failure;
	struct buffer value; /* the result of a get */
};

struct kv_txn {
	struct exchange *exchange;
	struct kv_call *call;
	size_t count;
	struct kv_op *ops;

	bool has_read_keys;
	unsigned pending, attempts;
	uint64_t revision;
	struct failure failure;
};

#endif
