/*
 * The "failed_checks" field of a record: why the checks that the instance runs itself do not pass.
 *
 *   [{"id": "check-1", "kind": "http", "status": "critical", "output": "connection refused",
 *     "source": "self", "since_ms": 1700000000000}]
 *
 * The field only explains the record's state.  It is separate from "checks", from which the members
 * derive the state, and released resolvers ignore it.
 */
#ifndef CLIENT_RECORD_FAILURES_H
#define CLIENT_RECORD_FAILURES_H

#include "client/discovery.h"
#include "shared/base/buffer.h"

#define FAILURES_MAX 8

struct cJSON;

/* Read the field of the record OBJECT, and return the number of FAILURES, whose strings belong to
 * OBJECT.  Returns 0 if it has another form. */
size_t record_failures_read(const struct cJSON *object,
                            struct synod_check_result failures[FAILURES_MAX]);

/* Add the field to TEXT, which record_write() has written, unless COUNT is 0 or the record would
 * become too large. */
void record_failures_append(struct buffer *text, const struct synod_check_result *failures,
                            size_t count);

#endif
