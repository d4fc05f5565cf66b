/* The commands `counter add` and `counter get`. */
#include <inttypes.h>

#include "client/cli/cli.h"
#include "client/cli/util/confirm.h"
#include "client/internal/recipe_support.h"
#include "shared/protocol/recipe_nodes.h"

static int
print_value(const struct cli *cli, struct slice data)
{
	char text[COUNTER_TEXT_SIZE];
	struct json_writer json;
	int64_t value;

	if (!counter_parse(counter_trim(data), &value))
		return cli_fail(cli, cli->words[0], SYNOD_BAD_ARGUMENT,
		                &(struct synod_result){.message = COUNTER_NOT_A_NUMBER});
	json = json_begin('{');
	json_string(&json, "path", cli->words[0]);
	json_raw(&json, "value", counter_format(value, text));
	confirm_result(cli, &json, "%" PRId64, value);
	return 0;
}

/* Like synod_counter_add(), which does not return the reason for an error.  Adding 0 is a read. */
static int
add(struct cli *cli, int64_t delta)
{
	const char *path = cli->words[0];
	struct synod_result *result = nullptr;
	int code = cli_open(cli), error;

	if (code != 0)
		return code;
	error = delta != 0 ? handle_add(cli->synod, path, delta, &(struct synod_call){}, &result)
	                   : synod_get(cli->synod, path, nullptr, &result);
	if (error == SYNOD_OK)
		code = print_value(cli, (struct slice){result->node.data, result->node.size});
	else if (error == SYNOD_NOT_FOUND && delta == 0)
		code = print_value(cli, (struct slice){});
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
