/*
 * Tree caches.  Whatever a cache shows is the subtree of the chronicle at exactly that revision,
 * and revisions never decrease.  The changes of an update lead from the previous update's state to
 * the new one, and no revision is skipped while its history is kept.
 *
 * States are compared by digest: the sum of a hash of each node.
 */
#include <stdio.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/protocol/path.h"
#include "tests/sim/workload/living.h"

static void
fail(const struct cache_user *user, const char *why, uint64_t revision)
{
	const struct living *living = user->client->living;

	if (!living->chronicle->has_gap && !user->is_incomplete)
		world_fail(living->world, "cache", "%s, cache %lu of %s, revision %lu: %s",
		           user->client->host->name, (unsigned long)user->serial, user->path,
		           (unsigned long)revision, why);
}

static bool
permits(const struct cache_user *user, const char *path, uint64_t revision)
{
	return guest_permits(user->client->living, user->client->host, ACCESS_READ | ACCESS_WATCH,
	                     path, revision);
}

/* ---- digests ---- */

/* The two initial nodes are not in the chronicle. */
static uint64_t
digest_of(const char *path, const uint64_t fields[5])
{
	if (strcmp(path, "/") == 0 || strcmp(path, "/synod") == 0)
		return 0;
	return random_mix(chronicle_hash(path, strlen(path)) ^
	                  chronicle_hash(fields, 5 * sizeof *fields));
}

static uint64_t
node_digest(const struct synod_cache_node *node)
{
	if (node == NULL)
		return 0;
	return digest_of(node->path,
	                 (uint64_t[]){node->created, node->modified, node->version, node->owner,
	                              chronicle_hash(node->data, node->size)});
}

static uint64_t
snapshot_digest(const struct synod_snapshot *snapshot)
{
	const struct synod_cache_node *node = NULL;
	uint64_t digest = 0;

	while ((node = synod_snapshot_next(snapshot, node)) != NULL)
		digest += node_digest(node);
	return digest;
}

static uint64_t
replayed_digest(const struct cache_user *user, const struct replayed *node, uint64_t revision)
{
	if (!node->exists || !permits(user, node->path, revision))
		return 0;
	return digest_of(node->path, (uint64_t[]){node->created, node->modified, node->version,
	                                          node->owner, node->data_hash});
}

static uint64_t
model_digest(const struct cache_user *user, uint64_t revision)
{
	uint64_t digest = 0;

	for (size_t i = 0; i < user->model.count; i++)
		digest += replayed_digest(user, &user->model.nodes[i], revision);
	return digest;
}

/* ---- the model ---- */

/* Whether one update may combine several revisions.  A probe advances the cache but not its watch,
 * which may have to resume from the last change that it delivered. */
static bool
may_skip(const struct cache_user *user)
{
	return user->reported == NULL || guest_name(user->client->host) != NULL ||
	       user->client->living->chronicle->kept_from > user->changed + 1;
}

static void
advance_model(struct cache_user *user, uint64_t revision)
{
	const struct chronicle *chronicle = user->client->living->chronicle;
	uint64_t last = 0; /* the revision of the change that was replayed last */

	for (; user->next_change < chronicle->count; user->next_change++) {
		const struct chronicled *change = &chronicle->changes[user->next_change];

		if (change->revision > revision)
			break;
		if (!path_is_within(slice_of(change->path), slice_of(user->path)))
			continue;
		if (change->revision <= user->revision)
			fail(user, "it was shown before it was applied", change->revision);
		if (last != 0 && last != change->revision && !may_skip(user) &&
		    model_digest(user, last) != user->reported_digest)
			fail(user, "no update reported this revision", last);
		replay_change(&user->model, change);
		last = change->revision;
	}
	if (last != 0)
		user->changed = last;
	user->revision = revision;
}

/* A documented limit: a first load by listing cannot pass a node that the user may not read. */
static bool
is_unreachable(const struct cache_user *user, const char *path, uint64_t revision)
{
	char above[CHRONICLE_PATH];
	char *slash;

	if (!user->began_with_walk || user->reported != NULL)
		return false;
	snprintf(above, sizeof above, "%s", path);
	while ((slash = strrchr(above, '/')) != NULL && slash > above + strlen(user->path)) {
		*slash = '\0';
		if (!guest_permits(user->client->living, user->client->host, ACCESS_READ, above,
		                   revision))
			return true;
	}
	return false;
}

static void
fail_state(struct cache_user *user, const struct synod_snapshot *snapshot, uint64_t revision)
{
	char why[256] = "the snapshot has a node that never existed";
	unsigned wrong = 0, unreachable = 0;

	for (size_t i = 0; i < user->model.count; i++) {
		const struct replayed *node = &user->model.nodes[i];
		uint64_t shown = node_digest(synod_snapshot_get(snapshot, node->path));
		uint64_t wanted = replayed_digest(user, node, revision);

		if (shown == wanted)
			continue;
		if (wanted != 0 && is_unreachable(user, node->path, revision)) {
			unreachable++;
			continue;
		}
		wrong++;
		snprintf(why, sizeof why, "%s is %s", node->path,
		         shown == 0    ? "missing"
		         : wanted == 0 ? "shown although it is deleted or hidden"
		                       : "not as it was at that revision");
	}
	user->is_incomplete |= wrong == 0 && unreachable > 0;
	fail(user, why, revision);
}

/* Return the digest of SNAPSHOT. */
static uint64_t
check_state(struct cache_user *user, const struct synod_snapshot *snapshot)
{
	uint64_t revision = synod_snapshot_revision(snapshot);
	uint64_t digest = snapshot_digest(snapshot);

	user->client->living->world->statistics.cache_states++;
	if (revision < user->revision)
		fail(user, "the revision went back", revision);
	advance_model(user, revision);
	if (digest != model_digest(user, revision))
		fail_state(user, snapshot, revision);
	return digest;
}

