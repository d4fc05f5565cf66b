/* The command status: every member, and what follows from it. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/cluster/awaited.h"
#include "client/cli/cluster/place.h"
#include "client/cli/cluster/roll_call.h"
#include "client/cli/cluster/status.h"
#include "client/cli/cluster/upgrade.h"
#include "client/cli/util/json.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/table.h"
#include "client/cli/util/units.h"
#include "client/json/ensemble.h"
#include "client/json/verdict.h"
#include "shared/base/error.h"
#include "shared/net/lookup.h"

#define HASH_SHOWN 12 /* digits; enough to tell states apart by eye, --json has all */

/* ---- status as a table ---- */

static const struct table_column status_columns[] = {
	{"NAME", false},    {"ROLE", false},   {"LEADER", false},   {"BALLOT", false},
	{"REVISION", true}, {"APPLIED", true}, {"LAG", true},       {"HASH", false},
	{"DB", true},       {"JOURNAL", true}, {"FSYNC-P99", true}, {"CLIENTS", true},
	{"SESSIONS", true}, {"UPTIME", true},  {"STALL", false},    {"VERSION", false},
	{"SITE", false}, /* only if a member has one */
};
#define STATUS_COLUMN_COUNT (sizeof status_columns / sizeof status_columns[0])

static void
add_unreachable(struct table *table, const struct synod_member_status *member)
{
	bool has_reason = member->problem && member->problem[0];

	table_add(table, "%s", table_or_dash(member->name));
	table_add(table, member->error == SYNOD_RETRY     ? "blocked"
	                 : verdict_is_busy(member->error) ? "busy"
	                                                  : "unreachable");
	table_add(table, "%s: %s (%s)", table_or_dash(member->endpoint),
	          has_reason ? member->problem : error_text(member->error),
	          error_name(member->error));
	table_end_row(table, "");
}

/* Who it is, and how far it has come. */
static void
add_place(struct table *table, const struct synod_member_status *member,
          const struct verdict *verdict)
{
	table_add(table, "%s", table_or_dash(member->name));
	table_add(table, "%s", table_or_dash(member->role));
	table_add(table, "%s", table_or_dash(member->leader));
	table_add(table, "%s", table_or_dash(member->ballot));
	table_add(table, "%" PRIu64, member->revision);
	table_add(table, "%" PRIu64, member->applied);
	table_add(table, "%" PRIu64, verdict_lag(verdict, member));
	table_add(table, "%.*s", HASH_SHOWN, table_or_dash(member->state_hash));
}

static void
add_load(struct table *table, const struct synod_member_status *member)
{
	char text[UNIT_TEXT_SIZE];

	table_add(table, "%s", format_size(text, member->database_bytes));
	table_add(table, "%s", format_size(text, member->journal_bytes));
	table_add(table, "%s",
	          member->sync_p99_us > 0 ? format_us(text, member->sync_p99_us) : "-");
	table_add(table, "%" PRIu64, member->clients);
	table_add(table, "%" PRIu64, member->sessions);
	table_add(table, "%s", format_uptime(text, member->uptime_ms));
	/* Short: the lines of a narrow terminal are full. */
	if (member->stall_count > 0 && member->stalls[0].duration_us >= 999500)
		table_add(table, "%s %s", format_us(text, member->stalls[0].duration_us),
		          format_stall_cause(member->stalls[0].cause));
	else if (member->stall_count > 0)
		table_add(table, "%" PRIu64 " ms %s", (member->stalls[0].duration_us + 500) / 1000,
		          format_stall_cause(member->stalls[0].cause));
	else
		table_add(table, "-");
}

/* Members report their software as "synod VERSION". */
static const char *
version_of(const struct synod_member_status *member)
{
	static const char prefix[] = "synod ";
	const char *software = table_or_dash(member->software);

	return strncmp(software, prefix, sizeof prefix - 1) == 0 ? software + sizeof prefix - 1
	                                                         : software;
}

/* Name the members that did not respond, and that the ensemble reaches or not (IS_CONNECTED). */
static void
print_absent(const struct cli *cli, const struct roll_call *roll_call, bool is_connected,
             const char *title)
{
	bool has_any = false;

	for (size_t i = 0; i < roll_call->absent_count; i++) {
		const struct synod_member *member = roll_call->absent[i];

		if (member->reachable != is_connected)
			continue;
		printf("%s%s", has_any ? "" : cli_red(cli), has_any ? ", " : title);
		cli_print_name(member->name);
		if (member->standing == SYNOD_LEARNER)
			fputs(" (learner)", stdout);
		has_any = true;
	}
	if (has_any)
		puts(cli_plain(cli));
}

