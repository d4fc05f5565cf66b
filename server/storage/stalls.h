/*
 * What has held the parts of a member, and for how long.
 *
 * Each actor has a meter.  It says when something begins that may take long, and
 * afterwards what that was; whatever took STALL_MIN_US or more is kept: the
 * longest of the last minutes, and the latest.  Short work costs a look at the
 * clock and no lock, so all of this is always on.
 *
 *     stall_begin(&meter);
 *     error = database_commit(database);
 *     stall_end(&meter, STALL_COMMIT);
 *     error = something_else();
 *     stall_end(&meter, STALL_READ);     since the last end
 */
#ifndef SERVER_STORAGE_STALLS_H
#define SERVER_STORAGE_STALLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "shared/base/clock.h"

#define STALL_MIN_US  5000
#define STALL_KEPT_US (5 * 60 * UINT64_C(1000000)) /* the longest are kept for so long */
#define STALLS_KEPT   8                            /* of the longest, and as many of the latest */

enum stall_cause {
	STALL_NONE,
#define STALL(name, word, what) STALL_##name,
#include "server/storage/stalls.def"
};

struct stall {
	enum stall_cause cause;
	uint64_t duration_us;
	uint64_t end_us; /* by the clock */
};

struct stalls; /* of one member; any thread */

struct stalls *stalls_new(struct clock *clock);
void stalls_free(struct stalls *stalls);

/* Something has just ended that took so long; forgotten at once if that is nothing. */
void stalls_note(struct stalls *stalls, enum stall_cause cause, uint64_t duration_us);

/* The whole process has just resumed after a pause, which also explains the stalls during it. */
void stalls_note_pause(struct stalls *stalls, uint64_t duration_us);

/* Those that are kept, the longest first.  ROWS has room for 2 * STALLS_KEPT; returns how many.
 * *NOW_US, on the same clock. */
size_t stalls_list(struct stalls *stalls, struct stall *rows, uint64_t *now_us);

/* The word of stalls.def. */
const char *stall_word(enum stall_cause cause);

/* The meter of one actor, which alone touches it. */
struct stall_meter {
	struct stalls *stalls; /* NULL: nothing is kept, and nothing costs anything */
	uint64_t round_us;     /* 0: idle; else when it woke up */
	uint64_t since_us;     /* the last begin or end */
	uint64_t told_us;      /* of this round, under a cause of its own */
	bool is_thread;
};

/* IS_THREAD: it runs on real threads, which are asked how long they waited for a processor. */
void stall_meter_init(struct stall_meter *meter, struct stalls *stalls, bool is_thread);

/* What comes may take long. */
void stall_begin(struct stall_meter *meter);
/* It has ended, and what comes now may take long as well. */
void stall_end(struct stall_meter *meter, enum stall_cause cause);
/* As stall_end(), with times that the caller has anyway. */
void stall_took(struct stall_meter *meter, enum stall_cause cause, uint64_t begin_us,
                uint64_t end_us);

/* The actor has an item: the first one after a pause begins a round, in which small things may add
 * up. */
static inline void
stall_enter(struct stall_meter *meter)
{
	if (meter->round_us == 0)
		stall_begin(meter);
}
/* The round is over. */
void stall_leave(struct stall_meter *meter);

#endif
