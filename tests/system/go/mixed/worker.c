/* The C worker of mixed.sh.  history.py describes its output.  The argument is the watch's first
 * revision. */
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "client/discovery.h"

#define PAUSE_US 50000
#define BEATS    3
#define OWN_PATH "/shared/data/libsynod"

static struct synod *synod;

static uint64_t
monotonic_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static int
put_number(const char *path, uint64_t number, struct synod_guard guard)
{
	struct synod_write_options options = {.guard = guard, .call.timeout_ms = 1000};
	char text[24];

	snprintf(text, sizeof text, "%" PRIu64, number);
	return synod_put(synod, path, text, strlen(text), &options, NULL);
}

static void
hold_lock(void)
{
	struct synod_lock *lock;
	struct synod_guard guard;

	if (synod_lock_acquire(synod, "/shared/lock", NULL, &lock) != SYNOD_OK)
		return;
	guard = synod_lock_guard(lock);
	put_number("/shared/data/lock", guard.token, guard);
	for (int i = 0; i < BEATS; i++) {
		uint64_t now = monotonic_ns();

		if (synod_lock_remaining_ms(lock) > 0)
			printf("held lock %" PRIu64 " %" PRIu64 "\n", guard.token, now);
		usleep(PAUSE_US);
	}
	synod_lock_release(lock, 0);
}

static void
lead(void)
{
	struct synod_election *election;
	struct synod_guard guard;

	if (synod_election_campaign(synod, "/shared/election", "c", 1, NULL, &election) != SYNOD_OK)
		return;
	guard = synod_election_guard(election);
	put_number("/shared/data/election", guard.token, guard);
	for (int i = 0; i < BEATS; i++) {
		uint64_t now = monotonic_ns();

		if (synod_election_remaining_ms(election) > 0)
			printf("held election %" PRIu64 " %" PRIu64 "\n", guard.token, now);
		usleep(PAUSE_US);
	}
	synod_election_resign(election, 0);
}

static void *
repeat(void *context)
{
	void (**step)(void) = context;

	for (;;)
		(*step)();
	return NULL;
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	(void)context;
	(void)watch;
	for (size_t i = 0; i < event->change_count; i++) {
		const struct synod_change *change = &event->changes[i];

		printf("saw %" PRIu64 " %.*s\n", change->revision, (int)change->size,
		       (const char *)change->data);
	}
}

static bool
write_number(uint64_t number)
{
	struct synod_read_options patient = {.call.timeout_ms = 3600000};
	struct synod_result *result;
	int error = put_number(OWN_PATH, number, (struct synod_guard){0});
	bool is_applied;

	if (error != SYNOD_UNKNOWN)
		return error == SYNOD_OK;
	is_applied = synod_get(synod, OWN_PATH, &patient, &result) == SYNOD_OK &&
	             strtoull(result->node.data, NULL, 10) == number;
	synod_result_free(result);
	return is_applied;
}

int
main(int argc, char **argv)
{
	static void (*steps[])(void) = {hold_lock, lead};
	struct synod_options options = {.session_timeout_ms = 3000};
	struct synod_service_options self = {.instance = {.address = "libsynod", .port = 80}};
	struct synod_watch_options changes = {
		.scope = SYNOD_WATCH_CHILDREN, .with_data = true, .on_event = on_event};
	struct synod_resolver_status status;
	struct synod_resolver *resolver;
	struct synod_service *service;
	struct synod_watch *watch;
	pthread_t thread;

	setlinebuf(stdout);
	changes.from = strtoull(argv[argc - 1], NULL, 10);
	if (synod_open(&options, &synod) != SYNOD_OK ||
	    synod_service_register(synod, "shared", &self, &service) != SYNOD_OK ||
	    synod_resolver_open(synod, "shared", NULL, &resolver) != SYNOD_OK ||
	    synod_watch_open(synod, "/shared/data", &changes, &watch) != SYNOD_OK ||
	    pthread_create(&thread, NULL, repeat, &steps[0]) != 0 ||
	    pthread_create(&thread, NULL, repeat, &steps[1]) != 0)
		return 1;
	for (uint64_t number = 1;; number++) {
		printf("wrote %" PRIu64 " %d\n", number, write_number(number));
		synod_resolver_status(resolver, &status);
		printf("usable %zu\n", status.usable);
		usleep(2 * PAUSE_US);
	}
}
