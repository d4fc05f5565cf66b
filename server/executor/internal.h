/* The executor's state, and the functions that its files share.  They run on its thread. */
#ifndef SERVER_EXECUTOR_INTERNAL_H
#define SERVER_EXECUTOR_INTERNAL_H

#include "server/executor/backups.h"
#include "server/executor/copying.h"
#include "server/executor/executor.h"
#include "server/executor/ordered.h"
#include "server/executor/readers.h"
#include "server/namespace/history/holding.h"
#include "server/network/client/flusher.h"
#include "server/storage/database/scrub.h"
#include "server/watch/watches.h"

/* The kinds of items in the executor's inbox. */
enum {
	ITEM_APPLY = 1,
	ITEM_READ,
	ITEM_SCAN,
	ITEM_TICK,
	ITEM_RESUME_READS,
	ITEM_FORGET,
	ITEM_CATCH_UP,
	ITEM_INSTALL,
	ITEM_ANNOUNCE,
	ITEM_COPIED,
	ITEM_NEXT_READS,
	ITEM_SUMMARY,
	ITEM_WRITE_HISTORY,
};

/* Bounds on the number of changed nodes that triggers a commit. */
#define COMMIT_NODES_MIN 250
#define COMMIT_NODES_MAX 2000

struct executor {
	struct actor *actor;
	struct executor_options options;
	struct stall_meter meter;
	struct namespace *namespace;
	struct database *database;
	struct watches *watches;
	struct transfer_queue *transfers;
	struct timer *poll_timer; /* set by `transfers`; may be NULL */
	struct flusher flusher;
	struct buffer result;
	struct buffer scratch;
	struct actor_item tick_item;
	atomic_bool is_ticking; /* tick_item is posted */

	/* Applying. */
	atomic_size_t fed_bytes; /* executor_fed_bytes() */
	uint64_t generation;     /* of the feed; items of an older generation are dropped */
	struct ballot promised;  /* when the applied slots were known to be chosen, or later */
	uint64_t floor;          /* the highest slot ever applied: reads never see an older state */
	struct admissions admissions;
	uint64_t logins_checked; /* the applied slot at the last check of the logins */
	struct lease_guard *lease_guard;
	struct crash_loop crash_loop;

	/* Reading. */
	struct pending *waiting, **waiting_end; /* for their slot, in order of arrival */
	struct pending *parked,
		**parked_end;   /* large reads that were not admitted: see read_unpark() */
	struct readers readers; /* a fair queue of client reads */
	struct ordered_reads ordered;
	uint64_t relayed; /* the highest slot that a relayed response has waited for */
	struct actor_item next_reads_item;
	bool is_next_reads_posted;
	unsigned reads_to_check;   /* for backpressure from their clients */
	atomic_bool awaits_client; /* a read or a watch waits until its connection has drained */
	struct actor_item resume_reads_item;
	atomic_bool is_resume_reads_posted;
	struct actor_item catch_up_item;
	bool is_catch_up_posted;
	struct backups backups;   /* for clients */
	struct backups snapshots; /* for other members */

	/* Committing. */
	_Atomic(uint64_t) journaled; /* executor_set_journaled() */
	_Atomic(uint64_t) committed; /* executor_committed() */
	atomic_bool is_journal_full;
	atomic_bool awaits_journal;
	uint64_t committed_ms;   /* when the last attempt ended */
	unsigned commit_wait_ms; /* the delay before the next attempt */
	uint64_t deferred_total; /* rows that had been deferred at the last commit, */
	uint64_t deferred_ms;    /* and when that number last changed */
	bool lacks_deferring_space;
	unsigned commit_nodes; /* this many changed nodes trigger a commit */
	struct copying copying;
	struct actor_item copied_item;
	atomic_bool is_copied_posted;
	_Atomic uint64_t checkpointed; /* executor_checkpointed() */
	atomic_bool wants_checkpoint;
	atomic_bool is_space_low;
	atomic_bool has_space_again;
	bool lacks_room;      /* the disk was full during or before the last commit */
	bool may_commit_part; /* see commit_if_large() */

	/* The held history. */
	struct {
		struct actor_item item;
		bool is_posted;
		uint64_t paused_until_ms;       /* because a backup or snapshot is waiting */
		bool had_chunks;                /* at the last tick */
		atomic_bool is_journal_damaged; /* executor_set_journal_damaged() */
		struct held_chunks *detached;   /* while the database is being reopened */
	} held;

	/* Recovering. */
	bool has_failed; /* the process is stopping */
	/* The open transaction is lost.  Nothing is applied or read until the database is reopened;
	 * the uncommitted slots are then applied again from the journal. */
	bool is_down;
	uint64_t reopen_ms;  /* the earliest time to reopen */
	bool must_set_aside; /* the database is corrupt: start a new one instead of reopening it */
	bool is_installing;  /* a snapshot replaces the database once that is closed */
	atomic_bool is_corrupt; /* executor_is_corrupt() */
	uint64_t corruption_logged_ms;
	struct scrub scrub;
	uint64_t scrubbed_at; /* the applied slot at the last scrub step */