static void
print_former_addresses(const struct roll_call *roll_call)
{
	for (size_t i = 0; i < roll_call->status.member_count && roll_call->have_all_responded;
	     i++) {
		const struct synod_member_status *row = &roll_call->status.members[i];

		if (row->error == SYNOD_OK || row->error == SYNOD_RETRY ||
		    verdict_is_refusal(row->error) || verdict_is_busy(row->error) ||
		    row->name[0] != '\0')
			continue;
		fputs("all members respond at other addresses: remove ", stdout);
		cli_print_name(row->endpoint);
		puts(" from the endpoints");
	}
}

static void
print_nobody(const struct cli *cli, const struct synod_status *status)
{
	const char *next, *text = verdict_nobody(status, &next);

	printf("%s%s%s: %s\n", cli_red(cli), text, cli_plain(cli), next);
}

static void
print_summary(const struct cli *cli, const struct verdict *verdict)
{
	if (verdict->foreign > 0)
		printf("%sDIFFERENT ENSEMBLES respond at these endpoints: stop the members of the "
		       "other ensemble, or remove their addresses; the next line describes "
		       "ensemble %.32s%s\n",
		       cli_red(cli), verdict->reference->cluster_id, cli_plain(cli));
	printf("%" PRIu64 " of %" PRIu64 " member%s reachable; ", verdict->reachable,
	       verdict->voters, plural_of_report(verdict->voters));
	if (verdict->taking_part < verdict->reachable)
		printf("%s%" PRIu64 " not participating%s; ", cli_red(cli),
		       verdict->reachable - verdict->taking_part, cli_plain(cli));
	if (verdict->slow > 0)
		printf("%s%" PRIu64 " slow%s; ", cli_red(cli), verdict->slow, cli_plain(cli));
	if (verdict->is_undecided)
		printf("%s" VERDICT_UNDECIDED "%s; ", cli_red(cli), cli_plain(cli));
	else if (!verdict->has_quorum)
		printf("%sno quorum: writes cannot be accepted%s; ", cli_red(cli), cli_plain(cli));
	else if (verdict->absent_leader)
		printf("%sthe leader does not respond to this client%s; ", cli_red(cli),
		       cli_plain(cli));
	else if (!verdict->leader)
		printf("%sno leader yet%s; ", cli_red(cli), cli_plain(cli));
	else
		printf("%" PRIu64 " more may fail; ", verdict->more_may_fail);
	if (verdict->hashes == HASHES_AGREE)
		printf("state hashes of %" PRIu64 " agree at slot %" PRIu64 "\n",
		       verdict->hash_members, verdict->hash_slot);
	else if (verdict->hashes == HASHES_DIFFER)
		printf("%sSTATE HASHES DIFFER at slot %" PRIu64 "%s\n", cli_red(cli),
		       verdict->hash_slot, cli_plain(cli));
	else
		puts("no two members at the same slot, state hashes not compared");
}

/* A member's own words, or its name. */
static void
print_problem(const struct cli *cli, const struct synod_member_status *member, const char *how,
              const char *why)
{
	fputs(cli_red(cli), stdout);
	cli_print_name(table_or_dash(member->name));
	printf("%s: ", how);
	cli_print_name(why);
	puts(cli_plain(cli));
}

static void
print_problems(const struct cli *cli, const struct synod_status *status,
               const struct verdict *verdict)
{
	struct verdict_link link = {0};
	char why[VERDICT_WHY_SIZE];

	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *member = &status->members[i];

		if (!member->error && member->problem && member->problem[0])
			print_problem(cli, member, "", member->problem);
		if (!member->error && verdict_is_idle(verdict, member, why))
			print_problem(cli, member, " is not participating", why);
	}
	while (verdict_next_broken_link(status, verdict, &link)) {
		snprintf(why, sizeof why, "the link to %.64s is down", link.other->name);
		print_problem(cli, link.one, "", why);
	}
}

/* An ensemble that others than this machine can reach, and that anybody may change. */
static void
print_openness(const struct cli *cli, const struct synod_status *status)
{
	for (size_t i = 0; i < status->member_count; i++) {
		const char *address = place_open_at(&status->members[i]);

		if (!address)
			continue;
		printf("%saccess control is disabled: any client that can connect to ",
		       cli_red(cli));
		cli_print_name(address);
		printf(" has full access; see `synod access enable`%s\n", cli_plain(cli));
		return;
	}
}

