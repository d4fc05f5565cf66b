/* Virtual time and an in-memory network for tests that must be exact. */
#include "tests/support/fake_world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "tests/support/network_memory.h"
#include "tests/support/random.h"

#define ACTORS_MAX 64
#define CUTS_MAX   16

/* An address to which nothing passes. */
struct cut {
	char address[64];
	bool is_cut;
};

struct world {
	struct agenda agenda; /* first */
	uint64_t delay_us;    /* of what is sent */
	size_t piece_size;    /* 0: whatever is sent arrives in one piece */
	uint64_t piece_us;
	uint64_t late_us; /* as the transport says */
	struct transport_ops transport_ops;
	struct place place; /* of everybody */
	struct clock clock;
	uint64_t wall_offset_ms;
	struct random random;
	struct actor *actors[ACTORS_MAX];
	unsigned actor_count;
	struct cut cuts[CUTS_MAX];
};

/* ---- events ---- */

static void
run_actors(struct world *world)
{
	bool has_run;

	do {
		has_run = false;
		for (unsigned i = 0; i < world->actor_count; i++)
			has_run |= actor_run(world->actors[i]);
	} while (has_run);
}

bool
fake_world_step(struct world *world)
{
	struct happening event;

	run_actors(world);
	if (!agenda_take(&world->agenda, &event))
		return false;
	event.happen(world, event.argument, event.number);
	run_actors(world);
	return true;
}

bool
fake_world_run_until(struct world *world, const bool *flag, unsigned ms)
{
	struct agenda *agenda = &world->agenda;
	uint64_t end_us = agenda->now_us + ms * UINT64_C(1000);

	run_actors(world);
	while (!*flag && agenda->heap_count > 0 && agenda->heap[0].at_us <= end_us)
		fake_world_step(world);
	if (!*flag)
		agenda->now_us = end_us;
	return *flag;
}

void
fake_world_run_for(struct world *world, unsigned ms)
{
	const bool never = false;

	fake_world_run_until(world, &never, ms);
}

/* ---- clock ---- */

static struct world *
world_of_clock(struct clock *clock)
{
	return (struct world *)((char *)clock - offsetof(struct world, clock));
}

static uint64_t
now_us(struct clock *clock)
{
	return world_of_clock(clock)->agenda.now_us;
}

static uint64_t
wall_ms(struct clock *clock)
{
	return world_of_clock(clock)->wall_offset_ms + now_us(clock) / 1000;
}

void
fake_world_set_date(struct world *world)
{
	world->wall_offset_ms = UINT64_C(1700000000000);
}

static void
draw(struct clock *clock, void *bytes, size_t size)
{
	uint8_t *to = bytes;

	for (size_t i = 0; i < size; i++)
		to[i] = (uint8_t)(random_next(&world_of_clock(clock)->random) >> 56);
}

static const struct clock_ops clock_ops = {now_us, wall_ms, draw, now_us};

/* ---- the network: a fixed delay, and cuts ---- */

static struct place *
find(struct place *place, const char *text)
{
	struct address address;

	return address_parse(text, &address) == SYNOD_OK ? place : NULL;
}

static uint64_t
delay_us(struct world *world)
{
	return world->delay_us;
}

static bool
is_cut(const struct memory_stream *stream)
{
	const struct world *world = stream->place->world;

	for (unsigned i = 0; i < CUTS_MAX; i++)
		if (strcmp(world->cuts[i].address, stream->address) == 0)
			return world->cuts[i].is_cut;
	return false;
}

static void
flush(struct memory_stream *stream)
{
	struct world *world = stream->place->world;
	struct slice left = buffer_slice(&stream->output);
	uint64_t delay_us = world->delay_us;
	bool is_narrow = world->piece_size > 0 && stream->deadline_us == 0; /* not dialled */

	while (stream->peer && left.size > 0) {
		struct slice piece = left;

		if (is_narrow && piece.size > world->piece_size)
			piece.size = world->piece_size;
		memory_stream_send(stream, piece);
		left.bytes += piece.size;
		left.size -= piece.size;
		world->delay_us += world->piece_us;
	}
	world->delay_us = delay_us;
	buffer_clear(&stream->output);
}

static const struct place_rules rules = {
	.find = find,
	.delay_us = delay_us,
	.is_blocked = is_cut,
	.is_unanswered = is_cut,
	.flush = flush,
};

void
fake_world_cut(struct world *world, const char *address, bool is_to_cut)
{
	for (unsigned i = 0; i < CUTS_MAX; i++) {
		struct cut *one = &world->cuts[i];

		if (one->address[0] != '\0' && strcmp(one->address, address) != 0)
			continue;
		snprintf(one->address, sizeof one->address, "%s", address);
		one->is_cut = is_to_cut;
		return;
	}
}

void
fake_world_set_delay(struct world *world, uint64_t us)
{
	world->delay_us = us;
}

void
fake_world_set_trickle(struct world *world, size_t size, uint64_t us)
{
	world->piece_size = size;
	world->piece_us = us;
}

void
fake_world_set_late(struct world *world, uint64_t us)
{
	world->late_us = us;
}

static uint64_t
late_us(struct transport *transport)
{
	return ((struct place *)transport)->world->late_us;
}

/* ---- the world ---- */

struct world *
fake_world_new(uint64_t seed)
{
	struct world *world = check_calloc(1, sizeof *world);

	place_init(&world->place, world, &rules);
	world->transport_ops = *world->place.transport.ops;
	world->transport_ops.late_us = late_us;
	world->place.transport.ops = &world->transport_ops;
	world->clock.ops = &clock_ops;
	world->agenda.now_us = 1000000;
	world->random.state = seed;
	world->delay_us = FAKE_WORLD_DELAY_US;
	return world;
}

void
fake_world_free(struct world *world)
{
	while (fake_world_step(world))
		continue;
	CHECK(world->place.listeners == NULL);
	agenda_fini(&world->agenda);
	free(world);
}

struct transport *
fake_world_transport(struct world *world)
{
	return &world->place.transport;
}

struct clock *
fake_world_clock(struct world *world)
{
	return &world->clock;
}

uint64_t
fake_world_now_ms(struct world *world)
{
	return world->agenda.now_us / 1000;
}

void
fake_world_add_actor(struct world *world, struct actor *actor)
{
	CHECK(world->actor_count < ACTORS_MAX);
	world->actors[world->actor_count++] = actor;
}

void
fake_world_remove_actor(struct world *world, struct actor *actor)
{
	for (unsigned i = 0; i < world->actor_count; i++)
		if (world->actors[i] == actor)
			world->actors[i] = world->actors[--world->actor_count];
}
