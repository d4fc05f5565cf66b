/* The command log: the changes of a node or subtree. */
#include <inttypes.h>

#include "client/cli/cli.h"
#include "client/cli/util/show.h"

#define PAGE_CHANGES 1000

/* Print one page and move OPTIONS past it.  *LEFT becomes 0 at the end.  Return the exit code. */
static int
log_page(struct cli *cli, struct synod_read_options *options, uint64_t *left)
{
	struct synod_result *page = NULL;
	const char *path = cli->words[0];
	int error;

	options->limit = *left < PAGE_CHANGES ? *left : PAGE_CHANGES;
	error = synod_log(cli->synod, path, options, &page);
	if (error) {
		int code = cli_fail(cli, path, error, page);

		synod_result_free(page);
		return code;
	}
	if (page->message)
		cli_warn(path, "%s", page->message);
	for (size_t i = 0; i < page->change_count; i++) {
		show_change(cli, &page->changes[i]);
		options->from = page->changes[i].revision;
		options->from_ordinal = page->changes[i].ordinal + 1;
	}
	*left = page->more ? *left - page->change_count : 0;
	/* After a failover, a member that lags must not end the output inside a revision. */
	options->consistency = SYNOD_AT_LEAST;
	options->at_least = page->revision;
	synod_result_free(page);
	return 0;
}

int
command_log(struct cli *cli)
{
	struct synod_read_options options = {
		.with_data = true,
		.recursive = cli->options.given[OPTION_RECURSIVE],
		.from = cli->options.number[OPTION_FROM],
	};
	uint64_t left = UINT64_MAX;
	int code = cli_read_options(cli, &options);

	if (cli->options.given[OPTION_LIMIT])
		left = cli->options.number[OPTION_LIMIT];
	if (code == 0)
		code = cli_open(cli);
	while (code == 0 && left > 0)
		code = log_page(cli, &options, &left);
	return code;
}
