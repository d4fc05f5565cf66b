/* Reports errors and warnings in one format for all commands.  See cli.h. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/credentials.h"
#include "client/cli/cli.h"
#include "client/cli/cluster/upgrade.h"
#include "client/cli/util/escape.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/progress.h"
#include "shared/base/error.h"
#include "shared/protocol/missing_files.h"
#include "shared/protocol/path.h"
#include "shared/protocol/refusals.h"

#define REVISION_TIMEOUT_MS 1000

static size_t
count_newlines(const char *text)
{
	size_t count = 0;

	for (; *text != '\0'; text++)
		count += *text == '\n';
	return count;
}

/* Escapes the message, which may contain text from other clients.  Only FORMAT may break a line. */
__attribute__((format(printf, 2, 0))) static void
print_message(FILE *out, const char *format, va_list arguments)
{
	char *text = NULL;
	int size = vasprintf(&text, format, arguments);

	must(size < 0 ? NULL : text);
	escape_print(out, text, (size_t)size,
	             strchr(format, '\n') != NULL && count_newlines(text) == count_newlines(format)
	                     ? ESCAPE_TEXT
	                     : ESCAPE_LINE);
	free(text);
}

int
cli_usage(const struct cli *cli, const char *format, ...)
{
	const char *name = cli->command ? cli->command->name : NULL;
	va_list arguments;

	progress_hide();
	fputs("synod: ", stderr);
	if (name)
		fprintf(stderr, "%s: ", name);
	va_start(arguments, format);
	print_message(stderr, format, arguments);
	va_end(arguments);
	fputs(" (BAD_ARGUMENT)\n", stderr);
	if (name)
		fprintf(stderr, "  usage: synod %s [OPTION...]%s%s; see `synod %s --help`\n", name,
		        cli->command->usage[0] ? " " : "", cli->command->usage, name);
	else
		fputs("  see `synod help`\n", stderr);
	return EXIT_USAGE;
}

int
cli_refuse_mistake(const struct cli *cli, const char *mistake)
{
	if (mistake == NULL || cli->options.given[OPTION_FORCE])
		return 0;
	return cli_usage(cli, "%s; if you mean exactly this, add --force", mistake);
}

/* The library rejects an invalid path without a message, so repeat its check here. */
static void
explain_path(const struct cli *cli, const char *subject, char *why, size_t size)
{
	const char *problem = NULL;

	for (int i = 0; i < cli->word_count; i++)
		if (strcmp(cli->words[i], subject) == 0 &&
		    path_check(slice_of(subject), &problem) != SYNOD_OK)
			snprintf(why, size, "%s", problem);
}

/* Find the reason for ERROR: the member's message, or the last connection error. */
static void
find_reason(const struct cli *cli, int error, const struct synod_result *result, char *why,
            size_t size)
{
	int connection_error;

	why[0] = '\0';
	if (result && result->message && result->message[0]) {
		snprintf(why, size, "%s", result->message);
		return;
	}
	connection_error = cli->synod ? synod_problem(cli->synod, why, size) : SYNOD_OK;
	if (connection_error != error && error_exit_code(error) != EXIT_NO_QUORUM)
		why[0] = '\0';
}

/* Return the ensemble's revision if it is below --at-least, and 0 otherwise. */
static uint64_t
revision_if_behind(const struct cli *cli, int error)
{
	struct synod_read_options options = {.call.timeout_ms = REVISION_TIMEOUT_MS};
	struct synod_result *result = NULL;
	uint64_t revision = 0;

	if (!cli->synod || !cli->options.given[OPTION_AT_LEAST] ||
	    error_exit_code(error) != EXIT_NO_QUORUM)
		return 0;
	if (synod_stat(cli->synod, "/", &options, &result) == SYNOD_OK &&
	    result->revision < cli->options.number[OPTION_AT_LEAST])
		revision = result->revision;
	synod_result_free(result);
	return revision;
}

/* Members wait for a future revision, so a wrong --at-least looks like a timeout. */
static int
fail_at_least(const struct cli *cli, const char *subject, int error, uint64_t revision)
{
	char *what =
		must_format("revision %" PRIu64 " was not reached: the ensemble is at %" PRIu64,
	                    cli->options.number[OPTION_AT_LEAST], revision);
	int code = cli_refuse(subject, error, what,
	                      "check the number; it may come from another ensemble");

	free(what);
	return code;
}

/* Report WHY instead of the generic text of SYNOD_BAD_ARGUMENT. */
static int
fail_argument(const struct cli *cli, const char *subject, const char *why)
{
	char *hint = must_format("see `synod %s --help`", cli->command->name);
	int code = cli_refuse(subject, SYNOD_BAD_ARGUMENT, why, hint);

	free(hint);
	return code;
}

