/* Consumers that ask for an item only when their QUEUE watch gives them a turn. */
#include "tests/sim/workload/living_turns.h"

#include <string.h>

#include "client/internal/recipe_support.h"
#include "shared/base/check.h"
#include "shared/protocol/protocol.h"
#include "tests/sim/workload/living.h"

#define QUEUE LIVING_ROOT "/tasks"
#define ITEM  QUEUE "/item-"

/* The first client ignores its turns, as if it were frozen. */
static bool
is_consumer(const struct living_client *client)
{
	return client->turn_watch != nullptr && client->index > 0 && !client->is_closing;
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct living_client *client = context;

	if (event->kind == SYNOD_EVENT_END) {
		synod_watch_close(watch);
		client->turn_watch = nullptr;
	} else if (is_consumer(client)) {
		client->living->world->statistics.turns_used++;
		ask_send(ask_new(client, nullptr),
		         &(struct operation){.op = OP_TAKE, .path = slice_of(QUEUE)});
	}
}

void
waiting_act(struct living_client *client)
{
	const struct synod_watch_options options = {.on_event = on_event, .context = client};

	if (client->turn_watch == nullptr) {
		CHECK(watch_open_queue(client->host->handle, QUEUE, &options,
		                       &client->turn_watch) == SYNOD_OK);
	} else if (random_below(&client->random, 8) == 0) {
		synod_watch_close(client->turn_watch);
		client->turn_watch = nullptr;
	} else {
		ask_send(ask_new(client, nullptr),
		         &(struct operation){.op = OP_CREATE,
		                             .flags = OP_SEQUENTIAL | OP_PARENTS,
		                             .path = slice_of(ITEM)});
	}
}

bool
waiting_has_settled(const struct living *living, const char **why)
{
	const struct chronicle *chronicle = living->chronicle;
	bool has_consumer = false;
	size_t items = 0;

	for (unsigned i = 0; i < living->world->options.living; i++)
		has_consumer |= is_consumer(&living->clients[i]);
	if (!has_consumer || chronicle->has_gap)
		return true;
	for (size_t i = 0; i < chronicle->count; i++) {
		const struct chronicled *change = &chronicle->changes[i];

		if (strncmp(change->path, ITEM, strlen(ITEM)) == 0)
			items += (change->kind == SYNOD_CREATED) - (change->kind == SYNOD_DELETED);
	}
	if (items > 0)
		*why = "an item stayed free while a consumer waited";
	return items == 0;
}