	/* The next progress report. */
	struct pending *done;
	struct session_event *session_events;
	uint32_t session_count, session_capacity;
	uint64_t checkpoint_slot;
	struct state_hash checkpoint;
	bool has_ended_logins;
	/* The last progress report. */
	uint64_t reported;
	uint64_t reported_version; /* of the configuration */
	bool must_report;          /* progress, even if no slot has been applied since */
	uint64_t reported_offset;  /* the highest revision offset */
	bool reported_lacks_room;
};

/* apply.c */

/* Apply the rows of ITEM in order, and free it. */
void apply_batch(struct executor *executor, struct apply_item *item);
/* Let the member inspect the namespace: executor_options.look. */
void apply_notify_member(struct executor *executor);
/* End the logins whose credentials are no longer valid. */
void apply_check_logins(struct executor *executor);
/* Publish whether access control is enabled: executor_options.is_closed. */
void apply_publish_access_mode(struct executor *executor);
void apply_update_lease_guard(struct executor *executor, uint64_t opened, uint64_t ended);

/* read.c */

/* Serve PENDING now, or queue it. */
void read_take(struct executor *executor, struct pending *pending);
/* Execute PENDING at the applied slot, and respond. */
void read_serve(struct executor *executor, struct pending *pending);
/* Return true if PENDING must wait until its client has received earlier responses. */
bool read_is_client_behind(struct executor *executor, struct pending *pending);
/* Return how long PENDING may wait for its slot. */
unsigned read_wait_max_ms(const struct executor *executor, const struct pending *pending);
/* Serve the waiting reads whose slot is applied, or move them to the fair queue. */
void read_serve_waiting(struct executor *executor);
/* Return the reads that wait for memory to the waiting list, and expire the old ones. */
void read_unpark(struct executor *executor, uint64_t now_ms);
/* Serve the fair queue for one time slice. */
void read_serve_queue(struct executor *executor);
/* Schedule the reads held back for a client that has now drained its responses. */
void read_resume_if_drained(struct executor *executor);
/* Fail the reads that have waited too long. */
void read_expire_waiting(struct executor *executor, uint64_t now_ms);
void read_fail_all(struct executor *executor);
/* Drop the watches and the waiting watch requests of a closed connection. */
void read_forget_connection(struct executor *executor, uint64_t connection);
/* Send one batch of history to the watches that are behind. */
void read_catch_up_watches(struct executor *executor);
void read_schedule_catch_up(struct executor *executor);

/* respond.c */

/* Send the response, or hold it until the watch events that it reflects have been sent.  The next
 * progress report returns PENDING to the member. */
void respond_result(struct executor *executor, struct pending *pending, int error,
                    uint64_t revision, uint64_t stale_ms, struct slice result);
void respond_error(struct executor *executor, struct pending *pending, int error);
/* The same for the leader's response, which is already in pending->response. */
void respond_relayed(struct executor *executor, struct pending *pending);
/* Send the held responses whose watch events have been sent. */
void respond_released(struct executor *executor);

/* commit.c */

/* Return true if the journal lacks an applied slot.  Nothing is committed then. */
bool commit_is_ahead_of_journal(const struct executor *executor);
void commit_now(struct executor *executor);
/* Commit if enough has changed since the last commit. */
void commit_if_large(struct executor *executor);
/* Commit if the commit interval has passed and there is something to write. */
void commit_if_due(struct executor *executor, uint64_t now_ms);
/* Double the delay before the next commit. */
void commit_back_off(struct executor *executor);
/* While the disk is nearly full, shorten the history and shrink the database. */
void commit_reclaim_space(struct executor *executor);
void commit_open_checkpointer(struct executor *executor);
/* Record the outcome of a WAL checkpoint. */
void commit_on_checkpoint(struct executor *executor, int error);

/* held_history.c */

/* Write one slice of the held chunks that are due. */
void held_history_tick(struct executor *executor);
void held_history_on_item(struct executor *executor);
/* Return true if a copy of the database would lack part of the history. */
bool held_history_blocks_copy(const struct executor *executor);
/* Return true if such a copy must wait.  The chunks are then written soon. */
bool held_history_delays_copy(struct executor *executor);
/* Write all of them, before a stop. */
void held_history_write_all(struct executor *executor);
/* Keep the chunks while the namespace is closed, and give them to the reopened one. */
void held_history_detach(struct executor *executor);
int held_history_adopt(struct executor *executor);

/* recover.c */

/* Handle a database error during the operation WHAT: recover if possible, else stop the process. */
void recover_from_error(struct executor *executor, int error, const char *what);
/* Handle FAILURE of a read, and return the error for the client. */
int recover_from_read_error(struct executor *executor, int failure);
/* Reopen the database at its last commit, and tell the member which slot to feed next.  If that is
 * not possible yet, the next tick tries again. */
void recover_reopen(struct executor *executor);
void recover_close_database(struct executor *executor);
void recover_announce_snapshot(struct executor *executor, const struct snapshot_facts *facts);
/* Replace the database with a snapshot, unless the database is intact and at least as recent. */
void recover_install_snapshot(struct executor *executor, const struct snapshot_facts *facts);
/* Verify a few more pages of the database. */
void recover_scrub(struct executor *executor);

/* report.c */

/* Post a progress_item, unless nothing has changed. */
void report_progress(struct executor *executor);
/* Post a rewound_item. */
void report_rewound(struct executor *executor);
/* Fill ITEM with all sessions and members, and post it. */
void report_scan(struct executor *executor, struct scan_item *item);

#endif
