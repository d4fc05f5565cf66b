/* What the world knows: hands messages and states to the checkers, and counts. */
#include "tests/sim/oracle.h"
#include "server/executor/internal.h"
#include "server/member/state.h"
#include "tests/sim/check/check_divergence.h"
#include "tests/sim/check/check_upgrade.h"
#include "tests/sim/run.h"

#include <stdlib.h>

#include "server/paxos/codec.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/check/check_restore.h"
#include "tests/sim/put_back.h"
#include "tests/sim/workload/living.h"

struct oracle {
	struct world *world;
	struct check_epochs *epochs;
	struct check_durable *durable;
	struct check_chosen *chosen;
	struct check_state *state;
	struct check_deferred *deferred;
	struct check_own *own; /* NULL: within the budget the others say it all */
	struct check_leader *leader;
	struct check_deaf *deaf;
	struct check_expiry *expiry;
	struct check_replay replays[MEMBERS_LIMIT];
};

struct oracle *
oracle_new(struct world *world)
{
	struct oracle *oracle = check_calloc(1, sizeof *oracle);

	oracle->world = world;
	oracle->epochs = check_epochs_new(world);
	oracle->durable = check_durable_new(world, oracle->epochs);
	oracle->chosen = check_chosen_new(world, oracle->durable);
	oracle->state = check_state_new(world);
	oracle->deferred = check_deferred_new(world);
	if (world->options.beyond > 1)
		oracle->own = check_own_new(world);
	oracle->leader = check_leader_new(world);
	oracle->deaf = check_deaf_new(world);
	oracle->expiry = check_expiry_new();
	return oracle;
}

void
oracle_free(struct oracle *oracle)
{
	check_chosen_free(oracle->chosen);
	check_durable_free(oracle->durable);
	check_epochs_free(oracle->epochs);
	check_state_free(oracle->state);
	check_deferred_free(oracle->deferred);
	if (oracle->own)
		check_own_free(oracle->own);
	check_leader_free(oracle->leader);
	check_deaf_free(oracle->deaf);
	check_expiry_free(oracle->expiry);
	free(oracle);
}

/* The checkers know the slots of the first ensemble, and of members that have kept their disks. */
static bool
is_followed(const struct host *host)
{
	return !host->is_wiped && host->world->restore == NULL;
}

static void
count_message(struct statistics *statistics, const struct paxos_message *message)
{
	statistics->messages++;
	switch (message->type) {
	case MESSAGE_PREPARE: statistics->prepares++; break;
	case MESSAGE_PROMISE: statistics->promises++; break;
	case MESSAGE_REFUSE: statistics->refusals++; break;
	case MESSAGE_RESYNC: statistics->resyncs++; break;
	case MESSAGE_ACCEPT_SYNC:
		statistics->syncs++;
		if (message->previous + message->entry_count < message->length)
			statistics->sync_pages++;
		break;
	case MESSAGE_TRANSFER: statistics->transfers++; break;
	case MESSAGE_READ_INDEX: statistics->read_indexes++; break;
	default: break;
	}
}

static void
trace_message(struct world *world, const struct host *host, const struct paxos_message *message)
{
	world_trace(world, host,
	            "-> m%lu %s b=%lu.%lu a=%lu.%lu length=%lu chosen=%lu base=%lu previous=%lu+%u "
	            "sequence=%lu flags=%u",
	            (unsigned long)message->to, paxos_message_name(message->type),
	            (unsigned long)message->ballot.round, (unsigned long)message->ballot.member,
	            (unsigned long)message->accepted.round, (unsigned long)message->accepted.member,
	            (unsigned long)message->length, (unsigned long)message->chosen,
	            (unsigned long)message->base, (unsigned long)message->previous,
	            message->entry_count, (unsigned long)message->sequence, message->flags);
}

