/*
 * The file DATA/crashes records the slot that is being applied, so that the next process knows
 * where this one died.  That needs no signal handler, and so includes the kernel's OOM kill.
 *
 * The file is mapped into memory and never synced: a slot costs a few stores.  It is only a hint.
 * If it is lost, damaged or out of date, the member tries a slot again or pauses before it, or does
 * not know that it was ahead of its journal; the replicated state is never affected.  Earlier
 * releases ignore it.
 */
#ifndef SERVER_STORAGE_CRASH_RECORD_H
#define SERVER_STORAGE_CRASH_RECORD_H

#include "server/storage/disk.h"

#define CRASH_RECORD_NAME "crashes"
#define CRASH_SLOTS_MAX   64

/* A slot that was being applied when a process died, and has not been applied since. */
struct crash {
	uint64_t slot;
	uint32_t count;
	uint32_t may_retry; /* until the next crash at this slot */
};

/* The layout of the file, in the host's byte order. */
struct crash_table {
	uint64_t running; /* 0: no slot is being applied */
	uint64_t highest_applied;
	uint64_t open_commits; /* commits that began and never ended */
	uint64_t commit_slot;  /* the highest slot that a commit has included */
	/* Two commits have crashed.  To find the cause, slots up to this one are committed
	 * singly. */
	uint64_t isolate_until;
	uint64_t magic;
	uint64_t program_id;
	uint64_t count;
	struct crash crashes[CRASH_SLOTS_MAX];
};

/* A zeroed record is valid, and is kept only in memory. */
struct crash_record {
	struct crash_table table;
	struct disk_file *file;
	void *mapping;
};

/*
 * Open or create the record in the locked DIRECTORY, and count the crash of the previous process,
 * if any.  A new PROGRAM_ID may retry every slot.  RECORD is usable even after an error.
 */
int crash_record_open(struct crash_record *record, struct disk *disk, const char *directory,
                      uint64_t program_id);
void crash_record_close(struct crash_record *record);

/* Record that SLOT is being applied; 0 means that none is. */
void crash_record_set_running(struct crash_record *record, uint64_t slot);
/* Record that the member's state includes SLOT, and forget the crashes up to it. */
void crash_record_set_applied(struct crash_record *record, uint64_t slot);
/* Call around a commit of the slots up to SLOT. */
void crash_record_begin_commit(struct crash_record *record, uint64_t slot);
void crash_record_end_commit(struct crash_record *record, uint64_t slot);
/* Allow one more attempt at SLOT, which must be in the table. */
void crash_record_allow_retry(struct crash_record *record, uint64_t slot);

/* Return the entry of SLOT, or NULL. */
const struct crash *crash_table_find(const struct crash_table *table, uint64_t slot);

#endif
