/* Keeping a cache's draft up to date: the watch, probes and retries. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/recipes/cache.h"

#define TICK_MS      1000
#define RETRY_MS     1000
#define RETRY_MAX_MS 60000

/* ---- attempts ---- */

static void
discard_draft(struct cache_feed *feed)
{
	cache_tree_clear(&feed->draft);
	cache_tree_clear(&feed->touched);
	cache_tree_clear(&feed->unlisted);
	buffer_fini(&feed->growths);
	feed->is_counting = false;
	feed->attempt++;
	feed->reads = 0;
	feed->revision = 0;
	feed->checked_revision = 0;
	feed->partial = 0;
	feed->state_mark = 0;
	feed->is_probing = false;
	feed->has_checked_access = false;
}

void
cache_feed_stop(struct synod_cache *cache)
{
	synod_watch_close(cache->feed.watch);
	cache->feed.watch = NULL;
	cache->feed.phase = CACHE_IDLE;
	discard_draft(&cache->feed);
}

/* These errors mean that the ensemble is unavailable for now, which makes a cache merely stale. */
static bool
is_temporary(int error)
{
	return error == SYNOD_TIMEOUT || error == SYNOD_NO_QUORUM || error == SYNOD_BUSY ||
	       error == SYNOD_RETRY || error == SYNOD_CONFLICT;
}

static unsigned
next_retry_ms(struct cache_feed *feed, int error)
{
	/* Only these attempts are expensive: each one transfers as much as the cache can hold. */
	if (error != SYNOD_TOO_LARGE && error != SYNOD_NO_MEMORY)
		return RETRY_MS;
	feed->retry_ms = feed->retry_ms == 0 ? RETRY_MS : feed->retry_ms * 2;
	if (feed->retry_ms > RETRY_MAX_MS)
		feed->retry_ms = RETRY_MAX_MS;
	return feed->retry_ms;
}

void
cache_feed_fail(struct synod_cache *cache, int error, const char *message)
{
	cache_feed_stop(cache);
	if (is_temporary(error))
		cache_set_stale(cache, true);
	else
		cache_set_error(cache, error, message);
	synod_hook_after(cache->hook, next_retry_ms(&cache->feed, error));
}

/* Fail the attempt unless IS_STORED. */
static bool
check_stored(struct synod_cache *cache, bool is_stored)
{
	if (!is_stored)
		cache_feed_fail(cache, SYNOD_NO_MEMORY, NULL);
	return is_stored;
}

/* Fail the attempt if TREE is above the limit. */
static bool
check_size(struct synod_cache *cache, const struct cache_tree *tree)
{
	char message[256];

	if (tree->bytes <= cache->options.bytes_max)
		return true;
	snprintf(message, sizeof message,
	         "the subtree exceeds the cache's limit of %" PRIu64
	         " bytes; raise bytes_max or cache a smaller subtree",
	         cache->options.bytes_max);
	cache_feed_fail(cache, SYNOD_TOO_LARGE, message);
	return false;
}

bool
cache_feed_load(struct synod_cache *cache, const char *path, const struct synod_node *node)
{
	const struct synod_cache_node cached = {
		.path = path,
		.data = node->data,
		.size = node->data != NULL ? node->size : 0,
		.created = node->stat.created,
		.modified = node->stat.modified,
		.version = node->stat.version,
		.owner = node->stat.owner,
	};

	return check_stored(cache, cache_tree_put(&cache->feed.draft, &cached)) &&
	       check_size(cache, &cache->feed.draft);
}

/* ---- whole revisions ---- */

/* Start the last step of loading, if it is due.  Returns whether the attempt goes on. */
static bool
check_access(struct synod_cache *cache)
{
	struct cache_feed *feed = &cache->feed;
	int error;

	if (feed->has_checked_access || feed->reads > 0)
		return true;
	feed->has_checked_access = true;
	feed->phase = CACHE_WALKING;
	error = cache_access_check(cache);
	if (error != SYNOD_OK)
		cache_feed_fail(cache, error, NULL);
	return error == SYNOD_OK;
}

/* The draft has every change up to REVISION and none after it.  Returns whether the attempt goes
 * on. */
