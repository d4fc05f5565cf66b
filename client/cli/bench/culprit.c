/* Finds what has held the members while a probe waited. */
#include "client/cli/bench/culprit.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/util/monotonic.h"

#define ASK_MS   2000
#define LEAST_NS (5 * NANOSECONDS_PER_MS) /* members keep nothing shorter */

/* How long the stall, seen at NOW_NS, and the wait went on together. */
static uint64_t
overlap_ns(const struct suspect *wait, const struct synod_stall *stall, uint64_t now_ns)
{
	uint64_t end_ns = now_ns - stall->ago_ms * NANOSECONDS_PER_MS;
	uint64_t start_ns = end_ns - stall->duration_us * 1000;

	if (start_ns < wait->start_ns)
		start_ns = wait->start_ns;
	if (end_ns > wait->end_ns)
		end_ns = wait->end_ns;
	return end_ns > start_ns ? end_ns - start_ns : 0;
}

/* That a majority was missing is what others have caused, if they say so. */
static uint64_t
weight_of(const struct suspect *wait, const struct synod_stall *stall, uint64_t now_ns)
{
	uint64_t weight = overlap_ns(wait, stall, now_ns);

	return strcmp(stall->cause, "quorum") == 0 ? weight / 4 : weight;
}

static void
find(struct suspect *wait, const struct synod_status *status, uint64_t now_ns)
{
	uint64_t best = (wait->end_ns - wait->start_ns) / 8;

	wait->culprit = (struct culprit){0};
	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *member = &status->members[i];

		for (size_t k = 0; k < member->stall_count; k++) {
			const struct synod_stall *stall = &member->stalls[k];
			uint64_t weight = weight_of(wait, stall, now_ns);

			if (weight <= best)
				continue;
			best = weight;
			snprintf(wait->culprit.member, CULPRIT_WORD_SIZE, "%s", member->name);
			snprintf(wait->culprit.cause, CULPRIT_WORD_SIZE, "%s", stall->cause);
			wait->culprit.duration_us = stall->duration_us;
		}
	}
}

/* With the mutex, which is given up while the members are asked. */
static void
ask(struct search *search, struct suspect *suspect)
{
	struct suspect wait = *suspect;
	struct synod_status *status = NULL;

	suspect->is_wanted = false;
	pthread_mutex_unlock(&search->mutex);
	if (synod_status(search->synod, ASK_MS, &status) == SYNOD_OK)
		find(&wait, status, monotonic_ns());
	synod_status_free(status);
	pthread_mutex_lock(&search->mutex);
	suspect->culprit = wait.culprit;
}

static void *
search_main(void *argument)
{
	struct search *search = argument;

	pthread_mutex_lock(&search->mutex);
	for (;;) {
		if (search->suspects[0].is_wanted)
			ask(search, &search->suspects[0]);
		else if (search->suspects[1].is_wanted)
			ask(search, &search->suspects[1]);
		else if (search->is_over)
			break;
		else
			pthread_cond_wait(&search->changed, &search->mutex);
	}
	pthread_mutex_unlock(&search->mutex);
	return NULL;
}

int
search_start(struct search *search, struct synod *synod)
{
	*search = (struct search){.synod = synod};
	pthread_mutex_init(&search->mutex, NULL);
	pthread_cond_init(&search->changed, NULL);
	return pthread_create(&search->thread, NULL, search_main, search);
}

void
search_on_longest(void *context, struct probe *probe)
{
	struct search *search = context;
	struct suspect *suspect = &search->suspects[probe->is_writer];

	if (probe->longest_end_ns - probe->longest_start_ns < LEAST_NS)
		return;
	pthread_mutex_lock(&search->mutex);
	suspect->is_wanted = true;
	suspect->start_ns = probe->longest_start_ns;
	suspect->end_ns = probe->longest_end_ns;
	pthread_cond_signal(&search->changed);
	pthread_mutex_unlock(&search->mutex);
}

void
search_finish(struct search *search)
{
	pthread_mutex_lock(&search->mutex);
	search->is_over = true;
	pthread_cond_signal(&search->changed);
	pthread_mutex_unlock(&search->mutex);
	pthread_join(search->thread, NULL);
	pthread_cond_destroy(&search->changed);
	pthread_mutex_destroy(&search->mutex);
}
