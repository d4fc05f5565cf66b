/*
 * The commands behind the changes: what the ensemble was told to do, and when by its
 * own time, as it is first applied anywhere.
 *
 * Taken where a member hands a command to its namespace: the linker puts the function
 * below in the place of namespace_apply() (rules.mk).
 */
#include <stdio.h>
#include <string.h>

#include "server/namespace/revision.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/check/check_crash_loop.h"
#include "tests/sim/check/check_divergence.h"
#include "tests/sim/chronicle.h"
#include "tests/sim/oracle.h"
#include "tests/sim/run.h"
#include "tests/sim/workload/living.h"
#include "tests/sim/workload/zookeeper.h"

/* Of a registration's transaction, this is the creation of the service. */
static bool
find_creation(const struct command *command, struct operation *operation)
{
	struct transaction transaction;

	if (command->op == OP_CREATE || command->op == OP_PUT || command->op == OP_ACQUIRE ||
	    command->op == OP_REGISTER)
		return operation_decode(command->op, command->body, operation, NULL) == SYNOD_OK;
	if (command->op != OP_TXN ||
	    transaction_decode(command->body, &transaction, NULL) != SYNOD_OK ||
	    transaction.else_count == 0)
		return false;
	operation_next(&transaction.else_operations, operation);
	return operation->op == OP_CREATE && operation->kind == SYNOD_SERVICE;
}

/* Of what makes nodes: where, and of which kind. */
static void
take_operation(struct commanded *to, const struct command *command)
{
	struct operation operation;

	if (!find_creation(command, &operation) || operation.path.size >= sizeof to->path)
		return;
	memcpy(to->path, operation.path.bytes, operation.path.size);
	to->is_prefix = (operation.flags & OP_SEQUENTIAL) != 0;
	to->kind = operation.kind;
	to->brake_percent = operation.brake_percent;
}

static void
take_command(struct chronicle *chronicle, uint64_t slot, const struct namespace *namespace,
             struct slice value, const struct applied *applied)
{
	struct command command;
	struct commanded *to;

	if (slot <= chronicle->commanded_slot || command_decode(value, &command) != SYNOD_OK)
		return;
	chronicle->commanded_slot = slot;
	LIVING_GROW(chronicle->commands, chronicle->command_count, chronicle->command_capacity);
	to = &chronicle->commands[chronicle->command_count++];
	*to = (struct commanded){
		.slot = slot,
		.revision = namespace_applied_revision(namespace),
		.level = namespace->level,
		.follows_start = chronicle->has_new_leader,
		.uptime_ms = command.uptime_ms,
		.type = command.type,
		.op = command.type == COMMAND_CLIENT ? command.op : 0,
		.session = command.session,
		.error = applied->error,
		.opened = applied->session_opened,
		.timeout_ms = applied->timeout_ms,
	};
	chronicle->has_new_leader = false;
	if (to->op != 0)
		take_operation(to, &command);
}

const struct commanded *
chronicle_command(const struct chronicle *chronicle, uint64_t slot)
{
	size_t low = 0, high = chronicle->command_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (chronicle->commands[middle].slot < slot)
			low = middle + 1;
		else
			high = middle;
	}
	return low < chronicle->command_count && chronicle->commands[low].slot == slot
	               ? &chronicle->commands[low]
	               : NULL;
}

const struct commanded *
chronicle_command_up_to(const struct chronicle *chronicle, uint64_t revision)
{
	size_t low = 0, high = chronicle->command_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (chronicle->commands[middle].revision <= revision)
			low = middle + 1;
		else
			high = middle;
	}
	return low > 0 ? &chronicle->commands[low - 1] : NULL;
}

int __real_namespace_apply(struct namespace *namespace, uint64_t slot, struct slice value,
                           struct applied *applied, struct buffer *result);
int __wrap_namespace_apply(struct namespace *namespace, uint64_t slot, struct slice value,
                           struct applied *applied, struct buffer *result);

/* A crash in the middle of it: then whoever applies the command next is the first. */
int
__wrap_namespace_apply(struct namespace *namespace, uint64_t slot, struct slice value,
                       struct applied *applied, struct buffer *result)
{
	struct world *world = run_world();
	size_t cuts = namespace->cuts.count;
	int error;

	if (world != NULL)
		oracle_before_command(world, namespace);
	if (world != NULL && world->crash_loop != NULL)
		check_crash_loop_on_command(world->crash_loop, slot);
	error = __real_namespace_apply(namespace, slot, value, applied, result);
	if (world != NULL && namespace->cuts.count > cuts)
		world->statistics.cuts++;
	if (error == SYNOD_OK && world != NULL)
		oracle_after_command(world, namespace);
	if (error == SYNOD_OK && world != NULL && world->divergence != NULL)
		check_divergence_on_command(world->divergence, namespace);

	if (error == SYNOD_OK && world != NULL && world->options.living > 0 &&
	    world->restore == NULL)
		take_command(world->living->chronicle, slot, namespace, value, applied);
	if (error == SYNOD_OK && world != NULL && world->zookeeper != NULL)
		zk_model_on_apply(world->zookeeper, namespace, value, applied);
	return error;
}

int __real_namespace_apply_start(struct namespace *namespace, uint64_t slot,
                                 struct command_ballot ballot);
int __wrap_namespace_apply_start(struct namespace *namespace, uint64_t slot,
                                 struct command_ballot ballot);

int
__wrap_namespace_apply_start(struct namespace *namespace, uint64_t slot,
                             struct command_ballot ballot)
{
	struct world *world = run_world();

	if (world != NULL && world->options.living > 0 && world->restore == NULL &&
	    slot > world->living->chronicle->commanded_slot)
		world->living->chronicle->has_new_leader = true;
	return __real_namespace_apply_start(namespace, slot, ballot);
}
