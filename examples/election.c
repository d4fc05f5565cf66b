/*
 * Leader election: one of several workers is active, and the others stand by.
 *
 *     ./election alice &  ./election bob &
 *
 * Two mechanisms keep a deposed leader from doing harm.  It stops working when
 * synod_election_remaining_ms() reaches zero, which happens before another candidate
 * can be elected.  If it is paused between that check and a write, the ensemble rejects
 * the write, because its guard carries an old fencing token.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <synod/synod.h>

static volatile sig_atomic_t should_stop;

static void
on_signal(int number)
{
	(void)number;
	should_stop = 1;
}

/* Does one unit of work: records the leader's name. */
static int
work(struct synod *synod, struct synod_election *election, const char *name)
{
	struct synod_write_options options = {
		.make_parents = true,
		.guard = synod_election_guard(election),
	};

	return synod_put(synod, "/example/worker/last", name, strlen(name), &options, NULL);
}

static void
lead(struct synod *synod, struct synod_election *election, const char *name)
{
	const struct timespec pause = {.tv_nsec = 100 * 1000 * 1000};

	printf("%s leads, token %llu\n", name, (unsigned long long)synod_election_token(election));
	fflush(stdout);
	while (!should_stop && synod_election_remaining_ms(election) > 0) {
		int error = work(synod, election, name);

		if (error != SYNOD_OK)
			printf("%s: %s\n", name, synod_error_text(error));
		if (error == SYNOD_FENCED)
			break;
		nanosleep(&pause, NULL);
	}
	printf("%s is no longer the leader\n", name);
	fflush(stdout);
}

int
main(int argc, char **argv)
{
	/* A crashed leader is replaced after this time; one that resigns, at once. */
	struct synod_options options = {.session_timeout_ms = 2000};
	/* Wake up once a second to check for a signal. */
	struct synod_election_options campaign = {.wait_ms = 1000};
	const char *name = argc > 1 ? argv[1] : "worker";
	struct synod_election *election;
	struct synod *synod;
	int error;

	signal(SIGTERM, on_signal);
	signal(SIGINT, on_signal);
	error = synod_open(&options, &synod);
	while (error == SYNOD_OK && !should_stop) {
		error = synod_election_campaign(synod, "/example/worker/leader", name, strlen(name),
		                                &campaign, &election);
		if (error == SYNOD_OK) {
			lead(synod, election, name);
			synod_election_resign(election, 0);
		} else if (error == SYNOD_TIMEOUT || error == SYNOD_SESSION_ENDED) {
			error = SYNOD_OK; /* not elected yet: campaign again */
		}
	}
	if (error != SYNOD_OK)
		fprintf(stderr, "%s: %s\n", name, synod_error_text(error));
	synod_close(synod);
	return error != SYNOD_OK;
}
