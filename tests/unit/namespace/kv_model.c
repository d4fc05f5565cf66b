/* Seeded random KV transactions, native deletes and session ends, against a flat model. */
/* test: subject=consul */
#include "server/namespace/deferred/sweep.h"
#include "tests/support/random.h"
#include "tests/unit/namespace/keys.h"

#define SEEDS    6
#define STEPS    250
#define SESSIONS 3
#define LONG     "long-" TEN(TEN("abc"))
#define TEN(x)   x x x x x x x x x x

/* In Consul's order. */
static const char *const names[] = {
	"!flags",
	"!folder/x",
	"../a",
	"/a",
	"a",
	"a\001",
	"a-b",
	"a/",
	"a/!flags",
	"a/!folder",
	"a/!lock/h0000000000",
	"a/.",
	"a//",
	"a//b",
	"a/b",
	"a/b/",
	"a/b/c",
	"a/b|%7C",
	"a/" LONG,
	"a/" LONG "/x",
	"a/\xff",
	"a0",
	"consul/keys/a",
	"services",
	"services/",
	"services/web/port",
	"synod/access",
};
static const char *const prefixes[] = {"",     "a",       "a/",  "a//", "a/b",
                                       "a/b/", "a/long-", "a/!", "se",  "services/",
                                       "/",    "..",      "!",   "c",   "zz/"};

#define KEYS     (sizeof names / sizeof *names)
#define PREFIXES (sizeof prefixes / sizeof *prefixes)

struct key {
	struct kv_entry entry; /* `modified` is 0 if the key is missing */
	uint64_t free_at_ms;
};

struct model {
	struct fixture fixture;
	struct random random;
	struct key keys[KEYS];
	uint64_t sessions[SESSIONS]; /* the one at index 1 deletes; 1 and 2 have a delay */
	uint64_t key_index[KEYS], prefix_index[PREFIXES]; /* as last returned */
	uint64_t changed[KEYS];
};

static bool
has_prefix(const char *name, struct slice prefix)
{
	return strncmp(name, (const char *)prefix.bytes, prefix.size) == 0;
}

static void
forget(struct key *key)
{
	key->entry = (struct kv_entry){0};
}

/* ---- the verbs, as Consul defines them ---- */

static void
store(struct key *key, const struct kv_operation *operation, uint64_t session, uint64_t lock_index,
      uint64_t slot)
{
	struct kv_entry *entry = &key->entry;

	if (entry->modified != 0 && slice_equal(entry->value, operation->value) &&
	    entry->flags == operation->flags && entry->session == session &&
	    entry->lock_index == lock_index)
		return;
	*entry = (struct kv_entry){.value = operation->value,
	                           .flags = operation->flags,
	                           .session = session,
	                           .lock_index = lock_index,
	                           .created = entry->modified != 0 ? entry->created : slot,
	                           .modified = slot};
}

static bool
predict(struct key *keys, const struct kv_operation *operation, struct key *key, uint64_t slot)
{
	const struct kv_entry old = key->entry;

	switch (operation->verb) {
	case KV_SET:
		if (operation->has_index && operation->index != old.modified)
			return false;
		store(key, operation, old.session, 0, slot);
		return true;
	case KV_LOCK:
		store(key, operation, operation->session, old.lock_index + (old.session == 0),
		      slot);
		return old.session == 0 || old.session == operation->session;
	case KV_UNLOCK:
		store(key, operation, 0, old.lock_index, slot);
		return old.session == operation->session;
	case KV_DELETE:
		forget(key);
		return !operation->has_index || old.modified == 0 ||
		       operation->index == old.modified;
	default:
		for (size_t i = 0; i < KEYS; i++)
			if (has_prefix(names[i], operation->key))
				forget(&keys[i]);
		return true;
	}
}

