/* The command dump: every node below a path with its data, as of one revision. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/cli.h"
#include "client/cli/transfer/snapshot_acl.h"
#include "client/cli/util/escape.h"
#include "client/cli/util/json.h"
#include "client/cli/versions/past.h"

static void
print_json(const struct snapshot_node *node, bool is_old)
{
	struct synod_node shown = {.stat = node->stat, .has_stat = true};
	struct json_writer json = json_begin('{');

	json_string(&json, "path", node->path);
	json_data(&json, "data", node->data, node->size);
	if (is_old)
		past_json_stat(&json, &node->stat);
	else
		json_stat(&json, &shown);
	json_end(&json, '}');
}

/* For programs: path and data as they are, each with a zero byte behind it. */
static void
print_raw(const struct snapshot_node *node)
{
	fputs(node->path, stdout);
	putchar('\0');
	fwrite(node->data, 1, node->size, stdout);
	putchar('\0');
}

static void
print_line(const struct snapshot_node *node)
{
	char *data = escape_preview(node->data, node->size, SIZE_MAX);

	cli_print_name(node->path);
	putchar(' ');
	cli_print_name(data);
	putchar('\n');
	free(data);
}

int
command_dump(struct cli *cli)
{
	struct synod_read_options read = {0};
	struct snapshot snapshot = {0};
	bool is_raw = cli->options.given[OPTION_ZEROS];
	bool is_old = cli->options.given[OPTION_AT];
	const char *path = cli->word_count ? cli->words[0] : "/";
	int code = cli_read_options(cli, &read);

	if (code == 0 && is_raw && cli->json)
		code = cli_usage(cli, "--null and --json cannot be used together");
	if (code == 0)
		code = cli_open(cli);
	if (code)
		return code;
	code = is_old ? past_snapshot(cli, path, false, &snapshot)
	              : snapshot_take(cli, path, &read, &snapshot);
	for (size_t i = 0; i < snapshot.count && code == 0; i++) {
		const struct snapshot_node *node = &snapshot.nodes[i];

		if (cli->json)
			print_json(node, is_old);
		else if (!node->data)
			continue;
		else if (is_raw)
			print_raw(node);
		else
			print_line(node);
	}
	if (code == 0)
		code = snapshot_report_withheld(&snapshot, true);
	if (code == 0 && snapshot.is_mixed)
		code = snapshot_say_mixed(snapshot.nodes[0].path);
	snapshot_fini(&snapshot);
	return code;
}
