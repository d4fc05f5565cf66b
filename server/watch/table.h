/*
 * The table of watches: by path and scope for matching, by connection for
 * everything else.  What the files of the watches share.
 */
#ifndef SERVER_WATCH_TABLE_H
#define SERVER_WATCH_TABLE_H

#include <sys/queue.h>

#include "server/watch/spool.h"
#include "server/watch/watches.h"
#include "shared/base/deadlines.h"
#include "shared/base/hash_map.h"

/* The next change to tell. */
struct position {
	uint64_t revision;
	uint64_t ordinal;
};

static inline bool
position_is_before(struct position a, struct position b)
{
	return a.revision != b.revision ? a.revision < b.revision : a.ordinal < b.ordinal;
}

/* The revision in the position of a watch that is receiving a state, until a change is for it. */
#define NOTHING_MISSED UINT64_MAX

#define NO_HIT         UINT32_MAX

enum watch_queue {
	QUEUE_NONE,     /* live */
	QUEUE_CATCHING, /* waits for its turn */
	QUEUE_PARKED, /* waits for its connection to drain, or until a large transfer is admitted */
};

struct watch {
	struct subscriber *subscriber;
	struct spot *spot;
	union {
		struct {
			struct watch *next, **link; /* of the same spot and scope */
		};
		TAILQ_ENTRY(watch) waiting; /* the same for WATCH_QUEUE */
	};
	struct watch *next_of, **link_of;       /* of the same connection */
	struct hash_entry by_number;            /* by connection and number */
	struct watch *queue_next, **queue_link; /* unless live */
	uint64_t number;
	struct position position;     /* unless live */
	uint32_t first_hit, last_hit; /* in the run of changes that is being told */
	uint32_t awaited_bytes;       /* of the event or state that was not admitted */
	uint8_t scope;
	uint8_t queue; /* enum watch_queue */
	bool with_data;
	bool with_acl_changes;
	bool was_withheld; /* node ACLs have hidden something since it last received the state */
	bool bypasses_acls;
	bool is_of_contender;   /* of its user: the lock permission suffices */
	bool takes_early_state; /* WATCH_EARLY_STATE, until its first state has been read */
	bool is_of_locks;       /* WATCH_LOCKS */
	bool is_paid_for;       /* it counts against the limit of watches */
	bool had_turn;          /* WATCH_QUEUE */
	bool owes_rest;         /* its last event said that more of the revision follows */
	/* Changes that its user might not know of: of nodes that the ensemble uses itself, and of
	 * others at or below a place (NULL: none). */
	bool has_missed_reserved;
	struct place *missed;
	struct spool *spool; /* of a state that is being sent; such a watch is not live */
	uint64_t visibility; /* watch_visibility() when it began, or last received the state */
};

struct place {
	uint16_t size;
	uint8_t path[];
};

/* A path that is watched; or a session, under a key that is no path. */
struct spot {
	struct hash_entry by_key;
	struct watch *watches[WATCH_SUBTREE]; /* by scope; of a session all in the first */
	struct waiters *waiters;              /* those with WATCH_QUEUE, or NULL */
	uint32_t watch_count;
	uint16_t key_size;
	uint8_t key[];
};

/* An UNWATCH that came here before the WATCH that it ends. */
struct early_end {
	uint64_t number; /* 0: used up */
	uint64_t order;  /* of the UNWATCH among its connection's requests */
};

struct early_ends {
	struct early_end *ends; /* the last ones */
	uint32_t capacity;
	uint64_t noted; /* in all */
};

/* A connection that has, or had, watches. */
struct subscriber {
	struct connection *connection;  /* one reference */
	uint64_t id;                    /* its */
	char user[ACCESS_NAME_MAX + 1]; /* who is there: see struct client */
	struct admission *admission;    /* see struct client; one reference */
	struct identities *identities;  /* the same */
	size_t identities_size;         /* when they were last checked: they only grow */
	struct hash_entry by_id;
	struct subscriber *next, **link; /* all */
	struct subscriber *next_slow;
	struct subscriber *next_holding;
	struct watch *watches;
	struct watch *parked;
	struct watch *lock_watch; /* the one with WATCH_LOCKS, or NULL */
	struct early_ends early;
	/* Answers, in their order; pending->wait.revision is their revision. */
	struct pending *held, **held_end;
	size_t held_bytes, charged; /* of their responses: shared/net/budget.h */
	uint64_t held_ms;           /* since when they have not advanced */
	uint64_t waited_ms;         /* when one of its watches last waited for the output */
	uint64_t marked;            /* the last mark told */
	uint64_t marked_ms;
	uint32_t count;
	uint32_t behind_count;  /* not live */
	uint32_t unlooked_size; /* written since its output was last looked at */
	uint32_t delayed_bytes; /* written for pacing_tick() to flush */
	bool is_slow;
	bool is_holding;
	bool is_bare; /* it was made to hold answers: a watch is still to begin */
};

