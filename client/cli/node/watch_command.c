/* Runs a command for each change of a watch, one after the other. */
#include "client/cli/node/watch_command.h"

#include <errno.h>
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/cli.h"
#include "client/cli/process/child.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/show.h"

/* ---- what is known ---- */

struct known {
	uint64_t pass; /* the last state that it was seen in */
	char path[];
};

static int
compare(const void *a, const void *b)
{
	return strcmp(((const struct known *)a)->path, ((const struct known *)b)->path);
}

static struct known *
known_new(const char *path)
{
	size_t size = strlen(path) + 1;
	struct known *made = must(malloc(sizeof *made + size));

	made->pass = 0;
	memcpy(made->path, path, size);
	return made;
}

static void
learn(struct watch_command *command, const char *path)
{
	struct known *made = known_new(path);
	struct known *found = *(struct known **)must(tsearch(made, &command->known, compare));

	found->pass = command->pass;
	if (found != made)
		free(made);
}

static void
forget(struct watch_command *command, const char *path)
{
	struct known *key = known_new(path);
	struct known **found = tfind(key, &command->known, compare);
	struct known *gone = found ? *found : NULL;

	if (gone)
		tdelete(key, &command->known, compare);
	free(gone);
	free(key);
}

void
watch_command_init(struct watch_command *command, const struct cli *cli, bool is_initial)
{
	*command = (struct watch_command){.cli = cli, .words = cli->words + 1};
	if (!is_initial)
		learn(command, cli->words[0]);
}

void
watch_command_fini(struct watch_command *command)
{
	tdestroy(command->known, free);
	command->known = NULL;
}

/* ---- running it ---- */

static int
run(struct watch_command *command, const struct synod_change *change, const char *kind,
    const char *cause)
{
	char *variables[] = {
		must_format("SYNOD_REVISION=%" PRIu64, change->revision),
		must_format("SYNOD_PATH=%s", change->path),
		must_format("SYNOD_KIND=%s", kind),
		must_format("SYNOD_VERSION=%" PRIu64, change->version),
		must_format("SYNOD_CAUSE=%s", cause),
		NULL,
	};
	int input = child_input(change->data, change->size);
	struct child child;
	int error = input < 0 ? errno
	                      : child_start(&child, command->cli, command->words, variables, input);
	int code = 0;

	if (error) {
		code = cli_fail_system(command->words[0], error);
	} else {
		int status = child_wait(&child);

		command->signal = child.signal;
		command->has_failed |= status != 0;
		if (status != 0 && child.signal == 0)
			cli_warn(change->path,
			         "%s failed with exit status %d for revision %" PRIu64
			         " and is not retried",
			         command->words[0], status, change->revision);
	}
	if (input >= 0)
		close(input);
	for (size_t i = 0; variables[i]; i++)
		free(variables[i]);
	return code;
}

int
watch_command_change(struct watch_command *command, const struct synod_change *change)
{
	if (change->kind == SYNOD_DELETED)
		forget(command, change->path);
	else
		learn(command, change->path);
	return run(command, change, change_kind_name(change->kind),
	           synod_cause_name(change->cause));
}

/* ---- states ---- */

struct missing {
	const struct watch_command *command;
	const char *path; /* one of them, or NULL */
};

static void
find_missing(const void *node, VISIT visit, void *context)
{
	const struct known *known = *(const struct known *const *)node;
	struct missing *missing = context;

	if ((visit == preorder || visit == leaf) && known->pass != missing->command->pass)
		missing->path = known->path;
}

static int
run_for_missing(struct watch_command *command, uint64_t revision)
{
	int code = 0;

	while (code == 0 && command->signal == 0) {
		struct missing missing = {.command = command};
		char *path;

		twalk_r(command->known, find_missing, &missing);
		if (missing.path == NULL)
			break;
		path = must_copy(missing.path);
		forget(command, path);
		code = run(command, &(struct synod_change){.path = path, .revision = revision},
		           change_kind_name(SYNOD_DELETED), "missed");
		free(path);
	}
	return code;
}

int
watch_command_state(struct watch_command *command, const struct snapshot *state, bool is_compacted)
{
	const char *kind = is_compacted ? change_kind_name(SYNOD_MODIFIED) : "state";
	const char *cause = is_compacted ? "missed" : "initial";
	int code = 0;

	command->pass++;
	for (size_t i = 0; i < state->count && code == 0 && command->signal == 0; i++) {
		const struct snapshot_node *node = &state->nodes[i];
		struct synod_change change = {
			.revision = state->revision,
			.path = node->path,
			.version = node->stat.version,
			.data = node->data,
			.size = node->size,
		};

		learn(command, node->path);
		code = run(command, &change, kind, cause);
	}
	if (code == 0)
		code = run_for_missing(command, state->revision);
	return code;
}
