/* The commands `counter add` and `counter get`. */
#include "client/cli/cli.h"
#include "client/cli/util/confirm.h"
#include "client/recipes/recipes.h"
#include "shared/protocol/recipe_nodes.h"

static void
print_sum(const struct cli *cli, const char *sum)
{
	struct json_writer json = json_begin('{');

	json_string(&json, "path", cli->words[0]);
	json_raw(&json, "value", slice_of(sum));
	confirm_result(cli, &json, "%s", sum);
}

static int
add(struct cli *cli, int64_t delta)
{
	const char *path = cli->words[0];
	struct synod_result *result;
	int code = cli_open(cli), error;

	if (code != 0)
		return code;
	error = counter_add(cli->synod, path, delta, &result);
	if (error == SYNOD_OK)
		print_sum(cli, result->node.data);
	else
		code = cli_fail(cli, path, error, result);
	synod_result_free(result);
	return code;
}

int
command_counter_add(struct cli *cli)
{
	const char *number = cli->words[1];
	bool has_plus = number[0] == '+' && number[1] != '-';
	int64_t delta;

	if (!counter_parse(slice_of(number + has_plus), &delta))
		return cli_usage(cli, "'%s' is not a signed 64-bit whole number", number);
	return add(cli, delta);
}

int
command_counter_get(struct cli *cli)
{
	return add(cli, 0);
}
