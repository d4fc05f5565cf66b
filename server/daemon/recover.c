/* The talk around a recovery: what a directory holds, what may be lost, and what to do next. */
#include "server/daemon/recover.h"

#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/daemon/recover_preview.h"
#include "server/daemon/recover_probe.h"
#include "server/member/startup/recovery.h"
#include "shared/base/error.h"

void
recover_prepare(struct config *config)
{
	config->log_file[0] = '\0';
	if (config->log_level > LOG_LEVEL_ERROR)
		config->log_level = LOG_LEVEL_ERROR;
	if (config->action == CONFIG_CHECK) {
		config->action = CONFIG_RUN;
		config->is_dry_run = true;
		strcpy(config->audit, "off");
		config->zookeeper[0] = '\0';
	}
}

/* Names in stored data may be anybody's. */
__attribute__((format(printf, 2, 3))) static void
tell(FILE *out, const char *format, ...)
{
	char text[4 * MEMBER_WHY_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	for (char *line = text, *end; line; line = end ? end + 1 : NULL) {
		end = strchr(line, '\n');
		if (end)
			*end = '\0';
		log_defuse(line);
		fprintf(out, end ? "%s\n" : "%s", line);
	}
	fflush(out);
}

static int
fail(int error, const char *why)
{
	tell(stderr, "synodd: %s\n", why[0] ? why : error_text(error));
	return 1;
}

/* ---- what is there ---- */

static const struct member_identity *
self_of(const struct identity *identity)
{
	for (unsigned i = 0; i < identity->member_count; i++)
		if (identity->members[i].id == identity->self)
			return &identity->members[i];
	return &identity->members[0];
}

static void
say_member(const struct recovery *recovery, unsigned i)
{
	const struct member_identity *member = &recovery->identity.members[i];
	const struct durable_state *known = &recovery->known[i];
	bool is_self = member->id == recovery->identity.self;
	char ballot[BALLOT_TEXT_SIZE];

	if (is_self)
		known = &recovery->held;
	if (known->length == 0)
		tell(stdout, "  %-15s unknown\n", member->name);
	else
		tell(stdout, "  %-15s ballot %-12s slot %lu%s\n", member->name,
		     ballot_format(known->accepted, ballot), (unsigned long)known->length,
		     is_self ? " (this member)" : "");
}

static void
say_what_is_there(const struct member_options *options, const struct recovery *recovery)
{
	const struct identity *identity = &recovery->identity;

	tell(stdout,
	     "%s is the data directory of member %s.  Last known state of each member's disk:\n",
	     options->data, self_of(identity)->name);
	for (unsigned i = 0; i < identity->member_count; i++)
		say_member(recovery, i);
	if (recovery->last > recovery->applied)
		tell(stdout,
		     "Slots %lu to %lu were accepted by this member and may have been committed: "
		     "they will be kept.\n",
		     (unsigned long)recovery->applied + 1, (unsigned long)recovery->last);
	if (recovery->refusal[0])
		tell(stdout, "This member cannot start normally: %s\n", recovery->refusal);
}

/* ---- commands that crash ---- */

static void
report_crashes(const struct member_options *options, const struct recovery *recovery)
{
	for (unsigned i = 0; i < recovery->crash_count; i++) {
		const struct recovery_crash *crash = &recovery->crashes[i];

		if (!recovery_skips(options, crash->slot))
			tell(stdout,
			     "A process died while applying slot %lu (%s).  If the recovery dies "
			     "too, see --skip-slot in synodd(8).\n",
			     (unsigned long)crash->slot, crash->command);
	}
}

static void
report_skipped(const struct member_options *options, const struct recovery *recovery)
{
	for (unsigned i = 0; i < recovery->crash_count; i++) {
		const struct recovery_crash *crash = &recovery->crashes[i];

		if (recovery_skips(options, crash->slot))
			tell(stdout,
			     "  - the command in slot %lu (%s), which may have been acknowledged "
			     "%s\n",
			     (unsigned long)crash->slot, crash->command,
			     crash->was_applied ? "because THIS MEMBER HAS APPLIED IT BEFORE"
			                        : "if any member ever applied it");
	}
}

/* A mistyped number must not discard another write. */
static bool
may_skip(const struct recovery *recovery, uint64_t slot)
{
	for (unsigned i = 0; i < recovery->crash_count; i++)
		if (recovery->crashes[i].slot == slot)
			return true;
	tell(stderr,
	     "synodd: cannot skip slot %lu: this member has not crashed there, or has applied it "
	     "since; nothing was changed\n",
	     (unsigned long)slot);
	return false;
}

/* A paused member could resume at any time, and serve the old ensemble beside the new one. */
static bool
are_others_stopped(const struct identity *identity, const struct recovery_others *others)
{
	for (unsigned i = 0; i < identity->member_count; i++) {
		if (!others->answers[i])
			continue;
		tell(stderr,
		     "synodd: cannot skip a slot while member %s is running: stop all members "
		     "first; nothing was changed\n",
		     identity->members[i].name);
		return false;
	}
	return true;
}

/* ---- what would be lost ---- */

/* What another member is known to have had, and this one lacks. */
static void
say_known_loss(const struct recovery *recovery, unsigned i)
{
	const struct durable_state *known = &recovery->known[i];
	const char *name = recovery->identity.members[i].name;

	if (recovery_compare(known, &recovery->held) <= 0)
		return;
	if (known->length > recovery->last)
		tell(stdout, "  - slots %lu to %lu, which member %s had",
		     (unsigned long)recovery->last + 1, (unsigned long)known->length, name);
	else
		tell(stdout, "  - values that member %s accepted from a later leader", name);
	puts(": if its data directory survives, recover that one instead");
}

static void
say_losses(const struct member_options *options, const struct recovery *recovery)
{
	time_t seconds = (time_t)(recovery->wall_ms / 1000);
	char newest[64] = "its last known write";
	struct tm parts;

	if (seconds > 0 && gmtime_r(&seconds, &parts))
		strftime(newest, sizeof newest, "%Y-%m-%d %H:%M:%S UTC", &parts);
	puts("\nWhat would be lost:");
	report_skipped(options, recovery);
	for (unsigned i = 0; i < recovery->identity.member_count; i++)
		say_known_loss(recovery, i);
	if (recovery->last < recovery->held.length)
		tell(stdout, "  - slots %lu to %lu, which cannot be read from this directory\n",
		     (unsigned long)recovery->last + 1, (unsigned long)recovery->held.length);
	tell(stdout,
	     "  - any writes that the other members committed without this member after %s\n",
	     newest);
	if (recovery->extraction == EXTRACTION_WITHOUT_SESSIONS)
		puts("  - all leases, with their nodes, because the table of sessions is damaged");
	if (recovery->extraction == EXTRACTION_WITHOUT_VERSIONS)
		puts("  - the stored versions, which are damaged, and possibly a rollback in the\n"
		     "    last slots; afterwards, check the subtrees with `synod versions`");
	puts("  - all sessions, with their locks and ephemeral nodes; clients open new sessions\n"
	     "  - the change history (synod log)\n"
	     "\n"
	     "Run `synodd --recover -n` on every surviving data directory.  Recover only one:\n"
	     "the one with the highest ballot or, if the ballots are equal, the highest slot.");
}

/* ---- is the majority really gone? ---- */

static void
say_who_answers(const struct identity *identity, const struct recovery_others *others)
{
	for (unsigned i = 0; i < identity->member_count; i++) {
		const struct member_identity *member = &identity->members[i];

		if (member->id != identity->self)
			tell(stdout, "  %-15s %s at %s\n", member->name,
			     others->answers[i] ? "responds" : "does not respond", member->address);
	}
}

static int
look_for_majority(const struct member_options *options, const struct recovery *recovery)
{
	const char *name = self_of(&recovery->identity)->name;
	struct recovery_others others;
	char why[MEMBER_WHY_SIZE] = "";
	int error = SYNOD_OK;

	puts("\nContacting the other members ...");
	fflush(stdout);
	if (recovery->extraction != EXTRACTION_NONE)
		recover_probe(options, &recovery->identity, &others);
	else
		error = recovery_look_for_others(
			options, name, !ballot_is_none(recovery->identity.promised), &others, why);
	if (error) {
		fail(error, why);
		return fail(error, "cannot determine whether the other members still have a "
		                   "majority; nothing was changed");
	}
	say_who_answers(&recovery->identity, &others);
	if (options->skip_count > 0)
		return are_others_stopped(&recovery->identity, &others) ? 0 : 1;
	if (!others.are_majority)
		return 0;
	tell(stderr,
	     "synodd: member %s and the members that respond form a majority, so no recovery is "
	     "needed; nothing was changed.\n"
	     "  Start it as usual, without --recover\n",
	     name);
	if (recovery->extraction != EXTRACTION_NONE)
		fputs("  If they cannot repair its database, stop them and run this command "
		      "again\n",
		      stderr);
	return 1;
}

/* ---- asking ---- */

static int
ask(const struct config *config)
{
	char answer[16] = "";

	if (config->is_confirmed)
		return 0;
	if (!isatty(STDIN_FILENO)) {
		fputs("synodd: nothing was changed.  To create the new ensemble, add --yes\n",
		      stderr);
		return 1;
	}
	fputs("\nCreate a new ensemble from this directory?  Type yes to continue: ", stdout);
	fflush(stdout);
	if (fgets(answer, sizeof answer, stdin) && strcmp(answer, "yes\n") == 0)
		return 0;
	fputs("synodd: nothing was changed\n", stderr);
	return 1;
}

/* ---- doing it ---- */

static int
make_ensemble(const struct member_options *options)
{
	char why[MEMBER_WHY_SIZE] = "";
	struct identity alone;
	int error = recovery_run(options, &alone, why);

	if (error)
		return fail(error, why);
	const struct member_identity *self = self_of(&alone);
	tell(stdout,
	     "\nMember %s is now a new ensemble of one.  Next steps:\n"
	     "  - set peers to %s=%s in its configuration, and start it as usual, without --join\n"
	     "  - keep the other old members stopped: the new ensemble refuses them\n"
	     "  - the old files are in %s/" RECOVERY_ASIDE
	     ": delete them after you have checked the data\n"
	     "  - to add members, run `synod member add NAME HOST:PORT` for each\n",
	     self->name, self->name, self->address, options->data);
	return 0;
}

/* Whether to go on; if not, *STATUS is that of the process. */
static bool
is_agreed(const struct config *config, const struct member_options *options,
          const struct recovery *recovery, int *status)
{
	bool is_alone = recovery->identity.member_count == 1;

	say_what_is_there(options, recovery);
	report_crashes(options, recovery);
	*status = 1;
	for (unsigned i = 0; i < options->skip_count; i++)
		if (!may_skip(recovery, options->skip_slots[i]))
			return false;
	if (recovery->extraction == EXTRACTION_FROM_JOURNAL)
		puts("The database is damaged, and will be rebuilt from the journal.");
	else if (recovery->extraction != EXTRACTION_NONE)
		puts("The database is damaged, but its nodes are intact and will be kept.");
	else if (is_alone && !recovery->refusal[0] && options->skip_count == 0)
		puts("This is already an ensemble of one.  Recover it only if the directory is an "
		     "older copy;\notherwise start it as usual, without --recover.");
	say_losses(options, recovery);
	if (config->is_dry_run) {
		*status = 0;
		return false;
	}
	if (recovery->refusal[0] && !is_alone)
		puts("\nThis member cannot determine whether the others still have a majority.\n"
		     "Check with `synod status` that they do not before you continue.");
	else if (!is_alone && look_for_majority(options, recovery))
		return false;
	return ask(config) == 0;
}

int
recover(const struct config *config, const struct member_options *options)
{
	static struct recovery recovery;
	char why[MEMBER_WHY_SIZE] = "";
	sigset_t signals;
	int status;

	/* Whatever interrupts a recovery, the next try goes on from there.  A preview must remove
	 * its copy first. */
	sigemptyset(&signals);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGTERM);
	int error = config->is_dry_run ? recover_preview(options, &recovery, why) : SYNOD_OK;
	sigprocmask(SIG_UNBLOCK, &signals, NULL);
	if (!config->is_dry_run)
		error = recovery_look(options, &recovery, why);
	if (error)
		return fail(error, why);
	if (recovery.is_interrupted && config->is_dry_run) {
		puts("A recovery of this directory was interrupted: run `synodd --recover` to "
		     "resume it.");
		return 0;
	}
	if (recovery.is_interrupted)
		puts("Resuming an interrupted recovery.");
	else if (!is_agreed(config, options, &recovery, &status))
		return status;
	return make_ensemble(options);
}
