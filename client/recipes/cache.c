/* The life cycle of a tree cache, and the state that it shows to the application. */
#include "client/recipes/cache.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/recipes/cache_difference.h"
#include "shared/base/clock.h"
#include "shared/base/descriptor.h"
#include "shared/protocol/path.h"

#define BYTES_MAX_DEFAULT (UINT64_C(256) << 20)

/* ---- status ---- */

bool
cache_is_closed(struct synod_cache *cache)
{
	bool is_closed;

	monitor_lock(&cache->monitor);
	is_closed = cache->is_closed;
	monitor_unlock(&cache->monitor);
	return is_closed;
}

uint64_t
cache_count_loads(struct synod_cache *cache)
{
	uint64_t loads;

	monitor_lock(&cache->monitor);
	loads = cache->loads;
	monitor_unlock(&cache->monitor);
	return loads;
}

/* The monitor is held. */
static void
note_staleness(struct synod_cache *cache, bool is_stale)
{
	if (is_stale && !cache->is_stale)
		cache->stale_since_ms = clock_now_ms(clock_real());
	cache->is_stale = is_stale;
}

void
synod_cache_status(struct synod_cache *cache, struct synod_cache_status *status)
{
	if (status == NULL)
		return;
	*status = (struct synod_cache_status){.is_stale = true, .error = SYNOD_BAD_ARGUMENT};
	if (cache == NULL)
		return;
	status->error = SYNOD_FORKED;
	if (cache->generation != process_generation())
		return;
	monitor_lock(&cache->monitor);
	status->is_loaded = cache->is_loaded;
	status->is_stale = cache->is_stale;
	if (cache->is_stale)
		status->stale_ms = clock_now_ms(clock_real()) - cache->stale_since_ms;
	if (cache->is_loaded) {
		status->revision = cache->published.revision;
		status->nodes = cache->published.tree.count;
		status->bytes = cache->published.tree.bytes;
	}
	status->error = cache->error;
	memcpy(status->message, cache->message, sizeof status->message);
	monitor_unlock(&cache->monitor);
}

static void
report_status(struct synod_cache *cache)
{
	struct synod_cache_status *reported = &cache->feed.reported;
	struct synod_cache_status status;

	if (cache->options.on_status == NULL)
		return;
	synod_cache_status(cache, &status);
	if (status.error == SYNOD_CLOSED ||
	    (status.is_loaded == reported->is_loaded && status.is_stale == reported->is_stale &&
	     status.error == reported->error))
		return;
	*reported = status;
	cache->options.on_status(cache->options.context, cache, &status);
}

void
cache_set_stale(struct synod_cache *cache, bool is_stale)
{
	monitor_lock(&cache->monitor);
	note_staleness(cache, is_stale || !cache->is_loaded);
	monitor_unlock(&cache->monitor);
	report_status(cache);
}

static bool
drops_data(int error)
{
	return error == SYNOD_DENIED || error == SYNOD_WRONG_LOGIN || error == SYNOD_UNTRUSTED ||
	       error == SYNOD_TOO_LARGE || error == SYNOD_CLOSED;
}

/* The monitor is held. */
static void
note_error(struct synod_cache *cache, int error, const char *message)
{
	if (cache->is_closed)
		return;
	cache->is_closed = error == SYNOD_CLOSED;
	cache->error = error;
	snprintf(cache->message, sizeof cache->message, "%s", message != NULL ? message : "");
	cache->is_loaded &= !drops_data(error);
	note_staleness(cache, true);
	cache_wake_waiters(cache);
}

void
cache_set_error(struct synod_cache *cache, int error, const char *message)
{
	monitor_lock(&cache->monitor);
	note_error(cache, error, message);
	monitor_unlock(&cache->monitor);
	if (drops_data(error)) /* readers leave it alone now */
		cache_tree_clear(&cache->published.tree);
	report_status(cache);
}

/* ---- publishing ---- */

/* Replace the published tree by a copy of the draft.  Returns false if the cache is closed. */
static bool
install_draft(struct synod_cache *cache, uint64_t revision, bool is_reloaded, bool *is_initial)
{
	bool is_open;

	monitor_lock(&cache->monitor);
	cache->published = (struct synod_snapshot){cache_tree_copy(&cache->feed.draft), revision,
	                                           cache->feed.read_revision};
	cache->loads += is_reloaded;
	*is_initial = !cache->is_loaded;
	is_open = !cache->is_closed;
	if (is_open) {
		cache->is_loaded = true;
		cache->error = SYNOD_OK;
		cache->message[0] = '\0';
		cache->is_stale &= !cache->feed.is_trusted;
		cache_wake_waiters(cache);
	}
	monitor_unlock(&cache->monitor);
	return is_open;
}

int
cache_publish(struct synod_cache *cache, uint64_t revision, bool is_reloaded)
{
	struct synod_cache_update update = {.revision = revision, .snapshot = &cache->published};
	struct cache_tree before = cache->published.tree;
	struct cache_difference difference = {0};
	bool wants_changes = cache->options.on_change != NULL;
	bool is_open;

	if (wants_changes && !cache_difference_find(&difference, &before, &cache->feed.draft,
	                                            is_reloaded ? NULL : &cache->feed.touched)) {
		free(difference.changes);
		return SYNOD_NO_MEMORY;
	}
	is_open = install_draft(cache, revision, is_reloaded, &update.is_initial);
	update.changes = difference.changes;
	update.change_count = difference.count;
	if (is_open && wants_changes && (update.is_initial || update.change_count > 0))
		cache->options.on_change(cache->options.context, cache, &update);
	free(difference.changes);
	cache_tree_clear(&before);
	if (is_reloaded)
		report_status(cache);
	return SYNOD_OK;
}