static bool
complete_revision(struct synod_cache *cache, uint64_t revision)
{
	struct cache_feed *feed = &cache->feed;

	feed->revision = revision;
	feed->partial = 0;
	if (!check_size(cache, &feed->draft) || !check_access(cache))
		return false;
	if (feed->phase == CACHE_WALKING && (feed->reads > 0 || revision < feed->checked_revision))
		return check_size(cache, &feed->touched);
	if (!check_stored(cache,
	                  cache_publish(cache, revision, feed->phase != CACHE_LIVE) == SYNOD_OK))
		return false;
	cache_tree_clear(&feed->touched);
	feed->phase = CACHE_LIVE;
	feed->is_trusted = false;
	feed->retry_ms = 0;
	return !cache_is_closed(cache);
}

void
cache_feed_advance(struct synod_cache *cache, uint64_t revision)
{
	struct cache_feed *feed = &cache->feed;

	if (feed->phase == CACHE_STATE || feed->partial > revision)
		return;
	if (feed->phase == CACHE_LIVE && feed->partial != 0 &&
	    !complete_revision(cache, feed->partial))
		return;
	if (revision > feed->revision || feed->phase == CACHE_WALKING)
		complete_revision(cache, revision > feed->revision ? revision : feed->revision);
}

/* ---- probes ---- */

struct probe {
	struct synod_cache *cache;
	uint64_t attempt;
};

static void send_probe(struct synod_cache *cache);

static void
request_probe(struct synod_cache *cache)
{
	monitor_lock(&cache->monitor);
	cache->wants_probe = true;
	monitor_unlock(&cache->monitor);
}

static void
read_probe(struct synod_cache *cache, const struct synod_result *result)
{
	cache->feed.is_probing = false;
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		request_probe(cache); /* at the next tick */
		return;
	}
	cache_feed_advance(cache, result->revision);
	if (cache->feed.phase != CACHE_LIVE)
		return;
	cache_set_stale(cache, false);
	send_probe(cache);
}

static void
on_probe(void *context, const struct synod_result *result)
{
	struct probe *probe = context;
	struct synod_cache *cache = probe->cache;

	if (!cache_is_closed(cache) && probe->attempt == cache->feed.attempt)
		read_probe(cache, result);
	free(probe);
	cache_unrefer(cache);
}

/* Return whether a probe is needed, and consider it sent. */
static bool
take_probe_request(struct synod_cache *cache)
{
	bool is_needed;

	monitor_lock(&cache->monitor);
	is_needed = !cache->is_closed &&
	            (cache->wants_probe || (cache->is_stale && cache->feed.phase == CACHE_LIVE));
	cache->wants_probe = false;
	monitor_unlock(&cache->monitor);
	return is_needed;
}

static void
send_probe(struct synod_cache *cache)
{
	struct synod_read_options options = {.call.done = on_probe};
	struct cache_feed *feed = &cache->feed;
	struct probe *probe;

	if (feed->is_probing || feed->phase == CACHE_IDLE || feed->phase == CACHE_STATE ||
	    !take_probe_request(cache))
		return;
	probe = malloc(sizeof *probe);
	if (probe != NULL) {
		*probe = (struct probe){cache, feed->attempt};
		options.call.context = probe;
		feed->is_probing =
			synod_stat(cache->synod, cache->path, &options, NULL) == SYNOD_OK;
	}
	if (feed->is_probing) {
		monitor_refer(&cache->monitor);
		return;
	}
	free(probe);
	request_probe(cache);
}

void
cache_feed_on_checked(struct synod_cache *cache)
{
	cache->feed.reads--;
	if (cache->feed.revision < cache->feed.checked_revision)
		request_probe(cache); /* quicker than the next mark */
	cache_feed_advance(cache, cache->feed.revision);
	send_probe(cache);
}

/* ---- events ---- */

static bool
apply_change(struct cache_feed *feed, const struct synod_change *change)
{
	const struct synod_cache_node *old = cache_tree_find(&feed->draft, change->path);
	struct synod_cache_node node = {.path = change->path};

	if (change->kind < SYNOD_CREATED || change->kind > SYNOD_GRANTED)
		return true; /* newer than this library */
	if (!cache_tree_put(&feed->touched, &node))
		return false;
	if (change->kind == SYNOD_DELETED)
		return cache_tree_remove(&feed->draft, change->path);
	node.data = change->data;
	node.size = change->data != NULL ? change->size : 0;
	node.modified = change->revision;
	node.version = change->version;
	node.owner = change->owner;
	if (change->kind == SYNOD_CREATED)
		node.created = change->revision;
	else if (old != NULL) /* otherwise the walk supplies it */
		node.created = old->created;
	return cache_tree_put(&feed->draft, &node);
}

