/* The command watch: print the changes of a node or subtree as they happen, or run a command. */
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>

#include "client/cli/node/watch_command.h"
#include "client/cli/process/child.h"
#include "client/cli/util/escape.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/outlet.h"
#include "client/cli/util/show.h"

#define PREVIEW_WIDTH  60
#define SIGNAL_LOOK_MS 200
#define READER_LOOK_MS 1000

struct follow {
	struct cli *cli;
	bool has_command; /* else it prints */
	struct watch_command command;
	struct snapshot state; /* the pieces received so far */
	uint64_t left;         /* changes still to be shown */
};

/* ---- printing ---- */

static void
print_node(const struct cli *cli, uint64_t revision, const struct snapshot_node *node)
{
	char *preview;

	if (cli->json) {
		struct json_writer json = json_begin('{');

		json_number(&json, "revision", revision);
		json_string(&json, "kind", "state");
		json_string(&json, "path", node->path);
		json_data(&json, "data", node->data, node->size);
		json_stat(&json, &(struct synod_node){.stat = node->stat, .has_stat = true});
		json_end(&json, '}');
		return;
	}
	printf("%" PRIu64 " %-8s ", revision, "state");
	cli_print_name(node->path);
	preview = escape_preview(node->data, node->size, PREVIEW_WIDTH);
	printf(" %" PRIu64 " ", node->stat.version);
	cli_print_name(preview);
	putchar('\n');
	free(preview);
}

/* An incomplete state is not shown: if it starts again, its deleted nodes would never be reported.
 */
static int
take_state(struct follow *follow, const struct synod_event *event)
{
	struct snapshot *state = &follow->state;
	int code = 0;

	if (!snapshot_add_state(state, event))
		return 0;
	if (event->compacted)
		cli_warn(follow->cli->words[0],
		         "changes were missed because the history was trimmed, permissions "
		         "changed or the ensemble was restored; continuing from the current state");
	if (follow->has_command) {
		code = watch_command_state(&follow->command, state, event->compacted);
	} else {
		for (size_t i = 0; i < state->count; i++)
			print_node(follow->cli, state->revision, &state->nodes[i]);
	}
	snapshot_fini(state);
	*state = (struct snapshot){0};
	return code;
}

/* ---- following ---- */

static int
take_changes(struct follow *follow, const struct synod_event *event)
{
	for (size_t i = 0; i < event->change_count && follow->left > 0; i++) {
		int code = 0;

		follow->left--;
		if (follow->has_command)
			code = watch_command_change(&follow->command, &event->changes[i]);
		else
			show_change(follow->cli, &event->changes[i]);
		if (code || follow->command.signal)
			return code;
	}
	return 0;
}

/* Take one event.  False when it was the last; *CODE is the exit code then. */
static bool
take_event(struct follow *follow, const struct synod_event *event, int *code)
{
	switch (event->kind) {
	case SYNOD_EVENT_CHANGES: *code = take_changes(follow, event); break;
	case SYNOD_EVENT_STATE: *code = take_state(follow, event); break;
	case SYNOD_EVENT_END:
		*code = cli_fail(follow->cli, follow->cli->words[0], event->error,
		                 &(struct synod_result){.message = event->message});
		return false;
	default: break;
	}
	fflush(stdout);
	if (follow->command.signal)
		*code = 128 + follow->command.signal;
	return *code == 0 && follow->left > 0 && !ferror(stdout);
}

static int
follow_events(struct follow *follow, struct synod_watch *watch)
{
	const struct synod_event *event;
	int code = 0;

	for (;;) {
		unsigned wait_ms = follow->has_command ? SIGNAL_LOOK_MS : READER_LOOK_MS;
		int error = synod_watch_next(watch, wait_ms, &event);

		if (error == SYNOD_OK && !take_event(follow, event, &code))
			return code;
		if (error != SYNOD_OK && error != SYNOD_TIMEOUT)
			return cli_fail(follow->cli, follow->cli->words[0], error, NULL);
		if (!follow->has_command && outlet_is_broken())
			return 128 + SIGPIPE;
		if (follow->has_command)
			follow->command.signal = child_pause(0, NULL);
		if (follow->command.signal)
			return 128 + follow->command.signal;
	}
}

int
command_watch(struct cli *cli)
{
	const struct options *options = &cli->options;
	struct follow follow = {.cli = cli, .left = UINT64_MAX};
	struct synod_watch_options how = {
		.scope = options->given[OPTION_RECURSIVE]  ? SYNOD_WATCH_SUBTREE
	                 : options->given[OPTION_CHILDREN] ? SYNOD_WATCH_CHILDREN
	                                                   : SYNOD_WATCH_NODE,
		.from = options->number[OPTION_FROM],
		.initial = options->given[OPTION_INITIAL],
		.with_data = true,
	};
	struct synod_watch *watch;
	int code, error;

	if (options->given[OPTION_LIMIT])
		follow.left = options->number[OPTION_LIMIT];
	if (cli->word_count > 1) {
		follow.has_command = true;
		watch_command_init(&follow.command, cli, how.initial);
		cli_synod_options(cli); /* prompts for a password while we are in the foreground */
		child_prepare(CHILD_IN_JOB);
	}
	code = cli_open(cli);
	if (code || follow.left == 0)
		return code;
	error = synod_watch_open(cli->synod, cli->words[0], &how, &watch);
	if (error)
		return cli_fail(cli, cli->words[0], error, NULL);
	code = follow_events(&follow, watch);
	synod_watch_close(watch);
	snapshot_fini(&follow.state);
	watch_command_fini(&follow.command);
	return code == 0 && follow.command.has_failed ? EXIT_ERROR : code;
}