static struct kv_operation
draw(struct model *model, size_t which)
{
	static const enum kv_verb verbs[] = {KV_SET,  KV_SET,  KV_SET,    KV_SET,    KV_SET,
	                                     KV_LOCK, KV_LOCK, KV_UNLOCK, KV_DELETE, KV_DELETE};
	static const char *const values[] = {"", "one", "two"};
	struct random *random = &model->random;
	struct kv_operation operation = {.key = slice_of(names[which])};

	operation.verb = verbs[random_below(random, sizeof verbs / sizeof *verbs)];
	operation.value = slice_of(values[random_below(random, 3)]);
	operation.flags = random_below(random, 3) == 0 ? UINT64_MAX : 0;
	operation.session = model->sessions[random_below(random, SESSIONS)];
	operation.has_index = random_below(random, 4) == 0;
	operation.index = random_below(random, 4) != 0 ? model->keys[which].entry.modified : 1;
	if (random_below(random, 25) == 0) {
		operation.verb = KV_DELETE_TREE;
		operation.key = slice_of(prefixes[random_below(random, PREFIXES)]);
	}
	return operation;
}

/* ---- steps ---- */

static void
transact(struct model *model)
{
	struct kv_request request = {.count = 1 + (uint32_t)random_below(&model->random, 3)};
	struct kv_operation operations[3];
	struct key after[KEYS];
	bool succeeds = true;

	memcpy(after, model->keys, sizeof after);
	for (uint32_t i = 0; i < request.count; i++) {
		size_t which = random_below(&model->random, KEYS);

		operations[i] = draw(model, which);
		succeeds &= predict(after, &operations[i], &after[which], model->fixture.slot + 1);
		succeeds &= operations[i].verb != KV_LOCK ||
		            model->keys[which].free_at_ms <= model->fixture.uptime_ms;
	}
	assert_int_equal(kv_send(&model->fixture, OP_KV_WRITE, &request, operations),
	                 succeeds ? SYNOD_OK : SYNOD_CONFLICT);
	if (succeeds)
		memcpy(model->keys, after, sizeof after);
}

static void
end_session(struct model *model, size_t which)
{
	struct fixture *fixture = &model->fixture;

	assert_int_equal(revoke_id(fixture, model->sessions[which], false), SYNOD_OK);
	for (struct key *key = model->keys; key < model->keys + KEYS; key++) {
		if (key->entry.session != model->sessions[which])
			continue;
		key->entry.session = 0;
		key->entry.modified = fixture->slot;
		key->free_at_ms = fixture->uptime_ms + (which * 1000);
		if (which == 1)
			forget(key);
	}
	model->sessions[which] = kv_session(fixture, which == 1, (unsigned)which);
}

static void
delete_natively(struct model *model, size_t which)
{
	bool is_recursive = random_below(&model->random, 2) == 0;
	struct kv_text top, node;

	assert_true(kv_key_to_node_in(KV_LAYOUT_LONG, slice_of(names[which]), &top));
	if (write_node(&model->fixture, OP_DELETE, is_recursive ? OP_RECURSIVE : 0, top.bytes,
	               NULL) != SYNOD_OK)
		return;
	for (size_t i = 0; i < KEYS; i++) {
		assert_true(kv_key_to_node_in(KV_LAYOUT_LONG, slice_of(names[i]), &node));
		if (!path_is_within(kv_slice(&node), kv_slice(&top)))
			continue;
		forget(&model->keys[i]);
		if (is_recursive) /* it also ends the lock delays in the subtree */
			model->keys[i].free_at_ms = 0;
	}
}

/* ---- comparing ---- */

static void
assert_entry(const struct kv_entry *found, const struct kv_entry *expected, const char *name)
{
	if (!slice_equal(found->key, slice_of(name)) ||
	    !slice_equal(found->value, expected->value) || found->flags != expected->flags ||
	    found->session != expected->session || found->lock_index != expected->lock_index ||
	    found->created != expected->created || found->modified != expected->modified)
		fail_msg("the key '%s' differs from the model", name);
}

