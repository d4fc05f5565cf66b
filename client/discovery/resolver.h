/*
 * Resolvers: a catalogue fed by a watch, and a picker.
 *
 * The feed is one watch of the service and its children that begins with the
 * present state.  Where the ensemble finds the state too large for that, it is
 * listed in pages, and watched from the revision after that.  Whatever ends the
 * watch, or a lack of memory, is mended by beginning again; what was known stays
 * in use until then, unless the user has lost permission to know it.
 *
 * A change says nothing of the share above which the brake holds, so the service's
 * stat is asked for when its node is created or written to.
 *
 * After an outage the resolver stays stale until that stat has been read with a quorum,
 * because the events that it has missed precede the response.
 *
 * A restore ends all sessions, so the next state lacks the instances that have yet to register
 * again.  For one session timeout, the grace period, a state therefore removes no instance,
 * although a change does.  The feed then begins again, so that only the ensemble can remove the
 * rest.
 *
 * Events change the catalogue under the monitor; look-ups by name and lists take
 * it too, for a short time, and picks do not.
 *
 * Memory.  The application, the hook, each call under way and each thread that
 * waits hold a reference.
 */
#ifndef CLIENT_DISCOVERY_RESOLVER_H
#define CLIENT_DISCOVERY_RESOLVER_H

#include <stdatomic.h>
#include <sys/queue.h>

#include "client/discovery/balance/picker.h"
#include "client/discovery/catalog.h"
#include "client/recipes/monitor.h"
#include "shared/base/buffer.h"

#define RESOLVER_WHY_SIZE 400

/* A wait that does not block a thread.  The caller sets COUNT, DONE and CONTEXT. */
struct resolver_waiter {
	size_t count;
	/* Called at most once, with SYNOD_OK, SYNOD_DENIED or SYNOD_CLOSED.  It runs with the
	 * resolver's monitor held, so it must neither block nor call the resolver. */
	void (*done)(void *context, int error);
	void *context;
	LIST_ENTRY(resolver_waiter) link;
	bool is_pending;
};

struct synod_resolver {
	/* Set once. */
	struct synod *synod;
	void (*on_change)(void *context, struct synod_resolver *resolver);
	void *context;
	struct synod_filter *filter;
	struct picker *picker;
	struct synod_hook *hook;
	bool allows_stale;

	atomic_bool is_denied; /* for picks, which take no lock */
	atomic_bool uses_keys; /* synod_resolver_use_keys() has succeeded */

	struct monitor monitor; /* over all that follows */
	struct catalog catalog;
	LIST_HEAD(waiting_list, resolver_waiter) waiting;
	uint64_t revision;
	bool has_heard; /* a state */
	int error;
	char why[RESOLVER_WHY_SIZE]; /* the member's explanation of it */
	bool is_closed;              /* by the application */
	bool is_orphan;              /* the handle is closed, or about to be */
	bool is_gone;                /* the hook */

	/* For resolver_each_changed(). */
	bool has_changed_ids;      /* false: any instance may have changed */
	struct buffer changed_ids; /* each followed by a zero byte */

	/* Whether the ensemble is there. */
	bool is_stale;
	uint64_t stale_ms;   /* since when */
	uint64_t heard_ms;   /* when something came last */
	bool is_suspended;   /* the handle */
	bool is_catching_up; /* changes from an outage may still be missing */

	bool is_notified_current; /* not stale at the last on_change */

	/* The feed. */
	bool is_in_state; /* the rest of it follows */
	uint64_t state_revision;
	bool is_broken; /* begin again */
	bool is_paged;  /* the state is too large for a watch */
	bool is_stat_wanted;
	bool is_stat_asked;
	bool is_stat_linearizable;
	unsigned ensemble_changes; /* the handle's, as of the last state */
	uint64_t grace_end_ms;     /* 0: no grace period */
};

/* synod_resolver_open() with CLOCK in place of the machine's; it must outlive every pick. */
int resolver_open(struct synod *synod, const char *service,
                  const struct synod_resolver_options *options, struct clock *clock,
                  struct synod_resolver **resolver);

/* Has the first state arrived? */
bool resolver_is_loaded(struct synod_resolver *resolver);

/* RECORD is NULL if the instance ID is not listed.  Must not call the resolver. */
typedef void resolver_visitor(void *context, const char *id, struct record *record);

/*
 * Call VISIT at least once for each instance whose place in synod_resolver_list() with FILTER may
 * have changed since the last call.  Returns true if it has visited the whole list instead, as it
 * does the first time.  A resolver supports one caller.
 */
bool resolver_each_changed(struct synod_resolver *resolver, const struct synod_filter *filter,
                           resolver_visitor *visit, void *context);

/* ---- between its parts ---- */

void resolver_refer(struct synod_resolver *resolver);
void resolver_unrefer(struct synod_resolver *resolver);

/* Held.  What the catalogue says is picked from now on; if there is no memory for that, begin
 * again. */
void resolver_renew(struct synod_resolver *resolver);

/* Held.  The feed is broken by ERROR: synod_hook_after() must follow. */
void resolver_break(struct synod_resolver *resolver, int error);

/* Held.  As resolver_break(), for an ERROR from the ensemble with its MESSAGE, which may be NULL.
 * Return true if the application must be notified. */
bool resolver_fail(struct synod_resolver *resolver, int error, const char *message);

/* Held.  Something was heard from the ensemble, or it is away.  True: that is news. */
bool resolver_set_stale(struct synod_resolver *resolver, bool is_stale);

/* Call with the monitor held.  Return true if a state is loaded, and its watch runs. */
bool resolver_is_following(const struct synod_resolver *resolver);

/* Call with the monitor held.  The staleness that synod_resolver_status() reports. */
bool resolver_is_stale(const struct synod_resolver *resolver);

/* Not held; in a callback. */
void resolver_tell(struct synod_resolver *resolver);

/* ---- the feed (resolver_feed.c) ---- */

/* SYNOD_OK, or as synod_watch_open(). */
int resolver_feed_begin(struct synod_resolver *resolver);

/* What the watch tells; also a bench's, in its place. */
void resolver_feed_event(void *context, struct synod_watch *watch, const struct synod_event *event);

/* Call without the monitor.  Read the service's stat, if that is needed and not in flight. */
void resolver_feed_stat(struct synod_resolver *resolver);

/* What could not be done before is tried again. */
void resolver_feed_on_time(struct synod_resolver *resolver);

/* ---- waiting (resolver_wait.c) ---- */

/*
 * Begin to wait for the condition of synod_resolver_wait(), without a timeout.  Returns
 * SYNOD_TIMEOUT if WAITER now waits: resolver_wait_end() must follow, whether DONE is called or
 * not, and may come after synod_resolver_close().  Any other result is that of the wait.
 */
int resolver_wait_begin(struct synod_resolver *resolver, struct resolver_waiter *waiter);

/* End the wait.  DONE is not called afterwards. */
void resolver_wait_end(struct synod_resolver *resolver, struct resolver_waiter *waiter);

/* Held: SYNOD_OK, whoever waits for what is so now returns; else all return with ERROR. */
void resolver_wake(struct synod_resolver *resolver, int error);

#endif
