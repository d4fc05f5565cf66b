/* Clients lock, write, delete and list keys of Consul's KV store, also with native operations. */
#include "tests/sim/workload/living_kv.h"

#include <stdio.h>
#include <string.h>

#include "client/internal/local.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/kv_message.h"
#include "shared/protocol/op.h"

#define PREFIX "live/kv/"

const struct sim_key sim_keys[KEY_COUNT] = {
	{PREFIX "a", KEYS_ROOT "/a"},
	{PREFIX "a/", KEYS_ROOT "/a/!folder"},
	{PREFIX "a/b", KEYS_ROOT "/a/b"},
	{PREFIX "c//d", KEYS_ROOT "/c/!folder/=|d"},
};

static void
send_operations(struct ask *ask, const struct kv_operation *operations, uint32_t count)
{
	const struct synod_read_options options = {.call = ask_call(ask)};
	struct buffer bytes = BUFFER_EMPTY;

	kv_request_encode(&bytes, &(struct kv_request){.count = count}, operations);
	CHECK(!bytes.failed);
	ask_made(ask, handle_call(ask->client->host->handle,
	                          operations[0].verb < KV_GET ? OP_KV_WRITE : OP_KV_READ, "/",
	                          bytes.bytes, bytes.size, &options, NULL));
	buffer_fini(&bytes);
}

static void
on_listed(struct ask *ask, const struct synod_result *result)
{
	struct living *living = ask->client->living;
	struct key_listing listing = {.revision = result->revision};
	struct kv_result decoded;
	struct kv_entry entry;
	struct kv_page page;

	if (result->error != SYNOD_OK)
		return;
	CHECK(kv_page_decode((struct slice){result->node.data, result->node.size}, &page));
	CHECK(kv_result_decode(page.bytes, &decoded));
	listing.index = decoded.index;
	while (kv_entry_next(&decoded.entries, &entry)) {
		for (size_t i = 0; i < KEY_COUNT; i++) {
			if (!slice_equal(entry.key, slice_of(sim_keys[i].name)))
				continue;
			listing.modified[i] = entry.modified;
			listing.session[i] = entry.session;
		}
	}
	LIVING_GROW(living->key_listings, living->key_listing_count, living->key_listing_capacity);
	living->key_listings[living->key_listing_count++] = listing;
}

/* Make LEASE a Consul session, unless it is one.  Every second one deletes its keys. */
static void
describe_session(struct living_client *client, uint64_t lease)
{
	struct ask *ask = ask_new(client, NULL);
	const struct synod_write_options options = {
		.call = ask_call(ask), .make_parents = true, .kind = SYNOD_LEASED, .lease = lease};
	struct kv_text path;
	char json[64];

	kv_session_node(lease, &path);
	snprintf(json, sizeof json, "{\"LockDelay\":%u000000,\"Behavior\":\"%s\"}", KEY_DELAY_MS,
	         lease % 2 == 0 ? "delete" : "release");
	ask_made(ask, synod_create(client->host->handle, path.bytes, json, strlen(json), &options,
	                           NULL));
}

static void
delete_natively(struct living_client *client, const char *node)
{
	struct ask *ask = ask_new(client, NULL);
	const struct synod_write_options options = {.call = ask_call(ask)};

	ask_made(ask, synod_delete(client->host->handle, node, &options, NULL));
}

void
kv_contend_natively(struct living_client *client, const char *path, uint64_t lease)
{
	struct ask *ask = ask_new(client, NULL);
	const struct synod_contend_options options = {.call = ask_call(ask),
	                                              .value = "x",
	                                              .size = 1,
	                                              .try_only = lease != 0,
	                                              .lease = lease};

	ask_made(ask, synod_contend(client->host->handle, path, &options, NULL));
}

void
kv_withdraw_natively(struct living_client *client, const char *path)
{
	struct ask *ask = ask_new(client, NULL);
	const struct synod_call call = ask_call(ask);

	ask_made(ask, synod_withdraw(client->host->handle, path, 0, &call, NULL));
}

static void
write_key(struct living_client *client, const struct sim_key *key, uint64_t lease)
{
	static const enum kv_verb verbs[] = {KV_SET,    KV_SET,        KV_LOCK, KV_LOCK,
	                                     KV_LOCK,   KV_LOCK,       KV_LOCK, KV_UNLOCK,
	                                     KV_DELETE, KV_DELETE_TREE};
	struct kv_operation operations[2] = {
		{.verb = verbs[random_below(&client->random, sizeof verbs / sizeof *verbs)],
	         .key = slice_of(key->name),
	         .value = slice_of(random_below(&client->random, 2) == 0 ? "one" : "two"),
	         .flags = random_below(&client->random, 2),
	         .session = lease},
		{.verb = KV_GET, .key = slice_of(PREFIX "missing")},
	};
	bool fails = random_below(&client->random, 8) == 0;

	if (fails)
		operations[0].value = slice_of(KEY_NEVER_TEXT);
	if (operations[0].verb == KV_DELETE_TREE)
		operations[0].key = slice_of(PREFIX);
	if (operations[0].verb == KV_LOCK && lease != 0)
		describe_session(client, lease);
	send_operations(ask_new(client, NULL), operations, fails ? 2 : 1);
}

void
kv_act(struct living_client *client)
{
	const struct sim_key *key = &sim_keys[random_below(&client->random, KEY_COUNT)];
	const struct kv_operation list = {.verb = KV_GET_TREE, .key = slice_of(PREFIX)};
	uint64_t lease = owner_any_lease(client), kind = random_below(&client->random, 21);
	const char *shared = sim_keys[KEY_COUNT - 1].node;

	if (kind == 0)
		delete_natively(client, key->node);
	else if (kind == 1 && lease != 0)
		kv_contend_natively(client, KEYS_LOCK, lease);
	else if (kind < 5)
		send_operations(ask_new(client, on_listed), &list, 1);
	else if (kind == 5)
		lifetime_act(client);
	else if (kind == 6)
		kv_contend_natively(client, shared, 0);
	else if (kind < 10)
		kv_withdraw_natively(client, shared);
	else
		write_key(client, key, lease);
}
