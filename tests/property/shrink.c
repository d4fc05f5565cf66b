/* Isolates test cases, and shortens those that fail by removing ever smaller runs of steps. */
#include "tests/property/shrink.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "shared/base/check.h"

/* Both are CPU time, so the machine's load decides nothing. */
#define STALL_SECONDS  30
#define SHRINK_SECONDS 30

struct trial {
	struct run_options options;
	struct step *steps;
	size_t count;
	struct run_totals *totals;
};

static const volatile struct run_totals *watched;

void *
shared_alloc(size_t size)
{
	void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	CHECK(memory != MAP_FAILED);
	return memory;
}

static void
on_timer(int number)
{
	static uint64_t last_progress, seconds;
	uint64_t progress = watched->steps + watched->commands;

	(void)number;
	seconds = progress == last_progress ? seconds + 1 : 0;
	last_progress = progress;
	if (seconds < STALL_SECONDS)
		return;
	*failure_record = (struct failure){"stall", "a request did not finish"};
	_Exit(EXIT_FAILURE);
}

static void
watch(const struct run_totals *totals)
{
	const struct sigaction action = {.sa_handler = on_timer, .sa_flags = SA_RESTART};
	const struct itimerval each_second = {{1, 0}, {1, 0}};

	watched = totals;
	CHECK(sigaction(SIGVTALRM, &action, NULL) == 0);
	CHECK(setitimer(ITIMER_VIRTUAL, &each_second, NULL) == 0);
}

bool
run_isolated(void (*run)(void *context), void *context, const struct run_totals *totals,
             struct failure *failure)
{
	pid_t child;
	int status;

	if (failure_record == NULL)
		failure_record = shared_alloc(sizeof *failure_record);
	*failure_record = (struct failure){"crash", "a signal or a sanitizer ended the process"};
	fflush(stdout);
	child = fork();
	CHECK(child >= 0);
	if (child == 0) {
		watch(totals);
		run(context);
		exit(EXIT_SUCCESS);
	}
	CHECK(waitpid(child, &status, 0) == child);
	*failure = *failure_record;
	return status == 0;
}

static void
run_trial(void *context)
{
	const struct trial *trial = context;

	if (!trial->options.is_traced)
		CHECK(freopen("/dev/null", "w", stderr) != NULL);
	run_steps(&trial->options, trial->steps, trial->count, trial->totals);
}

static time_t
children_seconds(void)
{
	struct rusage usage;

	CHECK(getrusage(RUSAGE_CHILDREN, &usage) == 0);
	return usage.ru_utime.tv_sec + usage.ru_stime.tv_sec;
}

/* Remove LENGTH steps before END if PROPERTY fails without them, and all steps after the failure.
 */
static void
try_without(struct trial *best, size_t end, size_t length, const char *property)
{
	struct trial trial = *best;
	struct failure failure;

	trial.count -= length;
	trial.steps = check_calloc(trial.count, STEP_SIZE);
	memcpy(trial.steps, best->steps, (end - length) * STEP_SIZE);
	memcpy(trial.steps + end - length, best->steps + end, (best->count - end) * STEP_SIZE);
	trial.totals->steps = 0;
	if (!run_isolated(run_trial, &trial, trial.totals, &failure) &&
	    strcmp(failure.property, property) == 0) {
		best->count = 1 + trial.totals->steps;
		memcpy(best->steps, trial.steps, best->count * STEP_SIZE);
	}
	free(trial.steps);
}

/* The first step is the profile, and stays. */
static void
shrink_pass(struct trial *best, const char *property, time_t deadline)
{
	for (size_t length = best->count / 2; length > 0; length /= 2)
		for (size_t end = best->count; end > length && children_seconds() < deadline;
		     end -= length)
			if (end <= best->count)
				try_without(best, end, length, property);
}

void
shrink_and_print(const struct run_options *options, struct step *steps, size_t count,
                 const struct failure *failure)
{
	struct trial best = {*options, steps, count, shared_alloc(sizeof *best.totals)};
	time_t deadline = children_seconds() + SHRINK_SECONDS;
	struct failure last;

	best.options.is_traced = false;
	do {
		count = best.count;
		shrink_pass(&best, failure->property, deadline);
	} while (best.count < count);
	best.options.is_traced = true;
	*best.totals = (struct run_totals){0};
	if (run_isolated(run_trial, &best, best.totals, &last))
		printf("the failure does not recur in this test case alone\n");
	else
		printf("\nshortened to %lu commands: %s: %s\n",
		       (unsigned long)best.totals->commands, last.property, last.text);
	munmap(best.totals, sizeof *best.totals);
}
