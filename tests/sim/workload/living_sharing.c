/* Living clients that share one instance. */
#include "tests/sim/workload/living_sharing.h"

#include "shared/base/error.h"
#include "tests/sim/workload/living.h"

static void
on_status(void *context, struct synod_service *service, enum synod_service_status status, int error)
{
	struct living_client *client = context;
	struct world *world = client->living->world;

	(void)service;
	world_trace(world, client->host, "shared registration: status %d, %s", (int)status,
	            error_name(error));
	world->statistics.sharers_standing_by +=
		status == SYNOD_SERVICE_STANDBY || status == SYNOD_SERVICE_TAKEN_OVER;
}

static enum synod_health
draw_health(struct random *random)
{
	return random_below(random, 2) ? SYNOD_PASSING : (enum synod_health)random_below(random, 5);
}

static void
join(struct living_client *client)
{
	struct sharer *sharer = &client->services.sharer;
	struct synod_service_options options = {
		.instance = {.id = SHARED_ID, .address = "w", .port = 80},
		.brake_percent = (unsigned)client->living->world->options.brake_percent,
		.on_status = on_status,
		.context = client,
	};
	int error;

	options.instance.health = draw_health(&client->random);
	options.shared = random_below(&client->random, 3) != 0;
	options.handover_ms = random_between(&client->random, 1, 1000);
	client->living->services.joined_count++;
	*sharer = (struct sharer){.is_shared = options.shared != 0};
	world_trace(client->living->world, client->host, "shared registration begins, shared=%d",
	            sharer->is_shared);
	error = synod_service_register(client->host->handle, SHARED_SERVICE, &options,
	                               &sharer->handle);
	if (error != SYNOD_OK)
		world_fail(client->living->world, "client", "the library refused to register: %s",
		           error_name(error));
}

static void
leave(struct living_client *client)
{
	world_trace(client->living->world, client->host, "shared registration is deregistered");
	synod_service_deregister(client->services.sharer.handle, 0);
	client->services.sharer = (struct sharer){0};
}

static void
operate(struct living_client *client)
{
	struct synod *synod = client->host->handle;
	struct ask *ask = ask_new(client, NULL);
	const struct synod_write_options removing = {.call = ask_call(ask)};
	const struct synod_update_options draining = {.call = removing.call};

	ask->is_local = true; /* a drain that the library ends itself has no revision */
	if (random_below(&client->random, 3) != 0) {
		client->living->services.removal_count++;
		ask_made(ask, synod_delete(synod, SHARED_PATH, &removing, NULL));
	} else {
		ask_made(ask,
		         synod_instance_drain(synod, SHARED_SERVICE, SHARED_ID, NULL, &draining));
	}
}

/* A new worker repairs any record, and would hide a standby that does not.  So in half of the seeds
 * the workers join only at first, and then end only by crashing or closing. */
static bool
may_join(const struct living *living)
{
	const struct options *options = &living->world->options;

	return options->l_share % 2 == 0 || living->services.joined_count < options->living;
}

void
sharing_act(struct living_client *client)
{
	struct synod_service *handle = client->services.sharer.handle;
	uint64_t drawn = random_below(&client->random, 24);

	if (handle == NULL) {
		if (may_join(client->living))
			join(client);
	} else if (!may_join(client->living) ||
	           drawn >= (synod_service_status(handle) == SYNOD_SERVICE_REMOVED ? 10 : 6)) {
		synod_service_set_health(handle, draw_health(&client->random));
	} else if (drawn == 0) {
		operate(client);
	} else {
		leave(client);
	}
}
