/* `synod backup`: everything that the ensemble holds, in one file. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/transfer/backup.h"
#include "client/cli/transfer/backup_series.h"
#include "client/cli/transfer/backup_stream.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/progress.h"
#include "client/cli/util/units.h"
#include "server/storage/backup/restore.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/protocol/refusals.h"

/* What is being written has this behind its name: it is no backup yet. */
#define PART ".part"

/* The disk begins to write every so often: all of it at the end would hold up the journal of a
 * member on the same disk. */
#define WRITE_OUT_BYTES (8u << 20)

struct writing {
	struct cli *cli;
	const char *name; /* for messages */
	struct backup_target target;
	uint64_t keep; /* --keep, with which NAME is a directory; else 0 */
	char *part;
	int file;
	int system_error; /* with which writing ended */
	uint64_t bytes;
	uint64_t written_out;
	struct progress progress;
};

/* ---- a file that is not whole must not stay ---- */

static char *unfinished;

static void
on_signal(int number)
{
	unlink(unfinished);
	signal(number, SIG_DFL);
	raise(number);
}

static void
set_signals(const struct writing *writing)
{
	static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE};

	unfinished = writing->part;
	for (unsigned i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
		struct sigaction before;

		if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
			signal(numbers[i], on_signal);
	}
}

static int
fail_to_write(const char *name, int system_error)
{
	const char *hint = error_hint_system(system_error);
	int code = cli_fail_system(name, system_error);

	if (hint)
		fprintf(stderr, "  %s\n", hint);
	return code;
}

/* Another run may have finished, and renamed the file, between our open() and flock(). */
static bool
is_still_part(const struct writing *writing)
{
	struct stat opened, named;

	return fstat(writing->file, &opened) == 0 && stat(writing->part, &named) == 0 &&
	       opened.st_dev == named.st_dev && opened.st_ino == named.st_ino;
}

static int
lock_part(struct writing *writing, int flags)
{
	writing->file = open(writing->part, O_RDWR | O_CREAT | O_CLOEXEC | flags, 0600);
	if (writing->file < 0)
		return fail_to_write(writing->part, errno);
	if (flock(writing->file, LOCK_EX | LOCK_NB) != 0 || !is_still_part(writing))
		return cli_refuse(writing->part, SYNOD_LOCKED,
		                  "another `synod backup` is writing this file",
		                  "wait for it to finish, or choose another file name");
	return 0;
}

/* A file that was there is replaced, because other users may be able to read it. */
static int
open_part(struct writing *writing)
{
	int code;

	writing->part = must_format("%s" PART, writing->target.path);
	unfinished = writing->part; /* which owns the name, also after a failure */
	code = lock_part(writing, O_NOFOLLOW);
	if (code != 0)
		return code;
	if (unlink(writing->part) != 0)
		return fail_to_write(writing->part, errno);
	close(writing->file);
	code = lock_part(writing, O_EXCL);
	if (code == 0)
		set_signals(writing);
	return code;
}

static int
open_temporary(struct writing *writing)
{
	writing->part = backup_temporary_name();
	writing->file = mkostemp(writing->part, O_CLOEXEC);
	if (writing->file < 0) {
		cli_fail_system(writing->part, errno);
		fputs("  set TMPDIR to a directory with enough free space for the backup\n",
		      stderr);
		free(writing->part);
		return EXIT_ERROR;
	}
	set_signals(writing);
	return 0;
}

/* The name to report when the file that is being filled cannot be written. */
static const char *
file_name(const struct writing *writing)
{
	return writing->target.path ? writing->name : writing->part;
}

/* ---- fetching ---- */

