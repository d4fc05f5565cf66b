/*
 * Live configuration: every node below /example/config is a setting.
 *
 *     ./configuration &
 *     synod put -p /example/config/colour green
 *
 * One watch delivers the current state, then every change once and in order, across
 * reconnects and leader changes.  If the program was disconnected for so long that the
 * history is gone, it receives a new state that replaces the old one.  The program therefore
 * handles only states and changes, and there is no race between reading and watching.
 */
#include <signal.h>
#include <stdio.h>

#include <synod/synod.h>

#define CONFIG "/example/config"

static volatile sig_atomic_t should_stop;

static void
on_signal(int number)
{
	(void)number;
	should_stop = 1;
}

static void
apply(const char *path, const void *data)
{
	if (data != NULL) /* a zero byte follows the data */
		printf("%s = %s\n", path, (const char *)data);
}

static void
on_event(const struct synod_event *event)
{
	switch (event->kind) {
	case SYNOD_EVENT_STATE:
		printf("settings as of revision %llu:\n", (unsigned long long)event->revision);
		for (size_t i = 0; i < event->node_count; i++)
			apply(event->nodes[i].path, event->nodes[i].data);
		break;
	case SYNOD_EVENT_CHANGES:
		for (size_t i = 0; i < event->change_count; i++) {
			const struct synod_change *change = &event->changes[i];

			if (change->kind == SYNOD_DELETED)
				printf("%s was deleted: using the default\n", change->path);
			else
				apply(change->path, change->data);
		}
		break;
	case SYNOD_EVENT_MARK: break;
	case SYNOD_EVENT_END:
		fprintf(stderr, "the watch ended: %s\n", synod_error_text(event->error));
		break;
	}
	fflush(stdout);
}

int
main(void)
{
	struct synod_watch_options options = {
		.scope = SYNOD_WATCH_SUBTREE,
		.initial = true,
		.with_data = true,
	};
	const struct synod_event *event;
	struct synod_watch *watch;
	struct synod *synod;
	int error = synod_open(NULL, &synod);

	signal(SIGTERM, on_signal);
	signal(SIGINT, on_signal);
	if (error == SYNOD_OK)
		error = synod_watch_open(synod, CONFIG, &options, &watch);
	while (error == SYNOD_OK && !should_stop) {
		/* Wake up twice a second to check for a signal. */
		error = synod_watch_next(watch, 500, &event);
		if (error == SYNOD_OK)
			on_event(event);
		else if (error == SYNOD_TIMEOUT)
			error = SYNOD_OK;
	}
	if (error != SYNOD_OK)
		fprintf(stderr, "%s: %s\n", CONFIG, synod_error_text(error));
	synod_close(synod); /* also closes the watch */
	return error != SYNOD_OK;
}
