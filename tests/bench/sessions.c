/*
 * The clients of sessions.sh: idle sessions of libsynod, each with its own connection, an ephemeral
 * node and a watch.
 *
 *     sessions ENDPOINTS COUNT TIMEOUT_MS [FIRST_NUMBER]
 *
 * Child processes hold the sessions, because the descriptors of one process are limited.  For each
 * line on standard input the parent prints the counters of `struct totals` on one line.
 * All processes exit at the end of the input.
 */
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "client/synod.h"

#define SESSIONS_PER_PROCESS 12500
#define OPENING_MAX          64 /* at a time, in each process */

/* Shared by all processes. */
struct totals {
	atomic_long opened;
	atomic_long failed;
	atomic_long suspended;   /* at present */
	atomic_long suspensions; /* ever */
	atomic_long overdue;     /* sessions whose client's deadline has passed at some time */
	atomic_long expired;
	atomic_long longest_suspension_ms;
};

struct client {
	long suspended_ms; /* since when; 0: it is connected */
	bool is_open;
	bool was_overdue;
	bool has_expired;
};

static struct totals *totals;
static sem_t may_open;

static long
now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void
end_suspension(struct client *client)
{
	long took_ms = now_ms() - client->suspended_ms;
	long longest_ms = totals->longest_suspension_ms;

	while (took_ms > longest_ms &&
	       !atomic_compare_exchange_weak(&totals->longest_suspension_ms, &longest_ms, took_ms))
		;
	client->suspended_ms = 0;
	totals->suspended--;
}

static void
on_state(void *context, enum synod_state state, unsigned remaining_ms)
{
	struct client *client = context;

	if (!client->is_open || client->has_expired)
		return;
	if (state != SYNOD_SUSPENDED && client->suspended_ms != 0)
		end_suspension(client);
	if (state == SYNOD_SUSPENDED && client->suspended_ms == 0) {
		client->suspended_ms = now_ms();
		totals->suspended++;
		totals->suspensions++;
	}
	if (state != SYNOD_CONNECTED && remaining_ms == 0 && !client->was_overdue) {
		client->was_overdue = true;
		totals->overdue++;
	}
	if (state == SYNOD_EXPIRED) {
		client->has_expired = true;
		totals->expired++;
	}
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	(void)context;
	(void)watch;
	(void)event;
}

static void
on_created(void *context, const struct synod_result *result)
{
	struct client *client = context;

	client->is_open = result->error == SYNOD_OK;
	if (client->is_open)
		totals->opened++;
	else
		totals->failed++;
	sem_post(&may_open);
}

static int
open_client(struct client *client, long number, const char *endpoints, unsigned timeout_ms)
{
	const struct synod_options options = {.endpoints = endpoints,
	                                      .session_timeout_ms = timeout_ms,
	                                      .on_state = on_state,
	                                      .context = client};
	const struct synod_watch_options watching = {.on_event = on_event};
	const struct synod_write_options writing = {.call = {on_created, client, 0},
	                                            .kind = SYNOD_EPHEMERAL};
	struct synod_watch *watch;
	struct synod *synod;
	char path[64];
	int error = synod_open(&options, &synod);

	snprintf(path, sizeof path, "/watched/%07ld", number);
	if (error == SYNOD_OK)
		error = synod_watch_open(synod, path, &watching, &watch);
	snprintf(path, sizeof path, "/sessions/%07ld", number);
	return error == SYNOD_OK ? synod_put(synod, path, "", 0, &writing, NULL) : error;
}

static _Noreturn void
hold_sessions(long first, long count, const char *endpoints, unsigned timeout_ms)
{
	static struct client clients[SESSIONS_PER_PROCESS];

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	sem_init(&may_open, 0, OPENING_MAX);
	for (long i = 0; i < count; i++) {
		sem_wait(&may_open);
		if (open_client(&clients[i], first + i, endpoints, timeout_ms) != SYNOD_OK) {
			totals->failed++;
			sem_post(&may_open);
		}
	}
	for (;;)
		pause();
}

static void
report_on_request(void)
{
	for (int byte; (byte = getchar()) != EOF;) {
		if (byte != '\n')
			continue;
		printf("%ld %ld %ld %ld %ld %ld %ld\n", (long)totals->opened, (long)totals->failed,
		       (long)totals->suspended, (long)totals->suspensions, (long)totals->overdue,
		       (long)totals->expired, (long)totals->longest_suspension_ms);
		(void)fflush(stdout);
	}
}

int
main(int argc, char **argv)
{
	struct rlimit files;
	long count, offset;

	if (argc != 4 && argc != 5) {
		(void)fputs("usage: sessions ENDPOINTS COUNT TIMEOUT_MS [FIRST_NUMBER]\n", stderr);
		return 2;
	}
	count = strtol(argv[2], NULL, 10);
	offset = argc == 5 ? strtol(argv[4], NULL, 10) : 0;
	totals = mmap(NULL, sizeof *totals, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
	              0);
	if (totals == MAP_FAILED || getrlimit(RLIMIT_NOFILE, &files) != 0)
		return 1;
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	for (long first = 0; first < count; first += SESSIONS_PER_PROCESS) {
		long left = count - first;
		pid_t child = fork();

		if (child < 0)
			return 1;
		if (child == 0)
			hold_sessions(offset + first,
			              left < SESSIONS_PER_PROCESS ? left : SESSIONS_PER_PROCESS,
			              argv[1], (unsigned)strtoul(argv[3], NULL, 10));
	}
	report_on_request();
	return 0;
}
