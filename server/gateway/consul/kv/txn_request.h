/* Parses the body of /v1/txn, such as [{"KV": {"Verb": "set", "Key": "a", "Value": "aGk="}}]. */
#ifndef SERVER_GATEWAY_CONSUL_KV_TXN_REQUEST_H
#define SERVER_GATEWAY_CONSUL_KV_TXN_REQUEST_H

#include "server/gateway/consul/kv/kv.h"
#include "server/gateway/http/json.h"

enum txn_problem {
	TXN_VALID,
	TXN_MALFORMED, /* a field has the wrong type or is out of range */
	TXN_NOT_KV,    /* an operation on a node, service or check, or on nothing */
	TXN_UNKNOWN_VERB,
	TXN_NOT_ALONE, /* its verb cannot be combined with operations on the catalog */
};

/* Like json_read(), but each number keeps its text: it is a cJSON_Raw.  A double would round Flags
 * and Index. */
cJSON *txn_read_json(struct slice body, char why[JSON_WHY_SIZE]);

/* Parse ITEM, an element of the body.  The value is decoded to *VALUES, which is advanced; a body's
 * size is enough for all of its values.  *FIELD names what is malformed. */
enum txn_problem txn_parse_operation(const cJSON *item, struct kv_operation *operation,
                                     uint8_t **values, const char **field);

/* Return the string FIELD of the KV operation ITEM, or "". */
const char *txn_string(const cJSON *item, const char *field);

#endif
