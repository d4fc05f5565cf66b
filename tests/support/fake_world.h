/*
 * A world in one thread: a clock that stands still until told, chance from a
 * seed, and a network of pipes in memory with a fixed delay.
 *
 * Things happen in fake_world_step() only: it runs the actors that belong to the world
 * until they are idle, then moves the clock to the next event.
 */
#ifndef TESTS_SUPPORT_FAKE_WORLD_H
#define TESTS_SUPPORT_FAKE_WORLD_H

#include "shared/base/actor.h"
#include "shared/base/clock.h"
#include "shared/net/transport.h"

#define FAKE_WORLD_DELAY_US 100

struct world;

struct world *fake_world_new(uint64_t seed);
void fake_world_free(struct world *world);

struct transport *fake_world_transport(struct world *world);
struct clock *fake_world_clock(struct world *world);
/* Move the wall clock from 1970 to 2023, as a restore needs. */
void fake_world_set_date(struct world *world);
uint64_t fake_world_now_ms(struct world *world);

/* Actors (ACTOR_MANUAL) that fake_world_step() runs, until removed. */
void fake_world_add_actor(struct world *world, struct actor *actor);
void fake_world_remove_actor(struct world *world, struct actor *actor);

/* One event; false if nothing will ever happen again. */
bool fake_world_step(struct world *world);

/* Until *FLAG, at most MS of the world's time; returns *FLAG. */
bool fake_world_run_until(struct world *world, const bool *flag, unsigned ms);
void fake_world_run_for(struct world *world, unsigned ms);

/* Nothing passes to or from the listener at ADDRESS any more, and nobody is told; or again, with
 * what has waited meanwhile. */
void fake_world_cut(struct world *world, const char *address, bool is_cut);

/* How long everything is under way from now on, one way. */
void fake_world_set_delay(struct world *world, uint64_t us);

/* What listeners' ends send from now on arrives in pieces of SIZE bytes, one each US; 0: at once.
 */
void fake_world_set_trickle(struct world *world, size_t size, uint64_t us);

/* By how much the transport says that timers ring late, as on a busy machine.  They do not. */
void fake_world_set_late(struct world *world, uint64_t us);

#endif
