/*
 * Leader election: one of several workers is active, and the others stand by.
 *
 *     ./election alice &  ./election bob &
 *
 * Two mechanisms keep a deposed leader from doing harm.  It stops working when
 * synod_candidate_remaining_ms() reaches zero, which happens before another candidate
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
work(struct synod *synod, const struct synod_term *term, const char *name)
{
	struct synod_write_options options = {.make_parents = true, .guard = term->guard};

	return synod_put(synod, "/example/worker/last", name, strlen(name), &options, NULL);
}

static void
lead(struct synod *synod, struct synod_candidate *candidate, const struct synod_term *term,
     const char *name)
{
	const struct timespec pause = {.tv_nsec = 100 * 1000 * 1000};

	printf("%s leads, token %llu\n", name, (unsigned long long)term->token);
	fflush(stdout);
	while (!should_stop && synod_candidate_remaining_ms(candidate, term->token) > 0) {
		int error = work(synod, term, name);

		if (error != SYNOD_OK)
			printf("%s: %s\n", name, synod_error_text(error));
		if (error == SYNOD_FENCED)
			break;
		nanosleep(&pause, NULL);
	}
	printf("%s is no longer the leader\n", name);
	fflush(stdout);
}

static void
on_error(void *context, struct synod_candidate *candidate, int error, const char *message)
{
	(void)context;
	(void)candidate;
	fprintf(stderr, "still campaigning after %s: %s\n", synod_error_name(error), message);
}

int
main(int argc, char **argv)
{
	/* A crashed leader is replaced after this time; one that exits, at once. */
	struct synod_options options = {.session_timeout_ms = 2000};
	/* After a lost term, queue again only when lead() has returned. */
	struct synod_candidate_options campaign = {.wait_for_yield = true, .on_error = on_error};
	const char *name = argc > 1 ? argv[1] : "worker";
	struct synod_candidate *candidate = NULL;
	struct synod_term term;
	struct synod *synod;
	int error;

	signal(SIGTERM, on_signal);
	signal(SIGINT, on_signal);
	error = synod_open(&options, &synod);
	if (error == SYNOD_OK)
		error = synod_candidate_open(synod, "/example/worker/leader", name, strlen(name),
		                             &campaign, &candidate);
	while (error == SYNOD_OK && !should_stop) {
		/* Wake up once a second to check for a signal. */
		if (synod_candidate_wait(candidate, 1000, &term) != SYNOD_OK)
			continue;
		lead(synod, candidate, &term, name);
		synod_candidate_yield(candidate, term.token);
	}
	if (error != SYNOD_OK)
		fprintf(stderr, "%s: %s\n", name, synod_error_text(error));
	synod_candidate_close(candidate, 0);
	synod_close(synod);
	return error != SYNOD_OK;
}