/* ---- updates ---- */

static bool
is_change_right(const struct synod_cache_change *change, const struct synod_snapshot *before,
                const struct synod_snapshot *after)
{
	enum synod_change_kind kind = change->before == NULL  ? SYNOD_CREATED
	                              : change->after == NULL ? SYNOD_DELETED
	                                                      : SYNOD_MODIFIED;

	return change->kind == kind && change->before != change->after &&
	       node_digest(change->before) ==
	               node_digest(synod_snapshot_get(before, change->path)) &&
	       node_digest(change->after) == node_digest(synod_snapshot_get(after, change->path));
}

static void
check_changes(struct cache_user *user, const struct synod_cache_update *update, uint64_t wanted)
{
	uint64_t digest = user->reported_digest;

	for (size_t i = 0; i < update->change_count; i++) {
		const struct synod_cache_change *change = &update->changes[i];

		if (!is_change_right(change, user->reported, update->snapshot))
			fail(user, "a change does not match the two states", update->revision);
		if (i > 0 && path_is_within(slice_of(change[-1].path), slice_of(change->path)))
			fail(user, "a change follows that of a child, or is repeated",
			     update->revision);
		digest += node_digest(change->after) - node_digest(change->before);
	}
	if (digest != wanted)
		fail(user, "the changes do not lead to the new state", update->revision);
}

static void
drop_reported(struct cache_user *user)
{
	synod_snapshot_free(user->reported);
	user->reported = NULL;
	user->reported_digest = 0;
}

void
check_cache_update(struct cache_user *user, const struct synod_cache_update *update)
{
	struct living *living = user->client->living;
	uint64_t digest;

	if (update->revision != synod_snapshot_revision(update->snapshot))
		fail(user, "an update and its snapshot differ in revision", update->revision);
	if (update->is_initial != (user->reported == NULL))
		fail(user, "is_initial is wrong", update->revision);
	living->world->statistics.cache_updates_trimmed +=
		!update->is_initial && living->chronicle->kept_from > user->revision + 1;
	digest = check_state(user, update->snapshot);
	check_changes(user, update, digest);
	drop_reported(user);
	CHECK(synod_cache_snapshot(user->cache, &user->reported) == SYNOD_OK);
	user->reported_digest = digest;
}

/* ---- errors, snapshots and waits ---- */

static bool
is_error_possible(const struct cache_user *user, int error)
{
	if (error == SYNOD_DENIED || error == SYNOD_WRONG_LOGIN)
		return guest_name(user->client->host) != NULL;
	/* A read times out with this error while a full disk keeps the database closed. */
	if (error == SYNOD_NO_SPACE)
		return user->client->living->world->options.f_full > 0;
	/* A walk cannot find a readable node below an unreadable one, and says so. */
	if (error == SYNOD_TOO_LARGE && user->began_with_walk &&
	    guest_name(user->client->host) != NULL)
		return true;
	return error == SYNOD_OK || (error == SYNOD_TOO_LARGE && user->bytes_max != 0) ||
	       (error == SYNOD_CLOSED && user->client->is_closing);
}

void
check_cache_status(struct cache_user *user, const struct synod_cache_status *status)
{
	if (!is_error_possible(user, status->error))
		fail(user, error_name(status->error), status->revision);
	if (user->bytes_max != 0 && status->bytes > user->bytes_max)
		fail(user, "the cache exceeds its limit", status->revision);
	if (status->is_loaded)
		return;
	user->client->living->world->statistics.cache_drops += user->reported != NULL;
	drop_reported(user);
}

void
check_cache_snapshot(struct cache_user *user, uint64_t revision_min)
{
	struct synod_snapshot *snapshot;

	if (synod_cache_snapshot(user->cache, &snapshot) != SYNOD_OK)
		return;
	if (check_state(user, snapshot) != user->reported_digest)
		fail(user, "the state changed without an update", user->revision);
	if (user->revision < revision_min)
		fail(user, "a snapshot lacks the revision that was waited for", revision_min);
	synod_snapshot_free(snapshot);
}

void
check_cache_wait(struct cache_user *user, uint64_t wanted, const struct synod_result *result)
{
	if (!is_error_possible(user, result->error))
		fail(user, error_name(result->error), wanted);
	if (result->error != SYNOD_OK)
		return;
	user->client->living->world->statistics.cache_waits++;
	if (result->revision < wanted)
		fail(user, "a wait ended before this revision", wanted);
	check_cache_snapshot(user, wanted);
}

/* ---- convergence ---- */

/* A cache that was too large may wait for a minute before it tries again. */
static bool
has_converged(const struct cache_user *user)
{
	uint64_t revision = user->client->living->chronicle->revision;
	struct synod_cache_status status;

	synod_cache_status(user->cache, &status);
	if (user->waits > 0)
		return false;
	if (status.error == SYNOD_TOO_LARGE || status.error == SYNOD_WRONG_LOGIN)
		return true;
	if (!permits(user, user->path, revision))
		return !status.is_loaded;
	return !status.is_stale && status.revision >= revision;
}

bool
check_cache_has_settled(struct living *living, const char **why)
{
	for (unsigned i = 0; i < living->world->options.living * CACHES_MAX; i++) {
		struct cache_user *user = &living->clients[i / CACHES_MAX].caches[i % CACHES_MAX];

		if (user->cache == NULL || living->chronicle->has_gap)
			continue;
		if (!has_converged(user)) {
			*why = "a tree cache did not converge";
			return false;
		}
		if (user->revision < living->chronicle->revision)
			check_cache_snapshot(user, 0);
	}
	return true;
}
