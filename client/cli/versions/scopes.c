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

constexpr uint64_t DEFAULT_BYTES = 64 << 20;

#define USUAL_SCOPE "/config"

const struct synod_version_scope *
scopes_nearest(const struct synod_past *past, const char *path)
{
	for (size_t i = past->scope_count; i-- > 0;)
		if (path_is_within(slice_of(path), slice_of(past->scopes[i].path)))
			return &past->scopes[i];
	return nullptr;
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

int
command_versions_forget(struct cli *cli)
{
	struct synod_result *result = nullptr;
	const char *path = cli->words[0];
	int code = cli_open(cli);

	if (code != 0)
		return code;
	int error = synod_forget_versions(cli->synod, path, cli->options.given[OPTION_RECURSIVE], 0,
	                                  &result);

	if (error != SYNOD_OK) {
		code = past_fail(cli, path, error, result);
	} else {
		struct json_writer json = json_begin('{');

		json_string(&json, "path", path);
		json_number(&json, "forgotten", result->deleted);
		if (confirm(cli, &json, "%" PRIu64 " old value%s erased", result->deleted,
		            plural_of_report(result->deleted)))
			puts("journals, free pages of the databases and earlier backups can still "
			     "hold old values");
	}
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
