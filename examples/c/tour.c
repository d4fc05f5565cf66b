/*
 * Registration, lookup, an election and a lock.  Run it with `make example-c`, or:
 *
 *     cc tour.c $(pkg-config --cflags --libs synod) -o tour && ./tour
 *
 * server.c, caller.c, election.c and lock.c show each of them in a complete program.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <synod/discovery.h>

static struct synod *synod;

/* Closing the handle removes its instances and releases its locks. */
static void
check(int error, const char *what)
{
	if (error == SYNOD_OK)
		return;
	fprintf(stderr, "%s: %s\n  %s\n", what, synod_error_text(error), synod_error_hint(error));
	synod_close(synod);
	exit(1);
}

static void
look_up(void)
{
	struct synod_resolver *resolver;
	struct synod_pick pick;

	check(synod_resolver_open(synod, "tour-c", NULL, &resolver), "resolve");
	check(synod_resolver_wait(resolver, 1, 30000), "wait for an instance");
	check(synod_resolver_pick(resolver, NULL, &pick), "pick an instance");
	printf("looked up tour-c: %s:%u\n", pick.instance->address, pick.instance->port);
	synod_pick_done(&pick, SYNOD_SUCCEEDED); /* the result of calling it */
	synod_resolver_close(resolver);
}

static void
lead(void)
{
	struct synod_write_options fenced = {0};
	struct synod_election *term;

	check(synod_election_campaign(synod, "/example/tour/leader", "C", 1, NULL, &term),
	      "campaign");
	fenced.guard = synod_election_guard(term); /* the write fails once the term has ended */
	check(synod_put(synod, "/example/tour/last", "C", 1, &fenced, NULL), "write");
	printf("elected with token %" PRIu64 "\n", synod_election_token(term));
	check(synod_election_resign(term, 0), "resign");
}

static void
count_run(void)
{
	struct synod_write_options fenced = {0};
	struct synod_result *result;
	struct synod_lock *lock;
	char runs[24];
	int error;

	check(synod_lock_acquire(synod, "/example/tour/lock", NULL, &lock), "lock");
	error = synod_get(synod, "/example/tour/runs", NULL, &result);
	if (error != SYNOD_NOT_FOUND)
		check(error, "read");
	snprintf(runs, sizeof runs, "%ld",
	         error == SYNOD_OK ? strtol(result->node.data, NULL, 10) + 1 : 1);
	synod_result_free(result);
	fenced.guard = synod_lock_guard(lock);
	check(synod_put(synod, "/example/tour/runs", runs, strlen(runs), &fenced, NULL), "write");
	printf("counted run %s under the lock\n", runs);
	check(synod_lock_release(lock, 0), "unlock");
}

int
main(void)
{
	/* A real server listens before it registers. */
	struct synod_service_options self = {.instance = {.address = "127.0.0.1", .port = 8080}};
	struct synod_service *service;

	check(synod_open(NULL, &synod), "open");
	check(synod_service_register(synod, "tour-c", &self, &service), "register");
	printf("registered %s\n", synod_service_id(service));
	look_up();
	lead();
	count_run();
	check(synod_service_deregister(service, 0), "deregister");
	synod_close(synod);
	return 0;
}