struct watch_table {
	struct hash_map spots, watches, subscribers;
	struct subscriber *first;      /* of all */
	struct deadlines queue_checks; /* see waiters.h */
	size_t queue_count;            /* of spots with waiters */
};

void watch_table_fini(struct watch_table *table);

struct subscriber *watch_table_subscriber(const struct watch_table *table, uint64_t connection);
struct subscriber *watch_table_add_subscriber(struct watch_table *table,
                                              struct connection *connection);
/* It has no watches any more. */
void table_remove_subscriber(struct watch_table *table, struct subscriber *subscriber);

struct watch *watch_table_find(const struct watch_table *table, uint64_t connection,
                               uint64_t number);
/* SESSION: for WATCH_OWNED. */
struct watch *watch_table_add(struct watch_table *table, struct subscriber *subscriber,
                              const struct watch_request *request, uint64_t session);
/* It is in no queue. */
void watch_table_remove(struct watch_table *table, struct watch *watch);

/* Return NULL if PATH is not watched. */
struct spot *watch_table_spot(const struct watch_table *table, struct slice path);

/* The watch's path; empty for what a session owns, and then *SESSION is which. */
struct slice watch_path(const struct watch *watch, uint64_t *session);

/* Call EACH for every watch that CHANGE is for, once. */
void watch_table_match(const struct watch_table *table, const struct change *change,
                       void (*each)(void *context, struct watch *watch), void *context);

/* *IS_OWN: REQUEST is for a contender of USER, who has the lock permission.  Returns SYNOD_OK, or a
 * fault. */
int watch_is_of_contender(struct namespace *namespace, struct slice user,
                          const struct watch_request *request, bool *is_own);
/* Return whether USER may watch a CONTENDER that it owns. */
bool watch_permits_contender(const struct namespace *namespace, struct slice user,
                             struct slice contender);
/* Does the user of WATCH still have the permissions on the watched path? */
bool watch_is_permitted(const struct namespace *namespace, const struct watch *watch);
/* A digest of which paths in the scope of WATCH its user may watch. */
uint64_t watch_visibility(const struct namespace *namespace, const struct watch *watch);
/* End and remove WATCH, which is no longer permitted. */
void watch_deny(struct watches *watches, const struct namespace *namespace, struct watch *watch);
/* May WATCH be told of CHANGE now? */
bool watch_may_know(const struct namespace *namespace, const struct watch *watch,
                    const struct change *change);
/* A change of PATH was not told, since its user might not know of it. */
void watch_miss(struct watch *watch, struct slice path);
/* May it know now of some of what it has missed? */
bool watch_may_make_up(const struct namespace *namespace, const struct watch *watch);
/* It has been told how things are now. */
void watch_miss_nothing(struct watch *watch);
/* From which revision on may it be told what is kept of the past? */
uint64_t watch_told_from(const struct namespace *namespace, const struct watch *watch);

/* ---- the whole (watches.c) ---- */

/* Which change is for which watch, in a chain for each watch. */
#define HIT_WITHOUT_DATA (UINT32_C(1) << 31)
struct hit {
	uint32_t change; /* its index, perhaps with HIT_WITHOUT_DATA */
	uint32_t next;   /* of the same watch; NO_HIT: the last */
};

/* Items of one event as they were encoded last, and the frame made of them last. */
struct composed {
	uint32_t *changes; /* which they are */
	uint32_t count, capacity;
	struct buffer items;
	struct buffer frame;
	uint64_t frame_number; /* the watch that the frame is for; 0: none */
	bool is_valid;
};

/* A run of changes that is being told. */
struct run {
	struct change *changes;
	uint32_t count, capacity;
	struct buffer bytes; /* that the changes point to, when they are copied */
	struct hit *hits;
	uint32_t hit_count, hit_capacity;
	struct watch **touched;
	uint32_t touched_count, touched_capacity;
	bool ends_inside; /* the last revision goes on */
	struct position end;
	struct composed composed[2]; /* without and with data */
};

#define STATE_HINT_COUNT 64

/* The present state of what a watch is about. */
struct state {
	struct buffer pieces;      /* as in a spool; without those that are in the watch's file */
	struct piece_header piece; /* the last one, */
	size_t piece_at;           /* and its offset */
	size_t at_once_bytes;      /* the first piece has more, unless it is the last */
	size_t piece_bytes;        /* at which a piece is complete */
	size_t size_bytes, node_count; /* of all items */
	struct spools spools;
	struct buffer scratch;
	/* The sizes of recent large states, by a hash of their path.  A request that has to wait is
	 * repeated, and must not read its whole state each time. */
	uint32_t size_hints[STATE_HINT_COUNT];
	size_t tick_bytes;    /* gathered since the last tick */
	unsigned pause_ticks; /* until further large states may begin */
	const struct namespace *namespace;
	struct watch *watch;
	struct slice user;
	bool is_owned; /* by the watch's session */
	bool with_data;
	bool needs_file;
	int refusal; /* SYNOD_TOO_LARGE, or SYNOD_BUSY until other states have been sent */
	uint64_t revision;
};