void
oracle_on_message(struct oracle *oracle, struct host *host, struct slice body)
{
	struct paxos_message message;

	world_note(oracle->world, body.size);
	if (paxos_message_decode(body, &message) != SYNOD_OK) {
		world_fail(oracle->world, "codec", "%s sends what it could not read itself",
		           host->name);
		return;
	}
	count_message(&oracle->world->statistics, &message);
	if (oracle->world->is_tracing)
		trace_message(oracle->world, host, &message);
	if (is_followed(host)) {
		check_epochs_on_run(oracle->epochs, host);
		check_epochs_on_message(oracle->epochs, host, &message);
		check_durable_on_message(oracle->durable, host, &message);
		check_chosen_on_message(oracle->chosen, host, &message);
		check_deferred_on_message(oracle->deferred, host, &message);
	} else if (host->is_wiped && !host->may_forget) {
		put_back_on_message(host, &message);
	}
	paxos_message_fini(&message);
}

void
oracle_on_start(struct oracle *oracle, struct host *host)
{
	oracle->replays[host->index] =
		(struct check_replay){.version = host->member->identity.version};
	if (oracle->world->restore != NULL)
		check_restore_on_start(oracle->world->restore, host);
	if (!is_followed(host))
		return;
	check_epochs_on_run(oracle->epochs, host);
	check_durable_on_start(oracle->durable, host);
	check_chosen_on_start(oracle->chosen, host);
	check_deferred_on_start(oracle->deferred, host);
	if (oracle->own)
		check_own_on_start(oracle->own, host);
}

void
oracle_on_run(struct oracle *oracle, struct host *host)
{
	if (!is_followed(host))
		return;
	check_epochs_on_run(oracle->epochs, host);
	check_durable_on_run(oracle->durable, host);
	check_deferred_on_run(oracle->deferred, host);
	check_chosen_on_run(oracle->chosen, host);
	check_leader_on_run(oracle->leader, host);
	check_deaf_on_run(oracle->deaf);
	check_upgrade_on_run(host);
	if (oracle->own)
		check_own_on_run(oracle->own, host);
}

void
oracle_on_executor_run(struct oracle *oracle, struct host *host)
{
	if (!is_followed(host))
		return;
	if (!check_divergence_is_corrupt(host))
		check_state_on_run(oracle->state, host);
	check_upgrade_on_executor_run(host);
	if (oracle->world->options.living > 0)
		chronicle_on_run(oracle->world->living->chronicle, host);
	if (oracle->own)
		check_own_on_executor_run(oracle->own, host);
}

static bool
is_followed_namespace(const struct host *host, const struct namespace *namespace)
{
	return host != NULL && host->member != NULL && is_followed(host) &&
	       executor_namespace(host->member->executor) == namespace;
}

void
oracle_before_command(struct world *world, const struct namespace *namespace)
{
	if (world->options.living > 0 && is_followed_namespace(world->running, namespace))
		chronicle_on_run(world->living->chronicle, world->running);
}

void
oracle_after_command(struct world *world, const struct namespace *namespace)
{
	if (is_followed_namespace(world->running, namespace))
		check_state_on_command(world->oracle->state, world->running, namespace);
}

/* The linker substitutes this for the executor's apply_batch() (rules.mk).  Responses and events
 * have left when it returns, and the power may fail in the commit that follows. */
void __real_apply_batch(struct executor *executor, struct apply_item *item);
void __wrap_apply_batch(struct executor *executor, struct apply_item *item);

void
__wrap_apply_batch(struct executor *executor, struct apply_item *item)
{
	struct world *world = run_world();

	__real_apply_batch(executor, item);
	if (world->options.living > 0 && is_followed(world->running))
		chronicle_on_run(world->living->chronicle, world->running);
}

void
oracle_on_cut_off(struct oracle *oracle, const struct host *host)
{
	check_deaf_on_cut_off(oracle->deaf, host);
}

struct check_expiry *
oracle_expiry(struct oracle *oracle)
{
	return oracle->expiry;
}

struct check_replay *
oracle_replay(const struct host *host)
{
	return &host->world->oracle->replays[host->index];
}

void
oracle_at_end(struct oracle *oracle)
{
	if (oracle->own)
		check_own_at_end(oracle->own);
}
