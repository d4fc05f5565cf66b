/*
 * Starting a member from a backup.
 *
 * The first start prepares the database (storage/restore.h).  The member then runs without taking
 * part in Paxos until the members have agreed on the time of the restore (restore_vote.h).  It
 * stores the result and has itself restarted; that start finishes the restore.  The only member of
 * an ensemble does all of this in its first start.
 *
 * DATA/restore-vote exists until the restore is finished.  It is replaced by a rename:
 *
 *   offset size
 *        0    8  the time for which this member voted, or 0
 *        8    8  1 if that time is the agreed one, else 0
 *       16    8  XXH3-64 of bytes 0-15
 *
 * Once the promise files exist, the member can be stopped at any point, and goes on at the next
 * start without --restore.
 *
 * The restored state lacks the instances of sessions, and those that are newer than the backup.
 * Their programs and agents register them again within about a second of the first election.  Until
 * then, the gateways delay lookups, because their callers would take an empty result for the truth.
 */
#ifndef SERVER_MEMBER_RESTORING_H
#define SERVER_MEMBER_RESTORING_H

#include "server/member/startup/restore_vote.h"
#include "server/paxos/paxos.h"
#include "server/storage/backup/restore.h"

struct member;
struct opened;

struct restoring {
	struct restore_origin origin;
	uint64_t vote_ms; /* as in the file */
	bool is_agreed;
	bool has_vote_file;
	/* When the delay of lookups ends; 0: there is none. */
	uint64_t lookups_from_ms;
	struct restore_report reports[PAXOS_VOTERS_MAX]; /* of the founders, by id from 1 */
};

/* ---- startup; errors come with WHY (MEMBER_WHY_SIZE bytes) ---- */

/* Prepare the database from options.restore in a new data directory, and tie the identity, which
 * is not stored yet, to the backup. */
int restoring_prepare(struct member *member, char *why);

/* Finish the restore if its time is agreed.  Call it before the database is opened. */
int restoring_resume(struct member *member, char *why);

/* Read the origin of the opened database. */
int restoring_load(struct member *member, const struct opened *opened, char *why);

/* Begin the delay of lookups if it is needed.  Call it once the ensemble's id has been read. */
void restoring_delay_lookups(struct member *member);

/* ---- in the member's strand ---- */

/* Must the member stay out of Paxos? */
bool restoring_is_pending(const struct member *member);

/* End the delay of lookups when it is due. */
void restoring_tick(struct member *member);

/* Report to PEER.  Call it before anything else is sent on the new link. */
void restoring_on_up(struct member *member, uint64_t peer);
void restoring_on_down(struct member *member);
int restoring_on_frame(struct member *member, uint64_t from, struct slice body);

/* Give the new ensemble ID the lineage of the backup, if there was one. */
void restoring_inherit_lineage(const struct member *member, uint8_t id[CLUSTER_ID_SIZE]);

#endif
