/*
 * What the two parts of /v1/txn share: kv/txn.c for keys, and agent/txn.c for nodes, services and
 * checks.
 *
 * Each part is atomic, but no command covers both.  A transaction that has both, as consul-esm
 * sends them, runs in three steps: the catalog's operations are tried on copies, the keys are
 * written, and then the catalog's operations are applied.  Its keys can therefore guard nothing:
 * they can only be set and deleted.
 */
#ifndef SERVER_GATEWAY_CONSUL_KV_TXN_H
#define SERVER_GATEWAY_CONSUL_KV_TXN_H

#include "server/gateway/consul/consul.h"

/* ---- kv/txn.c ---- */

/* Return true if ITEM, an element of the body, is a KV operation, or no operation at all. */
bool txn_is_of_key(const cJSON *item);

/* Run the KV operations in the body of EXCHANGE, and then txn_run_catalog() if it has others. */
void txn_run_keys(struct exchange *exchange);

/* Begin the list of results, or of errors. */
void txn_begin_response(struct json_writer *writer, bool has_failed);
void txn_write_error(struct json_writer *writer, uint32_t position, struct slice text);
void txn_end_response(struct exchange *exchange, struct json_writer *writer, bool has_failed,
                      bool writes, uint64_t revision);

/* ---- agent/txn.c ---- */

bool txn_has_catalog_operations(const cJSON *operations);

/* Run the transaction in the body of EXCHANGE.  KEY_RESULTS, which is taken, is NULL at first.
 * After txn_run_keys() it has the text of each operation's result, or null. */
void txn_run_catalog(struct exchange *exchange, cJSON *key_results);

#endif
