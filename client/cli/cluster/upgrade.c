/* `synod upgrade`: show, hold and finalize the feature level.  See upgrade_hold.h for the hold. */
#include "client/cli/cluster/upgrade.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "client/cli/cluster/access_losses.h"
#include "client/cli/cluster/status.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "shared/base/error.h"
#include "shared/protocol/level.h"
#include "shared/protocol/upgrade_hold.h"

#define HINT_TIMEOUT_MS 1000
#define WAIT_PAUSE_MS   50
#define BLOCKERS_SIZE   2048

#define HOLD_DATA       "The feature level is held; see `synod upgrade --help`.\n"

struct upgrade {
	uint64_t level;  /* the highest that a member has applied */
	uint64_t lowest; /* the lowest */
	uint64_t target; /* the highest that a member supports */
	uint64_t revision;
	bool is_held;
	char blockers[BLOCKERS_SIZE]; /* "b is down, c is too old"; empty: none */
};

/* ---- the state ---- */

static bool
is_leader(const struct synod_member_status *member)
{
	return strcmp(member->role, "leader") == 0;
}

/* The newest version knows best what the others lack, and among equals the leader decides. */
static bool
is_better_witness(const struct synod_member_status *member, const struct synod_member_status *than)
{
	if (than == NULL)
		return true;
	if (member->details->level_supported != than->details->level_supported)
		return member->details->level_supported > than->details->level_supported;
	return !is_leader(than) && (is_leader(member) || member->applied > than->applied);
}

static void
read_progress(const struct synod_status *status, struct upgrade *upgrade)
{
	*upgrade = (struct upgrade){.lowest = UINT64_MAX};
	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *member = &status->members[i];

		if (member->error)
			continue;
		upgrade->level = MAX(upgrade->level, member->level);
		upgrade->lowest = MIN(upgrade->lowest, member->level);
		if (member->revision < upgrade->revision)
			continue;
		upgrade->revision = member->revision;
		upgrade->is_held = member->details->level_held != 0;
	}
}

static void
upgrade_of(const struct synod_status *status, struct upgrade *upgrade)
{
	const struct synod_member_status *witness = NULL;

	read_progress(status, upgrade);
	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *member = &status->members[i];

		if (!member->error && is_better_witness(member, witness))
			witness = member;
	}
	upgrade->target = witness != NULL ? witness->details->level_supported : LEVEL_FLOOR;
	if (witness != NULL && upgrade->level >= LEVEL_FLOOR)
		snprintf(upgrade->blockers, BLOCKERS_SIZE, "%s", witness->details->level_blockers);
}

static bool
needs_attention(const struct upgrade *upgrade)
{
	return upgrade->is_held || upgrade->target < LEVEL_FLOOR;
}

/* Return a sentence about UPGRADE.  The caller frees it. */
static char *
describe(const struct upgrade *upgrade)
{
	const char *held = upgrade->is_held ? "held" : "not held";

	if (upgrade->level < LEVEL_FLOOR)
		return must_format("feature level %" PRIu64 " is too old for this version, which "
		                   "raises it to %d as soon as it leads%s",
		                   upgrade->level, LEVEL_FLOOR,
		                   upgrade->is_held ? "; the hold then applies to that level" : "");
	if (upgrade->target <= upgrade->level)
		return must_format("feature level %" PRIu64 " is %s; no member that responded "
		                   "supports a higher one",
		                   upgrade->level, held);
	if (upgrade->blockers[0] != '\0')
		return must_format("feature level %" PRIu64 " is %s; level %" PRIu64
		                   " needs every member: %s",
		                   upgrade->level, held, upgrade->target, upgrade->blockers);
	return must_format("feature level %" PRIu64 " is %s; every member supports level %" PRIu64
	                   "%s",
	                   upgrade->level, held, upgrade->target,
	                   upgrade->is_held ? ": `synod upgrade finalize` raises it" : "");
}

static void
print_sentence(const struct upgrade *upgrade)
{
	char *text = describe(upgrade);

	cli_print_name(text);
	putchar('\n');
	free(text);
}

void
upgrade_print_summary(const struct synod_status *status)
{
	struct upgrade upgrade;

	upgrade_of(status, &upgrade);
	if (needs_attention(&upgrade) ||
	    (upgrade.target > upgrade.level && upgrade.blockers[0] != '\0'))
		print_sentence(&upgrade);
}

