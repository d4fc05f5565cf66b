/*
 * The journal: the durable log of accepted values, in segments.
 *
 * Layout
 *
 * DATA/journal/NNNNNNNN.seg, numbered from 1 without gaps, and "next", a file
 * being prepared.  Numbers are little-endian.
 *
 *   segment header, 4096 bytes
 *     offset size
 *          0    8  magic "SYNODJNL"
 *          8    4  format, 1
 *         16    8  segment number
 *         24   16  cluster id
 *         40    8  epoch
 *         48    8  member id
 *         56   16  disk id
 *         72    8  slot of the next entry
 *         80   24  accepted ballot (epoch, round, member)
 *        104    8  number of the first record
 *        112    8  chain of the first record
 *        120    8  XXH3-64 of bytes 0-119
 *        128  ...  zero
 *
 *   batches, each from a multiple of 512 bytes on: records one behind the other,
 *   zeroes up to the next multiple of 512, and there, in a sector of its own, the
 *   end mark.  The next batch begins a sector later.  A batch never spans two
 *   segments; one that is larger than a segment gets a larger one.
 *
 *   record, padded with zeroes to a multiple of 8
 *          0    8  XXH3-64 of bytes 8 to the end of the payload, seeded with XXH3-64
 *                  of (cluster id, disk id, member id)
 *          8    8  chain: the checksum of the record before (the first: the seed)
 *         16    4  length, with these 64 bytes, without padding
 *         20    1  type: 1 ENTRY, 2 SYNC, 3 END, 4 CONTINUE, 5 BEGIN
 *         21    1  ENTRY: kind of the entry
 *         22    1  flags: 1 first record of its batch, 2 last before the end mark
 *         23    1  zero
 *         24    8  number: 1 for the first, one more for each record of the journal
 *         32    8  slot: ENTRY its own; SYNC the last that stays; END, CONTINUE the length;
 *                  BEGIN the base
 *         40   24  ballot accepted
 *         64  ...  ENTRY: the value.  END: bytes from the batch's start (8), lowest slot
 *                  written or cut off (8), records before the mark (4), sectors before
 *                  the mark that are zero by content (4), base or zero (8)
 *
 *   A mark that stands alone is an empty batch.  CONTINUE stands where a batch
 *   would, in a segment after which another begins; it takes no number and is no
 *   link of the chain.
 *
 *   The base is the slot behind which the log begins: whatever is up to it is in the
 *   database.  BEGIN raises it, and makes a log that was shorter exactly that long.  Zero, and no
 *   BEGIN, until the first time: then the header of segment 1 says where it begins.
 *   A lower base in a later record is ignored: 0.2.0 could write one after a crash.
 *
 * The checksum makes each record verifiable by itself, wherever the scan finds
 * it; number and chain make the order verifiable.
 *
 * Writing
 *
 *   1. The file is zero-filled, and that is synced, before a batch goes there:
 *      "not written" reads as zero, and the size of the file never changes with
 *      a batch.  At least the last sector always stays zero.
 *   2. One write for the whole batch, one fdatasync.  Then it counts.
 *   3. The next batch is written only after that.  So a valid record of a later
 *      batch proves that this one was acknowledged, or could have been.
 *   4. A new segment gets its header under the name "next", is synced, renamed,
 *      and the directory synced; then CONTINUE is written and synced in the old.
 *   5. A full copy-on-write file system refuses even these writes.  Before the next batch, the
 *      place of the refused one is zeroed and synced again, and a missing CONTINUE is written.
 *
 * Trimming
 *
 *   1. A batch with a BEGIN at the last slot of the segments that are to go.  Synced.
 *   2. Those files are removed, in any order as far as a crash is concerned.
 *
 * So the newest end mark always tells up to where segments may be absent, and it stands in a
 * segment that is kept.  The first segment that is there says in its header how the scan begins; if
 * that is behind the base, something else than trimming has removed one.
 *
 * Recovery
 *
 * Segments are read in order and batches verified whole.  At a batch that is not
 * in order, the sectors behind it are searched for verifiable records: its own end
 * mark, and a record that proves a later batch.
 *
 *   torn      in the last segment, nothing later, and either no end mark or more zero
 *             sectors than the end mark counted: the crash came before the fdatasync
 *             returned and sectors reach a disk in any order.  Never acknowledged:
 *             zeroed, reported in torn_bytes.
 *   damage    everything else lies in an acknowledged range and is never cut.
 *             With its end mark, exactly the slots that the batch touched are lost;
 *             if only the end mark is lost, nothing is.  If more is lost, the next
 *             record or segment header that can be verified tells how far, provided
 *             that the ballot is the same (nothing can have been replaced then).
 *             Lost slots up to CHOSEN_HINT can be fetched again from other members:
 *             SYNOD_OK, damaged_first and damaged_last.  So it is with others if the
 *             caller says so (others_have_it).  Otherwise SYNOD_CORRUPT.
 *   missing   a gap in the numbers that no trimming explains, CONTINUE without a next segment, no
 * segment though the member has promised something, a last sector that is not zero (the file was
 * cut short): SYNOD_CORRUPT.
 *
 * What remains ambiguous: if the newest batch of all loses its end mark, or whole
 * sectors of it read as zero, on a disk that had acknowledged them, it looks torn.
 * journal_mark() ends that: what is before a mark is provably acknowledged.  The
 * member writes one when it has been idle for a second and when it stops;
 * journal_open() writes one behind what it has recovered.
 *
 * Before anything else is done, the newest batch is written again and synced: after
 * a failed fdatasync it may be in the page cache only (ATC'20, see disk.h).
 */
