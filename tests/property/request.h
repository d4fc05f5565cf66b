/* Iterates over the parts of an encoded request: its native operations, or its Consul verbs. */
#ifndef TESTS_PROPERTY_REQUEST_H
#define TESTS_PROPERTY_REQUEST_H

#include "shared/protocol/kv_message.h"
#include "shared/protocol/protocol.h"
#include "tests/property/replica.h"

/* VERB is NULL unless OPERATION is KV_READ or KV_WRITE. */
typedef void request_visitor(void *context, const struct operation *operation,
                             const struct kv_operation *verb);

/* Visit the parts of one branch.  Only a transaction has an else branch, and an invalid request has
 * no parts. */
void request_each(uint8_t op, struct slice body, bool is_then, request_visitor *visit,
                  void *context);
/* Visit the parts that have taken effect according to OUTCOME. */
void request_each_applied(uint8_t op, struct slice body, const struct outcome *outcome,
                          request_visitor *visit, void *context);

#endif
