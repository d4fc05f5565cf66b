/* The Node, Service and Check operations of /v1/txn.  No I/O. */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_TXN_OPERATIONS_H
#define SERVER_GATEWAY_CONSUL_AGENT_TXN_OPERATIONS_H

#include "server/gateway/consul/agent/txn_records.h"

struct txn_outcome {
	struct definition_error error; /* its status is 0 after a success */
	/* The result, unless ENTRY is NULL: the name of its kind, and the record that has it. */
	const char *kind;
	const struct catalog_instance *entry; /* retained */
	char check_id[CHECK_ID_MAX + 1];
};

/* Return true if ITEM, an element of the body, is such an operation; if it is no "get". */
bool txn_is_of_catalog(const cJSON *item);
bool txn_changes_catalog(const cJSON *item);

/* Apply ITEM to RECORDS.  OUTCOME is zeroed. */
void txn_apply(struct txn_records *records, const cJSON *item, struct txn_outcome *outcome);

/* Write the result of OUTCOME, if it has one, as an element of an array. */
void txn_write_result(struct json_writer *json, const struct agent_request *request,
                      const struct txn_outcome *outcome, uint64_t revision);

#endif
