/* Generates Consul's KV requests, on the keys that are stored at the profile's paths. */
#include "tests/property/generate.h"

#include "shared/protocol/kv_message.h"

#define DISTINCT_MAX 4 /* a longer request repeats its operations */

static void
draw_key(struct choice *choice, struct slice key, bool is_prefix, struct buffer *out)
{
	buffer_append(out, key.bytes, key.size);
	if (!one_in(choice, is_prefix ? 2 : 12))
		return;
	switch (choose(choice, 8)) {
	case 0: out->size = 0; break;
	case 1: out->size--; break;
	case 2: buffer_append(out, "//%\n\xff", 5); break;
	case 3:
		path_extend(out, around(choice, ONE_OF(choice, SHORT_PATH_SIZE_MAX, PATH_SIZE_MAX)),
		            0);
		break;
	default: buffer_append(out, "/", 1); break;
	}
}

static void
draw_verb(struct driver *driver, bool is_read, struct kv_operation *operation, struct buffer *key)
{
	struct choice *choice = driver->choice;
	const struct model_path *target = generate_path(driver);
	enum kv_verb verb = is_read ? KV_GET + choose(choice, KV_VERBS - KV_GET)
	                            : ONE_OF(choice, KV_SET, KV_SET, KV_LOCK, KV_LOCK, KV_LOCK,
	                                     KV_UNLOCK, KV_UNLOCK, KV_DELETE, KV_DELETE_TREE);

	draw_key(choice, buffer_slice(&target->key), verb == KV_DELETE_TREE || verb == KV_GET_TREE,
	         key);
	*operation = (struct kv_operation){
		.verb = verb, .key = buffer_slice(key), .value = slice_of("")};
	if (verb <= KV_UNLOCK) {
		operation->value = generate_value(driver);
		operation->flags = ONE_OF(choice, 0, 0, 0, 0, 1, UINT64_MAX);
	}
	if (verb == KV_LOCK || verb == KV_UNLOCK || verb == KV_CHECK_SESSION)
		operation->session = generate_lease(driver);
	if (verb == KV_CHECK_INDEX ||
	    ((verb == KV_SET || verb == KV_DELETE) && one_in(choice, 4))) {
		operation->has_index = true;
		operation->index = ONE_OF(choice, target->node.modified, 0);
	}
}

static void
draw_read_options(struct driver *driver, struct kv_request *request)
{
	struct choice *choice = driver->choice;

	request->keys_only = one_in(choice, 2);
	request->separator = slice_of(ONE_TEXT_OF(choice, "", "/", "b"));
	request->known_index = ONE_OF(choice, 0, 0, 1, driver->revision);
	request->limit = choose(choice, 3);
}

void
act_keys(struct driver *driver)
{
	struct kv_operation operations[KV_OPS_MAX + 1];
	struct buffer keys[DISTINCT_MAX] = {{0}}, packed = BUFFER_EMPTY;
	struct choice *choice = driver->choice;
	uint8_t op = one_in(choice, 8) ? OP_KV_READ : OP_KV_WRITE;
	struct kv_request request = {.count = ONE_OF(choice, 1, 1, 1, 1, 1, 2, 2, DISTINCT_MAX)};

	if (one_in(choice, 1000))
		request.count = around(choice, KV_OPS_MAX);
	for (uint32_t i = 0; i < request.count; i++) {
		if (i < DISTINCT_MAX)
			draw_verb(driver, op == OP_KV_READ || one_in(choice, 6), &operations[i],
			          &keys[i]);
		else
			operations[i] = operations[i - DISTINCT_MAX];
	}
	if (op == OP_KV_READ)
		draw_read_options(driver, &request);
	kv_request_encode(&packed, &request, operations);
	driver_send_operation(
		driver,
		&(struct operation){.op = op, .path = slice_of("/"), .key = buffer_slice(&packed)});
	buffer_fini(&packed);
	for (unsigned i = 0; i < DISTINCT_MAX; i++)
		buffer_fini(&keys[i]);
}