/* The next command has another session, so its read alone would not settle the outcome. */
static const char *
hint_for_unknown(const struct cli *cli)
{
	static _Thread_local char hint[160];
	uint64_t session = cli->synod ? synod_session_id(cli->synod) : 0;

	if (session == 0)
		return "once `synod session ls` no longer lists this command's session, read the "
		       "node to find out";
	snprintf(hint, sizeof hint,
	         "it can still be applied: run `synod session end %" PRIu64
	         "` until that succeeds or reports NO_LEASE, then read the node",
	         session);
	return hint;
}

/* The generic hint for SYNOD_DENIED concerns access rules, and that for SYNOD_UNSUPPORTED old
 * members. */
static const char *
hint_for(const struct cli *cli, int error, const char *why)
{
	const char *held = error == SYNOD_UNSUPPORTED ? upgrade_hint(cli) : NULL;

	if (held != NULL)
		return held;
	if (error == SYNOD_BAD_PATH && why[0])
		return "paths are absolute, such as /app/config, with at most 4096 bytes and 256 "
		       "components";
	if (error == SYNOD_UNKNOWN)
		return hint_for_unknown(cli);
	if (error == SYNOD_DENIED && strncmp(why, "the ACL ", 8) == 0)
		return "set SYNOD_DIGEST to USER:PASSWORD of a digest that the node's ACL names, "
		       "or "
		       "use an administrator's credentials or --access-key; see `synod acl --help`";
	return refusal_hint(error, why);
}

/* Prints an empty subject as ''. */
static void
print_subject(FILE *out, const char *subject)
{
	fputs("synod: ", out);
	if (subject[0] == '\0')
		subject = "''";
	escape_print(out, subject, strlen(subject), ESCAPE_LINE);
}

int
cli_fail(const struct cli *cli, const char *subject, int error, const struct synod_result *result)
{
	uint64_t revision = revision_if_behind(cli, error);
	char why[1024];

	if (revision)
		return fail_at_least(cli, subject, error, revision);
	find_reason(cli, error, result, why, sizeof why);
	if (error == SYNOD_BAD_PATH && !why[0])
		explain_path(cli, subject, why, sizeof why);
	if (error == SYNOD_BAD_ARGUMENT && why[0])
		return fail_argument(cli, subject, why);
	if (error == SYNOD_NO_SPACE && missing_files_are_reported(why))
		return cli_refuse(subject, error, "writes are paused: " MISSING_FILES,
		                  MISSING_FILES_ADVICE);
	progress_hide();
	print_subject(stderr, subject);
	if (!strstr(why, error_text(error))) /* the member's message may repeat it */
		fprintf(stderr, ": %s", error_text(error));
	if (why[0]) {
		fputs(": ", stderr);
		escape_print(stderr, why, strlen(why), ESCAPE_LINE);
	}
	fprintf(stderr, " (%s)\n  %s", error_name(error), hint_for(cli, error, why));
	if (error == SYNOD_WRONG_LOGIN && credentials_password_has_markup(cli_credentials(cli)))
		fputs("; the password was sent with its quotes or # comment, because it is always "
		      "taken literally",
		      stderr);
	if (error_exit_code(error) == EXIT_NO_QUORUM)
		fprintf(stderr, "; endpoints: %s", cli_endpoints(cli));
	fputc('\n', stderr);
	return error_exit_code(error);
}

int
cli_refuse(const char *subject, int error, const char *what, const char *hint)
{
	progress_hide();
	print_subject(stderr, subject);
	fputs(": ", stderr);
	escape_print(stderr, what, strlen(what), ESCAPE_LINE);
	fprintf(stderr, " (%s)\n  ", error_name(error));
	escape_print(stderr, hint, strlen(hint), ESCAPE_LINE);
	fputc('\n', stderr);
	return error_exit_code(error);
}

int
cli_fail_system(const char *subject, int system_error)
{
	progress_hide();
	print_subject(stderr, subject);
	fprintf(stderr, ": %s (%s)\n", strerror(system_error), strerrorname_np(system_error));
	return EXIT_ERROR;
}

void
cli_warn(const char *subject, const char *format, ...)
{
	va_list arguments;
	char *text = NULL;
	size_t size;
	FILE *out = must(open_memstream(&text, &size));

	print_subject(out, subject);
	fputs(": ", out);
	va_start(arguments, format);
	print_message(out, format, arguments);
	va_end(arguments);
	fputc('\n', out);
	fclose(out);
	progress_hide();
	fputs(must(text), stderr); /* one write: threads and child processes share stderr */
	free(text);
}
