/*
 * One request for a lock, as a state machine without I/O, threads or callbacks.
 *
 *              turn          contender           watch            token, and the
 *                            created             started          session is safe
 *     QUEUED -------> ASKING --------> WATCHING -------> WAITING ---------------> HELD ---> LOST
 *      |  ^             ^ |               |                 |                      |         |
 *      v  | no lease    | +---------------+--------+--------+                      +----+----+
 *     LEASING ----------+                          | error, timeout or release          | release
 *                          request refused         v                                    |
 *                 RETRYING <--------------->  WITHDRAWING <-----------------------------+
 *                                timer             |
 *                                                  v
 *                                                ENDED
 *
 * A request that certainly has no contender skips WITHDRAWING.  A handle's writes are executed in
 * order, so a withdrawal also removes a contender that is still being created, and no later one.
 *
 * A session has one contender per lock, so further holders of one handle go through LEASING.  Such
 * a lock is safe only while both its lease and the session are.
 *
 * A lost lock keeps its contender until the release.  If the session was only in doubt, that keeps
 * the next holder out until the application has stopped its work.
 */
#ifndef CLIENT_RECIPES_LOCK_MACHINE_H
#define CLIENT_RECIPES_LOCK_MACHINE_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

/* As the timeout of a release: withdraw in the background. */
#define FOR_EVER_MS UINT_MAX

enum lock_state {
	LOCK_QUEUED, /* behind other requests of its handle: lock_queue.h */
	LOCK_LEASING,
	LOCK_ASKING,
	LOCK_WATCHING,
	LOCK_WAITING,
	LOCK_HELD,
	LOCK_LOST,
	LOCK_WITHDRAWING,
	LOCK_RETRYING,
	LOCK_ENDED,
};

/* Whether the application still has the request. */
enum lock_use {
	LOCK_IN_USE,
	LOCK_RELEASED,
	LOCK_CLOSED, /* with its handle */
};

enum lock_event_kind {
	LOCK_ON_START,
	LOCK_ON_SESSION_TURN, /* the request may contend */
	LOCK_ON_LEASE_TURN,   /* the same, but another request uses the session */
	LOCK_ON_LEASE,        /* the response: `error`, `lease` */
	LOCK_ON_CONTENDED,    /* the response: `error`, `message`, `token` */
	LOCK_ON_WATCHED,      /* the watch works; `token` if it reports a grant */
	LOCK_ON_DELETED,      /* the contender; `error` */
	LOCK_ON_WATCH_END,    /* `error`, `message` */
	LOCK_ON_CHECK,        /* `session` or `remaining_ms` may have changed */
	LOCK_ON_TIMER,
	LOCK_ON_ABORT,   /* fail with `error`, unless the lock is already acquired */
	LOCK_ON_RELEASE, /* `timeout_ms` */
	LOCK_ON_CLOSE,
	LOCK_ON_WITHDRAWING, /* the library has taken the request, or refused it with `error` */
	LOCK_ON_WITHDRAWN,   /* the awaited response: `error` */
	LOCK_ON_DETACHED,    /* no callback is running, and no timer or watch event follows */
};

struct lock_event {
	enum lock_event_kind kind;
	int error;
	const char *message;
	uint64_t token;
	uint64_t lease;
	unsigned timeout_ms;
	/* Every event has these. */
	bool may_notify; /* this thread may run the application's callbacks now */
	uint64_t now_ms;
	uint64_t session;      /* the handle's; 0: none */
	unsigned remaining_ms; /* for which the session, and the lease if there is one, are safe */
};

enum lock_action {
	LOCK_SET_TIMER = 1 << 0,
	LOCK_UNWATCH = 1 << 1,
	LOCK_STOP_RENEWING = 1 << 2,
	LOCK_REQUEUE = 1 << 3, /* give up the turn, and wait for one with the session */
	LOCK_LEAVE_QUEUE = 1 << 4,
	/* Requests; a step has at most one. */
	LOCK_GRANT_LEASE = 1 << 5,
	LOCK_CONTEND = 1 << 6,
	LOCK_WATCH = 1 << 7,
	LOCK_WITHDRAW = 1 << 8,
	/* Each of these occurs at most once. */
	LOCK_NOTIFY_OUTCOME = 1 << 9,
	LOCK_NOTIFY_LOSS = 1 << 10,
	LOCK_NOTIFY_RELEASE = 1 << 11,
	LOCK_DETACH = 1 << 12,
};

struct lock_update {
	unsigned actions; /* enum lock_action */
	unsigned timer_ms;
	uint64_t lease_to_revoke;
	const char *message; /* why the lock is not acquired, or NULL */
};

/* Set the first three fields, and zero the others. */
struct lock_machine {
	bool try_only;
	unsigned wait_ms;
	unsigned session_timeout_ms;

	enum lock_state state;
	enum lock_use use;
	unsigned done; /* the actions that occur at most once, and have */
	bool may_have_contender;
	uint64_t session;     /* in which the contender was created; 0: not known yet */
	uint64_t lease;       /* the contender's owner; 0: the session */
	uint64_t token;       /* kept after a loss, so that guarded writes are fenced */
	uint64_t deadline_ms; /* of the acquisition; 0: none */
	unsigned withdraw_timeout_ms;
	int outcome; /* of the acquisition */
	int loss;    /* its reason */
	int release_error;
};

struct lock_update lock_step(struct lock_machine *lock, const struct lock_event *event);

static inline bool
lock_is_acquiring(const struct lock_machine *lock)
{
	return lock->state < LOCK_HELD;
}

#endif