int
synod_cache_snapshot(struct synod_cache *cache, struct synod_snapshot **result)
{
	struct synod_snapshot *snapshot;
	int error = SYNOD_OK;

	if (result != NULL)
		*result = NULL;
	if (cache == NULL || result == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (cache->generation != process_generation())
		return SYNOD_FORKED;
	snapshot = malloc(sizeof *snapshot);
	if (snapshot == NULL)
		return SYNOD_NO_MEMORY;
	monitor_lock(&cache->monitor);
	if (cache->is_loaded)
		*snapshot = (struct synod_snapshot){cache_tree_copy(&cache->published.tree),
		                                    cache->published.revision,
		                                    cache->published.read_revision};
	else
		error = cache->error != SYNOD_OK ? cache->error : SYNOD_RETRY;
	monitor_unlock(&cache->monitor);
	if (error == SYNOD_OK)
		*result = snapshot;
	else
		free(snapshot);
	return error;
}

/* ---- opening ---- */

static void
cache_free(struct synod_cache *cache)
{
	monitor_fini(&cache->monitor);
	free(cache->path);
	free(cache);
}

void
cache_unrefer(struct synod_cache *cache)
{
	if (monitor_unrefer(&cache->monitor))
		cache_free(cache);
}

static void
on_close(void *context)
{
	struct synod_cache *cache = context;

	monitor_lock(&cache->monitor);
	note_error(cache, SYNOD_CLOSED, NULL);
	monitor_unlock(&cache->monitor);
}

static void
on_gone(void *context)
{
	struct synod_cache *cache = context;

	cache_feed_stop(cache);
	monitor_lock(&cache->monitor);
	note_error(cache, SYNOD_CLOSED, NULL);
	cache->hook = NULL;
	monitor_signal(&cache->monitor);
	monitor_unlock(&cache->monitor);
	cache_tree_clear(&cache->published.tree);
	cache_unrefer(cache);
}

static struct synod_cache *
cache_new(struct synod *synod, const char *path, const struct synod_cache_options *options)
{
	struct synod_cache *cache = calloc(1, sizeof *cache);

	if (cache == NULL)
		return NULL;
	if (monitor_init(&cache->monitor, synod) != SYNOD_OK) {
		free(cache);
		return NULL;
	}
	cache->path = strdup(path);
	if (cache->path == NULL) {
		cache_free(cache);
		return NULL;
	}
	cache->synod = synod;
	if (options != NULL)
		cache->options = *options;
	if (cache->options.bytes_max == 0)
		cache->options.bytes_max = BYTES_MAX_DEFAULT;
	cache->generation = process_generation();
	cache->feed.reported.is_stale = true;
	note_staleness(cache, true);
	LIST_INIT(&cache->waiters);
	return cache;
}

int
synod_cache_open(struct synod *synod, const char *path, const struct synod_cache_options *options,
                 struct synod_cache **result)
{
	struct synod_hook_options hook_options = {
		.on_state = cache_feed_on_state,
		.on_time = cache_feed_on_time,
		.on_close = on_close,
		.on_gone = on_gone,
	};
	struct synod_cache *cache;
	int error;

	if (result != NULL)
		*result = NULL;
	if (synod == NULL || path == NULL || result == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (path_check(slice_of(path), NULL) != SYNOD_OK)
		return SYNOD_BAD_PATH;
	cache = cache_new(synod, path, options);
	if (cache == NULL)
		return SYNOD_NO_MEMORY;
	hook_options.context = cache;
	monitor_lock(&cache->monitor);
	error = synod_hook_add(synod, &hook_options, &cache->hook);
	if (error == SYNOD_OK) {
		cache->monitor.references++; /* the hook's */
		*result = cache;
		synod_hook_after(cache->hook, 0);
	}
	monitor_unlock(&cache->monitor);
	if (error != SYNOD_OK)
		cache_free(cache);
	return error;
}

/* ---- closing ---- */

void
synod_cache_close(struct synod_cache *cache)
{
	struct synod *synod;
	bool is_first, waits = false;

	if (cache == NULL || cache->generation != process_generation())
		return;
	synod = cache->synod;
	monitor_lock(&cache->monitor);
	is_first = !cache->is_close_called; /* a callback may close it during the first call */
	cache->is_close_called = true;
	note_error(cache, SYNOD_CLOSED, NULL);
	if (is_first && cache->hook != NULL) {
		waits = synod_enter(synod) == SYNOD_OK; /* fails in a callback */
		synod_hook_remove(cache->hook);
	}
	while (waits && cache->hook != NULL)
		monitor_wait(&cache->monitor);
	monitor_unlock(&cache->monitor);
	if (is_first)
		cache_unrefer(cache);
	if (waits)
		synod_leave(synod);
}
