/* The command log: the changes of a node or subtree. */
#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/cli.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/show.h"
#include "client/json/history.h"

#define PAGE_CHANGES   1000

#define HISTORY_BEGINS "the history begins at revision %" PRIu64

static int
fail_before(const struct cli *cli, uint64_t oldest)
{
	char *hint = must_format(HISTORY_BEGINS, oldest);
	int code = cli_fail(cli, cli->words[0], SYNOD_COMPACTED,
	                    &(struct synod_result){.message = hint});

	free(hint);
	return code;
}

/* Report that FROM is no longer kept, and the first revision that is. */
static int
fail_compacted(struct cli *cli, const struct synod_read_options *options,
               const struct synod_result *failure)
{
	struct synod_read_options first = {
		.consistency = options->consistency, .at_least = options->at_least, .limit = 1};
	struct synod_result *page = NULL;
	int code;

	if (synod_log(cli->synod, cli->words[0], &first, &page) == SYNOD_OK &&
	    page->oldest_revision > options->from)
		code = fail_before(cli, page->oldest_revision);
	else
		code = cli_fail(cli, cli->words[0], SYNOD_COMPACTED, failure);
	synod_result_free(page);
	return code;
}

/* Without any changes, the output would look like that of a node that never existed.
 */
static int
report_trimmed(const struct cli *cli, uint64_t oldest, bool has_changes)
{
	char *what = must_format(HISTORY_BEGINS "%s", oldest,
	                         has_changes ? "" : ", after any changes of this path");
	int code = 0;

	if (!has_changes)
		code = cli_refuse(cli->words[0], SYNOD_COMPACTED, what,
		                  "`synod stat` shows a node's last change; to keep more, see "
		                  "history_changes in synod.conf(5)");
	else if (!cli->quiet)
		cli_warn(cli->words[0], "%s", what);
	free(what);
	return code;
}

/* Say what the first PAGE lacks, and return the exit code.  FROM is that of the command line. */
static int
report_start(const struct cli *cli, uint64_t from, const struct history_page *page)
{
	const struct synod_result *log = page->log, *versions = page->versions;
	const char *path = cli->words[0];
	bool has_versions = versions != nullptr && versions->past != nullptr;
	uint64_t stored_from = has_versions ? versions->oldest_revision + 1 : UINT64_MAX;

	if (log->message != nullptr && page->count == 0)
		return cli_refuse(path, SYNOD_COMPACTED, log->message,
		                  "`synod stat` shows a node's last change");
	if (stored_from < log->oldest_revision || (has_versions && log->message != nullptr)) {
		if (from > 0 && from < stored_from && from < log->oldest_revision)
			return fail_before(cli, stored_from);
		if (from == 0 && page->count == 0)
			return report_trimmed(cli, stored_from, false);
		if (from < log->oldest_revision && !cli->quiet)
			cli_warn(path,
			         HISTORY_BEGINS "; before revision %" PRIu64
			                        " it has only stored versions",
			         stored_from, log->oldest_revision);
		if (log->message != nullptr && !cli->quiet)
			cli_warn(path, "except for stored versions, %s", log->message);
		return 0;
	}
	if (has_versions && from > 0 && from < log->oldest_revision)
		return fail_before(cli, log->oldest_revision);
	if (log->message != nullptr)
		cli_warn(path, "%s", log->message);
	else if (from == 0 && log->oldest_revision > 1)
		return report_trimmed(cli, log->oldest_revision, page->count > 0);
	return 0;
}

/* Print one page and move OPTIONS past it.  *LEFT becomes 0 at the end.  Return the exit code. */
static int
log_page(struct cli *cli, struct synod_read_options *options, bool is_first, uint64_t *left)
{
	struct history_page page;
	const char *path = cli->words[0];
	int code = 0;

	options->limit = *left < PAGE_CHANGES ? *left : PAGE_CHANGES;
	int error = history_read(cli->synod, path, options, &page);

	if (error == SYNOD_COMPACTED)
		code = fail_compacted(cli, options, page.failure);
	else if (error != SYNOD_OK)
		code = cli_fail(cli, path, error, page.failure);
	else if (is_first)
		code = report_start(cli, options->from, &page);
	for (size_t i = 0; code == 0 && i<page.count && * left> 0; i++, --*left)
		show_history_entry(cli, &page.entries[i]);
	if (code == 0) {
		*left = page.more ? *left : 0;
		options->from = page.next_from;
		options->from_ordinal = page.next_ordinal;
		/* After a failover, a member that lags must not end the output inside a revision.
		 */
		options->consistency = SYNOD_AT_LEAST;
		options->at_least = page.log->revision;
	}
	history_page_fini(&page);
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
	for (bool is_first = true; code == 0 && left > 0; is_first = false)
		code = log_page(cli, &options, is_first, &left);
	return code;
}