struct pacing {
	bool is_busy;   /* a path with many watches has had events since, or at, the last tick */
	bool may_delay; /* it had before the revision that is being published */
	bool has_delayed;
};

struct watches {
	struct watch_table table;
	struct path_watches *paths;
	struct flusher *flusher;
	struct transfer_queue *transfers;
	size_t output_max; /* beyond it a connection is slow */
	struct run run;
	struct pacing pacing;
	struct state state;
	struct watch *begun; /* by watches_start(); its first events are still to be told */
	uint64_t told;       /* the last revision published */
	uint64_t ruled;      /* namespace_ruled() then */
	struct watch *queue, **queue_end;
	struct watch *awaiting; /* parked until they are admitted */
	struct subscriber *slow;
	struct subscriber *holding;
	struct subscriber *mark_next; /* to be looked at for a mark */
	struct pending *released, **released_end;
	struct buffer ended; /* see watches_take_ended() */
	struct buffer scratch;
	uint64_t now_ms;
};

/* queue.c: watches that are not live. */
void queue_add(struct watches *watches, struct watch *watch, struct position position);
void queue_remove(struct watches *watches, struct watch *watch);
/* Make WATCH get the present state instead of its hits and of further changes. */
void queue_for_state(struct watches *watches, struct watch *watch);
/* To its end. */
void queue_rotate(struct watches *watches, struct watch *watch);
void queue_park(struct watches *watches, struct watch *watch);
/* Return true unless WATCH has to read the next changes in the history. */
static inline bool
watch_is_current(const struct watch *watch)
{
	return watch->queue == QUEUE_NONE || watch->position.revision == NOTHING_MISSED;
}
/* If WATCH is current, make it read the history from REVISION on. */
void queue_fall_behind(struct watches *watches, struct watch *watch, uint64_t revision);
/* Return true if its client is not reading, or if its hits, or what it awaits, are not admitted. */
bool watch_must_wait(struct watches *watches, struct watch *watch);
void slow_forget(struct watches *watches, struct subscriber *subscriber);
void holding_forget(struct watches *watches, struct subscriber *subscriber);
void holding_release(struct watches *watches);

/*
 * early.c.  A WATCH waits for a confirmed index, and for that to be applied; an UNWATCH
 * for nothing.  So that no watch is kept which nobody reads any more, an end that comes first is
 * noted, and the oldest of WATCHES_ENDING_MAX notes forgotten: its watch may never have come this
 * far.
 */
void early_note(struct subscriber *subscriber, uint64_t number, uint64_t order);
/* Was the watch that was asked for with ORDER ended since?  Its note is used up. */
bool early_take(struct subscriber *subscriber, uint64_t number, uint64_t order);
void early_clear(struct subscriber *subscriber);

/* About the size of a change or node in an event, without its path and data. */
#define EVENT_ITEM_BYTES 64

/* event.c: what is written. */
void run_clear(struct run *run);
struct change *run_add(struct run *run);
void run_fini(struct run *run);
void run_hit(struct run *run, struct watch *watch, uint32_t change);
void run_forget(struct watch *watch);
/* Tell WATCH its hits. */
void run_tell(struct watches *watches, struct watch *watch);
void event_write(struct watches *watches, struct watch *watch, uint8_t kind, uint64_t revision,
                 bool more, struct slice items, uint32_t count, bool compacted);
void event_mark(struct watches *watches, struct subscriber *subscriber, uint64_t revision);
/* WHY may be empty. */
void event_end(struct watches *watches, struct watch *watch, int error, struct slice why);

/*
 * pacing.c.  A send costs far more than an event, and a burst of changes would take one for each
 * change and watcher.  For a path with many watches, the first change is sent at once.  Those that
 * follow it closely leave together at the next tick, or with anything else for their connection.
 */
#define PACED_WATCHES_MIN 64
#define PACED_BYTES_MAX   (16U << 10) /* per connection */

/* Call it before a revision is published. */
void pacing_begin(struct watches *watches);
/* Return true if pacing_tick() will flush an event for WATCH.  Otherwise the caller must. */
bool pacing_delays(struct watches *watches, const struct watch *watch, size_t size_bytes);
void pacing_tick(struct watches *watches);

/* state.c */
size_t state_piece_bytes(const struct watches *watches);
/* Read the state into watches->state, unless that has a refusal. */
int state_gather(struct watches *watches, struct namespace *namespace, struct watch *watch);
/* Forget a state that was gathered for WATCH, and will not be sent. */
void state_discard(struct watch *watch);
/* Send the state.  If it is large, it goes to a spool, and WATCH is queued for
 * state_send_spooled(). */
void state_tell(struct watches *watches, struct watch *watch, bool compacted);
/* Send the next piece.  After a disk error WATCH is ended and removed. */
void state_send_spooled(struct watches *watches, struct watch *watch);

#endif
