/* Shows changes of nodes: one line, or one JSON object, each. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/escape.h"
#include "client/cli/util/json.h"
#include "client/cli/util/show.h"
#include "client/cli/util/units.h"
#include "client/json/history.h"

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
show_entry_json(const struct history_entry *entry)
{
	struct json_writer json = json_begin('{');

	json_history_entry(&json, entry);
	if (entry->change.data == NULL)
		json_string(&json, "data", NULL);
	json_end(&json, '}');
}

static void
print_preview(const void *data, size_t size)
{
	char *preview = escape_preview(data, size, PREVIEW_WIDTH);

	cli_print_name(preview);
	free(preview);
}

/* A client chooses its own name, so that is quoted. */
static void
print_author(const struct synod_stored_version *stored)
{
	char time[UNIT_TEXT_SIZE];

	printf(" at %s", format_time(time, stored->time_ms));
	if (stored->user != nullptr) {
		fputs(" by ", stdout);
		cli_print_name(stored->user);
	}
	if (stored->address != nullptr) {
		fputs(" from ", stdout);
		cli_print_name(stored->address);
	}
	if (stored->client_name != nullptr) {
		putchar(' ');
		print_preview(stored->client_name, strlen(stored->client_name));
	}
}

void
show_history_entry(const struct cli *cli, const struct history_entry *entry)
{
	const struct synod_change *change = &entry->change;

	if (cli->json) {
		show_entry_json(entry);
		return;
	}
	printf("%" PRIu64 " %-8s ", change->revision, change_kind_name(change->kind));
	cli_print_name(change->path);
	if (change->kind != SYNOD_DELETED) {
		printf(" %" PRIu64 " ", change->version);
		if (entry->stored != nullptr && entry->stored->is_gone && change->data == nullptr)
			fputs("(gone)", stdout);
		else
			print_preview(change->data, change->size);
	}
	if (change->cause != SYNOD_CAUSE_REQUEST)
		printf(" (%s)", synod_cause_name(change->cause));
	if (entry->stored != nullptr)
		print_author(entry->stored);
	putchar('\n');
}

void
show_change(const struct cli *cli, const struct synod_change *change)
{
	show_history_entry(cli, &(struct history_entry){.change = *change});
}
