/* The command log: the changes of a node or subtree. */
#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/cli.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/show.h"
#include "client/cli/versions/scopes.h"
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

/* Return true if versions are stored for all of the subtree, and not only for parts of it. */
static bool
is_all_versioned(const struct cli *cli)
{
	struct synod_result *result = nullptr;
	const char *path = cli->words[0];
	bool is_all = synod_version_scopes(cli->synod, path, nullptr, &result) == SYNOD_OK;
	const struct synod_version_scope *nearest =
		is_all ? scopes_nearest(result->past, path) : nullptr;

	is_all = nearest != nullptr && nearest->bytes_max > 0;
	for (size_t i = 0; is_all && i < result->past->scope_count; i++)
		is_all = result->past->scopes[i].bytes_max > 0 ||
		         &result->past->scopes[i] < nearest ||
		         !cli->options.given[OPTION_RECURSIVE];
	synod_result_free(result);
	return is_all;
}

/* Say what PAGE lacks, which was read from the revision FROM, and return the exit code. */
static int
report_start(const struct cli *cli, uint64_t from, const struct history_page *page)
{
	const struct synod_result *log = page->log, *versions = page->versions;
	const char *path = cli->words[0];
	bool is_trimmed = from < log->oldest_revision && log->oldest_revision > 1;

	if (log->message != nullptr && page->count == 0)
		return cli_refuse(path, SYNOD_COMPACTED, log->message,
		                  "`synod stat` shows a node's last change");
	if (!is_trimmed && log->message == nullptr)
		return 0;
	uint64_t stored_from = versions != nullptr && versions->past != nullptr
	                               ? versions->oldest_revision + 1
	                               : UINT64_MAX;
	uint64_t oldest = stored_from < log->oldest_revision ? stored_from : log->oldest_revision;

	/* A reader that continues from a revision must learn that it has missed changes. */
	if (from > 0 && stored_from != UINT64_MAX && (from < stored_from || !is_all_versioned(cli)))
		return log->message != nullptr
		               ? cli_fail(cli, path, SYNOD_COMPACTED, log)
		               : fail_before(cli,
		                             is_all_versioned(cli) ? oldest : log->oldest_revision);
	if (log->message != nullptr)
		cli_warn(path, "%s%s",
		         stored_from != UINT64_MAX ? "except for stored versions, " : "",
		         log->message);
	else if (oldest == log->oldest_revision || (page->count == 0 && from == 0))
		return report_trimmed(cli, oldest, page->count > 0);
	else if (!cli->quiet)
		cli_warn(path,
		         HISTORY_BEGINS "; before revision %" PRIu64 " it has only stored versions",
		         oldest, log->oldest_revision);
	return 0;
}

/* Print one page and move OPTIONS past it.  *OLDEST is where the recent changes began at the last
 * page, and *LEFT becomes 0 at the end.  Return the exit code. */
static int
log_page(struct cli *cli, struct synod_read_options *options, uint64_t *oldest, uint64_t *left)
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
	else if (*oldest != page.log->oldest_revision)
		code = report_start(cli, options->from, &page);
	for (size_t i = 0; code == 0 && i<page.count && * left> 0; i++, --*left)
		show_history_entry(cli, &page.entries[i]);
	if (code == 0) {
		*oldest = page.log->oldest_revision;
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
	uint64_t left = UINT64_MAX, oldest = UINT64_MAX;
	int code = cli_read_options(cli, &options);

	if (cli->options.given[OPTION_LIMIT])
		left = cli->options.number[OPTION_LIMIT];
	if (code == 0)
		code = cli_open(cli);
	while (code == 0 && left > 0)
		code = log_page(cli, &options, &oldest, &left);
	return code;
}
