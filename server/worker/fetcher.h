/*
 * The fetcher: the actor that fetches the database of another member.
 *
 * It asks one member for piece after piece of a copy (copy.h), over a connection of its
 * own, writes them down, and checks the whole (storage/snapshot.h).  It asks for the
 * next piece when it has one, so the sender is never ahead of this disk.
 *
 * What was there before is not sent again: with each question goes a hash of the
 * bytes that this member has in that place.  So a transfer goes on where it was after
 * a broken connection, and after a restart of either side nearly where it was.
 */
#ifndef SERVER_WORKER_FETCHER_H
#define SERVER_WORKER_FETCHER_H

#include "server/storage/backup/snapshot.h"
#include "shared/base/actor.h"
#include "shared/base/clock.h"
#include "shared/net/transport.h"

/* What the member gets when a fetch has ended; it frees it. */
#define FETCHER_ITEM_FETCHED 0x500

struct fetched_item {
	struct actor_item item;
	int error; /* SYNOD_OK: the part is whole, and of FACTS */
	struct snapshot_facts facts;
	char why[SNAPSHOT_WHY_SIZE]; /* of an error, in words */
};

struct fetcher;

struct fetcher_options {
	enum actor_mode mode;
	struct disk *disk;
	const char *directory;  /* must stay valid */
	const char *vfs;        /* SQLite's */
	uint64_t space_reserve; /* bytes that must stay free on the disk */
	struct transport *transport;
	struct clock *clock;
	const char *software;
	struct actor *member; /* gets the item above */
};

struct fetcher *fetcher_new(const struct fetcher_options *options);

/* Fetch a database of slot AT_LEAST or later from the member FROM of IDENTITY, which is copied.
 * One at a time: the next one after the item has come. */
void fetcher_begin(struct fetcher *fetcher, const struct identity *identity, uint64_t from,
                   uint64_t at_least);

/* How much has been looked through, and how much there is; 0 until the first piece. */
void fetcher_progress(const struct fetcher *fetcher, uint64_t *bytes, uint64_t *total);

/* Time passed: give up a member that does not answer. */
void fetcher_tick(struct fetcher *fetcher);

bool fetcher_run(struct fetcher *fetcher);           /* manual mode */
bool fetcher_is_busy(const struct fetcher *fetcher); /* something is posted */
/* Break off, without an item; then nothing is begun any more. */
void fetcher_close(struct fetcher *fetcher);
bool fetcher_is_closed(const struct fetcher *fetcher);
void fetcher_stop(struct fetcher *fetcher);
void fetcher_free(struct fetcher *fetcher); /* accepts NULL */

/* Give the calling thread a lower priority than the main thread. */
void fetcher_lower_priority(void);

#endif
