/* The command quota: how much subtrees may hold, and do. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/util/confirm.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/show.h"
#include "client/cli/util/units.h"
#include "client/json/quota.h"
#include "shared/protocol/mistakes.h"
#include "shared/protocol/path.h"
#include "shared/protocol/quota.h"

/* What a new quota finds there is mostly counted within a moment. */
#define COUNTING_TRIES 20
#define COUNTING_US    50000

/* ---- showing ---- */

static const struct table_column columns[] = {
	{"QUOTA", false}, {"NODES", true}, {"OF", true},     {"BYTES", true},
	{"OF", true},     {"USED", true},  {"STATE", false},
};

/* The larger of both shares. */
static double
percent_of(const struct synod_quota *quota)
{
	double nodes = 0, bytes = 0;

	if (quota->nodes_max != SYNOD_UNLIMITED)
		nodes = 100.0 * (double)quota->nodes /
		        (double)(quota->nodes_max ? quota->nodes_max : 1);
	if (quota->bytes_max != SYNOD_UNLIMITED)
		bytes = 100.0 * (double)quota->bytes /
		        (double)(quota->bytes_max ? quota->bytes_max : 1);
	return nodes > bytes ? nodes : bytes;
}

static const char *
state_of(const struct synod_quota *quota)
{
	if (quota->is_counting)
		return "still counting";
	if (quota->nodes >= quota->nodes_max || quota->bytes >= quota->bytes_max)
		return "full";
	return percent_of(quota) >= quota->soft_percent ? "nearly full" : "fine";
}

static void
add_row(struct table *table, const struct synod_quota *quota)
{
	char text[UNIT_TEXT_SIZE];

	table_add(table, "%s", quota->path);
	table_add(table, "%s", format_count(text, quota->nodes));
	table_add(table, "%s",
	          quota->nodes_max == SYNOD_UNLIMITED ? "-" : format_count(text, quota->nodes_max));
	table_add(table, "%s", format_size(text, quota->bytes));
	table_add(table, "%s",
	          quota->bytes_max == SYNOD_UNLIMITED ? "-" : format_size(text, quota->bytes_max));
	table_add(table, "%.0f%%", percent_of(quota));
	table_end_row(table, state_of(quota));
}

/* Those of RESULT; with a PATH only the one that has it. */
static void
print_quotas(const struct cli *cli, const struct synod_result *result, const char *path)
{
	struct json_writer json = json_begin('[');
	struct table table;

	table_init(&table, columns, sizeof columns / sizeof columns[0]);
	for (size_t i = 0; i < result->quota_count; i++) {
		const struct synod_quota *quota = &result->quotas[i];

		if (path && strcmp(quota->path, path) != 0)
			continue;
		if (cli->json)
			json_quota(&json, quota);
		else
			add_row(&table, quota);
	}
	if (cli->json)
		json_end(&json, ']');
	else if (table.cell_count > 0)
		table_print(&table, stdout, cli_bold(cli), cli_plain(cli));
	else if (!cli->quiet)
		puts("no quotas that you may read");
	json_fini(&json);
	table_fini(&table);
}

static bool
is_counting(const struct synod_result *result, const char *path)
{
	for (size_t i = 0; i < result->quota_count; i++)
		if (strcmp(result->quotas[i].path, path) == 0)
			return result->quotas[i].is_counting;
	return false;
}

/* ONLY: the quota of this path, which was just set; NULL: all of them. */
static int
show(struct cli *cli, const char *path, const char *only)
{
	struct synod_read_options options = {0};
	struct synod_result *result = NULL;
	int code = cli_read_options(cli, &options);
	int error;

	if (code)
		return code;
	error = synod_quotas(cli->synod, path, &options, &result);
	for (unsigned i = 0; only && !error && i < COUNTING_TRIES && is_counting(result, only);
	     i++) {
		usleep(COUNTING_US);
		synod_result_free(result);
		error = synod_quotas(cli->synod, path, &options, &result);
	}
	if (error)
		code = cli_fail(cli, path, error, result);
	else
		print_quotas(cli, result, only);
	synod_result_free(result);
	return code;
}

/* ---- changing ---- */

/* Where the quota of PATH stands, to be freed. */
static char *
place_of(const char *path)
{
	struct buffer place = BUFFER_EMPTY;
	char *copy;

	quota_path(&place, slice_of(path));
	buffer_append(&place, "", 1);
	copy = must_copy(place.failed ? NULL : (const char *)place.bytes);
	buffer_fini(&place);
	return copy;
}

