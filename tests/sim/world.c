/* The world's steps and their trace. */
#include "tests/sim/world.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "tests/sim/host.h"

void
world_init(struct world *world, uint64_t seed, const struct options *options)
{
	memset(world, 0, sizeof *world);
	world->seed = seed;
	world->options = *options;
	world->now_us = 10 * SECOND_US;
	world->network_random = random_for(seed, 'n');
	world->disk_random = random_for(seed, 'd');
	world->process_random = random_for(seed, 'p');
	world->fault_random = random_for(seed, 'f');
	world->workload_random = random_for(seed, 'w');
	world->change_random = random_for(seed, 'm');
}

bool
world_uses(const struct world *world, unsigned index)
{
	if (index < MEMBERS_LIMIT)
		return index < world->options.members;
	if (index < MEMBERS_LIMIT + CLIENTS_LIMIT)
		return index - MEMBERS_LIMIT < world->options.clients;
	return index - MEMBERS_LIMIT - CLIENTS_LIMIT < world->options.living;
}

bool
world_has_wild_clocks(const struct world *world)
{
	return world->options.clock_ppm > 50000;
}

void
world_fini(struct world *world)
{
	agenda_fini(&world->agenda);
}

bool
world_step(struct world *world)
{
	struct happening event;

	if (world->has_failed || !agenda_take(&world->agenda, &event))
		return false;
	world->statistics.events++;
	world_note(world, event.at_us ^ event.sequence << 40);
	event.happen(world, event.argument, event.number);
	return !world->has_failed;
}

/* ---- the trace ---- */

void
world_note(struct world *world, uint64_t fact)
{
	world->trace_hash = random_mix(world->trace_hash * 31 + fact);
}

void
world_print_line(const struct host *host, const struct line *line)
{
	printf("%10.6f %-3s %s\n", (double)line->at_us / 1e6, host ? host->name : "-", line->text);
}

void
world_trace(struct world *world, const struct host *host, const char *format, ...)
{
	struct line other, *line = &other;
	va_list arguments;

	if (host && host->is_member)
		line = &world->lines[host->index]
		                    [world->line_counts[host->index]++ % HISTORY_LINES];
	line->at_us = world->now_us;
	va_start(arguments, format);
	vsnprintf(line->text, sizeof line->text, format, arguments);
	va_end(arguments);
	for (const char *at = line->text; *at; at++)
		world->trace_hash = (world->trace_hash ^ (uint8_t)*at) * UINT64_C(0x100000001b3);
	if (world->is_tracing)
		world_print_line(host, line);
}

/* Beyond the budget the ensemble may stop.  Once members have forgotten what they promised and
 * cannot know, only what a member knows by itself is left to be held to. */
static bool
is_forgiven(const struct world *world, const char *checker)
{
	static const char *const kept[] = {"own", "durable", "promise", "check", "codec", "stop"};

	if (world->options.beyond > 0 && strcmp(checker, "progress") == 0)
		return true;
	for (unsigned i = 0; i < sizeof kept / sizeof *kept; i++)
		if (strcmp(checker, kept[i]) == 0)
			return false;
	return world->has_forgotten;
}

void
world_fail(struct world *world, const char *checker, const char *format, ...)
{
	va_list arguments;

	if (world->has_failed)
		return;
	if (is_forgiven(world, checker)) {
		world->statistics.forgiven++;
		return;
	}
	world->has_failed = true;
	snprintf(world->checker, sizeof world->checker, "%s", checker);
	va_start(arguments, format);
	vsnprintf(world->failure, sizeof world->failure, format, arguments);
	va_end(arguments);
	world_trace(world, NULL, "BROKEN %s: %s", checker, world->failure);
}
