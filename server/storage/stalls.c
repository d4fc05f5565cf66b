/* Keeps what has held the parts of a member. */
#include "server/storage/stalls.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "shared/base/check.h"

/* A thread's waits for a processor that are older than this do not count towards a stall. */
#define WAIT_MEMORY_US 100000

struct stalls {
	struct clock *clock;
	pthread_mutex_t mutex; /* of what follows; taken only where something took long */
	struct stall longest[STALLS_KEPT];
	struct stall latest[STALLS_KEPT];
	unsigned next;      /* of the latest */
	struct stall pause; /* the latest of the whole process */
};

const char *
stall_word(enum stall_cause cause)
{
	static const char *const words[] = {
		[STALL_NONE] = "",
#define STALL(name, word, what) [STALL_##name] = (word),
#include "server/storage/stalls.def"
	};

	return words[cause];
}

struct stalls *
stalls_new(struct clock *clock)
{
	struct stalls *stalls = check_calloc(1, sizeof *stalls);

	stalls->clock = clock;
	pthread_mutex_init(&stalls->mutex, NULL);
	return stalls;
}

void
stalls_free(struct stalls *stalls)
{
	if (!stalls)
		return;
	pthread_mutex_destroy(&stalls->mutex);
	free(stalls);
}

static bool
is_old(const struct stall *stall, uint64_t now_us)
{
	return stall->cause == STALL_NONE || now_us - stall->end_us > STALL_KEPT_US;
}

/* Of the longest, the one that is given up first. */
static struct stall *
least(struct stalls *stalls, uint64_t now_us)
{
	struct stall *least = &stalls->longest[0];

	for (unsigned i = 0; i < STALLS_KEPT; i++) {
		struct stall *stall = &stalls->longest[i];

		if (is_old(stall, now_us))
			return stall;
		if (stall->duration_us < least->duration_us)
			least = stall;
	}
	return least;
}

/* Work that lasted little longer than a pause during it is not to blame. */
static void
blame_pause(struct stall *stall, const struct stall *pause)
{
	uint64_t begin_us =
		MAX(stall->end_us - stall->duration_us, pause->end_us - pause->duration_us);
	uint64_t end_us = MIN(stall->end_us, pause->end_us);

	if (end_us > begin_us && 4 * (end_us - begin_us) >= 3 * stall->duration_us)
		stall->cause = STALL_PROCESSOR;
}

static void
keep(struct stalls *stalls, enum stall_cause cause, uint64_t duration_us, uint64_t end_us)
{
	struct stall stall = {cause, duration_us, end_us};
	struct stall *place;

	pthread_mutex_lock(&stalls->mutex);
	blame_pause(&stall, &stalls->pause);
	stalls->latest[stalls->next++ % STALLS_KEPT] = stall;
	place = least(stalls, end_us);
	if (is_old(place, end_us) || place->duration_us < duration_us)
		*place = stall;
	pthread_mutex_unlock(&stalls->mutex);
}

void
stalls_note(struct stalls *stalls, enum stall_cause cause, uint64_t duration_us)
{
	if (stalls && duration_us >= STALL_MIN_US)
		keep(stalls, cause, duration_us, clock_now_us(stalls->clock));
}

void
stalls_note_pause(struct stalls *stalls, uint64_t duration_us)
{
	struct stall pause;

	if (stalls == NULL)
		return;
	pause = (struct stall){STALL_PROCESSOR, duration_us, clock_now_us(stalls->clock)};
	pthread_mutex_lock(&stalls->mutex);
	stalls->pause = pause;
	for (unsigned i = 0; i < STALLS_KEPT; i++) {
		blame_pause(&stalls->longest[i], &pause);
		blame_pause(&stalls->latest[i], &pause);
	}
	pthread_mutex_unlock(&stalls->mutex);
	keep(stalls, pause.cause, duration_us, pause.end_us);
}

/* ---- telling ---- */

static bool
is_listed(const struct stall *rows, size_t count, const struct stall *stall)
{
	for (size_t i = 0; i < count; i++)
		if (rows[i].cause == stall->cause && rows[i].end_us == stall->end_us &&
		    rows[i].duration_us == stall->duration_us)
			return true;
	return false;
}

