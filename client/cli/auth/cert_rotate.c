/* `synod cert rotate`: checks that a step of a CA rotation is safe, and takes it. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/auth/cert.h"
#include "client/cli/auth/delegated.h"
#include "client/cli/auth/renewal.h"
#include "client/cli/auth/rotation_progress.h"
#include "client/cli/util/denied.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"

#define RELOAD_MS 3000 /* members notice changed files within this time */
#define POLL_MS   200

struct run {
	struct cli *cli;
	struct rotation rotation;
	struct credentials credentials; /* those that this command uses */
	struct rotation_progress progress;
	struct revoke_list revoked;
	struct issued_list issued;
};

static void
advise(const struct run *run, const char *text)
{
	if (!run->cli->quiet)
		cli_warn("CA rotation", "%s", text);
}

static int
refuse_order(const char *what, const char *hint)
{
	return cli_refuse("CA rotation", SYNOD_NOT_READY, what, hint);
}

/* ---- what the ensemble says ---- */

static int
open_ensemble(struct run *run)
{
	struct cli *cli = run->cli;
	struct synod_options options = cli_synod_options(cli);
	char *fallback = cert_fallback_credentials(cli, run->rotation.directory);
	char why[CREDENTIALS_WHY_SIZE];
	int code;

	if (fallback != NULL) {
		options.credentials = fallback;
		options.endpoints = cli->options.text[OPTION_ENDPOINTS];
	}
	code = cli_open_with(cli, &options);
	if (code == 0 && credentials_find(options.credentials, &run->credentials, why) != SYNOD_OK)
		code = cli_refuse("credentials", SYNOD_BAD_CONFIG, why, "fix the credentials file");
	free(fallback);
	return code;
}

/* A new certificate would undo a revocation, so even --force needs the whole list.  Only an
 * administrator is sure to see all of it. */
static int
read_certificates(struct run *run)
{
	bool is_delegated;
	int code = open_ensemble(run), error;

	if (code == 0)
		code = delegated_ask(run->cli, &is_delegated);
	if (code != 0)
		return code;
	error = is_delegated ? SYNOD_DENIED : revoke_list_read(run->cli->synod, &run->revoked);
	if (error != SYNOD_OK)
		return denied_fail(run->cli, REVOCATIONS_PATH, error, ACCESS_ADMIN, "/");
	return issued_read(run->rotation.directory, &run->issued);
}

static bool
are_members_ready(const struct run *run, enum rotation_step step)
{
	for (size_t i = 0; i < run->progress.count; i++)
		if (rotation_progress_lack(&run->progress.rows[i], step) != NULL)
			return false;
	return true;
}

/* Check the members until all have installed the files of STEP, or --wait has passed. */
static int
await_members(struct run *run, enum rotation_step step, uint64_t default_ms)
{
	const struct options *options = &run->cli->options;
	uint64_t wait_ms = options->given[OPTION_WAIT] ? options->number[OPTION_WAIT] : default_ms;
	uint64_t deadline_ns = monotonic_ns() + wait_ms * NANOSECONDS_PER_MS;

	for (;;) {
		int code = rotation_progress_read(run->cli, &run->rotation, &run->credentials,
		                                  &run->progress);

		if (code != 0 || are_members_ready(run, step) || monotonic_ns() >= deadline_ns)
			return code;
		rotation_progress_fini(&run->progress);
		monotonic_sleep_ms(POLL_MS);
	}
}

/* ---- checks: each warns of every obstacle, and returns their number ---- */

static unsigned
check_members(const struct run *run, enum rotation_step step)
{
	unsigned count = 0;

	for (size_t i = 0; i < run->progress.count; i++) {
		const struct member_progress *row = &run->progress.rows[i];
		const char *lack = rotation_progress_lack(row, step);

		if (lack == NULL)
			continue;
		cli_warn(row->member->name, "%s%s",
		         row->problem[0] != '\0' ? "this member cannot be checked: "
		                                 : "this member ",
		         lack);
		count++;
	}
	return count;
}

static unsigned
check_own_trust(const struct run *run)
{
	const char *file = run->credentials.authority;

	if (file[0] == '\0' ||
	    tls_file_contains(file, run->rotation.new_cas[AUTHORITY_MEMBERS_CA].fingerprint))
		return 0;
	cli_warn(file, "your own credentials do not trust the new CA: install the new members.crt");
	return 1;
}

static unsigned
check_own_certificate(const struct run *run)
{
	const char *file = run->credentials.certificate;
	char why[TLS_WHY_SIZE];
	struct tls_facts facts;

	if (file[0] == '\0' || tls_look(file, &facts, why) != SYNOD_OK ||
	    !rotation_is_from_old(&run->rotation, &facts))
		return 0;
	cli_warn(file, "your own certificate is from the old CA: install the new one");
	return 1;
}

