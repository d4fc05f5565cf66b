/*
 * Recovery: when a majority is gone for good, the data directory of a member that is
 * left becomes a new ensemble of one.
 *
 * What is in the directory is kept whole: the database, and every value behind it in the
 * journal.  Such a value was accepted here; whether a majority had it, and somebody was
 * told so, is known to those who are gone.  To keep one that nobody was told of is what
 * any new leader may do; to drop one that somebody was told of is a loss.
 *
 * The new ensemble begins as one that is restored from a backup does (storage/backup.h),
 * with another id, another disk id, no sessions, and revisions far above all earlier ones.
 *
 * In the data directory, in this order:
 *
 *   recovered.db          the backup of all that was there, whole as soon as it has this name
 *   before-recovery.part  takes the member's files, the promise files first: from then on
 *                         nobody can start the old member here
 *   before-recovery       has them all; a member's files outside it belong to the new member
 *   promise.a             the new member is whole
 *
 * Recovered.db goes to the others last.  Whatever interrupts this, the next recovery goes
 * on from there; before the promise files go, the old member is as it was.
 */
#ifndef SERVER_MEMBER_RECOVERY_H
#define SERVER_MEMBER_RECOVERY_H

#include "server/executor/crash_loop.h"
#include "server/member/member.h"
#include "server/paxos/durable.h"
#include "server/storage/backup/extract.h"

#define RECOVERY_ASIDE "before-recovery"
#define RECOVERY_SAVED "recovered.db"

/* What a data directory holds. */
struct recovery {
	bool is_interrupted; /* an earlier recovery was: go on, nothing else is filled in */
	struct identity identity;
	struct durable_state held;  /* the log; of several directories, recovery_compare() */
	uint64_t applied;           /* slots in the database: certainly chosen */
	uint64_t last;              /* the last slot that can be kept */
	uint64_t wall_ms;           /* when the newest value was proposed; 0: unknown */
	enum extraction extraction; /* from a damaged database */
	/* The most that each member's disk is known here to have held, as identity.members. */
	struct durable_state known[MEMBERS_MAX];
	/* A start would be refused, and why; "": it would not. */
	char refusal[MEMBER_WHY_SIZE];
	/* The slots after APPLIED at which a process has died.  Only these may be skipped. */
	unsigned crash_count;
	struct recovery_crash {
		uint64_t slot;
		bool was_applied; /* by an earlier process */
		char command[CRASH_COMMAND_SIZE];
	} crashes[CRASH_SLOTS_MAX];
};

/* Return true if NAME, in a data directory, belongs to the member and not to the operator. */
bool recovery_is_member_file(const char *name);

/* Return true if SLOT is among options->skip_slots. */
bool recovery_skips(const struct member_options *options, uint64_t slot);

/*
 * Look at options->data, which no member may be using.  It is opened as for a start, which
 * completes unfinished work in its files, but a damaged database stays.  The other OPTIONS are
 * those of a start.  SYNOD_OK; SYNOD_NOT_FOUND: there is no member; SYNOD_LOCKED: one is running;
 * or what makes the directory unusable, with WHY (MEMBER_WHY_SIZE bytes).
 */
int recovery_look(const struct member_options *options, struct recovery *recovery, char *why);

/* Whose log is more recent: less than 0, 0 or more, as of A against B. */
int recovery_compare(const struct durable_state *a, const struct durable_state *b);

/* A recovery was interrupted in options->data.  No member may start there: it would take what is
 * left for a new directory. */
bool recovery_is_interrupted(const struct member_options *options);

/* What there is of the old ensemble. */
struct recovery_others {
	bool answers[MEMBERS_MAX]; /* as identity.members */
	bool are_majority;         /* with the member here: nothing is lost */
};

/*
 * The member NAME, to which options->data belongs, takes part in the old ensemble for some seconds,
 * without clients, to see who is there.  An error, with WHY, if it cannot.  Its database must be
 * intact, or it would be moved aside.
 */
int recovery_look_for_others(const struct member_options *options, const char *name, bool has_voted,
                             struct recovery_others *others, char *why);

/* Make the new ensemble, or go on with it.  *ALONE: the identity of its only member.  After an
 * error WHY says what to do before the next try. */
int recovery_run(const struct member_options *options, struct identity *alone, char *why);

#endif
