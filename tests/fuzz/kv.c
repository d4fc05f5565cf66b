/* Fuzzes the encoding of Consul's keys, KV requests and results, and the body of /v1/txn. */
/* test: subject=consul */
#include <stdlib.h>

#include "server/gateway/consul/kv/txn_request.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/kv_key.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

/* A key maps to a valid path and back, and each of its prefixes covers that path. */
static void
check_key(enum kv_layout layout, struct slice key)
{
	struct kv_text node, again;
	struct kv_range range;

	if (!kv_key_to_node_in(layout, key, &node))
		return;
	CHECK(path_check(kv_slice(&node), NULL) == SYNOD_OK);
	CHECK(!path_is_reserved(kv_slice(&node)));
	CHECK(kv_node_to_key_in(layout, kv_slice(&node), &again));
	CHECK(slice_equal(kv_slice(&again), key));
	CHECK(kv_prefix_to_range_in(layout, (struct slice){key.bytes, key.size / 2}, &range));
	CHECK(path_is_within(kv_slice(&node), kv_slice(&range.parent)));
}

static void
parse_txn(struct slice body)
{
	char why[JSON_WHY_SIZE];
	cJSON *json = txn_read_json(body, why);
	uint8_t *values = check_malloc(body.size + 1), *next = values;

	for (const cJSON *item = json != NULL ? json->child : NULL; item != NULL;
	     item = item->next) {
		struct kv_operation operation;
		const char *field;

		txn_parse_operation(item, &operation, &next, &field);
	}
	free(values);
	cJSON_Delete(json);
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	const struct slice input = {bytes, size};
	struct kv_request request;
	struct kv_result result;
	struct kv_entry entry;
	struct kv_page page;
	struct kv_text key;

	check_key(KV_LAYOUT_SHORT, input);
	check_key(KV_LAYOUT_LONG, input);
	if (path_check(input, NULL) == SYNOD_OK) {
		kv_node_to_key_in(KV_LAYOUT_LONG, input, &key);
		kv_old_folder_to_key(input, &key);
	}
	kv_request_decode(input, &request);
	kv_page_decode(input, &page);
	for (bool more = kv_result_decode(input, &result); more;)
		more = kv_entry_next(&result.entries, &entry);
	parse_txn(input);
	return 0;
}