#ifndef SERVER_STORAGE_JOURNAL_H
#define SERVER_STORAGE_JOURNAL_H

#include "server/paxos/entry.h"
#include "server/storage/identity.h"
#include "shared/base/actor.h"

struct journal;

#define JOURNAL_SEGMENT_BYTES (64u << 20)
#define JOURNAL_KEEP_BYTES    (256u << 20) /* for members that lag */

/* Zero means the default. */
struct journal_options {
	struct disk *disk;
	const char *directory;  /* DATA/journal; made if missing */
	size_t segment_bytes;   /* default JOURNAL_SEGMENT_BYTES; a batch larger than this gets a
	                         * segment of its own
	                         */
	size_t slice_bytes;     /* zero-filled at a time, some 16 of them ahead; default 512 KiB */
	uint64_t space_reserve; /* refuse growth below this many free bytes; default
	                           SPACE_RESERVE_BYTES */
	uint64_t commit_room;   /* also leave as much free as the closed segments take, up to this:
	                         * they can go only after the database has committed */
	unsigned tail_entries;  /* how many of the newest entries recovery returns; default 4096 */
	size_t tail_bytes;      /* default 16 MiB */
	bool passes_over; /* segments with nothing behind CHOSEN_HINT are not read before they are
	                   * needed; damage in them is found only then */
	bool others_have_it; /* damage behind CHOSEN_HINT is no error: if it is of chosen slots,
	                      * others have them, and if not, a leader replaces them */
	uint64_t base; /* the database came with everything up to this slot, by a restoration or as
	                * a snapshot: a journal that is made now begins behind it, and one that
	                * has begun earlier, or ends earlier, is made to, as by journal_begin() */
};

/* What the start-up scan found. */
struct journal_recovered {
	struct ballot accepted;
	uint64_t length;
	uint64_t first_slot; /* oldest slot in the journal (base + 1) */
	uint64_t tail_first; /* slots tail_first .. length are in TAIL (each one reference) */
	struct entry **tail;
	uint64_t torn_bytes; /* cut off the end: never acknowledged */
	/* Damage inside an acknowledged range, never cut: slots damaged_first .. damaged_last must
	 * be fetched again; 0 when there is none.  Between them can be sound entries too. */
	uint64_t damaged_first;
	uint64_t damaged_last;
};

/*
 * Open and scan.  SYNOD_OK; SYNOD_CORRUPT for damage in an acknowledged range
 * or a missing segment, with WHY (at least 512 bytes) naming file, offset and
 * what to do; SYNOD_WRONG_CLUSTER/MEMBER/DISK when a segment belongs to
 * another; SYNOD_IO; SYNOD_NO_SPACE.  CHOSEN_HINT: the applied slot durable in the
 * database; damage at or below it is of chosen values.
 */
int journal_open(const struct journal_options *options, const struct identity *identity,
                 uint64_t chosen_hint, struct journal **journal,
                 struct journal_recovered *recovered, char *why);
void journal_recovered_fini(struct journal_recovered *recovered);

