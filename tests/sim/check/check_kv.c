/*
 * The guarantees of Consul's KV store, checked against the change log.
 *
 * A key changes in the revision in which it gains or loses a holder.  After a session's end, nobody
 * acquires its keys during the lock delay.  A missing key has no flags and no lock.  A failed
 * transaction changes nothing, and no transaction removes a native contender.  A listing shows one
 * revision, and its index is not before the last change of a key.  A session and a native contender
 * never hold one key together.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/protocol/kv_key.h"
#include "shared/protocol/op.h"
#include "tests/sim/check/check_upgrade.h"
#include "tests/sim/workload/living_kv.h"

struct key {
	uint64_t modified; /* 0: missing */
	uint64_t changed;  /* also by its deletion */
	uint64_t session, session_changed;
	uint64_t native_holder;
	bool has_flags, has_lock;
	uint64_t free_at_ms;
};

struct check {
	struct living *living;
	struct key keys[KEY_COUNT];
	size_t next; /* change */
};

static void
fail(const struct check *check, const char *why, const char *path, uint64_t revision)
{
	world_fail(check->living->world, "kv", "%s: %s at revision %lu", why, path,
	           (unsigned long)revision);
}

/* Return what follows PREFIX in TEXT, or NULL. */
static const char *
after(const char *text, const char *prefix)
{
	return text != NULL && strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix)
	                                                                  : NULL;
}

static void
take_holder(struct check *check, struct key *key, const struct chronicled *change)
{
	key->session_changed = change->revision;
	key->session = change->kind == SYNOD_CREATED ? change->owner : 0;
	if (change->kind == SYNOD_CREATED && change->uptime_most_ms < key->free_at_ms)
		fail(check, "acquired during the lock delay", change->path, change->revision);
	if (chronicled_end(change) == 0)
		return;
	key->free_at_ms = change->uptime_least_ms + KEY_DELAY_MS;
	check->living->world->statistics.keys_released++;
}

static void
take_contender(struct check *check, struct key *key, const struct chronicled *change)
{
	if (change->kind == SYNOD_DELETED && change->owner == key->native_holder)
		key->native_holder = 0;
	if (change->kind != SYNOD_GRANTED)
		return;
	key->native_holder = change->owner;
	if (change->uptime_most_ms < key->free_at_ms)
		fail(check, "granted during the lock delay", change->path, change->revision);
}

static void
take_change(struct check *check, const struct chronicled *change)
{
	const struct commanded *command =
		chronicle_command_up_to(check->living->chronicle, change->revision);
	bool exists = change->kind != SYNOD_DELETED;

	if (after(change->path, KEYS_LOCK "/") != NULL && command != NULL &&
	    command->revision == change->revision && command->op == OP_KV_WRITE)
		fail(check, "a transaction changed a native lock", change->path, change->revision);
	if (after(change->path, KEYS_ROOT) != NULL && after(change->text, KEY_NEVER_TEXT) != NULL)
		fail(check, "a failed transaction wrote", change->path, change->revision);
	for (size_t i = 0; i < KEY_COUNT; i++) {
		const char *name = after(after(change->path, KV_METADATA_PATH), sim_keys[i].node);
		struct key *key = &check->keys[i];
		bool is_key = exists && change->data_hash != 0;

		if (strcmp(change->path, sim_keys[i].node) == 0 && (is_key || key->modified != 0)) {
			key->modified = is_key ? change->revision : 0;
			key->changed = change->revision;
		} else if (after(after(change->path, sim_keys[i].node), "/0") != NULL) {
			take_contender(check, key, change);
		} else if (after(name, "/" KV_LOCK_NODE "/") != NULL) {
			take_holder(check, key, change);
		} else if (after(name, "/" KV_LOCK_NODE) != NULL) {
			key->has_lock = exists;
		} else if (after(name, "/" KV_FLAGS) != NULL) {
			key->has_flags = exists;
		}
	}
}

static void
check_revision(const struct check *check, uint64_t revision)
{
	for (size_t i = 0; i < KEY_COUNT; i++) {
		const struct key *key = &check->keys[i];

		if (key->modified == 0 && (key->has_flags || key->has_lock))
			fail(check, "a missing key has metadata", sim_keys[i].name, revision);
		if (key->session != 0 && key->native_holder != 0)
			fail(check, "a key has two holders", sim_keys[i].name, revision);
		if (key->session_changed > key->changed)
			fail(check, "the holder changed, but not the key", sim_keys[i].name,
			     revision);
	}
}

static void
replay_until(struct check *check, uint64_t revision)
{
	const struct chronicle *chronicle = check->living->chronicle;

	while (check->next < chronicle->count &&
	       chronicle->changes[check->next].revision <= revision) {
		const struct chronicled *change = &chronicle->changes[check->next++];

		take_change(check, change);
		if (check->next == chronicle->count || change[1].revision != change->revision)
			check_revision(check, change->revision);
	}
}

static void
check_listing(const struct check *check, const struct key_listing *listing)
{
	for (size_t i = 0; i < KEY_COUNT; i++) {
		const struct key *key = &check->keys[i];

		if (listing->modified[i] != key->modified || listing->session[i] != key->session)
			fail(check, "a listing differs", sim_keys[i].name, listing->revision);
		if (listing->index < key->changed)
			fail(check, "a listing's index is too low", sim_keys[i].name,
			     listing->revision);
	}
	check->living->world->statistics.key_listings_checked++;
}

/* Reaching level 4 raises the index of an empty listing without a new revision.  That also happens
 * in the first moments of a new ensemble, where the index was 0. */
static int
compare_revisions(const void *a, const void *b)
{
	const struct key_listing *left = a, *right = b;

	if (left->revision == right->revision)
		return (left->index > right->index) - (left->index < right->index);
	return (left->revision > right->revision) - (left->revision < right->revision);
}

void
check_kv(struct living *living)
{
	struct check check = {.living = living};

	if (living->world->options.l_kv == 0)
		return;
	if (living->key_listing_count > 0)
		qsort(living->key_listings, living->key_listing_count, sizeof *living->key_listings,
		      compare_revisions);
	for (size_t i = 0; i < living->key_listing_count; i++) {
		const struct key_listing *listing = &living->key_listings[i];

		replay_until(&check, listing->revision);
		check_listing(&check, listing);
		if (i > 0 && listing->index < listing[-1].index)
			fail(&check, "the index decreased", KEYS_ROOT, listing->revision);
		if (i > 0 && listing->revision == listing[-1].revision &&
		    listing->index != listing[-1].index && listing[-1].index != 0 &&
		    check_upgrade_first_level(living->world) >= 4)
			fail(&check, "one revision has two indexes", KEYS_ROOT, listing->revision);
	}
	replay_until(&check, UINT64_MAX);
	check_lifetimes(living);
}
