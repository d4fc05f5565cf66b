/*
 * The executor: the actor that owns the namespace and its database.
 *
 * It applies chosen commands in order, serves reads at its applied slot, writes
 * every answer in one order, and commits.  It tells the member how far it is.
 */
#ifndef SERVER_MEMBER_EXECUTOR_H
#define SERVER_MEMBER_EXECUTOR_H

#include <stdatomic.h>

#include "server/namespace/namespace.h"
#include "server/network/pending.h"
#include "server/storage/backup/snapshot.h"
#include "server/storage/database/database.h"
#include "server/storage/stalls.h"
#include "shared/base/clock.h"

/* Kinds of items that the executor posts to the member. */
#define EXECUTOR_ITEM_PROGRESS  0x200
#define EXECUTOR_ITEM_SURVEY    0x201
#define EXECUTOR_ITEM_REWOUND   0x202
#define EXECUTOR_ITEM_ANNOUNCED 0x203
#define EXECUTOR_ITEM_INSTALLED 0x204

/* Commands of consecutive slots, with the request that each answers, if this member has it. */
struct apply_item {
	struct actor_item item;
	uint64_t first;
	uint64_t generation;    /* of the feed: see struct rewound_item */
	struct ballot promised; /* when these slots were known to be chosen, or later */
	uint32_t count;
	uint32_t capacity;
	struct apply_row {
		struct entry *entry; /* one reference */
		struct pending *pending;
	} rows[];
};

struct session_event {
	uint64_t session;
	uint64_t timeout_ms; /* 0: it ended */
	bool is_lease;
};

/* What the member learns after a run of work; freed by the member with progress_free(). */
struct progress_item {
	struct actor_item item;
	uint64_t applied;
	uint64_t told; /* the highest ever applied: what became of sessions until then is known */
	uint64_t uptime_ms;
	uint64_t next_due_ms; /* namespace_next_due_ms() */
	unsigned level;       /* of features; of the state at `applied` */
	bool is_restricted;   /* not everybody may do everything */
	enum ensemble_naming naming;
	uint8_t ensemble_id[CLUSTER_ID_SIZE];
	struct configuration
		*configuration;   /* if it has changed since the last report, else NULL */
	struct pending *done;     /* answered, or (SESSION_*) to be answered by the member */
	uint64_t checkpoint_slot; /* newest multiple of CHECKPOINT_SLOTS applied; 0: none yet */
	struct state_hash checkpoint;
	bool lacks_room;             /* the database cannot be committed now: refuse growth */
	bool has_ended_logins;       /* see clients_end_logins() */
	struct buffer ended_watches; /* see watches_take_ended() */
	uint32_t session_count;
	struct session_event sessions[];
};

/* What became of executor_announce(). */
struct announced_item {
	struct actor_item item;
	int error;
	struct snapshot_facts facts;
};

/* What became of a snapshot: it is the database now, or was not needed any more; or the error. */
struct installed_item {
	struct actor_item item;
	int error;
};

/* Hashes are compared between members at these slots. */
#define CHECKPOINT_SLOTS 4096

/* The database was opened anew, because the disk was full, or it was damaged, or another one has
 * taken its place: the namespace is at APPLIED, before or behind where it was.  Items of an older
 * generation were dropped, and the feed begins anew from there. */
struct rewound_item {
	struct actor_item item;
	uint64_t applied;
	uint64_t generation;
	struct configuration *configuration; /* as in progress_item */
};

/* All sessions, leases and recorded members, for a new leader. */
struct survey_item {
	struct actor_item item;
	uint64_t asked_at; /* the state of this slot, or of a later one, is wanted */
	uint64_t uptime_ms;
	uint32_t session_count, session_capacity;
	struct survey_session {
		uint64_t session;
		uint64_t generation;
		uint64_t timeout_ms;
		bool is_lease;
	} * sessions;
	uint32_t member_count;
	struct survey_member {
		uint64_t id;
		char client_address[MEMBER_ADDRESS_MAX + 1];
		char peer_address[MEMBER_ADDRESS_MAX + 1];
		char name[MEMBER_NAME_MAX + 1];
		bool has_disk_id;
		uint8_t disk_id[DISK_ID_SIZE];
	} members[MEMBERS_MAX];
};

struct executor;

/* What there is against a damaged database. */
enum remedy {
	REMEDY_NONE,    /* what is whole is read; a write that needs the rest stops the member */
	REMEDY_JOURNAL, /* it is made anew at once */
	REMEDY_OTHERS,  /* it is used until that of another member has come, or a write needs what
	                   is damaged */
};

