/* Follows the items that appear in an empty queue, and their claims. */
#include "client/recipes/queue_arrivals.h"

#include <string.h>

#include "shared/base/hash_map.h"
#include "shared/protocol/path.h"
#include "shared/protocol/recipe_nodes.h"

/* Returns NULL if there is no room. */
static struct arrival *
arrival_of(struct arrivals *arrivals, struct slice number)
{
	uint64_t hash = hash_bytes(number);

	for (size_t i = 0; i < arrivals->count; i++)
		if (arrivals->items[i].number_hash == hash)
			return &arrivals->items[i];
	if (arrivals->count == ARRIVALS_MAX)
		return NULL;
	arrivals->items[arrivals->count] = (struct arrival){.number_hash = hash};
	return &arrivals->items[arrivals->count++];
}

static void
record_change(struct arrivals *arrivals, const struct synod_change *change)
{
	struct arrival *arrival;
	struct slice number;
	enum item_node node;

	if ((change->kind != SYNOD_CREATED && change->kind != SYNOD_DELETED) ||
	    !item_parse_name(path_name(slice_of(change->path)), &node, &number) ||
	    node == ITEM_COUNT)
		return;
	arrival = arrival_of(arrivals, number);
	if (arrival == NULL || arrivals->doubts_changes)
		arrivals->gaps++;
	if (arrival == NULL)
		return;
	arrival->revision = change->revision;
	if (change->kind == SYNOD_CREATED) {
		arrival->nodes |= 1U << node;
		return;
	}
	arrival->nodes &= ~(1U << node);
	arrival->is_released = node == ITEM_CLAIM;
	if (arrival->nodes == 0 && !arrival->is_released)
		*arrival = arrivals->items[--arrivals->count];
}

void
arrivals_on_event(struct arrivals *arrivals, const char *queue, const struct synod_event *event)
{
	/* The ensemble may have been restored, with lower revisions than those recorded. */
	if (event->kind == SYNOD_EVENT_STATE) {
		arrivals->count = 0;
		arrivals->gaps++;
	}
	for (size_t i = 0; i < event->change_count; i++)
		if (strcmp(event->changes[i].path, queue) != 0)
			record_change(arrivals, &event->changes[i]);
}

/* Later changes can arrive before the response. */
void
arrivals_on_empty(struct arrivals *arrivals, uint64_t revision, uint64_t gaps, bool doubts_changes)
{
	size_t kept = 0;

	for (size_t i = 0; i < arrivals->count; i++)
		if (arrivals->items[i].revision > revision)
			arrivals->items[kept++] = arrivals->items[i];
	arrivals->count = kept;
	arrivals->gaps_known = gaps;
	arrivals->doubts_changes = doubts_changes;
}

size_t
arrivals_count_free(const struct arrivals *arrivals)
{
	size_t count = arrivals->gaps != arrivals->gaps_known;

	for (size_t i = 0; i < arrivals->count; i++)
		count += (arrivals->items[i].nodes & (1U << ITEM_CLAIM)) == 0;
	return count;
}
