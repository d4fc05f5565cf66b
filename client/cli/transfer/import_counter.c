/* Sees that counters of sequential children are back where they were. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/import.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "shared/base/error.h"

/* Nodes are stored with their counters (sequence_min).  What is missing in the end is counted up:
 * the root's, which nobody stores, and where nodes had children already.  A node counts every child
 * that it ever had: children are made and deleted, so many in each transaction. */
#define STEPS_AT_ONCE 64
#define STEPS_MAX     10000000
#define STEP_NAME     ".synod-counting"

void
import_remember_counter(struct import *import, const char *path, uint64_t sequence)
{
	import->counters =
		must_resize(import->counters, import->counter_count + 1, sizeof *import->counters);
	import->counters[import->counter_count++] = (struct import_counter){
		.path = must_copy(path), .sequence = sequence, .import = import};
}

static int
count_up(struct import *import, const char *path, uint64_t steps)
{
	struct synod_operation operations[2 * STEPS_AT_ONCE];
	char *child = files_join(path, STEP_NAME);
	int error = SYNOD_OK;

	for (size_t i = 0; i < 2 * STEPS_AT_ONCE; i++)
		operations[i] = (struct synod_operation){
			.op = i % 2 ? SYNOD_OP_DELETE : SYNOD_OP_CREATE,
			.path = child,
		};
	while (steps > 0 && !error) {
		uint64_t now = steps < STEPS_AT_ONCE ? steps : STEPS_AT_ONCE;
		struct synod_transaction transaction = {
			.then_operations = operations,
			.then_count = 2 * now,
		};

		error = synod_txn(import->cli->synod, &transaction, NULL, NULL);
		steps -= now;
	}
	free(child);
	return error;
}

static void
on_stat(void *context, const struct synod_result *result)
{
	struct import_counter *counter = context;

	counter->error = result->error;
	counter->current = result->node.stat.sequence;
	pipeline_leave(&counter->import->pipeline, 0);
}

static void
read_counters(struct import *import)
{
	for (size_t i = 0; i < import->counter_count && !import->stop_error; i++) {
		struct import_counter *counter = &import->counters[i];
		const struct synod_read_options options = {
			.call = {.done = on_stat, .context = counter}};
		int error;

		pipeline_enter(&import->pipeline, 0);
		error = synod_stat(import->cli->synod, counter->path, &options, NULL);
		if (error != SYNOD_OK)
			on_stat(counter, &(struct synod_result){.error = error});
	}
	pipeline_drain(&import->pipeline);
}

static int
restore_counter(struct import *import, const struct import_counter *counter)
{
	if (counter->error || counter->current >= counter->sequence)
		return counter->error;
	if (counter->sequence - counter->current > STEPS_MAX)
		return SYNOD_LIMIT;
	return count_up(import, counter->path, counter->sequence - counter->current);
}

void
import_restore_counters(struct import *import)
{
	read_counters(import);
	for (size_t i = 0; i < import->counter_count; i++) {
		struct import_counter *counter = &import->counters[i];
		int error = import->stop_error ? SYNOD_OK : restore_counter(import, counter);

		if (error) {
			import->refused++;
			cli_warn(counter->path,
			         "cannot restore the sequence counter to %" PRIu64 ": %s (%s)",
			         counter->sequence, error_text(error), error_name(error));
		}
		free(counter->path);
	}
	free(import->counters);
}
