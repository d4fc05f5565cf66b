/*
 * Live configuration: every node below /example/config is a setting.
 *
 *     ./configuration &
 *     synod put -p /example/config/colour green
 *
 * A tree cache keeps a local copy of the settings up to date, across reconnects and leader
 * changes.  Reading it sends no request, and never shows half of a transaction.
 */
#include <signal.h>
#include <stdio.h>

#include <synod/synod.h>

#define CONFIG "/example/config"

/* Runs on the library's thread: first with all settings, then once for each revision. */
static void
on_change(void *context, struct synod_cache *cache, const struct synod_cache_update *update)
{
	(void)context;
	(void)cache;
	for (size_t i = 0; i < update->change_count; i++) {
		const struct synod_cache_change *change = &update->changes[i];

		if (change->after == NULL)
			printf("%s was deleted: using the default\n", change->path);
		else if (change->after->data != NULL) /* a zero byte follows the data */
			printf("%s = %s\n", change->path, (const char *)change->after->data);
	}
	fflush(stdout);
}

static void
on_status(void *context, struct synod_cache *cache, const struct synod_cache_status *status)
{
	(void)context;
	(void)cache;
	if (status->error != SYNOD_OK)
		fprintf(stderr, "%s: %s %s\n", CONFIG, synod_error_name(status->error),
		        status->message);
	else
		fprintf(stderr, "the settings are %s\n", status->is_stale ? "stale" : "current");
}

/* Any thread can read the settings.  All reads of one snapshot see the same revision. */
static int
print_colour(struct synod_cache *cache)
{
	const struct synod_cache_node *colour;
	struct synod_snapshot *settings;
	int error = synod_cache_snapshot(cache, &settings);

	if (error != SYNOD_OK)
		return error;
	colour = synod_snapshot_get(settings, CONFIG "/colour");
	printf("starting with the colour %s\n",
	       colour != NULL && colour->data != NULL ? (const char *)colour->data : "grey");
	fflush(stdout);
	synod_snapshot_free(settings);
	return SYNOD_OK;
}

int
main(void)
{
	const struct synod_cache_options options = {.on_change = on_change, .on_status = on_status};
	struct synod_cache *cache = NULL;
	struct synod *synod;
	sigset_t stop;
	int number, error;

	sigemptyset(&stop);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGINT);
	sigprocmask(SIG_BLOCK, &stop, NULL);

	error = synod_open(NULL, &synod);
	if (error == SYNOD_OK)
		error = synod_cache_open(synod, CONFIG, &options, &cache);
	if (error == SYNOD_OK)
		error = synod_cache_wait(cache, 0, &(struct synod_call){.timeout_ms = 30000});
	if (error == SYNOD_OK)
		error = print_colour(cache);
	if (error == SYNOD_OK)
		sigwait(&stop, &number);
	else
		fprintf(stderr, "%s: %s\n", CONFIG, synod_error_text(error));
	synod_cache_close(cache);
	synod_close(synod);
	return error != SYNOD_OK;
}
