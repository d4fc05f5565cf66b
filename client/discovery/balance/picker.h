/*
 * Picking: a slate that any thread can pick from while another one updates it.
 *
 * Threads are spread over stripes, each with a lock and chance of its own, so that
 * they meet only where the same instance is picked.  There are two copies of the slate.
 * An update changes the spare copy, publishes it by locking each used stripe once, and then
 * repeats the change in the other copy, which has no readers left.  So a pick waits
 * only for the exchange of a pointer, and sees all of an update or nothing.  An update
 * waits only for the picks that have begun.
 *
 * A pick keeps its target, and its stripe, until it is done, in whatever thread:
 * the picker goes when it is closed and the last pick is done.
 */
#ifndef CLIENT_DISCOVERY_PICKER_H
#define CLIENT_DISCOVERY_PICKER_H

#include "client/discovery/balance/balance.h"
#include "shared/base/clock.h"

struct picker;

/* CLOCK must outlive every pick.  The zone is copied; breaker and load_percent are complete.  NULL
 * when memory ran out. */
struct picker *picker_new(const struct balance_options *options, struct clock *clock);

/* Nothing is picked any more. */
void picker_close(struct picker *picker);

uint64_t picker_now_ms(const struct picker *picker);

/* Apply UPDATE.  One thread at a time.  Returns SYNOD_OK or SYNOD_NO_MEMORY: then picks see either
 * all of it or nothing, and the next update must repeat its instances. */
int picker_update(struct picker *picker, const struct slate_update *update);

/* As synod_resolver_use_keys().  Not concurrently with an update. */
int picker_use_keys(struct picker *picker);

/* Return how many present instances have an open breaker. */
size_t picker_open_count(struct picker *picker);

/* Was the picker created by a parent of this process?  Then its mutexes must not be used. */
bool picker_is_inherited(const struct picker *picker);

/* As synod_resolver_pick() and synod_pick_done(). */
int picker_pick(struct picker *picker, const struct synod_pick_options *options,
                struct synod_pick *pick);
void picker_done(struct synod_pick *pick, enum synod_outcome outcome);

/* The machine's clock, to a few milliseconds and in a few nanoseconds. */
struct clock *picker_clock_coarse(void);

#endif