static const char *
advice_for(const struct upgrade *upgrade)
{
	if (upgrade->level < LEVEL_FLOOR)
		return UPGRADE_FLOOR_ADVICE;
	return "new features stay off during a hold: run `synod upgrade finalize` when every "
	       "member "
	       "is upgraded and you no longer need to roll back";
}

void
upgrade_diagnose(struct diagnosis *diagnosis, const struct synod_status *status)
{
	struct upgrade upgrade;
	char *text;

	upgrade_of(status, &upgrade);
	if (!needs_attention(&upgrade))
		return;
	text = describe(&upgrade);
	diagnosis_advise(diagnosis, "ensemble", "upgrade", advice_for(&upgrade), text);
	free(text);
}

void
upgrade_diagnose_access(struct cli *cli, struct diagnosis *diagnosis,
                        const struct synod_status *status)
{
	struct upgrade upgrade;
	char *text;

	read_progress(status, &upgrade);
	text = access_losses_describe(cli, upgrade.level);
	if (text != NULL)
		diagnosis_advise(diagnosis, "ensemble", "upgrade", ACCESS_LOSSES_ADVICE, text);
	free(text);
}

const char *
upgrade_hint(const struct cli *cli)
{
	struct synod_status *status = NULL;
	struct upgrade upgrade;

	if (cli->synod == NULL || synod_status(cli->synod, HINT_TIMEOUT_MS, &status) != SYNOD_OK)
		return NULL;
	upgrade_of(status, &upgrade);
	synod_status_free(status);
	if (!upgrade.is_held || upgrade.target <= upgrade.level)
		return NULL;
	return "the feature level is held: upgrade every member, then run `synod upgrade "
	       "finalize`, after which no rollback is possible";
}

/* ---- asking the ensemble ---- */

static int
ask_members(struct cli *cli, struct upgrade *upgrade)
{
	struct synod_status *status = NULL;
	struct verdict verdict;
	int code = status_ask(cli, &status, &verdict);

	if (code != 0)
		return code;
	upgrade_of(status, upgrade);
	if (verdict.foreign > 0)
		code = cli_refuse("upgrade", SYNOD_WRONG_CLUSTER,
		                  "the endpoints belong to different ensembles",
		                  "`synod status --json` shows each member's cluster_id");
	else if (verdict.reachable == 0 && verdict.is_undecided)
		code = cli_fail(cli, "upgrade", SYNOD_BUSY, NULL);
	else if (verdict.reachable == 0)
		code = cli_fail(cli, "upgrade",
		                verdict_refusal(status) ? verdict_refusal(status) : SYNOD_NO_QUORUM,
		                NULL);
	synod_status_free(status);
	return code;
}

/* Ask until a member has REVISION and all that respond have LEVEL. */
static int
await_members(struct cli *cli, uint64_t revision, uint64_t level, struct upgrade *upgrade)
{
	uint64_t end_ns = cli_deadline_ns(cli);

	for (;;) {
		int code = ask_members(cli, upgrade);

		if (code != 0 || (upgrade->revision >= revision && upgrade->lowest >= level))
			return code;
		if (monotonic_ns() >= end_ns)
			return cli_refuse(
				"upgrade", SYNOD_TIMEOUT,
				"the change was accepted, but has not reached every member",
				"`synod upgrade` shows its progress");
		monotonic_sleep_ms(WAIT_PAUSE_MS);
	}
}

/* Read the current state.  A member's status may be stale, so a linearizable read comes first.  It
 * also waits until the members serve.  A refusal has a revision too, and counts unless NEEDS_ADMIN.
 */
static int
look(struct cli *cli, bool needs_admin, struct upgrade *upgrade)
{
	struct synod_result *result = NULL;
	int error, code = ask_members(cli, upgrade);

	if (code != 0)
		return code;
	error = synod_stat(cli->synod, UPGRADE_HOLD_PATH, NULL, &result);
	if (error != SYNOD_OK && error != SYNOD_NOT_FOUND && (error != SYNOD_DENIED || needs_admin))
		code = cli_fail(cli, "upgrade", error, result);
	else if (result != NULL &&
	         (result->revision > upgrade->revision || upgrade->level < LEVEL_FLOOR))
		code = await_members(cli, result->revision, 0, upgrade);
	synod_result_free(result);
	/* An older leader would raise the level without protecting the keys that rules hide. */
	if (code == 0 && needs_admin && upgrade->level < LEVEL_FLOOR)
		code = cli_refuse("upgrade", SYNOD_CONFLICT,
		                  "the feature level is too old for this version of the command",
		                  UPGRADE_FLOOR_ADVICE);
	return code;
}

