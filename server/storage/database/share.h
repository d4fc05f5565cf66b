/*
 * What the connections of one process share of a database.
 *
 * Connections of SQLite meet in files, so that those of other processes can join: locks on
 * the main file, and the index of the log, which is mapped (-shm).  Here nobody else may
 * join.  The first connection locks the main file for good against other processes, and
 * what SQLite takes for its locks and its shared memory stands in our own.  So there is no
 * -shm file, and nothing that a process could leave behind.
 *
 * There are two connections at most: one works, the other copies the log into the main
 * file (checkpointer.h).
 */
#ifndef SERVER_STORAGE_SHARE_H
#define SERVER_STORAGE_SHARE_H

#include <pthread.h>
#include <sqlite3.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define SHARE_REGIONS_MAX 4096 /* of 32 KiB, for 4,096 pages of the log each */

struct pages_damage {
	uint64_t page; /* from 1; 0: none was met */
	uint64_t offset;
	bool is_in_log;
	bool is_unreadable; /* the disk reported an error */
};

struct share {
	pthread_mutex_t mutex; /* for all below; never held while a file is read or written */
	unsigned references;
	int levels[2]; /* of the main file's lock, by place */
	/* The index of the log, and who has which of its locks: a bit for each place. */
	void *regions[SHARE_REGIONS_MAX];
	unsigned mapped;
	unsigned shared[SQLITE_SHM_NLOCK], exclusive[SQLITE_SHM_NLOCK];
	/* The hash of the page in each frame of the log; 0: it is not known. */
	uint64_t *frames;
	uint64_t frame_count;
	struct pages_damage damage[2]; /* the last that was met: in the main file, in the log */
	atomic_bool has_checksums;     /* the main file */
};

struct share *share_new(void);
struct share *share_join(struct share *share);
void share_leave(struct share *share); /* NULL is accepted */

/* The main file's lock, as SQLite means it between connections.  SQLITE_OK or SQLITE_BUSY. */
int share_lock(struct share *share, unsigned place, int level);
void share_unlock(struct share *share, unsigned place, int level);
bool share_is_reserved(struct share *share, unsigned place);

/* xShmMap, xShmLock and xShmUnmap of SQLite. */
int share_map(struct share *share, unsigned place, int region, int size, bool is_extended,
              void volatile **memory);
int share_lock_index(struct share *share, unsigned place, int first, int count, int flags);
void share_unmap(struct share *share, unsigned place);

/* How many pages the log has, of committed transactions, and how many of them are in the main file.
 * Zeroes while nobody uses the log. */
void share_log(struct share *share, uint64_t *pages, uint64_t *copied);

/* For each of the first PAGE_COUNT pages that one of the first FRAME_COUNT frames holds, store the
 * number of the newest such frame, from 1, in FRAMES.  The frames must be committed. */
void share_locate_pages(struct share *share, uint64_t frame_count, uint32_t *frames,
                        uint64_t page_count);

/* The hash of a frame's page; 0: it is not known. */
uint64_t share_frame(struct share *share, uint64_t frame);
void share_note_frame(struct share *share, uint64_t frame, uint64_t hash);
/* Frames from FIRST on are not known any more. */
void share_forget_frames(struct share *share, uint64_t first);
uint64_t share_known_frames(struct share *share); /* up to the first that is not */

#endif
