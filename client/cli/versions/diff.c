/* The command diff: how a subtree differs between two revisions. */
#include <string.h>

#include "client/cli/util/difference.h"
#include "client/cli/util/files.h"
#include "client/cli/util/json.h"
#include "client/cli/util/show.h"
#include "client/cli/versions/past.h"
#include "client/cli/versions/scopes.h"
#include "client/cli/versions/when.h"
#include "shared/protocol/path.h"

static struct slice
value_of(const struct synod_old_node *node)
{
	return node != nullptr ? (struct slice){node->data, node->size} : (struct slice){};
}

static bool
differ(const struct synod_old_node *before, const struct synod_old_node *after)
{
	if ((before != nullptr && before->state == SYNOD_OLD_GONE) ||
	    (after != nullptr && after->state == SYNOD_OLD_GONE))
		return false; /* reported separately */
	return before == nullptr || after == nullptr ||
	       (before->data == nullptr) != (after->data == nullptr) ||
	       !slice_equal(value_of(before), value_of(after));
}

static void
show_node(const struct cli *cli, struct json_writer *json, const char *path,
          const struct synod_old_node *before, const struct synod_old_node *after)
{
	enum synod_change_kind kind = before == nullptr ? SYNOD_CREATED : SYNOD_MODIFIED;
	struct slice old = value_of(before), new = value_of(after);

	if (after == nullptr)
		kind = SYNOD_DELETED;
	if (!differ(before, after) || strcmp(strrchr(path, '/') + 1, FILES_SYNC_NAME) == 0)
		return;
	if (cli->json) {
		json_open(json, nullptr, '{');
		json_string(json, "kind", change_kind_name(kind));
		json_string(json, "path", path);
		if (!cli->quiet) {
			json_data(json, "previous_data", old.bytes, old.size);
			json_data(json, "data", new.bytes, new.size);
		}
		json_close(json, '}');
		return;
	}
	printf("%s ", change_kind_name(kind));
	cli_print_name(path);
	putchar('\n');
	if (!cli->quiet)
		difference_print(old, new);
}

static void
show_differences(const struct cli *cli, struct json_writer *json, const struct synod_past *before,
                 const struct synod_past *after)
{
	for (size_t i = 0, j = 0; i < before->node_count || j < after->node_count;) {
		int order = i == before->node_count ? 1 : -1;

		if (i < before->node_count && j < after->node_count)
			order = path_compare(before->nodes[i].path, after->nodes[j].path);
		show_node(cli, json, order <= 0 ? before->nodes[i].path : after->nodes[j].path,
		          order <= 0 ? &before->nodes[i] : nullptr,
		          order >= 0 ? &after->nodes[j] : nullptr);
		i += order <= 0;
		j += order >= 0;
	}
}

static int
report(const struct cli *cli, uint64_t from, uint64_t to, const struct synod_result *before,
       const struct synod_result *after)
{
	const char *path = cli->words[0];
	struct json_writer json = json_begin('{');

	json_number(&json, "from", from);
	json_number(&json, "to", to);
	json_open(&json, "changes", '[');
	show_differences(cli, &json, before->past, after->past);
	json_close(&json, ']');
	if (cli->json)
		json_end(&json, '}');
	json_fini(&json);
	fflush(stdout);
	scopes_warn_excluded(cli, path, "is not compared");
	past_warn_partial(path, before->past->is_partial ? before : after);
	int code = past_report_gone(path, before);

	return code != 0 ? code : past_report_gone(path, after);
}

int
command_diff(struct cli *cli)
{
	struct synod_result *before = nullptr, *after = nullptr;
	const char *path = cli->words[0];
	bool has_end = cli->options.given[OPTION_TO];
	uint64_t from = 0, to = 0;
	int code = when_resolve(cli, OPTION_SINCE, path, &from);

	if (code == 0 && has_end)
		code = when_resolve(cli, OPTION_TO, path, &to);
	if (code == 0)
		code = past_read(cli, path, from, true, &before);
	if (code == 0 && !has_end)
		to = before->revision;
	if (code == 0)
		code = past_read(cli, path, to, true, &after);
	if (code == 0 && before->past->node_count == 0 && after->past->node_count == 0)
		code = past_check_path(cli, path);
	if (code == 0)
		code = report(cli, from, to, before, after);
	synod_result_free(before);
	synod_result_free(after);
	return code;
}