static int
report(struct cli *cli, const struct upgrade *upgrade)
{
	char *losses = access_losses_describe(cli, upgrade->level);
	struct json_writer json = json_begin('{');

	json_number(&json, "level", upgrade->level);
	json_number(&json, "level_supported",
	            upgrade->target > upgrade->level ? upgrade->target : upgrade->level);
	json_bool(&json, "held", upgrade->is_held);
	json_string(&json, "blockers", upgrade->blockers);
	json_string(&json, "access_losses", losses != NULL ? losses : "");
	if (confirm(cli, &json, NULL)) {
		print_sentence(upgrade);
		if (losses != NULL) {
			cli_print_name(losses);
			puts("\n" ACCESS_LOSSES_ADVICE);
		}
	}
	free(losses);
	return 0;
}

/* ---- the subcommands ---- */

int
command_upgrade_status(struct cli *cli)
{
	struct upgrade upgrade;
	int code = look(cli, false, &upgrade);

	return code != 0 ? code : report(cli, &upgrade);
}

/* Write the node of the hold, and read the level at which that has happened into UPGRADE. */
static int
place_hold(struct cli *cli, struct upgrade *upgrade)
{
	const struct synod_write_options options = {.make_parents = true};
	struct synod_result *result = NULL;
	int error = synod_put(cli->synod, UPGRADE_HOLD_PATH, HOLD_DATA, sizeof HOLD_DATA - 1,
	                      &options, &result);
	int code = error != SYNOD_OK ? cli_fail(cli, "upgrade hold", error, result)
	                             : await_members(cli, result->revision, 0, upgrade);

	synod_result_free(result);
	return code;
}

int
command_upgrade_hold(struct cli *cli)
{
	struct upgrade upgrade;
	uint64_t level;
	int code = look(cli, true, &upgrade);

	if (code != 0)
		return code;
	level = upgrade.level;
	code = place_hold(cli, &upgrade);
	if (code != 0)
		return code;
	if (upgrade.level != level)
		return cli_refuse("upgrade hold", SYNOD_CONFLICT,
		                  "the feature level rose before the hold took effect",
		                  "the earlier version can no longer be a member; `synod upgrade` "
		                  "shows the level");
	return report(cli, &upgrade);
}

/* Look first, so that the audit log has no failed deletion. */
static int
delete_if_present(struct cli *cli, const char *path)
{
	struct synod_result *result = NULL;
	int code = 0, error = synod_stat(cli->synod, path, NULL, &result);

	if (error == SYNOD_OK) {
		synod_result_free(result);
		result = NULL;
		error = synod_delete(cli->synod, path, NULL, &result);
	}
	if (error != SYNOD_OK && error != SYNOD_NOT_FOUND)
		code = cli_fail(cli, "upgrade", error, result);
	synod_result_free(result);
	return code;
}

static int
remove_hold(struct cli *cli)
{
	int code = delete_if_present(cli, UPGRADE_HOLD_PATH);

	return code != 0 ? code : delete_if_present(cli, UPGRADE_HOLD_LEVEL_0_PATH);
}

int
command_upgrade_release(struct cli *cli)
{
	struct upgrade upgrade;
	int code = look(cli, true, &upgrade);

	if (code == 0)
		code = remove_hold(cli);
	return code != 0 ? code : command_upgrade_status(cli);
}

static int
refuse_to_finalize(const struct upgrade *upgrade)
{
	char *what = must_format("the feature level stays at %" PRIu64 ": %s", upgrade->level,
	                         upgrade->blockers);
	int code = cli_refuse("upgrade finalize", SYNOD_NOT_READY, what,
	                      "start or upgrade these members, or replace one that is lost, and "
	                      "try again");

	free(what);
	return code;
}

/* The leader raises the level when the hold is gone, after it has checked the members itself. */
int
command_upgrade_finalize(struct cli *cli)
{
	struct upgrade upgrade;
	int code = look(cli, true, &upgrade);

	if (code != 0)
		return code;
	if (!upgrade.is_held && upgrade.level >= upgrade.target)
		return report(cli, &upgrade);
	if (upgrade.blockers[0] != '\0')
		return refuse_to_finalize(&upgrade);
	code = remove_hold(cli);
	if (code == 0)
		code = await_members(cli, 0, upgrade.target, &upgrade);
	upgrade.is_held = false;
	return code != 0 ? code : report(cli, &upgrade);
}