static void
print_zookeeper_ports(const struct synod_status *status)
{
	bool has_any = false;

	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *member = &status->members[i];

		if (member->error || member->details == NULL ||
		    member->details->zookeeper_port == 0)
			continue;
		fputs(has_any ? ", " : "ZooKeeper clients: ", stdout);
		printf("%" PRIu64 " at ", member->details->zookeeper_clients);
		cli_print_name(table_or_dash(member->name));
		printf(" (port %" PRIu64 ")", member->details->zookeeper_port);
		has_any = true;
	}
	if (has_any)
		putchar('\n');
}

static bool
has_sites(const struct synod_status *status)
{
	for (size_t i = 0; i < status->member_count; i++)
		if (status->members[i].details->site[0] != '\0')
			return true;
	return false;
}

static void
print_status(const struct cli *cli, const struct roll_call *roll_call,
             const struct verdict *verdict)
{
	const struct synod_status *status = &roll_call->status;
	bool shows_sites = has_sites(status);
	struct table table;

	table_init(&table, status_columns, STATUS_COLUMN_COUNT - (shows_sites ? 0 : 1));
	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *member = &status->members[i];

		if (member->error) {
			add_unreachable(&table, member);
			continue;
		}
		add_place(&table, member, verdict);
		add_load(&table, member);
		table_add(&table, "%s", version_of(member));
		if (shows_sites)
			table_add(&table, "%s", table_or_dash(member->details->site));
	}
	table_print(&table, stdout, cli_bold(cli), cli_plain(cli));
	table_fini(&table);
	print_zookeeper_ports(status);
	upgrade_print_summary(status);
	print_problems(cli, status, verdict);
	print_openness(cli, status);
	print_former_addresses(roll_call);
	print_absent(cli, roll_call, false, "members down: ");
	print_absent(cli, roll_call, true,
	             "connected to the ensemble, but not responding to this client: ");
	if (verdict->reachable == 0 && verdict->is_undecided)
		puts(VERDICT_UNDECIDED);
	else if (verdict->reachable == 0)
		print_nobody(cli, status);
	else
		print_summary(cli, verdict);
}

/* ---- status as JSON ---- */

static void
print_status_json(const struct synod_status *status, const struct verdict *verdict)
{
	struct json_writer json = json_output();

	json_status(&json, status, verdict, STATUS_FORMAT_CLI);
	json_print(&json);
}

/* ---- status ---- */

#define LEARN_MS      2000
#define LIST_MS       500
#define WAIT_PAUSE_MS 50

static int
exit_code_of(const struct verdict *verdict, bool has_timed_out)
{
	if (!verdict->has_quorum || !verdict->leader)
		return verdict->is_undecided ? EXIT_ERROR : EXIT_NO_QUORUM;
	if (verdict->hashes == HASHES_DIFFER || verdict->foreign > 0 || has_timed_out)
		return EXIT_ERROR;
	return EXIT_DONE;
}

static bool
is_shown(const struct synod_status *status, const struct synod_member *member)
{
	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *shown = &status->members[i];

		if (shown->error ? strcmp(shown->endpoint, member->client_address) == 0
		                 : shown->member_id == member->id)
			return true;
	}
	return false;
}

/* Members tell each other their addresses when they have found each other. */
static bool
has_just_begun(const struct synod_status *status)
{
	for (size_t i = 0; i < status->member_count; i++)
		if (!status->members[i].error && status->members[i].uptime_ms < LEARN_MS)
			return true;
	return false;
}

/* The addresses of members that were not given are learnt from the first one that answers.  One
 * that is down, or listens on every address, may have none to be learnt.  Who told its status
 * but not in time which members there are is busy: ask again. */
static bool
lacks_members(struct cli *cli, const struct synod_status *status, const struct verdict *verdict)
{
	struct synod_members *members = NULL;
	bool is_lacking = false;

	if (status->member_count < verdict->voters && has_just_begun(status))
		return true;
	int error = synod_members(cli->synod, LIST_MS, &members);
	if (error != SYNOD_OK)
		return error == SYNOD_TIMEOUT && verdict->reachable > 0;
	for (size_t i = 0; i < members->member_count && !is_lacking; i++) {
		const struct synod_member *member = &members->members[i];

		is_lacking =
			member->reachable && member->client_address[0] && !is_shown(status, member);
	}
	synod_members_free(members);
	return is_lacking;
}

