/*
 * Time and chance, behind an operation table, so that the simulator can replace
 * them.  Nothing else in Synod reads a clock or draws a random number.
 */
#ifndef SHARED_CLOCK_H
#define SHARED_CLOCK_H

#include <stddef.h>
#include <stdint.h>
#include <time.h>

/*
 * Deadlines are measured with the clock that goes on while the machine sleeps: the
 * rest of the ensemble does not wait, and ends its sessions meanwhile.
 */
#ifdef CLOCK_BOOTTIME
#define CLOCK_OF_DEADLINES CLOCK_BOOTTIME
#else
#define CLOCK_OF_DEADLINES CLOCK_MONOTONIC
#endif

struct clock;

struct clock_ops {
	/* Since an arbitrary point; never goes back, and counts the machine's sleep. */
	uint64_t (*now_us)(struct clock *clock);
	uint64_t (*wall_ms)(struct clock *clock); /* Unix time */
	/* SIZE unpredictable bytes (getrandom). */
	void (*random)(struct clock *clock, void *bytes, size_t size);
	/* The CPU time of the calling thread.  Only a member's clock needs it. */
	uint64_t (*thread_us)(struct clock *clock);
};

struct clock {
	const struct clock_ops *ops;
};

/* The machine's own; one static object, any thread. */
struct clock *clock_real(void);

/*
 * Conditions cannot wait on CLOCK_OF_DEADLINES.  They wait on CLOCK_MONOTONIC, which
 * stands still in a sleep, no longer than this at a time, and then look at the clock again.
 */
#define CLOCK_LOOK_MS 500

/* For pthread_cond_timedwait() on such a condition: in TIMEOUT_MS, or CLOCK_LOOK_MS if that is
 * sooner. */
struct timespec clock_look_again(unsigned timeout_ms);

static inline uint64_t
clock_now_us(struct clock *clock)
{
	return clock->ops->now_us(clock);
}
static inline uint64_t
clock_now_ms(struct clock *clock)
{
	return clock->ops->now_us(clock) / 1000;
}
static inline uint64_t
clock_wall_ms(struct clock *clock)
{
	return clock->ops->wall_ms(clock);
}
static inline uint64_t
clock_random(struct clock *clock)
{
	uint64_t value;

	clock->ops->random(clock, &value, sizeof value);
	return value;
}

#endif
