/* Shows changes of nodes: one line, or one JSON object, each. */
#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/util/escape.h"
#include "client/cli/util/json.h"
#include "client/cli/util/show.h"

#define PREVIEW_WIDTH 60

const char *
change_kind_name(enum synod_change_kind kind)
{
	switch (kind) {
	case SYNOD_CREATED: return "created";
	case SYNOD_MODIFIED: return "modified";
	case SYNOD_DELETED: return "deleted";
	case SYNOD_GRANTED: return "granted";
	}
	return "?";
}

static void
show_change_json(const struct synod_change *change)
{
	struct json_writer json = json_begin('{');

	json_change(&json, change);
	if (change->data == NULL)
		json_string(&json, "data", NULL);
	json_end(&json, '}');
}

void
show_change(const struct cli *cli, const struct synod_change *change)
{
	char *preview;

	if (cli->json) {
		show_change_json(change);
		return;
	}
	printf("%" PRIu64 " %-8s ", change->revision, change_kind_name(change->kind));
	cli_print_name(change->path);
	if (change->kind != SYNOD_DELETED) {
		preview = escape_preview(change->data, change->size, PREVIEW_WIDTH);
		printf(" %" PRIu64 " ", change->version);
		cli_print_name(preview);
		free(preview);
	}
	if (change->cause != SYNOD_CAUSE_REQUEST)
		printf(" (%s)", synod_cause_name(change->cause));
	putchar('\n');
}
