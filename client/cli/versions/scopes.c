/* The command versions, and the findings of doctor about stored versions. */
#include "client/cli/versions/scopes.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/confirm.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/show.h"
#include "client/cli/util/units.h"
#include "client/cli/versions/past.h"
#include "client/json/history.h"
#include "shared/protocol/mistakes.h"
#include "shared/protocol/path.h"
#include "shared/protocol/refusals.h"

constexpr uint64_t DEFAULT_BYTES = 64 << 20;
constexpr uint64_t SEARCH_PAGE_CHANGES = 1000;

#define USUAL_SCOPE "/config"

const struct synod_version_scope *
scopes_nearest(const struct synod_past *past, const char *path)
{
	for (size_t i = past->scope_count; i-- > 0;)
		if (path_is_within(slice_of(path), slice_of(past->scopes[i].path)))
			return &past->scopes[i];
	return nullptr;
}

void
scopes_warn_excluded(const struct cli *cli, const char *path, const char *consequence)
{
	struct synod_result *result = nullptr;
	int error = synod_version_scopes(cli->synod, path, nullptr, &result);

	for (size_t i = 0; error == SYNOD_OK && i < result->past->scope_count; i++) {
		const struct synod_version_scope *scope = &result->past->scopes[i];

		if (scope->bytes_max == 0 && path_is_within(slice_of(scope->path), slice_of(path)))
			cli_warn(scope->path, "no versions are kept here, so this subtree %s",
			         consequence);
	}
	synod_result_free(result);
}

/* ---- listing ---- */

static const struct table_column columns[] = {
	{"SUBTREE", false}, {"VERSIONS", true}, {"BYTES", true},
	{"OF", true},       {"FROM", true},     {"SINCE", false},
};

static void
add_scope(struct json_writer *json, struct table *table, const struct synod_version_scope *scope)
{
	char text[UNIT_TEXT_SIZE];

	json_version_scope(json, scope);
	table_add_text(table, scope->path);
	table_add(table, "%s", format_count(text, scope->versions));
	table_add(table, "%s", format_size(text, scope->bytes));
	table_add(table, "%s", format_size(text, scope->bytes_max));
	if (scope->bytes_max > 0)
		table_add(table, "%" PRIu64, scope->oldest_revision);
	else
		table_add(table, "-");
	table_end_row(table,
	              scope->bytes_max > 0 ? format_time(text, scope->oldest_ms) : "excluded");
}

static int
list(struct cli *cli, const char *path)
{
	struct synod_result *result = nullptr;
	struct synod_past_options options;
	int code = past_options(cli, &options);

	if (code != 0)
		return code;
	int error = synod_version_scopes(cli->synod, path, &options, &result);

	if (error != SYNOD_OK) {
		code = past_fail(cli, path, error, result);
	} else if (result->past->scope_count == 0 && !cli->json) {
		if (!cli->quiet)
			puts("no versions are kept");
	} else {
		struct json_writer json = json_begin('[');
		struct table table;

		table_init(&table, columns, sizeof columns / sizeof columns[0]);
		for (size_t i = 0; i < result->past->scope_count; i++)
			add_scope(&json, &table, &result->past->scopes[i]);
		show_rows(cli, 0, &json, &table);
	}
	synod_result_free(result);
	return code;
}

int
command_versions_list(struct cli *cli)
{
	int code = cli_open(cli);

	return code != 0 ? code : list(cli, cli->word_count > 0 ? cli->words[0] : "/");
}

/* ---- changing ---- */

/* The default must not shrink a history that was given a larger size. */
static int
choose_size(struct cli *cli, const char *path, uint64_t *bytes)
{
	struct synod_result *result = nullptr;

	*bytes = cli->options.number[OPTION_MOST_BYTES];
	if (cli->options.given[OPTION_MOST_BYTES])
		return 0;
	int error = synod_version_scopes(cli->synod, path, nullptr, &result);
	int code = error != SYNOD_OK ? past_fail(cli, path, error, result) : 0;
	const struct synod_version_scope *scope =
		code == 0 ? scopes_nearest(result->past, path) : nullptr;

	*bytes = scope != nullptr && scope->bytes_max > 0 && strcmp(scope->path, path) == 0
	                 ? scope->bytes_max
	                 : DEFAULT_BYTES;
	synod_result_free(result);
	return code;
}

int
command_versions_keep(struct cli *cli)
{
	struct synod_result *result = nullptr;
	const char *path = cli->words[0];
	uint64_t bytes = 0;
	int code = cli_refuse_mistake(cli, mistake_in_name(path));

	if (code == 0)
		code = cli_open(cli);
	if (code == 0)
		code = choose_size(cli, path, &bytes);
	if (code != 0)
		return code;
	int error = synod_keep_versions(cli->synod, path, bytes, 0, &result);

	if (error != SYNOD_OK)
		code = past_fail(cli, path, error, result);
	else if (cli->json || !cli->quiet)
		code = list(cli, path);
	synod_result_free(result);
	return code;
}

/* Look for any change at or below PATH, and for a stored version below it.  Return false if the
 * history cannot be read. */
