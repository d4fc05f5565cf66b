/* `synod top`: members, what they do, and which paths change most, once a second. */
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/cli/cli.h"
#include "client/cli/cluster/hot.h"
#include "client/cli/cluster/status.h"
#include "client/cli/util/escape.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/table.h"
#include "client/cli/util/terminal.h"
#include "client/cli/util/units.h"
#include "shared/base/error.h"

#define REFRESH_MS    1000
#define STATUS_MS     1000
#define CHANGES_MAX   500 /* looked at in a second; of more it is the latest */
#define PATHS_PRINTED 10  /* where no terminal says how many fit */

/* What was seen at one moment. */
struct sample {
	struct synod_status *status;
	struct verdict verdict;
	uint64_t at_ns;
	struct hot hot;
	double hot_rate; /* changes a second for each that was counted */
};

static void
sample_fini(struct sample *sample)
{
	synod_status_free(sample->status);
	hot_fini(&sample->hot);
	*sample = (struct sample){0};
}

static double
seconds_between(const struct sample *before, const struct sample *now)
{
	return (double)(now->at_ns - before->at_ns) / (double)NANOSECONDS_PER_SECOND;
}

/* Slots that MEMBER has applied a second; NAN: it was not there before. */
static double
writes_of(const struct sample *before, const struct sample *now,
          const struct synod_member_status *member)
{
	for (size_t i = 0; before->status && i < before->status->member_count; i++) {
		const struct synod_member_status *old = &before->status->members[i];

		if (!old->error && old->member_id == member->member_id &&
		    old->applied <= member->applied)
			return (double)(member->applied - old->applied) /
			       seconds_between(before, now);
	}
	return NAN;
}

static uint64_t
revision_of(const struct sample *sample)
{
	uint64_t revision = 0;

	for (size_t i = 0; sample->status && i < sample->status->member_count; i++) {
		const struct synod_member_status *member = &sample->status->members[i];

		if (!member->error && member->revision > revision)
			revision = member->revision;
	}
	return revision;
}

/* The history since BEFORE or, of a busy ensemble, its end: from any member, and without data. */
static void
count_changes(struct cli *cli, const struct sample *before, struct sample *now)
{
	uint64_t from = revision_of(before), to = revision_of(now);
	struct synod_read_options options = {.consistency = SYNOD_LOCAL,
	                                     .recursive = true,
	                                     .limit = CHANGES_MAX,
	                                     .call.timeout_ms = STATUS_MS};
	struct synod_result *result = NULL;

	if (from == 0 || to <= from)
		return;
	options.from = to - from > CHANGES_MAX ? to - CHANGES_MAX + 1 : from + 1;
	if (synod_log(cli->synod, "/", &options, &result) == SYNOD_OK) {
		hot_count(&now->hot, result->changes, result->change_count);
		now->hot_rate = (double)(to - from) / (double)(to - options.from + 1) /
		                seconds_between(before, now);
	}
	synod_result_free(result);
}

static int
take_sample(struct cli *cli, const struct sample *before, struct sample *now)
{
	int error = synod_status(cli->synod, STATUS_MS, &now->status);

	if (error)
		return error;
	now->at_ns = monotonic_ns();
	verdict_of(now->status, &now->verdict);
	count_changes(cli, before, now);
	return 0;
}

/* ---- for people ---- */

static const struct table_column columns[] = {
	{"NAME", false},    {"ROLE", false},   {"LAG", true},     {"WRITES/S", true},
	{"SYNC-P99", true}, {"CLIENTS", true}, {"PENDING", true}, {"STALL", false},
};

static void
add_member(struct table *table, const struct sample *before, const struct sample *now,
           const struct synod_member_status *member)
{
	double writes = writes_of(before, now, member);
	char text[UNIT_TEXT_SIZE];

	if (member->error) {
		table_add_text(table,
		               member->name && member->name[0] ? member->name : member->endpoint);
		table_add_text(table, "unreachable");
		table_end_row(table, "");
		return;
	}
	table_add_text(table, member->name);
	table_add_text(table, member->role);
	table_add(table, "%" PRIu64, verdict_lag(&now->verdict, member));
	if (isnan(writes))
		table_add(table, "-");
	else
		table_add(table, "%.0f", writes);
	table_add(table, "%s",
	          member->sync_p99_us > 0 ? format_us(text, member->sync_p99_us) : "-");
	table_add(table, "%" PRIu64, member->clients);
	table_add(table, "%" PRIu64, member->pending);
	if (member->stall_count > 0)
		table_add(table, "%s %s", format_us(text, member->stalls[0].duration_us),
		          format_stall_cause(member->stalls[0].cause));
	else
		table_add(table, "-");
}

static void
write_summary(const struct cli *cli, const struct verdict *verdict, FILE *out)
{
	char *leader = escape_line(verdict->leader ? verdict->leader : "none");
	bool is_fine = verdict->has_quorum && verdict->leader;

	fprintf(out, "%s%" PRIu64 " of %" PRIu64 " voter%s %s active, leader: %s%s%s\n\n",
	        is_fine ? "" : cli_red(cli), verdict->taking_part, verdict->voters,
	        plural(verdict->voters), is_or_are(verdict->taking_part), leader,
	        is_fine                 ? ""
	        : verdict->is_undecided ? "; " VERDICT_UNDECIDED
	                                : "; writes cannot be accepted",
	        is_fine ? "" : cli_plain(cli));
	free(leader);
}

