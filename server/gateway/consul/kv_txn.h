/*
 * KV transactions: one or more KV operations, run as a single Synod transaction.
 *
 * The state of each key is read first, and the transaction commits only if that state is unchanged;
 * otherwise both steps are retried.  A single set or delete without flags skips the read: its
 * transaction asserts that the key has no metadata, which is the common case.
 */
#ifndef SERVER_GATEWAY_CONSUL_KV_TXN_H
#define SERVER_GATEWAY_CONSUL_KV_TXN_H

#include "server/gateway/consul/kv.h"

#define KV_OPS_MAX 128

enum kv_verb {
	KV_SET,
	KV_LOCK,
	KV_UNLOCK,
	KV_DELETE,
	KV_GET, /* this verb and the following ones occur only in /v1/txn */
	KV_GET_OR_EMPTY,
	KV_CHECK_INDEX,
	KV_CHECK_SESSION,
	KV_CHECK_NOT_EXISTS,
};

struct kv_txn;

/* The state of a key and its metadata nodes. */
struct key_state {
	bool exists, has_data; /* a node without data is not a key */
	uint64_t created, modified, owner, children;
	uint64_t flags; /* 0 if there is no !flags node */
	bool has_lock;  /* the key has been locked at some time */
	uint64_t lock_version, lock_index;
	bool has_delay; /* the !delay node exists */
	char holder[PATH_COMPONENT_MAX + 1];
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

	char reason[400]; /* why the operation failed, in Consul's wording; empty on success */
	bool is_invalid;  /* the request itself is invalid, so a retry cannot succeed */
	char *value;      /* the result of a get, in base64 */
};

struct kv_txn {
	struct exchange *exchange;
	/* Sends the response.  If the transaction did not commit, the failed operations have a
	 * `reason`.  Called at most once; the transaction is freed afterwards. */
	void (*done)(struct kv_txn *txn, uint64_t revision, bool is_committed);
	uint8_t *data; /* the operations' values; owned */
	cJSON *json;   /* the request body; owned */
	size_t count;
	struct kv_op *ops;

	bool has_read_keys;
	unsigned pending, attempts;
	uint64_t revision;
	struct failure failure;
};

/* Allocate a transaction with COUNT operations.  The caller fills them in, then starts it. */
struct kv_txn *kv_txn_new(struct exchange *exchange, size_t count,
                          void (*done)(struct kv_txn *txn, uint64_t revision, bool is_committed));
void kv_txn_start(struct kv_txn *txn);
/* Free a transaction that was not started. */
void kv_txn_free(struct kv_txn *txn);

#endif