/* What is not given stays as it was. */
static void
apply_options(const struct cli *cli, struct quota_limits *limits)
{
	const struct options *options = &cli->options;

	if (options->given[OPTION_MOST_NODES])
		limits->nodes = options->number[OPTION_MOST_NODES];
	if (options->given[OPTION_MOST_BYTES])
		limits->bytes = options->number[OPTION_MOST_BYTES];
	if (options->given[OPTION_SOFT])
		limits->soft_percent = options->number[OPTION_SOFT];
}

/* Write the quota of PATH, unless it was changed since OLD was read (NULL: there was none). */
static int
write_quota(struct cli *cli, const char *path, const char *place, const struct synod_result *old,
            struct synod_result **result)
{
	struct quota_limits limits = {
		.nodes = QUOTA_NONE, .bytes = QUOTA_NONE, .soft_percent = QUOTA_SOFT_PERCENT};
	struct synod_condition same = {.kind = SYNOD_IF_EXISTS, .relation = SYNOD_EQUAL};
	struct synod_write_options options = {
		.conditions = &same, .condition_count = 1, .make_parents = true};
	struct buffer text = BUFFER_EMPTY;
	int error = SYNOD_NO_MEMORY;

	if (old) {
		quota_parse((struct slice){old->node.data, old->node.size}, &limits, NULL);
		same.kind = SYNOD_IF_MODIFIED;
		same.number = old->node.stat.modified;
	}
	limits.path = slice_of(path);
	apply_options(cli, &limits);
	quota_format(&text, &limits);
	if (!text.failed)
		error = synod_put(cli->synod, place, text.bytes, text.size, &options, result);
	buffer_fini(&text);
	return error;
}

static int
set(struct cli *cli, const char *path)
{
	char *place = place_of(path);
	uint64_t deadline_ns = cli_deadline_ns(cli);
	struct synod_result *result = NULL;
	int error, code = 0;

	do { /* somebody else may be changing the same quota */
		struct synod_result *old = NULL;

		synod_result_free(result);
		result = NULL;
		error = synod_get(cli->synod, place, NULL, &old);
		if (error == SYNOD_OK || error == SYNOD_NOT_FOUND)
			error = write_quota(cli, path, place, error ? NULL : old, &result);
		if (result == NULL) /* it has the reason for which the read failed */
			result = old;
		else
			synod_result_free(old);
	} while (error == SYNOD_CONFLICT && monotonic_ns() < deadline_ns);
	if (error)
		code = cli_fail(cli, path, error, result);
	else if (cli->json || !cli->quiet)
		code = show(cli, path, path);
	synod_result_free(result);
	free(place);
	return code;
}

static int
take_away(struct cli *cli, const char *path)
{
	struct synod_write_options options = {.recursive = true};
	struct synod_result *result = NULL;
	char *place = place_of(path);
	int error = synod_delete(cli->synod, place, &options, &result);
	int code = 0;

	if (error == SYNOD_NOT_FOUND)
		code = cli_refuse(path, error, "this path has no quota",
		                  "`synod quota` lists all quotas");
	else if (error)
		code = cli_fail(cli, path, error, result);
	synod_result_free(result);
	free(place);
	return confirm_done(cli, code, NULL);
}

/* ---- the command ---- */

/* A mistake in what was typed costs no connection. */
static int
begin_change(struct cli *cli, bool is_set)
{
	const struct options *options = &cli->options;
	bool has_limits = options->given[OPTION_MOST_NODES] || options->given[OPTION_MOST_BYTES];
	const char *why = "";

	if (path_check_short(slice_of(cli->words[0]), &why) != SYNOD_OK)
		return cli_usage(cli, "invalid path '%s': %s", cli->words[0], why);
	if (path_is_reserved(slice_of(cli->words[0])))
		return cli_usage(cli, "quotas do not apply to /synod");
	if (is_set && !has_limits && !options->given[OPTION_SOFT])
		return cli_usage(cli, "a limit is missing: give --nodes, --bytes or both");
	if (!is_set && (has_limits || options->given[OPTION_SOFT]))
		return cli_usage(cli, "remove deletes the whole quota and takes no limits");
	if (is_set && cli_refuse_mistake(cli, mistake_in_name(cli->words[0])) != 0)
		return EXIT_USAGE;
	return cli_open(cli);
}

int
command_quota_set(struct cli *cli)
{
	int code = begin_change(cli, true);

	return code ? code : set(cli, cli->words[0]);
}

int
command_quota_remove(struct cli *cli)
{
	int code = begin_change(cli, false);

	return code ? code : take_away(cli, cli->words[0]);
}

int
command_quota_list(struct cli *cli)
{
	const char *path = cli->word_count ? cli->words[0] : "/";
	int code = path[0] == '/' ? cli_open(cli) : cli_fail(cli, path, SYNOD_BAD_PATH, NULL);

	return code ? code : show(cli, path, NULL);
}
