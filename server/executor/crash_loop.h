/*
 * Crash loop protection.  After two crashes at one slot (storage/crash_record.h), the executor
 * pauses before that slot.  The member keeps voting, refuses clients and leadership, and asks the
 * others for a snapshot that includes the slot.
 *
 * It never skips the slot, which another member may have applied and acknowledged.  It tries again
 * at the next start, and after a delay that quadruples with each crash: the cause may have been a
 * lack of memory, or two unrelated kills.
 */
#ifndef SERVER_EXECUTOR_CRASH_LOOP_H
#define SERVER_EXECUTOR_CRASH_LOOP_H

#include <stdatomic.h>

#include "server/namespace/namespace.h"
#include "server/paxos/entry.h"
#include "server/storage/crash_record.h"

#define CRASH_RETRY_MS     5000
#define CRASH_COMMAND_SIZE 128

struct executor;

struct crash_loop_options {
	uint64_t program_id; /* identifies the binary; 0 disables the protection */
	unsigned retry_ms;   /* the first delay; default CRASH_RETRY_MS */
	bool never_retries;  /* pause at every slot that has crashed */
};

struct crash_loop {
	struct crash_record record;
	_Atomic uint64_t slot; /* executor_paused_slot() */
	uint64_t retry_at_ms;
	char problem[CRASH_COMMAND_SIZE + 96]; /* for the status, while SLOT is set */
};

void crash_loop_open(struct executor *executor);

/* Return true if ENTRY must not be applied.  The feed is then interrupted. */
bool crash_loop_pauses(struct executor *executor, uint64_t slot, const struct entry *entry);

/* Call after applying a slot, also in vain, and after opening a database. */
void crash_loop_note_progress(struct executor *executor);

/* Restart the feed if it is time for another attempt. */
void crash_loop_tick(struct executor *executor);

/* Name the operation and user of ENTRY.  NAMESPACE supplies the user of its session. */
void crash_loop_describe(struct namespace *namespace, const struct entry *entry,
                         char text[CRASH_COMMAND_SIZE]);

#endif