static bool
needs_successor(const struct run *run, const struct tls_facts *facts)
{
	return facts->use != TLS_USE_AUTHORITY && rotation_is_from_old(&run->rotation, facts) &&
	       facts->end_s > time(NULL) && !revoke_list_covers(&run->revoked, facts);
}

/* Find the clients that only have certificates from the old CA.  The list is sorted by name. */
static unsigned
check_clients(const struct run *run)
{
	const struct issued_list *list = &run->issued;
	bool has_old = false, has_new = false;
	unsigned count = 0;

	for (size_t i = 0; i < list->count; i++) {
		const struct tls_facts *facts = &list->items[i].facts;

		if (facts->use == TLS_USE_CLIENT) {
			has_old |= needs_successor(run, facts);
			has_new |= rotation_is_from_new(&run->rotation, facts);
		}
		if (i + 1 < list->count && strcmp(list->items[i + 1].facts.name, facts->name) == 0)
			continue;
		if (has_old && !has_new) {
			cli_warn(facts->name,
			         "this client has no certificate from the new CA: give it one with "
			         "`synod cert issue`, or revoke it");
			count++;
		}
		has_old = has_new = false;
	}
	return count;
}

static int
refuse_obstacles(const struct run *run, unsigned count)
{
	if (count == 0 || run->cli->options.given[OPTION_FORCE])
		return 0;
	return refuse_order("the previous step is not complete, so nothing was changed",
	                    "fix the problems above and repeat this command, or use --force");
}

/* ---- new certificates ---- */

static bool
is_in_ensemble(const struct run *run, const char *name)
{
	const struct synod_members *members = run->progress.members;

	for (size_t i = 0; i < members->member_count; i++)
		if (members->members[i].standing != SYNOD_GONE &&
		    strcmp(members->members[i].name, name) == 0)
			return true;
	return false;
}

/* A rotation extends no access, except where the old CA's expiry had cut a certificate short. */
static int64_t
end_of_successor(const struct run *run, const struct tls_facts *facts)
{
	size_t ca = facts->use == TLS_USE_MEMBER ? AUTHORITY_MEMBERS_CA : AUTHORITY_CLIENTS_CA;

	if (run->cli->options.given[OPTION_DAYS] || facts->end_s >= run->rotation.old_cas[ca].end_s)
		return authority_end_s(cert_days(run->cli));
	return facts->end_s;
}

/* Print the file also if an earlier attempt has replaced it: it may not be installed yet. */
static int
reissue(const struct run *run, const struct issued *item)
{
	const struct tls_facts *facts = &item->facts;
	const struct renewal renewal = {run->rotation.directory, &run->issued, &run->revoked,
	                                run->rotation.files};

	if (needs_successor(run, facts)) {
		if (facts->use == TLS_USE_MEMBER && !is_in_ensemble(run, facts->name)) {
			cli_warn(item->holder, "not a member of the ensemble, so it gets no new "
			                       "certificate; if it "
			                       "is about to join, use `synod cert renew`");
			return 0;
		}
		return renewal_run(&renewal, item->holder, NULL, end_of_successor(run, facts));
	}
	if (rotation_is_from_new(&run->rotation, facts) &&
	    !revoke_list_covers(&run->revoked, facts))
		written_files_add(renewal.files, item->file, item->file);
	return 0;
}

static int
reissue_all(struct run *run)
{
	int code = 0;

	for (size_t i = 0; i < run->issued.count; i++) {
		const struct issued *item = &run->issued.items[i];
		int result = item->holder != NULL ? reissue(run, item) : 0;

		code = code != 0 ? code : result;
	}
	issued_fini(&run->issued);
	if (code == 0)
		code = issued_read(run->rotation.directory, &run->issued);
	if (code == 0)
		check_clients(run);
	return code;
}

/* ---- steps ---- */

static const char *const next_steps[] = {
	[ROTATION_NONE] = "none is in progress; `synod cert rotate start` begins one",
	[ROTATION_STARTED] =
		"install members.crt and clients.crt on every member, and members.crt on every "
		"client, including those that use a password or token; clients cannot be checked "
		"from here.  Then run `synod cert rotate switch`",
	[ROTATION_SWITCHED] =
		"install the new certificates on every member and client; clients cannot be "
		"checked from here, and must trust the new CA before a member gets its "
		"certificate.  Then run `synod cert rotate finish`",
	[ROTATION_FINISHED] =
		("install members.crt and clients.crt on every member, which then disconnects any "
                 "client that still has an old certificate, and members.crt on every client"),
};

static int
run_start(struct run *run)
{
	if (run->rotation.step != ROTATION_SWITCHED)
		return rotation_start(&run->rotation);
	advise(run, "it has already been started and switched; nothing was changed");
	return 0;
}