/* At most ROWS lines, which may be none. */
static void
write_paths(const struct cli *cli, const struct sample *now, size_t rows, FILE *out)
{
	if (rows < 3 || now->hot.count == 0)
		return;
	fprintf(out, "\n%sWRITES/S  PATH%s\n", cli_bold(cli), cli_plain(cli));
	for (size_t i = 0; i < now->hot.count && i + 2 < rows; i++) {
		char *path = escape_line(now->hot.paths[i].path);

		fprintf(out, "%8.0f  %s\n", ceil((double)now->hot.paths[i].count * now->hot_rate),
		        path);
		free(path);
	}
}

static char *
picture(const struct cli *cli, const struct sample *before, const struct sample *now, size_t rows)
{
	size_t member_count = now->status->member_count, size, used = member_count + 3;
	struct table table;
	char *text = NULL;
	FILE *out = must(open_memstream(&text, &size));

	table_init(&table, columns, sizeof columns / sizeof *columns);
	for (size_t i = 0; i < member_count; i++)
		add_member(&table, before, now, &now->status->members[i]);
	write_summary(cli, &now->verdict, out);
	table_print(&table, out, cli_bold(cli), cli_plain(cli));
	table_fini(&table);
	write_paths(cli, now, rows > used ? rows - used : 0, out);
	fclose(out);
	return must(text);
}

/* ---- for programs ---- */

static void
write_members_json(struct json_writer *json, const struct sample *before, const struct sample *now)
{
	json_open(json, "members", '[');
	for (size_t i = 0; i < now->status->member_count; i++) {
		const struct synod_member_status *member = &now->status->members[i];
		double writes = writes_of(before, now, member);

		json_open(json, NULL, '{');
		json_string(json, "endpoint", member->endpoint);
		json_string(json, "name", member->name);
		json_bool(json, "reachable", member->error == SYNOD_OK);
		if (!member->error) {
			json_string(json, "role", member->role);
			json_number(json, "lag", verdict_lag(&now->verdict, member));
			if (!isnan(writes))
				json_real(json, "writes_per_second", writes);
			json_number(json, "sync_p99_us", member->sync_p99_us);
			json_number(json, "clients", member->clients);
			json_number(json, "pending", member->pending);
			json_number(json, "longest_stall_us",
			            member->stall_count ? member->stalls[0].duration_us : 0);
		}
		json_close(json, '}');
	}
	json_close(json, ']');
}

static void
print_json(const struct sample *before, const struct sample *now)
{
	struct json_writer json = json_begin('{');
	struct timespec clock;

	clock_gettime(CLOCK_REALTIME, &clock);

	json_number(&json, "time_ms",
	            (uint64_t)clock.tv_sec * 1000 + (uint64_t)clock.tv_nsec / 1000000);
	json_string(&json, "leader", now->verdict.leader);
	json_bool(&json, "has_quorum", now->verdict.has_quorum);
	write_members_json(&json, before, now);
	json_open(&json, "paths", '[');
	for (size_t i = 0; i < now->hot.count && i < PATHS_PRINTED; i++) {
		json_open(&json, NULL, '{');
		json_string(&json, "path", now->hot.paths[i].path);
		json_real(&json, "writes_per_second",
		          (double)now->hot.paths[i].count * now->hot_rate);
		json_close(&json, '}');
	}
	json_close(&json, ']');
	json_end(&json, '}');
}

/* ---- the command ---- */

static void
show(const struct cli *cli, const struct sample *before, const struct sample *now, bool is_live)
{
	char *text;

	if (cli->json) {
		print_json(before, now);
	} else {
		text = picture(cli, before, now,
		               is_live ? terminal_rows()
		                       : now->status->member_count + 5 + PATHS_PRINTED);
		if (is_live)
			terminal_show(text);
		else
			printf("%s\n", text);
		free(text);
	}
	fflush(stdout);
}

static bool
is_over(bool is_live)
{
	if (is_live)
		return terminal_is_over(REFRESH_MS);
	monotonic_sleep_ms(REFRESH_MS);
	return ferror(stdout);
}

/* What is printed for others needs something before it to compare with; a terminal is filled at
 * once. */
static int
watch(struct cli *cli, bool is_live)
{
	uint64_t left =
		cli->options.given[OPTION_LIMIT] ? cli->options.number[OPTION_LIMIT] : UINT64_MAX;
	struct sample before = {0}, now = {0};
	int error = take_sample(cli, &now, &before);

	if (error == SYNOD_OK && is_live)
		show(cli, &now, &before, true);
	while (error == SYNOD_OK && left > 0 && !is_over(is_live)) {
		error = take_sample(cli, &before, &now);
		if (error)
			break;
		show(cli, &before, &now, is_live);
		sample_fini(&before);
		before = now;
		now = (struct sample){0};
		left--;
	}
	sample_fini(&before);
	sample_fini(&now);
	return error;
}

int
command_top(struct cli *cli)
{
	struct synod_options options = cli_synod_options(cli);
	bool is_live = !cli->json && terminal_is_there();
	int code, error;

	if (is_live)
		terminal_begin();
	code = cli_open_with(cli, &options);
	if (code)
		return code;
	error = watch(cli, is_live);
	if (is_live)
		terminal_end();
	return error ? cli_fail(cli, "top", error, NULL) : 0;
}