static bool
search_history(const struct cli *cli, const char *path, bool *has_changes, bool *has_versions_below)
{
	struct synod_read_options options = {.recursive = true, .limit = SEARCH_PAGE_CHANGES};
	bool is_read, more;

	do {
		struct history_page page = {};

		is_read = history_read(cli->synod, path, &options, &page) == SYNOD_OK;
		for (size_t i = 0; is_read && i < page.count; i++) {
			*has_changes = true;
			if (page.entries[i].stored != nullptr &&
			    strcmp(page.entries[i].change.path, path) != 0)
				*has_versions_below = true;
		}
		more = is_read && page.more && !*has_versions_below;
		options.from = page.next_from;
		options.from_ordinal = page.next_ordinal;
		history_page_fini(&page);
	} while (more);
	return is_read;
}

/* With a wrong path, the secret would stay and the recent changes of all paths would be lost. */
static int
check_forget(const struct cli *cli, const char *path, bool is_absent)
{
	bool is_recursive = cli->options.given[OPTION_RECURSIVE];
	bool has_changes = false, has_versions_below = false;

	if (cli->options.given[OPTION_FORCE] || (is_recursive && !is_absent) ||
	    !search_history(cli, path, &has_changes, &has_versions_below))
		return 0;
	if (is_absent && !has_changes)
		return cli_refuse(path, SYNOD_NOT_FOUND,
		                  "there is no such node, and no versions or changes at or below "
		                  "it; nothing was erased",
		                  "check the path");
	if (has_versions_below && !is_recursive)
		return cli_refuse(
			path, SYNOD_BAD_ARGUMENT,
			"nodes below it have versions, which would stay; nothing was erased",
			"add -r to erase those too, or --force to erase only the values of this "
			"node");
	return 0;
}

static void
report_forgotten(const struct cli *cli, const char *path, uint64_t count, bool has_value)
{
	struct json_writer json = json_begin('{');

	json_string(&json, "path", path);
	json_number(&json, "forgotten", count);
	if (!confirm(cli, &json, "%" PRIu64 " old value%s erased", count, plural_of_report(count)))
		return;
	if (has_value)
		puts("the present value stays");
	else if (cli->options.given[OPTION_RECURSIVE])
		puts("any present values below it stay");
	puts("the recent history of all unversioned nodes was dropped too");
	puts("journals, free pages of the databases and earlier backups can still hold old values");
}

int
command_versions_forget(struct cli *cli)
{
	struct synod_result *result = nullptr;
	const char *path = cli->words[0];
	int code = cli_open(cli);

	if (code != 0)
		return code;
	int error = synod_stat(cli->synod, path, nullptr, &result);
	bool has_value = error == SYNOD_OK && result->node.stat.has_data;

	code = error == SYNOD_NO_QUORUM || error == SYNOD_TIMEOUT
	               ? cli_fail(cli, path, error, result)
	               : check_forget(cli, path, error == SYNOD_NOT_FOUND);
	synod_result_free(result);
	if (code != 0)
		return code;
	error = synod_forget_versions(cli->synod, path, cli->options.given[OPTION_RECURSIVE], 0,
	                              &result);
	if (error == SYNOD_OK)
		report_forgotten(cli, path, result->deleted, has_value);
	else if (result != nullptr && result->message != nullptr &&
	         strstr(result->message, REFUSAL_NEEDS_ACCESS_KEY) != nullptr)
		code = cli_refuse(
			path, error,
			"ACLs are in use, so erasing old values needs the member's access key",
			"add --access-key");
	else
		code = past_fail(cli, path, error, result);
	synod_result_free(result);
	return code;
}

/* ---- doctor ---- */

static void
diagnose_scope(struct diagnosis *diagnosis, const struct synod_version_scope *scope)
{
	char count[UNIT_TEXT_SIZE], size[UNIT_TEXT_SIZE], most[UNIT_TEXT_SIZE],
		time[UNIT_TEXT_SIZE];
	char *found =
		must_format("%s in %s of %s, back to revision %" PRIu64 " of %s",
	                    format_count(count, scope->versions), format_size(size, scope->bytes),
	                    format_size(most, scope->bytes_max), scope->oldest_revision,
	                    format_time(time, scope->oldest_ms));

	diagnosis_add(diagnosis, scope->path, "versions", nullptr, found);
	free(found);
}

void
scopes_diagnose(struct cli *cli, struct diagnosis *diagnosis)
{
	struct synod_result *result = nullptr;

	if (synod_version_scopes(cli->synod, "/", nullptr, &result) == SYNOD_OK) {
		const struct synod_past *past = result->past;

		for (size_t i = 0; i < past->scope_count; i++)
			if (past->scopes[i].bytes_max > 0)
				diagnose_scope(diagnosis, &past->scopes[i]);
		if (past->scope_count == 0 &&
		    synod_stat(cli->synod, USUAL_SCOPE, nullptr, nullptr) == SYNOD_OK)
			diagnosis_advise(diagnosis, USUAL_SCOPE, "versions",
			                 "run `synod versions keep " USUAL_SCOPE
			                 "`, unless its old values must not be stored",
			                 "none are kept, so a bad change cannot be rolled back");
	}
	synod_result_free(result);
}