static int
run_switch(struct run *run)
{
	int code;

	if (run->rotation.step == ROTATION_FINISHED) {
		advise(run, "it has already been finished; nothing was changed");
		return 0;
	}
	if (run->rotation.step == ROTATION_NONE)
		return refuse_order("none is in progress", "run `synod cert rotate start` first");
	code = read_certificates(run);
	if (code == 0)
		code = await_members(run, ROTATION_STARTED, RELOAD_MS);
	if (code == 0)
		code = refuse_obstacles(run, check_members(run, ROTATION_STARTED) +
		                                     check_own_trust(run));
	if (code == 0)
		code = rotation_switch(&run->rotation);
	return code == 0 ? reissue_all(run) : code;
}

static int
run_finish(struct run *run)
{
	int code;

	if (run->rotation.step == ROTATION_FINISHED)
		return rotation_finish(&run->rotation);
	if (run->rotation.step == ROTATION_NONE)
		return refuse_order("none is in progress", "run `synod cert rotate start` first");
	if (run->rotation.step == ROTATION_STARTED)
		return refuse_order("all certificates are still from the old CAs",
		                    "run `synod cert rotate switch` first");
	code = read_certificates(run);
	if (code == 0)
		code = await_members(run, ROTATION_SWITCHED, RELOAD_MS);
	if (code == 0)
		code = refuse_obstacles(run, check_members(run, ROTATION_SWITCHED) +
		                                     check_own_certificate(run) +
		                                     check_clients(run));
	return code == 0 ? rotation_finish(&run->rotation) : code;
}

static int
run_cancel(struct run *run)
{
	if (run->rotation.step == ROTATION_NONE)
		return 0;
	if (run->rotation.step == ROTATION_STARTED)
		return rotation_cancel(&run->rotation);
	return cli_refuse(
		"CA rotation", SYNOD_CONFLICT,
		"it cannot be cancelled after the switch, which deleted the old CAs' keys",
		"complete it with `synod cert rotate finish`");
}

/* With --wait, the exit code says whether all members are ready. */
static int
show_progress(struct run *run)
{
	enum rotation_step step = run->rotation.step;
	int code = step != ROTATION_NONE ? open_ensemble(run) : 0;

	if (code == 0 && step != ROTATION_NONE)
		code = await_members(run, step, 0);
	if (code != 0)
		return code;
	rotation_progress_print(run->cli, &run->rotation, &run->progress);
	fflush(stdout);
	if (run->cli->options.given[OPTION_WAIT] && !are_members_ready(run, step))
		return refuse_order("not every member is ready", next_steps[step]);
	if (!run->cli->json && (step != ROTATION_FINISHED || !are_members_ready(run, step)))
		advise(run, next_steps[step]);
	return 0;
}

/* ---- the command ---- */

typedef int step_function(struct run *run);

static step_function *
find_step(const char *name)
{
	static const struct {
		const char *name;
		step_function *run;
	} steps[] = {{"start", run_start},
	             {"switch", run_switch},
	             {"finish", run_finish},
	             {"cancel", run_cancel}};

	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
		if (strcmp(steps[i].name, name) == 0)
			return steps[i].run;
	return NULL;
}

/* Open the CAs' directory, and lock it if IS_EXCLUSIVE.  The caller closes *FD unless it is -1. */
static int
open_authority(const char *directory, bool is_exclusive, int *fd)
{
	char *path = must_format("%s/authority", directory);
	int code = 0;

	*fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*fd < 0 && errno == ENOENT)
		code = cli_refuse(directory, SYNOD_NOT_FOUND, "no CA found in this directory",
		                  "use --dir to give the directory that `synod init` created");
	else if (*fd < 0)
		code = cli_fail_system(path, errno);
	else if (is_exclusive && flock(*fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
		code = cli_refuse(directory, SYNOD_CONFLICT,
		                  "another step of the rotation is running", "wait until it ends");
	free(path);
	return code;
}

int
command_cert_rotate(struct cli *cli)
{
	const char *directory = cert_directory(cli), *step = cli->words[0];
	step_function *function = step != NULL ? find_step(step) : show_progress;
	struct run *run;
	int fd, code;

	if (function == NULL)
		return cli_usage(cli, "unknown step '%s'; expected start, switch, finish or cancel",
		                 step);
	if (cli->options.given[OPTION_DAYS] && function != run_switch)
		return cli_usage(cli, "--days applies only to `rotate switch`; CAs last 10 years");
	run = must_calloc(1, sizeof *run);
	run->cli = cli;
	code = open_authority(directory, step != NULL, &fd);
	if (code == 0)
		code = rotation_read(directory, &run->rotation);
	if (code == 0 && step != NULL) {
		struct written_files files = written_files_begin(cli);

		run->rotation.files = &files;
		code = written_files_end(&files, function(run));
		run->rotation.files = NULL;
	} else if (code == 0) {
		code = function(run);
	}
	fflush(stdout);
	if (code == 0 && step != NULL)
		advise(run, next_steps[run->rotation.step]);
	if (fd >= 0)
		close(fd);
	rotation_progress_fini(&run->progress);
	revoke_list_fini(&run->revoked);
	issued_fini(&run->issued);
	free(run);
	return code;
}
