/* The commands `queue put` and `queue show`. */
#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/cli.h"
#include "client/cli/queue/depth.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/value.h"
#include "shared/protocol/path.h"
#include "shared/protocol/recipe_nodes.h"

/* Unlike synod_queue_put(), this returns the item's path and the reason for an error. */
static int
put_item(const struct cli *cli, const char *path, const struct value *value)
{
	const struct synod_write_options options = {.sequential = true, .make_parents = true};
	struct synod_result *result = nullptr;
	struct buffer prefix = BUFFER_EMPTY;
	const char *why;
	int error = path_check(slice_of(path), &why), code = 0;

	item_path(&prefix, slice_of(path), ITEM_NEW, slice_of(""));
	if (error == SYNOD_OK)
		error = synod_create(cli->synod, must(prefix.failed ? nullptr : prefix.bytes),
		                     value->bytes, value->size, &options, &result);
	if (error == SYNOD_OK) {
		struct json_writer json = json_begin('{');

		json_string(&json, "path", result->node.path);
		json_number(&json, "revision", result->revision);
		confirm(cli, &json, "%s", result->node.path);
	} else {
		code = cli_fail(cli, path, error, result);
	}
	synod_result_free(result);
	buffer_fini(&prefix);
	return code;
}

int
command_queue_put(struct cli *cli)
{
	struct value value;
	int code = value_read(cli, cli->word_count > 1 ? cli->words[1] : nullptr, VALUE_FROM_PIPE,
	                      &value);

	if (code != 0)
		return code;
	code = cli_open(cli);
	if (code == 0)
		code = put_item(cli, cli->words[0], &value);
	free(value.bytes);
	return code;
}

int
command_queue_show(struct cli *cli)
{
	struct queue_depth depth;
	struct json_writer json;
	int code = cli_open(cli);

	if (code == 0)
		code = queue_depth_read(cli, cli->words[0], &depth);
	if (code != 0)
		return code;
	json = json_begin('{');
	json_string(&json, "path", cli->words[0]);
	json_number(&json, "revision", depth.revision);
	json_number(&json, "waiting", depth.waiting);
	json_number(&json, "claimed", depth.claimed);
	json_number(&json, "paused", depth.paused);
	if (confirm_result(cli, &json, "waiting: %" PRIu64, depth.waiting))
		printf("claimed: %" PRIu64 "\npaused: %" PRIu64 "\n", depth.claimed, depth.paused);
	return 0;
}
