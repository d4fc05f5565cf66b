/* What the workloads of `synod bench` share. */
#include "client/cli/bench/bench.h"

#include "client/cli/help.h"

uint64_t
bench_number(const struct cli *cli, enum option_name option, uint64_t value)
{
	return cli->options.given[option] ? cli->options.number[option] : value;
}

int
bench_prefix(const struct cli *cli, const char **prefix)
{
	*prefix = cli->options.text[OPTION_PREFIX];
	if (!*prefix)
		*prefix = "/bench";
	if ((*prefix)[0] != '/' || (*prefix)[1] == '\0')
		return cli_usage(cli, "--prefix: '%s' is not a valid path below /", *prefix);
	return 0;
}

int
bench_reach(struct cli *cli)
{
	struct synod_result *result = NULL;
	const char *prefix;
	int code = bench_prefix(cli, &prefix), error;

	if (code || cli->synod)
		return code;
	code = cli_open(cli);
	if (code)
		return code;
	/* Of other nodes its user may have no right to know. */
	error = synod_stat(cli->synod, prefix, NULL, &result);
	if (error && error != SYNOD_NOT_FOUND)
		code = cli_fail(cli, "bench", error, result);
	synod_result_free(result);
	return code;
}

int
command_bench_gap(struct cli *cli)
{
	return cli->options.given[OPTION_CHECK] ? bench_gap_check(cli) : bench_gap(cli);
}

int
command_bench_history(struct cli *cli)
{
	return cli->options.given[OPTION_HISTORY] ? bench_history(cli)
	                                          : help_unknown_subcommand(cli, NULL);
}
