/* Each round queues the checks of the machines that were heard since the previous one.  A later
 * round repeats a call that has failed. */
#include "server/health/machine_renewals.h"

#include <stdlib.h>
#include <string.h>

#include "client/discovery/instance/instance_update.h"
#include "client/internal/lease_renew.h"
#include "server/gateway/catalog/heartbeats.h"
#include "server/gateway/consul_format/agent_identity.h"
#include "server/health/machine_record.h"
#include "shared/base/array.h"
#include "shared/base/check.h"

#define ROUND_MS      1000
#define RENEWAL_MS    5000 /* at least this long between two renewals of a machine's checks */
#define IN_FLIGHT_MAX 500

struct heard_machine {
	struct hash_entry by_watch;
	struct heartbeat_watch *watch;
	uint64_t heartbeats; /* the count at the last visit */
	uint64_t visited_ms, renewed_ms;
	bool is_heard; /* since the visit before the last */
};

struct renewal {
	const struct catalog_instance *entry; /* retained */
	uint64_t lease;                       /* 0: the check has expired */
};

/* ---- rounds ---- */

/* Equal hosts and machines have the same watch.  An agent's identity outlasts both. */
static struct heard_machine *
find_machine(struct machine_renewals *renewals, const struct catalog_instance *entry)
{
	const struct machine machine =
		machine_of_checks(entry->instance.checks, entry->stored_check_count);
	struct heartbeat_watch *watch = heartbeats_watch(
		entry->host, host_is_agent(entry->host) ? &(struct machine){0} : &machine);
	uint64_t hash = hash_integer((uintptr_t)watch);
	struct heard_machine *found =
		HASH_ITEM(hash_map_find(&renewals->machines, hash), struct heard_machine, by_watch);

	if (found != NULL) {
		heartbeats_unwatch(watch);
		return found;
	}
	found = check_calloc(1, sizeof *found);
	found->watch = watch;
	found->heartbeats = heartbeats_count(watch);
	hash_map_insert(&renewals->machines, &found->by_watch, hash);
	return found;
}

static void
visit_machine(struct heard_machine *machine, uint64_t now_ms)
{
	uint64_t before = machine->heartbeats;

	if (machine->visited_ms == now_ms)
		return;
	machine->visited_ms = now_ms;
	machine->heartbeats = heartbeats_count(machine->watch);
	machine->is_heard = machine->heartbeats != before;
	if (machine->is_heard && now_ms >= machine->renewed_ms + RENEWAL_MS)
		machine->renewed_ms = now_ms;
}

/* Any writer of the record can name a lease in it, so only one that owns the marker is renewed. */
static void
visit_check(struct machine_renewals *renewals, const struct tracked_check *check,
            const struct catalog_instance *entry, uint64_t now_ms)
{
	struct heard_machine *machine = find_machine(renewals, entry);
	bool is_running =
		check->node == CHECK_NODE_PRESENT && check->stored.status == SYNOD_PASSING;

	visit_machine(machine, now_ms);
	if (!machine->is_heard || check->node == CHECK_NODE_UNKNOWN ||
	    (is_running && machine->renewed_ms != now_ms))
		return;
	if (!is_running && host_is_agent(entry->host))
		return; /* its results may be outdated, so only a sync ends the silence */
	ARRAY_RESERVE(renewals->queue, renewals->capacity, renewals->queued + 1);
	renewals->queue[renewals->queued++] = (struct renewal){
		catalog_instance_retain(entry), is_running ? check->stored.lease : 0};
}

static void
visit_instance(struct machine_renewals *renewals, const struct tracked_instance *instance,
               const struct catalog_view *view, uint64_t now_ms)
{
	const struct tracked_check *check = LIST_FIRST(&instance->checks);
	const struct catalog_instance *entry;

	while (check != NULL && (check->stored.kind != SYNOD_CHECK_TTL ||
	                         strcmp(check->id, HEARTBEAT_CHECK_ID) != 0))
		check = LIST_NEXT(check, link);
	entry = check != NULL ? catalog_get_instance(view, instance->service->name, instance->name)
	                      : NULL;
	if (entry != NULL)
		visit_check(renewals, check, entry, now_ms);
}

static void
forget_unvisited(struct machine_renewals *renewals, uint64_t now_ms)
{
	HASH_MAP_EACH (entry, &renewals->machines) {
		struct heard_machine *machine = HASH_ITEM(entry, struct heard_machine, by_watch);

		if (machine->visited_ms == now_ms)
			continue;
		hash_map_remove(&renewals->machines, entry);
		heartbeats_unwatch(machine->watch);
		free(machine);
	}
}

/* ---- calls ---- */

static void
on_done(void *context, const struct synod_result *result)
{
	struct machine_renewals *renewals = context;

	(void)result;
	renewals->in_flight--;
}

static int
report(void *context, struct instance_record *record, char *why)
{
	const struct catalog_instance *entry = context;
	const struct machine machine =
		machine_of_checks(entry->instance.checks, entry->stored_check_count);

	return machine_record_report(record, &machine, why);
}

static void
release_entry(void *entry)
{
	catalog_instance_release(entry);
}

static void
start_call(struct machine_renewals *renewals, struct synod *synod, struct renewal renewal)
{
	const struct catalog_instance *entry = renewal.entry;
	const struct instance_update_options options = {
		.call = {.done = on_done, .context = renewals},
		.edit = report,
		.edit_context = (void *)entry,
		.free_context = release_entry,
	};
	int error;

	renewals->in_flight++;
	if (renewal.lease != 0) {
		error = lease_renew_call(synod, renewal.lease, &options.call);
		catalog_instance_release(entry);
	} else {
		error = instance_update(synod, entry->service, entry->instance.id, &options);
	}
	if (error != SYNOD_OK)
		renewals->in_flight--;
}

void
machine_renewals_turn(struct machine_renewals *renewals, const struct check_table *table,
                      const struct catalog_view *view, struct synod *synod)
{
	uint64_t now_ms = table->now_ms;

	if (renewals->queued == 0 && now_ms >= renewals->next_round_ms) {
		renewals->next_round_ms = now_ms + ROUND_MS;
		HASH_MAP_EACH (entry, &table->instances)
			if (view != NULL)
				visit_instance(renewals,
				               HASH_ITEM(entry, struct tracked_instance, by_name),
				               view, now_ms);
		forget_unvisited(renewals, now_ms);
	}
	while (renewals->queued > 0 && renewals->in_flight < IN_FLIGHT_MAX)
		start_call(renewals, synod, renewals->queue[--renewals->queued]);
}

void
machine_renewals_fini(struct machine_renewals *renewals)
{
	while (renewals->queued > 0)
		catalog_instance_release(renewals->queue[--renewals->queued].entry);
	free(renewals->queue);
	forget_unvisited(renewals, UINT64_MAX);
	hash_map_fini(&renewals->machines);
}
