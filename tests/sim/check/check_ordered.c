/* An ordered read of the client library reflects the handle's earlier writes, and no later one. */
#include "tests/sim/history.h"

/* The newest outcomes of one handle, in the order of its calls. */
struct position {
	uint64_t incarnation;
	uint64_t written, read;
};

static void
check_record(struct world *world, const struct record *record, struct position *position)
{
	const char *why = NULL;
	char text[400];

	if (record_is_write(record)) {
		if (record->error == SYNOD_OK && record->revision <= position->read)
			why = "an earlier ordered read reflects this write";
		if (record->revision > position->written)
			position->written = record->revision;
	} else if (record->consistency == SYNOD_ORDERED) {
		world->statistics.ordered_reads++;
		if (record->revision < position->written)
			why = "the ordered read misses an earlier write";
		if (record->revision > position->read)
			position->read = record->revision;
	}
	if (why != NULL)
		world_fail(world, "ordered", "%s: %s", why, record_text(record, text, sizeof text));
}

void
check_ordered(struct world *world)
{
	struct position positions[HOSTS_LIMIT] = {{0}};

	for (size_t i = 0; i < world->history->count; i++) {
		const struct record *record = world->history->records[i];
		struct position *position = &positions[record->client];

		if (position->incarnation != record->incarnation)
			*position = (struct position){.incarnation = record->incarnation};
		if (record->outcome == OUTCOME_DONE)
			check_record(world, record, position);
	}
}
