/* Consul's keys and sessions, on the fixture. */
#ifndef TESTS_UNIT_NAMESPACE_KEYS_H
#define TESTS_UNIT_NAMESPACE_KEYS_H

#include "shared/protocol/kv_key.h"
#include "shared/protocol/kv_message.h"
#include "tests/unit/namespace/rules.h"

/* The first page of the last KV request's result. */
static inline struct kv_page
kv_page(const struct fixture *fixture)
{
	struct kv_page page;
	struct cursor cursor;

	cursor_init(&cursor, buffer_slice(&fixture->result));
	assert_int_equal(cursor_array(&cursor), 1);
	assert_true(kv_page_decode(cursor_binary(&cursor), &page));
	return page;
}

static inline struct kv_result
kv_result(const struct fixture *fixture)
{
	struct kv_result result;

	assert_true(kv_result_decode(kv_page(fixture).bytes, &result));
	return result;
}

/* The first entry of that result; all zero if it has none. */
static inline struct kv_entry
kv_first(const struct fixture *fixture)
{
	struct kv_result result = kv_result(fixture);
	struct kv_entry entry = {0};

	kv_entry_next(&result.entries, &entry);
	return entry;
}

static inline int
kv_send(struct fixture *fixture, uint8_t op, const struct kv_request *request,
        const struct kv_operation *operations)
{
	struct operation operation = {.op = op, .path = slice_of("/")};
	struct buffer bytes = BUFFER_EMPTY;
	int error;

	kv_request_encode(&bytes, request, operations);
	operation.key = buffer_slice(&bytes);
	if (op == OP_KV_WRITE)
		fixture->acknowledged = fixture->seq;
	error = op == OP_KV_WRITE ? write_operation(fixture, &operation, NULL)
	                          : read_operation(fixture, &operation, NULL);
	fixture->acknowledged = 0; /* the next write may be of another session */
	buffer_fini(&bytes);
	return error;
}

static inline int
kv_one(struct fixture *fixture, struct kv_operation operation)
{
	return kv_send(fixture, operation.verb < KV_GET ? OP_KV_WRITE : OP_KV_READ,
	               &(struct kv_request){.count = 1}, &operation);
}

static inline int
kv_do(struct fixture *fixture, enum kv_verb verb, const char *key, uint64_t session)
{
	return kv_one(fixture, (struct kv_operation){.verb = verb,
	                                             .key = slice_of(key),
	                                             .value = slice_of("v"),
	                                             .flags = session != 0 ? 7 : 0,
	                                             .session = session});
}

static inline struct kv_entry
kv_get(struct fixture *fixture, const char *key)
{
	assert_int_equal(kv_do(fixture, KV_GET, key, 0), SYNOD_OK);
	return kv_first(fixture);
}

/* Create the node of a Consul session on LEASE. */
static inline int
kv_describe_session(struct fixture *fixture, uint64_t lease, const char *json)
{
	struct operation operation = {.op = OP_CREATE,
	                              .flags = OP_PARENTS,
	                              .data = slice_of(json),
	                              .kind = NODE_LEASED,
	                              .lease = lease};
	struct kv_text path;

	kv_session_node(lease, &path);
	operation.path = kv_slice(&path);
	return write_operation(fixture, &operation, NULL);
}

/* The name imitates the fields that count. */
static inline uint64_t
kv_session(struct fixture *fixture, bool deletes, unsigned delay_s)
{
	uint64_t lease = grant_lease(fixture);
	char json[200];

	snprintf(json, sizeof json,
	         "{\"Name\":\"\\\"Behavior\\\":\\\"delete\\\"\",\"x\":{\"LockDelay\":9e99},"
	         "\"LockDelay\":%u000000000,\"Behavior\":\"%s\"}",
	         delay_s, deletes ? "delete" : "release");
	assert_int_equal(kv_describe_session(fixture, lease, json), SYNOD_OK);
	return lease;
}

#endif
