/* Waiting until a cache includes a revision.  Each wait has a hook, whose end reports it. */
#include <stdlib.h>
#include <string.h>

#include "client/base/cancel.h"
#include "client/recipes/cache.h"
#include "shared/base/descriptor.h"

#define UNDECIDED (-1)

/* Guarded by the cache's monitor. */
struct cache_waiter {
	LIST_ENTRY(cache_waiter) link; /* while it has a hook and is undecided */
	struct synod_cache *cache;
	struct synod_call call;
	struct synod_hook *hook;
	struct cancel_link cancel;
	uint64_t wanted;
	int outcome;
	uint64_t revision; /* of the cache, when the outcome was decided */
	char message[256];
};

/* The monitor is held. */
static int
outcome_of(const struct synod_cache *cache, uint64_t wanted)
{
	if (cache->is_loaded && cache->published.revision >= wanted)
		return SYNOD_OK;
	return cache->error != SYNOD_OK ? cache->error : UNDECIDED;
}

/* The monitor is held. */
static void
decide(struct cache_waiter *waiter, int outcome)
{
	struct synod_cache *cache = waiter->cache;

	if (outcome == UNDECIDED || waiter->outcome != UNDECIDED)
		return;
	waiter->outcome = outcome;
	waiter->revision = cache->is_loaded ? cache->published.revision : 0;
	if (outcome == cache->error)
		memcpy(waiter->message, cache->message, sizeof waiter->message);
	if (waiter->hook == NULL)
		return;
	LIST_REMOVE(waiter, link);
	synod_hook_remove(waiter->hook);
}

void
cache_wake_waiters(struct synod_cache *cache)
{
	struct cache_waiter *next;

	for (struct cache_waiter *waiter = LIST_FIRST(&cache->waiters); waiter != NULL;
	     waiter = next) {
		next = LIST_NEXT(waiter, link);
		decide(waiter, outcome_of(cache, waiter->wanted));
	}
}

static void
end_with(struct cache_waiter *waiter, int outcome)
{
	monitor_lock(&waiter->cache->monitor);
	decide(waiter, outcome);
	monitor_unlock(&waiter->cache->monitor);
}

static void
on_time(void *context)
{
	end_with(context, SYNOD_TIMEOUT);
}

static void
on_cancel(void *context)
{
	end_with(context, SYNOD_CANCELLED);
}

static void
on_gone(void *context)
{
	struct cache_waiter *waiter = context;
	struct synod_result result = {.failed_index = -1};

	end_with(waiter, SYNOD_CLOSED);
	cancel_part(&waiter->cancel);
	result.error = waiter->outcome;
	result.revision = waiter->revision;
	result.message = waiter->message[0] != '\0' ? waiter->message : NULL;
	waiter->call.done(waiter->call.context, &result);
	cache_unrefer(waiter->cache);
	free(waiter);
}

/* The monitor is held.  After SYNOD_OK, the hook owns WAITER. */
static int
enlist(struct cache_waiter *waiter)
{
	const struct synod_hook_options options = {
		.on_time = on_time, .on_gone = on_gone, .context = waiter};
	struct synod_cache *cache = waiter->cache;
	int error;

	if (waiter->outcome != UNDECIDED) /* cancelled */
		return waiter->outcome;
	if (cache->is_closed)
		return SYNOD_CLOSED;
	error = synod_hook_add(cache->synod, &options, &waiter->hook);
	if (error != SYNOD_OK)
		return error;
	cache->monitor.references++;
	LIST_INSERT_HEAD(&cache->waiters, waiter, link);
	decide(waiter, outcome_of(cache, waiter->wanted));
	if (waiter->outcome != UNDECIDED)
		return SYNOD_OK;
	if (waiter->call.timeout_ms != 0)
		synod_hook_after(waiter->hook, waiter->call.timeout_ms);
	/* The revision may have changed nothing in the subtree, in which case no event comes. */
	cache->wants_probe |= waiter->wanted > 0;
	if (cache->is_loaded)
		synod_hook_after(cache->hook, 0);
	return SYNOD_OK;
}

static int
start_waiting(struct synod_cache *cache, uint64_t revision, const struct synod_call *call)
{
	struct cache_waiter *waiter = calloc(1, sizeof *waiter);
	int error;

	if (waiter == NULL)
		return SYNOD_NO_MEMORY;
	waiter->cache = cache;
	waiter->call = *call;
	waiter->wanted = revision;
	waiter->outcome = UNDECIDED;
	waiter->cancel = (struct cancel_link){.wake = on_cancel, .context = waiter};
	error = cancel_join(&waiter->cancel, cancel_of_thread());
	if (error == SYNOD_OK) {
		monitor_lock(&cache->monitor);
		error = enlist(waiter);
		monitor_unlock(&cache->monitor);
	}
	if (error != SYNOD_OK) {
		cancel_part(&waiter->cancel);
		free(waiter);
	}
	return error;
}

/* ---- blocking ---- */

struct blocked {
	struct monitor monitor;
	int outcome;
};

static void
unblock(void *context, const struct synod_result *result)
{
	struct blocked *blocked = context;

	monitor_lock(&blocked->monitor);
	blocked->outcome = result->error;
	monitor_signal(&blocked->monitor);
	monitor_unlock(&blocked->monitor);
}

static int
block(struct synod_cache *cache, uint64_t revision, unsigned timeout_ms)
{
	struct blocked blocked = {.outcome = UNDECIDED};
	const struct synod_call call = {unblock, &blocked, timeout_ms};
	int error = monitor_init(&blocked.monitor, cache->synod);

	if (error != SYNOD_OK)
		return error;
	error = start_waiting(cache, revision, &call);
	if (error == SYNOD_OK) {
		monitor_lock(&blocked.monitor);
		while (blocked.outcome == UNDECIDED)
			monitor_wait(&blocked.monitor);
		error = blocked.outcome;
		monitor_unlock(&blocked.monitor);
	}
	monitor_fini(&blocked.monitor);
	return error;
}

int
synod_cache_wait(struct synod_cache *cache, uint64_t revision, const struct synod_call *call)
{
	struct synod *synod;
	int outcome, error = SYNOD_OK;

	if (cache == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (cache->generation != process_generation())
		return SYNOD_FORKED;
	if (call != NULL && call->done != NULL)
		return start_waiting(cache, revision, call);
	if (synod_in_callback())
		return SYNOD_BAD_ARGUMENT;
	synod = cache->synod;
	monitor_lock(&cache->monitor);
	outcome = outcome_of(cache, revision);
	if (outcome == UNDECIDED) /* so the cache is open, and the handle exists */
		error = synod_enter(synod);
	if (outcome == UNDECIDED && error == SYNOD_OK)
		cache->monitor.references++;
	monitor_unlock(&cache->monitor);
	if (outcome != UNDECIDED || error != SYNOD_OK)
		return error != SYNOD_OK ? error : outcome;
	error = block(cache, revision, call != NULL ? call->timeout_ms : 0);
	cache_unrefer(cache);
	synod_leave(synod);
	return error;
}