/* Nothing can be learnt before a name is resolved. */
static uint64_t
longest_lookup_ns(const struct synod_status *status)
{
	uint64_t longest_ms = 0;
	struct lookup_state lookup;

	for (size_t i = 0; i < status->member_count; i++)
		if (status->members[i].error == SYNOD_OK &&
		    lookup_inspect(status->members[i].endpoint, NULL, &lookup) &&
		    lookup.took_ms > longest_ms)
			longest_ms = lookup.took_ms;
	return longest_ms * NANOSECONDS_PER_MS;
}

/* Ask until all members are known, for a moment after BEGUN_NS.  CHOSEN is what an earlier status
 * showed as chosen, or UINT64_MAX. */
static int
ask_all(struct cli *cli, uint64_t begun_ns, uint64_t chosen, struct synod_status **status,
        struct verdict *verdict)
{
	uint64_t learnt_ns = begun_ns + LEARN_MS * NANOSECONDS_PER_MS;
	unsigned timeout_ms = (unsigned)cli->options.number[OPTION_TIMEOUT];

	for (;;) {
		int error = synod_status(cli->synod, timeout_ms, status);

		if (error)
			return cli_fail(cli, "status", error, NULL);
		verdict_of(*status, verdict);
		verdict->awaited = chosen;
		chosen = verdict->chosen;
		if (monotonic_ns() >= learnt_ns + longest_lookup_ns(*status) ||
		    !lacks_members(cli, *status, verdict))
			return 0;
		synod_status_free(*status);
		*status = NULL;
		monotonic_sleep_ms(WAIT_PAUSE_MS);
	}
}

int
status_ask(struct cli *cli, struct synod_status **status, struct verdict *verdict)
{
	return ask_all(cli, monotonic_ns(), UINT64_MAX, status, verdict);
}

struct report {
	struct synod_status *status;
	struct verdict verdict;
	struct roll_call roll_call;
	char awaited[AWAITED_SIZE]; /* empty: nothing */
};

static void
report_clear(struct report *report)
{
	roll_call_fini(&report->roll_call);
	synod_status_free(report->status);
	report->status = NULL;
}

/* Ask until the ensemble is settled or --wait is over.  On a terminal, show what takes long. */
static int
await_report(struct cli *cli, struct report *report)
{
	uint64_t begun_ns = monotonic_ns(), chosen = UINT64_MAX;
	char shown[AWAITED_SIZE] = "";

	for (;;) {
		int code = ask_all(cli, begun_ns, chosen, &report->status, &report->verdict);
		uint64_t waited_ms = (monotonic_ns() - begun_ns) / NANOSECONDS_PER_MS;
		bool is_over = waited_ms >= cli->options.number[OPTION_WAIT];
		bool shows = waited_ms >= LEARN_MS && !cli->quiet && isatty(STDERR_FILENO);

		if (code != 0)
			return code;
		if (is_over || shows || verdict_is_settled(&report->verdict)) {
			roll_call_take(cli, report->status, &report->verdict, &report->roll_call);
			if (!awaited_describe(&report->roll_call, &report->verdict,
			                      report->awaited) ||
			    is_over)
				return 0;
		}
		if (shows && strcmp(shown, report->awaited) != 0) {
			cli_warn("status", "waiting for %s", report->awaited);
			memcpy(shown, report->awaited, sizeof shown);
		}
		chosen = report->verdict.chosen;
		report_clear(report);
		monotonic_sleep_ms(WAIT_PAUSE_MS);
	}
}

int
command_status(struct cli *cli)
{
	struct report report = {0};
	bool has_timed_out;
	int code = cli_open(cli);

	if (code == 0)
		code = await_report(cli, &report);
	if (code)
		return code;
	if (cli->json)
		print_status_json(&report.roll_call.status, &report.verdict);
	else
		print_status(cli, &report.roll_call, &report.verdict);
	has_timed_out = cli->options.given[OPTION_WAIT] && report.awaited[0] != '\0';
	fflush(stdout);
	if (has_timed_out)
		cli_warn("status", "timed out waiting for %s", report.awaited);
	code = exit_code_of(&report.verdict, has_timed_out);
	report_clear(&report);
	return code;
}