/*
 * From now on a thread of its own has room ready ahead of need, and removes what was trimmed:
 * whoever commits waits for that only if it is late.  MODE: ACTOR_THREAD, or ACTOR_MANUAL, where
 * journal_run_beside() does it, true if there was something.
 */
void journal_work_beside(struct journal *journal, enum actor_mode mode);
bool journal_run_beside(struct journal *journal);

/* Drops what is gathered and not committed.  Accepts NULL. */
void journal_close(struct journal *journal);

/*
 * Gather one batch in memory, then journal_commit() writes it, its end mark,
 * and fdatasyncs.  journal_sync() says: accepted = ballot, cut after PREVIOUS.
 * journal_append() adds entries after the present length, at the present
 * accepted ballot (CHECKed against PREVIOUS and BALLOT).
 */
void journal_sync(struct journal *journal, struct ballot ballot, uint64_t previous);
void journal_append(struct journal *journal, struct ballot ballot, uint64_t previous,
                    struct entry *const *entries, uint32_t count);

/* Gather as well: the database has everything up to SLOT, so the log begins behind it.  If it was
 * shorter, it is SLOT long.  What it has behind SLOT stays, and the accepted ballot too. */
void journal_begin(struct journal *journal, uint64_t slot);

/* Drop what is gathered. */
void journal_reset_batch(struct journal *journal);

/* SYNOD_OK: durable.  SYNOD_NO_SPACE: the batch is dropped, the log is as before, and the caller
 * must not report it durable.  Anything else: stop the member. */
int journal_commit(struct journal *journal);

/* Write an empty batch, unless there is one at the end already: proof that everything before it
 * was acknowledged.  Nothing may be gathered.  Results as journal_commit(). */
int journal_mark(struct journal *journal);

/* Enough room for SIZE more bytes, without dropping below the reserve?  Prepares space ahead of
 * need, a slice at a time; call it between batches.  With a thread for that, each commit does so
 * too.  SYNOD_OK, SYNOD_NO_SPACE, or an error that stops the member. */
int journal_make_room(struct journal *journal, size_t size);

/*
 * Remove segments from the front: those of which everything lies at or below SLOT, which must be
 * durable in the database, as long as KEEP_BYTES remain; about JOURNAL_SEGMENT_BYTES at a time.
 * journal_base() tells where the log begins then.  Nothing may be gathered.  Results as
 * journal_commit(); after SYNOD_NO_SPACE, or when a file cannot be removed, the journal is whole
 * and the next call tries again.
 */
int journal_trim(struct journal *journal, uint64_t slot, uint64_t keep_bytes);
uint64_t journal_base(const struct journal *journal);

/*
 * Begin the log behind the damage that was found when it was opened or read, if that lies at or
 * below SLOT, which must be durable in the database: it has the effects, and members that lag get
 * them from others.  What was damaged is told in FIRST and LAST; 0: nothing, or nothing that can be
 * left yet.  Nothing may be gathered.  Results as journal_commit().
 */
int journal_leave_damage(struct journal *journal, uint64_t slot, uint64_t *first, uint64_t *last);

/* Without opening it: does the journal in DIRECTORY begin with the first slot? */
bool journal_begins_at_first(struct disk *disk, const char *directory);

/* Has it everything from the first slot on, as far as is known? */
bool journal_is_whole(const struct journal *journal);

/* Return true if a segment was deleted, moved or replaced, and write its PATH (1024 bytes).  Each
 * call checks the current segment and one older one.  A missing one whose slots are all up to SLOT,
 * and so in the database, only counts as damage: see journal_leave_damage(). */
bool journal_find_missing(struct journal *journal, uint64_t slot, char *path);

/*
 * Read committed entries FIRST .. FIRST+COUNT_MAX-1, at most BYTES_MAX bytes but
 * at least one entry.  *COUNT entries with one reference each; fewer at the end
 * of the log or before damage.  SYNOD_NOT_FOUND if FIRST is before the oldest slot
 * or beyond the length, and while older segments are being read: each call reads one.
 * SYNOD_CORRUPT; SYNOD_IO.
 */
int journal_read(struct journal *journal, uint64_t first, uint32_t count_max, size_t bytes_max,
                 struct entry **entries, uint32_t *count);

uint64_t journal_bytes(const struct journal *journal); /* on disk */
uint64_t journal_length(const struct journal *journal);

#endif
