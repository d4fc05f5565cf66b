/* Runs many calls in a sliding window.  See client/internal/multicall.h. */
#include "client/internal/multicall.h"

#include <stdlib.h>

#include "client/api/submit.h"

struct slot {
	struct waiter waiter;
	int refusal_error; /* not SYNOD_OK: the call was not started */
	struct synod_result *refusal;
	size_t ahead; /* calls in flight when it was started */
};

struct run {
	struct synod *synod;
	const struct multicall *multicall;
	size_t size;
	size_t first, end; /* the calls in flight */
	struct slot slots[MULTICALL_READS_MAX];
};

static void
start_next(struct run *run)
{
	const struct multicall *multicall = run->multicall;
	struct slot *slot = &run->slots[run->end % MULTICALL_READS_MAX];
	const struct synod_call call = {.done = submit_to_waiter, .context = &slot->waiter};

	waiter_init(&slot->waiter, true);
	slot->ahead = run->end - run->first;
	slot->refusal = NULL;
	slot->refusal_error =
		multicall->start(multicall->context, run->end++, &call, &slot->refusal);
}

/* Refilling only a half-empty window lets the requests share system calls. */
static void
fill(struct run *run)
{
	if (run->end - run->first > run->size / 2)
		return;
	while (run->end < run->multicall->count && run->end - run->first < run->size)
		start_next(run);
}

static int
take_first(struct run *run, struct synod_result **result)
{
	struct slot *slot = &run->slots[run->first++ % MULTICALL_READS_MAX];

	*result = slot->refusal;
	if (slot->refusal_error != SYNOD_OK)
		return slot->refusal_error;
	loop_wait(run->synod->loop, &slot->waiter);
	*result = slot->waiter.outcome != NULL ? &slot->waiter.outcome->result : NULL;
	return slot->waiter.error;
}

static void
drain(struct run *run)
{
	const struct multicall *multicall = run->multicall;

	while (run->first < run->end) {
		size_t index = run->first;
		struct synod_result *result;
		int error = take_first(run, &result);

		if (multicall->is_write)
			multicall->finish(multicall->context, index, error, result);
		else
			synod_result_free(result);
	}
}

/* Return false to stop.  The calls ahead of a read that timed out show how many a slow link or a
 * request limit lets through in that time. */
static bool
finish_first(struct run *run)
{
	const struct multicall *multicall = run->multicall;
	size_t index = run->first;
	size_t ahead = run->slots[index % MULTICALL_READS_MAX].ahead;
	struct synod_result *result;
	int error = take_first(run, &result);

	if (multicall->is_write || ahead == 0 || (error != SYNOD_TIMEOUT && error != SYNOD_BUSY))
		return multicall->finish(multicall->context, index, error, result);
	synod_result_free(result);
	drain(run);
	run->first = run->end = index;
	run->size = (ahead + 3) / 4;
	return true;
}

void
multicall_run(struct synod *synod, const struct multicall *multicall)
{
	struct run *run;
	int error;

	if (multicall->count == 0)
		return;
	run = malloc(sizeof *run);
	error = run != NULL ? synod_enter(synod) : SYNOD_NO_MEMORY;
	if (error != SYNOD_OK) {
		free(run);
		multicall->finish(multicall->context, 0, error, NULL);
		return;
	}
	run->synod = synod;
	run->multicall = multicall;
	run->size = multicall->is_write ? MULTICALL_WRITES_MAX : MULTICALL_READS_MAX;
	run->first = run->end = 0;
	do
		fill(run);
	while (run->first < run->end && finish_first(run));
	drain(run);
	synod_leave(synod);
	free(run);
}
