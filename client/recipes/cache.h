/*
 * The tree cache.
 *
 * The feed applies watch events to a private draft.  Whenever the draft is the state of a whole
 * revision, it is published: readers get a constant-time copy of it.
 *
 * The feed relies on the order of a handle's callbacks: an event precedes every result that
 * reflects it.  The result of a linearizable read at revision R therefore proves that the draft has
 * every change up to R.  Such a read, a probe, ends staleness after a reconnection, and lets a
 * caller wait for a revision that changed nothing in the subtree.
 */
#ifndef CLIENT_RECIPES_CACHE_H
#define CLIENT_RECIPES_CACHE_H

#include <sys/queue.h>

#include "client/recipes/cache_tree.h"
#include "client/recipes/monitor.h"
#include "shared/base/buffer.h"

enum cache_phase {
	CACHE_IDLE,    /* no watch: the timer starts one */
	CACHE_STATE,   /* the watch is delivering a state */
	CACHE_WALKING, /* the watch runs while reads complete and check the draft */
	CACHE_LIVE,    /* the draft is the published tree, plus a part of one revision */
};

/* Used only in callbacks, which run one at a time. */
struct cache_feed {
	enum cache_phase phase;
	struct synod_watch *watch;
	uint64_t attempt; /* results of earlier attempts are ignored */
	unsigned retry_ms;
	bool must_walk;  /* in the next attempt */
	bool is_trusted; /* the state being loaded is known to be current */
	bool is_probing;
	bool has_checked_access; /* or is checking it */
	struct cache_tree draft;
	struct cache_tree touched;  /* paths that events changed since the last publication */
	uint64_t revision;          /* every change up to here is in the draft */
	uint64_t checked_revision;  /* publish no draft older than its permission check */
	uint64_t partial;           /* a revision of which only a part may be there; 0: none */
	uint64_t state_mark;        /* the revision of an incomplete state, plus 1; 0: none */
	struct cache_tree unlisted; /* walking: paths whose children are still to be listed */
	unsigned reads;             /* walking: requests in flight */
	bool is_counting;           /* walking: the last page has arrived */
	struct buffer growths;      /* counting: see cache_count.c */
	/* Of the last state, change or count.  A read below it is from a member that lags.  That is
	 * not true of `revision`, because a mark may exceed the revision of every read. */
	uint64_t read_revision;
	struct synod_cache_status reported;
};

struct synod_cache {
	struct synod *synod;
	char *path;
	struct synod_cache_options options;
	unsigned generation; /* process_generation() of the process that opened it */
	struct cache_feed feed;

	/* The monitor guards the rest.  Only callbacks change `published` and `hook` once the
	 * cache is open, so they may read them without it. */
	struct monitor monitor;
	struct synod_hook *hook; /* NULL once it is gone, after which the handle may be freed */
	struct synod_snapshot published;
	uint64_t loads;
	bool is_loaded;
	bool is_stale;
	bool is_closed;       /* by the application, or with the handle */
	bool is_close_called; /* by the application */
	bool wants_probe;
	uint64_t stale_since_ms;
	int error;
	char message[256];
	LIST_HEAD(, cache_waiter) waiters;
};

/* ---- cache.c ---- */

void cache_unrefer(struct synod_cache *cache);
bool cache_is_closed(struct synod_cache *cache);

/* Return how many published trees were loaded, and not derived from their predecessors. */
uint64_t cache_count_loads(struct synod_cache *cache);

/* Publish the draft as the state of REVISION, and run the callbacks.  IS_RELOADED: it was not
 * derived from the published tree.  Returns SYNOD_OK, or SYNOD_NO_MEMORY without any effect. */
int cache_publish(struct synod_cache *cache, uint64_t revision, bool is_reloaded);

void cache_set_stale(struct synod_cache *cache, bool is_stale);

/* Record ERROR, drop the data if it demands that, and fail the waiters. */
void cache_set_error(struct synod_cache *cache, int error, const char *message);

/* ---- cache_feed.c: only in callbacks ---- */

void cache_feed_on_time(void *context);
void cache_feed_on_state(void *context, enum synod_state state, unsigned remaining_ms);

/* Close the watch and discard the draft. */
void cache_feed_stop(struct synod_cache *cache);

/* End the attempt because of ERROR, and schedule the next one. */
void cache_feed_fail(struct synod_cache *cache, int error, const char *message);

/* Put NODE into the draft while loading.  On false, the attempt has failed. */
bool cache_feed_load(struct synod_cache *cache, const char *path, const struct synod_node *node);

/* Note that every change up to REVISION has arrived. */
void cache_feed_advance(struct synod_cache *cache, uint64_t revision);

/* Note that cache_access_check() has ended. */
void cache_feed_on_checked(struct synod_cache *cache);

/* ---- cache_walk.c: only in callbacks ---- */

void cache_walk_start(struct synod_cache *cache);

/* ---- cache_count.c: only in callbacks ---- */

/* Start checking the walk's result, as one of feed.reads.  On false, the attempt has failed. */
bool cache_count_start(struct synod_cache *cache);

/* Note that CHANGE has added NODES (-1, 0 or 1) to the draft.  Returns false without memory. */
bool cache_count_note(struct synod_cache *cache, const struct synod_change *change, int nodes);

/* ---- cache_access.c: only in callbacks ---- */

/* Start removing the nodes that the user may not watch from the draft.  This counts as one of
 * feed.reads, unless the draft is empty. */
int cache_access_check(struct synod_cache *cache);

/* ---- cache_wait.c ---- */

/* With the monitor held: end the waits whose outcome is now known. */
void cache_wake_waiters(struct synod_cache *cache);

#endif