static void
read_changes(struct synod_cache *cache, const struct synod_event *event)
{
	struct cache_feed *feed = &cache->feed;

	for (size_t i = 0; i < event->change_count; i++) {
		const struct synod_change *change = &event->changes[i];
		size_t before;

		if (feed->partial != 0 && feed->partial != change->revision &&
		    !complete_revision(cache, feed->partial))
			return;
		feed->partial = feed->read_revision = change->revision;
		before = feed->draft.count;
		if (!check_stored(cache, apply_change(feed, change)) ||
		    !check_stored(cache, cache_count_note(cache, change,
		                                          (int)(feed->draft.count - before))))
			return;
	}
	if (!event->more)
		cache_feed_advance(cache, event->revision);
}

static void
read_state(struct synod_cache *cache, const struct synod_event *event)
{
	struct cache_feed *feed = &cache->feed;

	if (feed->state_mark != event->revision + 1) {
		if (feed->is_probing)
			request_probe(cache);
		discard_draft(feed);
	}
	feed->phase = CACHE_STATE;
	feed->read_revision = event->revision;
	feed->state_mark = event->more ? event->revision + 1 : 0;
	for (size_t i = 0; i < event->node_count; i++) {
		if (!cache_feed_load(cache, event->nodes[i].path, &event->nodes[i]))
			return;
	}
	if (!event->more)
		complete_revision(cache, event->revision);
}

static void
read_end(struct synod_cache *cache, const struct synod_event *event)
{
	/* Both mean that the member could not send a state because of its size. */
	if (event->error != SYNOD_TOO_LARGE && event->error != SYNOD_COMPACTED) {
		cache_feed_fail(cache, event->error, event->message);
		return;
	}
	cache_feed_stop(cache);
	cache->feed.must_walk = true;
	synod_hook_after(cache->hook, 0);
	cache_set_stale(cache, true);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct synod_cache *cache = context;

	(void)watch;
	if (cache_is_closed(cache))
		return;
	switch (event->kind) {
	case SYNOD_EVENT_STATE: read_state(cache, event); break;
	case SYNOD_EVENT_CHANGES: read_changes(cache, event); break;
	case SYNOD_EVENT_MARK: cache_feed_advance(cache, event->revision); break;
	case SYNOD_EVENT_END: read_end(cache, event); break;
	}
	send_probe(cache);
}

/* ---- the hook ---- */

static void
start_attempt(struct synod_cache *cache)
{
	struct cache_feed *feed = &cache->feed;
	const struct synod_watch_options options = {
		.scope = SYNOD_WATCH_SUBTREE,
		.initial = !feed->must_walk,
		.with_data = true,
		.marks = true,
		.allow_stale = !feed->must_walk && cache->options.allow_stale != 0,
		.on_event = on_event,
		.context = cache,
	};
	int error = synod_watch_open(cache->synod, cache->path, &options, &feed->watch);

	if (error != SYNOD_OK) {
		cache_feed_fail(cache, error, NULL);
		return;
	}
	feed->is_trusted = options.allow_stale == 0;
	feed->phase = feed->must_walk ? CACHE_WALKING : CACHE_STATE;
	feed->must_walk = false;
	if (feed->phase == CACHE_WALKING)
		cache_walk_start(cache);
}

void
cache_feed_on_time(void *context)
{
	struct synod_cache *cache = context;
	char problem[512];

	if (cache_is_closed(cache))
		return;
	synod_hook_after(cache->hook, TICK_MS);
	if (cache->feed.phase == CACHE_IDLE) {
		start_attempt(cache);
		return;
	}
	/* A handle without a session stays connected when its member loses the quorum. */
	if (synod_problem(cache->synod, problem, sizeof problem) != SYNOD_OK)
		cache_set_stale(cache, true);
	send_probe(cache);
}

void
cache_feed_on_state(void *context, enum synod_state state, unsigned remaining_ms)
{
	struct synod_cache *cache = context;

	(void)remaining_ms;
	if (cache_is_closed(cache))
		return;
	if (state != SYNOD_CONNECTED)
		cache_set_stale(cache, true);
	send_probe(cache);
}