struct executor_options {
	enum actor_mode mode;
	struct stalls *stalls;       /* gets what has held it; may be NULL */
	struct namespace *namespace; /* taken over */
	struct database *database;   /* taken over */
	struct clock *clock;
	struct actor *member; /* gets the items above */
	void (*fatal)(void *context, int error, const char *why);
	/* (executor) Open both again, after a full disk broke a transaction off. */
	int (*reopen)(void *context, struct namespace **namespace, struct database **database);
	/* (executor) With both closed: move a damaged database away, so that reopen() begins a new
	 * one. */
	int (*set_aside)(void *context);
	/* (executor) Where what it held can be had again.  NULL: nowhere. */
	enum remedy (*remedy)(void *context);
	/* (executor) See snapshot_announce() and snapshot_decide(): reopen() finds what was decided
	 * on.  FACTS are NULL where the snapshot is not needed any more. */
	int (*announce)(void *context, const struct snapshot_facts *facts);
	int (*decide)(void *context, const struct snapshot_facts *facts);
	/* (executor) After applying, and now and then: look at what the member itself
	 * wants to know of the state.  May be NULL. */
	void (*look)(void *context, struct namespace *namespace);
	void *context;
	struct tallies *tallies;     /* may be NULL */
	atomic_bool *is_closed;      /* see member.h; may be NULL */
	struct ballot promised;      /* at the start */
	unsigned commit_interval_ms; /* default 100 */
	size_t watch_output_max;     /* default WATCH_OUTPUT_MAX */
	uint64_t scrub_interval_ms;  /* default SCRUB_INTERVAL_MS */
	uint64_t log_pages;          /* see copying.h */
};

struct executor *executor_new(const struct executor_options *options);

/* A new item with room for CAPACITY rows. */
struct apply_item *apply_item_new(uint64_t first, uint32_t capacity, uint64_t generation);
void executor_apply(struct executor *executor, struct apply_item *item);
/* Any thread: the bytes of the entries that it was given and has not applied yet. */
size_t executor_fed_bytes(const struct executor *executor);

/* A read, WATCH, UNWATCH, SESSION_ATTACH, STATUS or MEMBERS: answered once applied >= index.
 * STATUS and MEMBERS carry the member's half of the answer in pending->body, see status.h. */
void executor_read(struct executor *executor, struct pending *pending);

/* The leader has answered a forwarded write: pending->response, true at pending->index.  It goes to
 * the client once the watches of its connection were told everything up to there. */
void executor_relay(struct executor *executor, struct pending *pending);

/* This connection is gone, with its watches. */
void executor_forget(struct executor *executor, uint64_t connection);

/* Answer with a survey_item. */
void executor_survey(struct executor *executor, uint64_t slot);

/* A snapshot of FACTS has come and is checked, but the journal does not have its slot: decide on it
 * nevertheless.  Answered by an announced_item. */
void executor_announce(struct executor *executor, const struct snapshot_facts *facts);

/* It may replace the database now, unless that has come as far.  Answered by an installed_item,
 * after a rewound_item that says from where to feed if it does. */
void executor_install(struct executor *executor, const struct snapshot_facts *facts);

/* Any thread: the database has everything up to this slot, whatever happens; 0: not known yet. */
uint64_t executor_settled(const struct executor *executor);
/* Any thread: the database is damaged, and in use until another member's has come. */
bool executor_is_rotten(const struct executor *executor);
/* Have that rise to what is applied now, soon. */
void executor_settle(struct executor *executor);
/* Any thread: the disk is nearly full, or is not any more.  Where it had no room for a commit, the
 * next try is soon then. */
void executor_note_room(struct executor *executor, bool is_tight);

/* A client has no more than this of answers to reads before it, and one more; the next ones wait.
 */
#define ANSWERS_UNSENT_MAX (4u << 20)

/* Look again whether clients have taken the answers that others wait for. */
void executor_answer_on(struct executor *executor);

/* Time passed: commit what waits, give up reads that wait too long. */
void executor_tick(struct executor *executor);

bool executor_run(struct executor *executor); /* manual mode */
/* Manual mode, apart from the above and perhaps in the middle of it: copy the log of the database,
 * if that is under way. */
bool executor_copy(struct executor *executor);
bool executor_is_copying(const struct executor *executor);

/* For checks between two runs in manual mode.  NULL after the disk was full, until it is back at
 * its last commit: what is in memory may be half of a command. */
const struct namespace *executor_namespace(const struct executor *executor);

/* Finish what is posted, commit, close namespace and database. */
void executor_stop(struct executor *executor);
void executor_free(struct executor *executor);

void progress_free(struct progress_item *item);
void rewound_free(struct rewound_item *item);
void survey_free(struct survey_item *item);

/* Which user may renew which lease (lease_guard.h), at least as of the last progress report. */
struct lease_guard *executor_lease_guard(const struct executor *executor);

#endif