/* Into its place among the ROWS, of which there are COUNT; returns how many there are now. */
static size_t
insert(struct stall *rows, size_t count, const struct stall *stall)
{
	size_t at = count;

	while (at > 0 && rows[at - 1].duration_us < stall->duration_us) {
		rows[at] = rows[at - 1];
		at--;
	}
	rows[at] = *stall;
	return count + 1;
}

size_t
stalls_list(struct stalls *stalls, struct stall *rows, uint64_t *now_us)
{
	size_t count = 0;

	*now_us = 0;
	if (!stalls)
		return 0;
	pthread_mutex_lock(&stalls->mutex);
	*now_us = clock_now_us(stalls->clock);
	for (unsigned i = 0; i < 2 * STALLS_KEPT; i++) {
		const struct stall *stall =
			i < STALLS_KEPT ? &stalls->longest[i] : &stalls->latest[i - STALLS_KEPT];

		if (!is_old(stall, *now_us) && !is_listed(rows, count, stall))
			count = insert(rows, count, stall);
	}
	pthread_mutex_unlock(&stalls->mutex);
	return count;
}

/* ---- meters ---- */

/* An actor can run on several threads (actor_offer()), so this is kept for each thread. */
static _Thread_local struct {
	uint64_t waited_ns; /* for a processor, when last asked */
	uint64_t asked_us;
} thread;

void
stall_meter_init(struct stall_meter *meter, struct stalls *stalls, bool is_thread)
{
	*meter = (struct stall_meter){.stalls = stalls, .is_thread = is_thread};
}

/* How long this thread has had to wait for a processor since it was last asked; 0 where the system
 * does not say. */
static uint64_t
withheld_us(const struct stall_meter *meter, uint64_t now_us)
{
	char text[80];
	unsigned long long ran_ns, waited_ns;
	uint64_t before_ns = thread.waited_ns;
	ssize_t size;
	int fd;

	if (!meter->is_thread)
		return 0;
	thread.asked_us = now_us;
	fd = open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	size = read(fd, text, sizeof text - 1);
	close(fd);
	text[size > 0 ? size : 0] = '\0';
	if (sscanf(text, "%llu %llu", &ran_ns, &waited_ns) != 2)
		return 0;
	thread.waited_ns = waited_ns;
	return (waited_ns - before_ns) / 1000;
}

void
stall_took(struct stall_meter *meter, enum stall_cause cause, uint64_t begin_us, uint64_t end_us)
{
	uint64_t duration_us = end_us - begin_us;

	if (!meter->stalls || duration_us < STALL_MIN_US)
		return;
	meter->told_us += duration_us;
	/* Where it worked as well, what it worked at is worth more to know. */
	if (4 * withheld_us(meter, end_us) >= 3 * duration_us)
		cause = STALL_PROCESSOR;
	keep(meter->stalls, cause, duration_us, end_us);
}

void
stall_begin(struct stall_meter *meter)
{
	if (!meter->stalls)
		return;
	meter->since_us = clock_now_us(meter->stalls->clock);
	if (meter->round_us == 0)
		meter->round_us = meter->since_us;
	if (meter->since_us - thread.asked_us >= WAIT_MEMORY_US)
		withheld_us(meter, meter->since_us);
}

void
stall_end(struct stall_meter *meter, enum stall_cause cause)
{
	uint64_t begin_us = meter->since_us;

	if (!meter->stalls)
		return;
	meter->since_us = clock_now_us(meter->stalls->clock);
	stall_took(meter, cause, begin_us, meter->since_us);
}

void
stall_leave(struct stall_meter *meter)
{
	uint64_t now_us;

	if (!meter->stalls || meter->round_us == 0)
		return;
	now_us = clock_now_us(meter->stalls->clock);
	/* What has a cause of its own is told already. */
	stall_took(meter, STALL_REQUESTS, meter->round_us + meter->told_us, now_us);
	meter->round_us = meter->told_us = 0;
}