static void
compare_key(struct model *model, size_t which)
{
	const struct kv_entry *expected = &model->keys[which].entry;
	struct kv_entry found = kv_get(&model->fixture, names[which]);
	uint64_t index = kv_result(&model->fixture).index;

	assert_int_equal(found.failure, expected->modified != 0 ? KV_SUCCEEDED : KV_MISSING);
	if (expected->modified != 0) {
		assert_entry(&found, expected, names[which]);
		assert_int_equal(index, expected->modified);
	}
	assert_true(index >= model->key_index[which] && index >= model->changed[which]);
	model->key_index[which] = index;
}

static void
compare_prefix(struct model *model, size_t which)
{
	struct kv_result result;
	struct kv_entry found;

	assert_int_equal(kv_do(&model->fixture, KV_GET_TREE, prefixes[which], 0), SYNOD_OK);
	result = kv_result(&model->fixture);
	for (size_t i = 0; i < KEYS; i++) {
		if (!has_prefix(names[i], slice_of(prefixes[which])))
			continue;
		assert_true(result.index >= model->changed[i]);
		if (model->keys[i].entry.modified == 0)
			continue;
		assert_true(kv_entry_next(&result.entries, &found));
		assert_entry(&found, &model->keys[i].entry, names[i]);
	}
	assert_false(kv_entry_next(&result.entries, &found));
	assert_true(result.index >= model->prefix_index[which]);
	model->prefix_index[which] = result.index;
}

static void
step(struct model *model)
{
	uint64_t kind = random_below(&model->random, 20), slot = model->fixture.slot + 1;
	struct key before[KEYS];

	memcpy(before, model->keys, sizeof before);
	model->fixture.uptime_ms += random_below(&model->random, 3) * 100;
	if (kind == 0)
		end_session(model, random_below(&model->random, SESSIONS));
	else if (kind == 1)
		delete_natively(model, random_below(&model->random, KEYS));
	else if (kind == 2)
		collect(&model->fixture);
	else
		transact(model);
	for (size_t i = 0; i < KEYS; i++) {
		if (before[i].entry.modified != model->keys[i].entry.modified)
			model->changed[i] = slot;
		compare_key(model, i);
	}
	for (size_t i = 0; i < PREFIXES; i++)
		compare_prefix(model, i);
}

static void
run(uint64_t seed)
{
	const struct namespace_options options = {.cut_nodes = seed % 2 == 0 ? 2 : 0,
	                                          .purge_nodes = 3,
	                                          .cache_nodes = seed % 3 == 0 ? 8 : 0,
	                                          .row_bytes = seed == 5 ? 20 : 0};
	struct model model = {.random = random_for(seed, 0)};

	fixture_open_with(&model.fixture, ":memory:", &options);
	for (unsigned i = 0; i < SESSIONS; i++)
		model.sessions[i] = kv_session(&model.fixture, i == 1, i);
	for (unsigned i = 0; i < STEPS; i++) {
		if (seed % 3 == 1 && i == STEPS / 5)
			sweep_start_deferring(model.fixture.namespace);
		step(&model);
	}
	assert_int_equal(model.fixture.namespace->deferred.total > 0, seed % 3 == 1);
	assert_hash_is_true(&model.fixture);
	/* Nothing remains of the metadata. */
	assert_int_equal(kv_do(&model.fixture, KV_DELETE_TREE, "", 0), SYNOD_OK);
	collect_at(&model.fixture, model.fixture.uptime_ms + 60000);
	assert_int_equal(stat_of(&model.fixture, KV_METADATA_PATH).children, 0);
	assert_false(exists(&model.fixture, "/services"));
	fixture_close(&model.fixture);
}

static void
keys_match_a_flat_model(void **state)
{
	(void)state;
	for (size_t i = 1; i < KEYS; i++)
		assert_true(slice_compare(slice_of(names[i - 1]), slice_of(names[i])) < 0);
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		run(seed);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(keys_match_a_flat_model)};

	alarm(600);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
