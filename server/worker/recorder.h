/*
 * The recorder: the actor that owns the journal and the promise file.
 *
 * Everything that is posted while it writes goes into the next batch: one write
 * and one fdatasync for all of it.  It reports the last durable token.
 *
 * A failed write or sync stops the process.  A full disk does not: the batch
 * waits, is tried again as space returns, and the member is told.  A disk on which
 * files of the data directory are missing counts as full until they are back.
 */
#ifndef SERVER_WORKER_RECORDER_H
#define SERVER_WORKER_RECORDER_H

#include "server/base/tally.h"
#include "server/paxos/paxos.h"
#include "server/storage/data_files.h"
#include "server/storage/identity.h"
#include "server/storage/journal/journal.h"
#include "server/storage/space.h"
#include "server/storage/stalls.h"
#include "shared/base/actor.h"
#include "shared/base/clock.h"

/* Kinds of items that the recorder posts to the member. */
#define RECORDER_ITEM_DURABLE  0x300
#define RECORDER_ITEM_LOADED   0x301
#define RECORDER_ITEM_IDENTITY 0x302
#define RECORDER_ITEM_SPACE    0x303
#define RECORDER_ITEM_TRIMMED  0x304

struct persist_item {
	struct actor_item item;
	struct persist_item *next; /* waiting for space */
	uint32_t count;
	struct paxos_persist persists[]; /* entries with one reference each, arrays owned */
};

struct durable_item {
	struct actor_item item;
	uint64_t token;
};

struct loaded_item {
	struct actor_item item;
	uint64_t id;
	bool for_feed; /* asked by the member for its own namespace */
	uint64_t first;
	uint32_t count_max;
	size_t bytes_max;
	int error; /* SYNOD_NOT_FOUND is none: what is asked for is not there yet, or no more */
	uint32_t count;
	struct entry **entries;
};

struct identity_item {
	struct actor_item item;
	struct identity identity;
};

struct space_item {
	struct actor_item item;
	bool is_low;            /* refuse growth */
	bool is_full;           /* the journal could not write its batch */
	bool has_missing_files; /* that is the cause of IS_FULL */
};

/* The journal has nothing up to this slot any more. */
struct trimmed_item {
	struct actor_item item;
	uint64_t slot;
};

struct recorder;

struct recorder_options {
	enum actor_mode mode;
	struct stalls *stalls;                 /* gets what has held it; may be NULL */
	struct journal *journal;               /* taken over */
	struct identity_store *identity_store; /* taken over */
	struct identity identity;
	struct space *space;      /* taken over */
	struct data_files *files; /* may be NULL */
	/* Bytes, for members that lag; default JOURNAL_KEEP_BYTES.  Less where the disk fills. */
	uint64_t journal_keep;
	struct clock *clock;
	struct tally *syncs; /* how long they take; may be NULL */
	struct actor *member;
	void (*fatal)(void *context, int error, const char *why);
	void *context;
};

struct recorder *recorder_new(const struct recorder_options *options);

/* Takes over COUNT persist operations of an update, with their entries. */
void recorder_persist(struct recorder *recorder, struct paxos_persist *persists, uint32_t count);
void recorder_load(struct recorder *recorder, const struct paxos_load *load, bool for_feed);
/* Save the members of IDENTITY, with their epoch, and its level, and nothing else of it; answered
 * by an identity_item. */
void recorder_bind(struct recorder *recorder, const struct identity *identity);
/* The database has everything up to SLOT durably, so the journal need not: with the next tick it is
 * trimmed. */
void recorder_trim(struct recorder *recorder, uint64_t slot);
/* Time passed: look at the free space, try again, prepare the next segment. */
void recorder_tick(struct recorder *recorder);
/* Return how many ticks have been handled.  Any thread. */
uint64_t recorder_ticks(const struct recorder *recorder);

bool recorder_run(struct recorder *recorder);
/* Manual mode, apart from the above: the journal has work for a thread of its own. */
bool recorder_prepare(struct recorder *recorder);
void recorder_stop(struct recorder *recorder);
void recorder_free(struct recorder *recorder);

void loaded_free(struct loaded_item *item);

/* Return recorder_is_whole().  If that is true, pause trimming, so that the database can be rebuilt
 * from the journal.  GENERATION is the executor's first with the new database.  Waits for a trim in
 * progress, so the member actor must not call it. */
bool recorder_keep_whole(struct recorder *recorder, uint64_t generation);
/* Call on the member actor once the database has been reopened in GENERATION. */
void recorder_resume_trimming(struct recorder *recorder, uint64_t generation);

/* For status; any thread. */
uint64_t recorder_journal_bytes(const struct recorder *recorder);
/* Any thread: the journal has everything from the first slot on, as far as is known. */
bool recorder_is_whole(const struct recorder *recorder);
/* Any thread: see recent_latency.h. */
uint64_t recorder_sync_p99_us(const struct recorder *recorder, uint64_t now_ms);

/* Return true if the last commit took a second or more, and that was not a single stall. */
bool recorder_is_slow(const struct recorder *recorder, uint64_t now_ms);

#endif