static int
write_bytes(void *context, uint64_t offset, const void *bytes, size_t size)
{
	struct writing *writing = context;
	const char *at = bytes;

	writing->bytes += size;
	while (size > 0) {
		ssize_t written = pwrite(writing->file, at, size, (off_t)offset);

		if (written <= 0 && errno != EINTR) {
			writing->system_error = written == 0 ? EIO : errno;
			return -1;
		}
		if (written > 0) {
			at += written;
			offset += (uint64_t)written;
			size -= (size_t)written;
		}
	}
	if (writing->bytes >= writing->written_out + WRITE_OUT_BYTES) {
		writing->written_out = writing->bytes;
		sync_file_range(writing->file, 0, 0,
		                SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
	}
	progress_show(&writing->progress, writing->bytes >> 20, "MiB");
	return 0;
}

static int
fail_copy(const struct writing *writing, int error, const struct synod_copy *copy)
{
	if (writing->system_error)
		return fail_to_write(file_name(writing), writing->system_error);
	if (error == SYNOD_NOT_FOUND)
		return cli_refuse(writing->name, SYNOD_IO, "the member restarted during the backup",
		                  "try again");
	/* Which may lie in the future. */
	if (writing->cli->options.given[OPTION_AT_LEAST] &&
	    error_exit_code(error) == EXIT_NO_QUORUM)
		return cli_fail(writing->cli, writing->name, error, NULL);
	if (error == SYNOD_LIMIT || error == SYNOD_BUSY)
		return cli_refuse(writing->name, error, copy->message,
		                  "try again later, or use a faster connection");
	if (error == SYNOD_CORRUPT)
		return cli_refuse(writing->name, error, copy->message,
		                  "if this is the only member, stop it and run `synodd --recover`, "
		                  "which saves intact nodes; see DAMAGE in synodd(8)");
	if (error == SYNOD_RETRY || error == SYNOD_NO_QUORUM)
		return cli_refuse(writing->name, error, copy->message,
		                  "without a quorum, add --at-least with the highest revision in "
		                  "`synod status`; that backup may lack the latest writes");
	if (copy->message[0])
		return cli_refuse(writing->name, error, copy->message,
		                  refusal_hint(error, copy->message));
	return cli_fail(writing->cli, writing->name, error, NULL);
}

static int
fetch(struct writing *writing)
{
	const struct options *given = &writing->cli->options;
	struct synod_copy_options options = {
		.at_least = given->number[OPTION_AT_LEAST],
		.timeout_ms = (unsigned)given->number[OPTION_TIMEOUT],
		.write = write_bytes,
		.context = writing,
	};
	struct synod_copy copy;
	int error = synod_copy(writing->cli->synod, &options, &copy);

	if (error)
		return fail_copy(writing, error, &copy);
	if (ftruncate(writing->file, (off_t)copy.size_bytes) != 0)
		return fail_to_write(file_name(writing), errno);
	return 0;
}

/* ---- finishing ---- */

/* The name counts only once the directory that holds it is synced. */
static int
sync_parent(const char *name)
{
	char *copy = must_format("%s", name);
	int directory = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int code = directory < 0 || fsync(directory) != 0 ? fail_to_write(name, errno) : 0;

	if (directory >= 0)
		close(directory);
	free(copy);
	return code;
}

/* The words name the file and the next step. */
static int
fail_file(int error, const char *why)
{
	cli_warn("backup", "%s (%s)", why, error_name(error));
	return EXIT_ERROR;
}

/* The name goes first, so that nothing stays behind if the reader ends this process. */
static int
send_to_stream(struct writing *writing)
{
	unlink(writing->part);
	int error = backup_stream_copy(writing->file, writing->target.stream);

	/* The stream may be a file; pipes and most devices cannot be synced. */
	if (!error && fsync(writing->target.stream) != 0 && errno != EINVAL && errno != EROFS)
		error = errno;
	return error ? fail_to_write(writing->name, error) : 0;
}

static int
finish(struct writing *writing, struct backup_facts *facts)
{
	char why[BACKUP_WHY_SIZE] = "";
	int error = backup_complete(writing->part, facts, why);

	if (!error && facts->is_newer)
		cli_warn("backup",
		         "the ensemble is newer than this command, so only the structure of "
		         "the backup was checked: upgrade synod to verify its contents");
	/* Older backups are deleted in favor of this one, so it must be known to restore. */
	if (!error && writing->keep > 0 && !facts->is_newer)
		error = restore_try(writing->part, clock_wall_ms(clock_real()), facts, why);
	if (error)
		return fail_file(error, why);
	if (writing->keep > 0) {
		free(writing->target.path);
		writing->target.path = backup_series_path(writing->name, facts->revision);
	}
	if (!writing->target.path)
		return send_to_stream(writing);
	if (fsync(writing->file) != 0 || rename(writing->part, writing->target.path) != 0)
		return fail_to_write(writing->name, errno);
	return sync_parent(writing->target.path);
}

/* FILE is the name that --keep has chosen, or NULL. */
static void
report(const struct cli *cli, const char *what, const char *file, const struct backup_facts *facts,
       double seconds)
{
	char count[UNIT_TEXT_SIZE];
	struct json_writer json = json_begin('{');

	json_number(&json, "revision", facts->revision);
	json_number(&json, "nodes", facts->nodes);
	json_number(&json, "sessions", facts->sessions);
	json_number(&json, "leases", facts->leases);
	json_string(&json, "state_hash", facts->state_hash);
	json_real(&json, "seconds", seconds);
	if (file)
		json_string(&json, "file", file);
	if (confirm(cli, &json, NULL)) {
		printf("%s: %s node%s at revision %llu, state hash %s, in %.1f s\n", what,
		       format_count(count, facts->nodes), plural(facts->nodes),
		       (unsigned long long)facts->revision, facts->state_hash, seconds);
		if (file)
			printf("%s: %s\n", facts->is_newer ? "not verified" : "verified",
			       strrchr(file, '/') + 1);
	}
}

static int
verify_file(struct cli *cli, const char *path)
{
	struct progress progress;
	struct backup_facts facts;
	char why[BACKUP_WHY_SIZE] = "";
	int error;

	progress_start(&progress, cli);
	error = restore_try(path, clock_wall_ms(clock_real()), &facts, why);
	progress_end(&progress);
	if (error)
		return fail_file(error, why);
	report(cli, "whole", NULL, &facts, progress_seconds(&progress));
	return 0;
}

int
backup_with_file(struct cli *cli, const char *name, int (*use)(struct cli *, const char *file))
{
	struct writing writing = {.cli = cli, .name = name};

	if (strcmp(name, "-") != 0)
		return use(cli, name);
	int code = open_temporary(&writing);

	if (code)
		return code;
	int error = backup_stream_copy(STDIN_FILENO, writing.file);
	code = error ? fail_to_write(writing.part, error) : use(cli, writing.part);
	unlink(writing.part);
	close(writing.file);
	return code;
}

static int
write_backup(struct writing *writing)
{
	struct backup_facts facts;

	progress_start(&writing->progress, writing->cli);
	int code = writing->target.path ? open_part(writing) : open_temporary(writing);
	if (code == 0) {
		code = fetch(writing);
		if (code == 0)
			code = finish(writing, &facts);
		if (code != 0)
			unlink(writing->part);
	}
	progress_end(&writing->progress);
	if (writing->file >= 0)
		close(writing->file);
	if (code == 0)
		report(writing->cli, "written", writing->keep > 0 ? writing->target.path : NULL,
		       &facts, progress_seconds(&writing->progress));
	if (code == 0 && writing->keep > 0)
		code = backup_series_prune(writing->cli, writing->name, writing->target.path,
		                           facts.revision, !facts.is_newer, writing->keep);
	return code; /* the name of the part stays for the signals */
}

/* Every run fills the same partial file, so runs exclude each other and killed ones leave one. */
static int
open_series(struct writing *writing)
{
	const struct options *options = &writing->cli->options;
	struct stat status;

	writing->keep = options->number[OPTION_KEEP];
	if (writing->keep == 0)
		return cli_usage(writing->cli, "--keep must be at least 1");
	if (options->given[OPTION_VERIFY] || options->given[OPTION_FORCE] ||
	    options->given[OPTION_AT_LEAST])
		return cli_usage(writing->cli,
		                 "--keep cannot be used with --verify, --force or --at-least");
	if (stat(writing->name, &status) != 0 || !S_ISDIR(status.st_mode))
		return cli_refuse(writing->name, SYNOD_IO, "--keep needs an existing directory",
		                  "create it, or mount its file system");
	writing->target.path = files_join(writing->name, "synod.db");
	return 0;
}

int
command_backup(struct cli *cli)
{
	struct writing writing = {
		.cli = cli, .name = cli->words[0], .file = -1, .target.stream = -1};
	bool is_series = cli->options.given[OPTION_KEEP];

	if (cli->options.given[OPTION_VERIFY] && !is_series)
		return backup_with_file(cli, writing.name, verify_file);
	int code = is_series ? open_series(&writing)
	                     : backup_target_open(cli, writing.name, &writing.target);
	if (code == 0)
		code = cli_open(cli);
	if (code == 0)
		code = write_backup(&writing);
	if (writing.target.stream >= 0)
		close(writing.target.stream);
	free(writing.target.path);
	return code;
}
