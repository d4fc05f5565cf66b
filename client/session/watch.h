/*
 * Watches: kept in the session's actor, resumed on every connection.
 *
 * Each WATCH request has a number of its own, so that events of an earlier one are
 * known by it and dropped.
 *
 * On a new connection the watches are asked for first.  Until all are answered no
 * other request leaves, but for SYNOD_LOCAL reads: the member holds back answers
 * only for watches that it knows.
 *
 * Where a network was cut, a member counts those of the lost connection, too, until it hears of its
 * end, and may have no room for the same ones again.  So for a while LIMIT ends none that has been
 * open before.
 */
#ifndef CLIENT_SESSION_WATCH_H
#define CLIENT_SESSION_WATCH_H

#include <pthread.h>

#include "client/session/call.h"
#include "client/session/delivery.h"
#include "client/session/lock_watch.h"
#include "client/session/one_shot.h"

struct session;

#define WATCH_QUEUE_SIZE_MAX (4u << 20)
#define DELIVERY_OVERHEAD    4096 /* what one in the queue costs besides what it says */

enum watch_life {
	WATCH_ASKING, /* its call is in the backlog, or will be */
	WATCH_OPEN,
	WATCH_PAUSED, /* its queue is full */
	WATCH_SHARED, /* see lock_watch.h */
	WATCH_ENDED,
};

STAILQ_HEAD(delivery_list, delivery);

struct synod_watch {
	struct synod *synod; /* NULL: the session's own */
	struct session *session;
	struct actor_item open_item;
	struct actor_item close_item;
	struct actor_item resume_item;
	struct waiter *close_waiter; /* whoever waits until it is closed; may be NULL */
	TAILQ_ENTRY(synod_watch) link;
	atomic_uint references; /* the actor's, and each thread's inside synod_watch_next() */
	atomic_bool is_closed;
	atomic_uint_least64_t told_revision;
	/* What it is about. */
	char *path;
	uint8_t scope; /* enum watch_scope */
	bool initial;
	bool with_data;
	bool marks;
	uint64_t from;
	synod_on_event *on_event; /* NULL: queued */
	void *context;
	/* The actor's. */
	enum watch_life life;
	struct call call; /* WATCH */
	bool is_in_backlog;
	bool is_holding;   /* requests are held back until it is answered */
	bool asks_initial; /* the WATCH that is on its way */
	bool was_answered; /* at least once */
	bool is_anew;      /* changes were missed, and no whole state has replaced them yet */
	uint64_t number;   /* of its WATCH on this connection; 0: none */
	bool may_restart;  /* see watch_open_at() */
	bool must_confirm; /* its next WATCH is linearizable, even if it allows stale data */
	bool allows_stale;
	bool reports_start;          /* see watch_open_confirmed(); cleared once it has */
	struct hash_entry by_number; /* unless that is 0 */
	struct hash_entry by_path;   /* while it is WATCH_SHARED */
	struct position position;
	struct synod_change *held; /* see delivery_hold_back(); `position` includes it */
	/* Its queue. */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct delivery_list queue;
	size_t queue_size;
	bool is_queue_paused; /* when it is empty, resume */
	bool has_told_end;
	struct delivery *current;          /* handed out by synod_watch_next() */
	void (*on_queued)(void *listener); /* see watch_set_listener() */
	void *listener;
};

TAILQ_HEAD(watch_list, synod_watch);

/* The watches of a session. */
struct watches {
	struct watch_list list;
	struct hash_map by_number;
	uint64_t serial;
	unsigned holding_count;
	uint64_t limited_us;       /* some that go on are refused with LIMIT since then; 0: none */
	uint64_t marked_revision;  /* on this connection */
	struct delivery *scratch;  /* what only a callback sees */
	atomic_uint count;         /* opened and not closed */
	atomic_uint queued;        /* events that wait to be taken */
	struct synod_watch *owned; /* for options->on_loss; NULL: none */
	struct lock_watch locks;
	struct one_shots one_shots;
};

/* ---- in the session's actor ---- */

void watches_init(struct session *session);
void watches_fini(struct session *session);

/* One of the items above, by kind. */
void watches_on_item(struct session *session, struct actor_item *item);

/* Must reads and writes wait? */
bool watches_hold(const struct session *session);

/* CALL is about to be sent: with what has been told by now. */
void watches_prepare(struct session *session, struct call *call);

/* True if RESPONSE refuses the watch of CALL only for now, so that it is requested again. */
bool watches_is_transient(struct session *session, struct call *call,
                          const struct response *response);
void watches_on_refusal(struct session *session, struct call *call);
/* The answer; CALL has left the backlog. */
void watches_on_answer(struct session *session, struct call *call, const struct response *response);

/* Not SYNOD_OK: the member talks nonsense. */
int watches_on_event(struct session *session, const struct frame *frame);

void watches_on_down(struct session *session);

/* The connection is, or will be, one to another ensemble. */
void watches_in_other_ensemble(struct session *session);

/* The session was opened at REVISION (0: it is an old one), and this connection is bound to it. */
void watches_on_attached(struct session *session, uint64_t revision);

/* It has ended. */
void watches_on_session_end(struct session *session);

/* Nobody will ever answer: end those that never were; with SYNOD_WRONG_LOGIN all. */
void watches_refuse_all(struct session *session, int error, const char *message);

/* Nothing is told from here on. */
void watches_close(struct session *session);

/* ---- between their parts ---- */

/* Ask for it, now or when the backlog lets it.  IS_HOLDING: the application may have been told more
 * than the member knows to tell first. */
void watches_ask(struct session *session, struct synod_watch *watch, bool is_holding);

/* Into the table, and asked for; out of it, and released. */
void watches_take_in(struct session *session, struct synod_watch *watch);
void watches_drop(struct session *session, struct synod_watch *watch);

/* ---- a watch (watch.c) ---- */

/* NULL when memory ran out. */
struct synod_watch *watch_new(struct session *session, const char *path, uint8_t scope,
                              const struct synod_watch_options *options);
void watch_release(struct synod_watch *watch);

/* Nothing comes any more: threads that wait for an event return.  Any thread.  False: the watch
 * was already shut. */
bool watch_shut(struct synod_watch *watch);

/* Into the queue; *TELLING is set to NULL.  True if the queue is full now, and told so only once
 * until it has drained (MAY_PAUSE). */
bool watch_enqueue(struct synod_watch *watch, struct delivery **delivery, bool may_pause);

#endif
