/* The command log: the changes of a node or subtree. */
#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/cli.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/show.h"

#define PAGE_CHANGES   1000

#define HISTORY_BEGINS "the history begins at revision %" PRIu64

/* Report that FROM is no longer kept, and the first revision that is. */
static int
fail_compacted(struct cli *cli, const struct synod_read_options *options,
               const struct synod_result *failure)
{
	struct synod_read_options first = {
		.consistency = options->consistency, .at_least = options->at_least, .limit = 1};
	struct synod_result *page = NULL;
	char *hint = NULL;
	int code;

	if (synod_log(cli->synod, cli->words[0], &first, &page) == SYNOD_OK &&
	    page->oldest_revision > options->from)
		hint = must_format(HISTORY_BEGINS, page->oldest_revision);
	code = cli_fail(cli, cli->words[0], SYNOD_COMPACTED,
	                hint != NULL ? &(struct synod_result){.message = hint} : failure);
	free(hint);
	synod_result_free(page);
	return code;
}

/* Without changes in its FIRST page, the output would look like that of a node that never existed.
 */
static int
report_trimmed(const struct cli *cli, const struct synod_result *first)
{
	char *what = must_format(HISTORY_BEGINS "%s", first->oldest_revision,
	                         first->change_count > 0 ? "" : ", after any changes of this path");
	int code = 0;

	if (first->change_count == 0)
		code = cli_refuse(cli->words[0], SYNOD_COMPACTED, what,
		                  "`synod stat` shows a node's last change; to keep more, see "
		                  "history_changes in synod.conf(5)");
	else if (!cli->quiet)
		cli_warn(cli->words[0], "%s", what);
	free(what);
	return code;
}

/* Print one page and move OPTIONS past it.  *LEFT becomes 0 at the end.  Return the exit code. */
static int
log_page(struct cli *cli, struct synod_read_options *options, uint64_t *left)
{
	struct synod_result *page = NULL;
	const char *path = cli->words[0];
	int code = 0, error;

	options->limit = *left < PAGE_CHANGES ? *left : PAGE_CHANGES;
	error = synod_log(cli->synod, path, options, &page);
	if (error) {
		code = error == SYNOD_COMPACTED ? fail_compacted(cli, options, page)
		                                : cli_fail(cli, path, error, page);
		synod_result_free(page);
		return code;
	}
	if (page->message && page->change_count == 0)
		code = cli_refuse(path, SYNOD_COMPACTED, page->message,
		                  "`synod stat` shows a node's last change");
	else if (page->message)
		cli_warn(path, "%s", page->message);
	else if (options->from == 0 && page->oldest_revision > 1)
		code = report_trimmed(cli, page);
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
	return code;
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
