/* Finds the command, runs it, and reports errors the same way for all of them. */
#include "client/cli/cli.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <locale.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/base/credentials.h"
#include "client/cli/util/escape.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/progress.h"
#include "client/cli/util/secret.h"
#include "client/cli/util/suggest.h"
#include "client/cli/util/terminal.h"
#include "client/cli/util/wrap.h"
#include "shared/base/error.h"
#include "shared/net/endpoints.h"
#include "shared/protocol/path.h"
#include "shared/tls/tls.h"

#define REVISION_MS        1000
#define TIMEOUT_DEFAULT_MS 30000

const struct command commands[] = {
#define COMMAND(name, function, usage, options, least, most, help, details, examples)              \
	{name, function, usage, options, least, most, help, details, examples},
#include "client/cli/commands.def"
#undef COMMAND
	{.name = NULL},
};

const char *const command_names[] = {
#define COMMAND(name, function, usage, options, least, most, help, details, examples) name,
#include "client/cli/commands.def"
#undef COMMAND
	NULL,
};

static const struct command *
command_find(const char *name)
{
	for (const struct command *command = commands; command->name; command++) {
		if (strcmp(command->name, name) == 0)
			return command;
	}
	return NULL;
}

option_set
command_released(const char *name)
{
#define RELEASED(command, options)                                                                 \
	if (strcmp(name, command) == 0)                                                            \
		return (options) | OPTIONS_GLOBAL_RELEASED;
#include "client/cli/released.def"
#undef RELEASED
	return 0;
}

/* ---- errors ---- */

/* What is formatted may hold words of others: a terminal must not act on them. */
__attribute__((format(printf, 2, 0))) static void
print_message(FILE *out, const char *format, va_list arguments)
{
	char *text = NULL;
	int size = vasprintf(&text, format, arguments);

	must(size < 0 ? NULL : text);
	escape_print(out, text, (size_t)size, ESCAPE_TEXT);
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
		fprintf(stderr, "  usage: synod %s [OPTION...] %s; see `synod %s --help`\n", name,
		        cli->command->usage, name);
	else
		fputs("  see `synod help`\n", stderr);
	return EXIT_USAGE;
}

/* What the library refuses itself comes without words. */
static void
explain_path(const struct cli *cli, const char *subject, char *why, size_t size)
{
	const char *problem = NULL;

	for (int i = 0; i < cli->word_count; i++)
		if (strcmp(cli->words[i], subject) == 0 &&
		    path_check(slice_of(subject), &problem) != SYNOD_OK)
			snprintf(why, size, "%s", problem);
}

/* What is known of ERROR besides its name: the member's own words, or whom we cannot reach. */
static void
look_for_reason(const struct cli *cli, int error, const struct synod_result *result, char *why,
                size_t size)
{
	int trouble;

	why[0] = '\0';
	if (result && result->message && result->message[0]) {
		snprintf(why, size, "%s", result->message);
		return;
	}
	trouble = cli->synod ? synod_problem(cli->synod, why, size) : SYNOD_OK;
	if (trouble != error && error_exit_code(error) != EXIT_NO_QUORUM)
		why[0] = '\0';
}

/* The revision of the ensemble, if it answers and has not come to that of --at-least; else 0. */
static uint64_t
revision_before(const struct cli *cli, int error)
{
	struct synod_read_options options = {.call.timeout_ms = REVISION_MS};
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

/* Members wait for a revision that they have not seen, which may never come. */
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

/* WHY says what is wrong with it, better than the text for all of them. */
static int
refuse_argument(const struct cli *cli, const char *subject, const char *why)
{
	char *hint = must_format("see `synod %s --help`", cli->command->name);
	int code = cli_refuse(subject, SYNOD_BAD_ARGUMENT, why, hint);

	free(hint);
	return code;
}

/* An empty one is seen, too. */
static void
print_subject(FILE *out, const char *subject)
{
	fputs("synod: ", out);
	if (subject[0] == '\0')
		subject = "''";
	escape_print(out, subject, strlen(subject), ESCAPE_LINE);
}

/* Read once; empty if there are none, or they cannot be read. */
static const struct credentials *
credentials_of(const struct cli *cli)
{
	static struct credentials credentials;
	static bool is_read;
	char why[CREDENTIALS_WHY_SIZE];

	if (!is_read)
		credentials_find(cli->options.text[OPTION_CREDENTIALS], &credentials, why);
	is_read = true;
	return &credentials;
}

int
cli_fail(const struct cli *cli, const char *subject, int error, const struct synod_result *result)
{
	uint64_t revision = revision_before(cli, error);
	char why[1024];

	if (revision)
		return fail_at_least(cli, subject, error, revision);
	look_for_reason(cli, error, result, why, sizeof why);
	if (error == SYNOD_BAD_PATH && !why[0])
		explain_path(cli, subject, why, sizeof why);
	if (error == SYNOD_BAD_ARGUMENT && why[0])
		return refuse_argument(cli, subject, why);
	progress_hide();
	print_subject(stderr, subject);
	if (!strstr(why, error_text(error))) /* a member may have said just this */
		fprintf(stderr, ": %s", error_text(error));
	if (why[0]) {
		fputs(": ", stderr);
		escape_print(stderr, why, strlen(why), ESCAPE_LINE);
	}
	fprintf(stderr, " (%s)\n  %s", error_name(error), error_hint(error));
	if (error == SYNOD_WRONG_LOGIN && credentials_password_has_markup(credentials_of(cli)))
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
	fputs(must(text), stderr); /* at once: threads and commands that we run write there too */
	free(text);
}

/* ---- colours ---- */

static const char *
sequence(const struct cli *cli, const char *text)
{
	return cli->colors ? text : "";
}

const char *
cli_bold(const struct cli *cli)
{
	return sequence(cli, "\033[1m");
}

const char *
cli_red(const struct cli *cli)
{
	return sequence(cli, "\033[31m");
}

const char *
cli_plain(const struct cli *cli)
{
	return sequence(cli, "\033[0m");
}

static int
cli_set_colors(struct cli *cli)
{
	const char *when = cli->options.text[OPTION_COLOR];
	const char *terminal = getenv("TERM");

	if (!when || strcmp(when, "auto") == 0)
		cli->colors = isatty(STDOUT_FILENO) && !getenv("NO_COLOR") && terminal &&
		              strcmp(terminal, "dumb") != 0;
	else if (strcmp(when, "always") == 0)
		cli->colors = true;
	else if (strcmp(when, "never") == 0)
		cli->colors = false;
	else
		return cli_usage(cli, "--color: '%s' is not one of auto, always, never", when);
	return 0;
}

/* ---- what commands share ---- */

const char *
cli_endpoints(const struct cli *cli)
{
	const char *endpoints = cli->options.text[OPTION_ENDPOINTS];

	if (!endpoints)
		endpoints = getenv("SYNOD_ENDPOINTS");
	if (!endpoints || !endpoints[0])
		endpoints = credentials_of(cli)->endpoints;
	return endpoints[0] ? endpoints : "127.0.0.1:7400";
}

/* Some of the words are a member's. */
static void
tell_log(void *context, enum synod_log_level level, const char *text)
{
	char *line = NULL;
	size_t size;
	FILE *out = must(open_memstream(&line, &size));

	(void)context;
	(void)level;
	fputs("synod: ", out);
	escape_print(out, text, strlen(text), ESCAPE_LINE);
	fputc('\n', out);
	fclose(out);
	progress_hide();
	fputs(must(line), stderr);
	free(line);
}

/* Who to be, where the command line says it; the handles of a command share that. */
static const struct synod_login *
login_of(const struct cli *cli)
{
	static struct synod_login login;
	const char *password = getenv("SYNOD_PASSWORD");

	if (!cli->options.given[OPTION_USER] && !cli->options.given[OPTION_ACCESS_KEY])
		return NULL;
	login.user = cli->options.text[OPTION_USER];
	login.access_key = cli->options.text[OPTION_ACCESS_KEY];
	if (login.user && !login.access_key && !login.password)
		login.password = password && password[0] ? password : secret_ask(login.user);
	return &login;
}

struct synod_options
cli_synod_options(const struct cli *cli)
{
	return (struct synod_options){
		.login = login_of(cli),
		.on_log = cli->options.given[OPTION_VERBOSE] ? tell_log : NULL,
		.log_level = SYNOD_LOG_DEBUG,
		.endpoints = cli_endpoints(cli),
		.credentials = cli->options.text[OPTION_CREDENTIALS],
		.call_timeout_ms = (unsigned)cli->options.number[OPTION_TIMEOUT],
	};
}

unsigned
cli_timeout_ms(const struct cli *cli)
{
	unsigned timeout_ms = (unsigned)cli->options.number[OPTION_TIMEOUT];

	return timeout_ms ? timeout_ms : TIMEOUT_DEFAULT_MS;
}

uint64_t
cli_deadline_ns(const struct cli *cli)
{
	return monotonic_ns() + cli_timeout_ms(cli) * NANOSECONDS_PER_MS;
}

/* Whom nobody hears is told once, while the library goes on trying. */
static void
tell_trouble(void *context, enum synod_state state, unsigned remaining_ms)
{
	struct cli *cli = context;
	char problem[512] = "";
	char *subject;
	int error;

	if (state != SYNOD_SUSPENDED || remaining_ms > 0 || cli->is_trouble_told || !cli->synod)
		return;
	error = synod_problem(cli->synod, problem, sizeof problem);
	if (!problem[0])
		return;
	cli->is_trouble_told = true;
	/* Who says that there is no quorum can be reached. */
	subject = must_format("%s%s", error == SYNOD_NO_QUORUM ? "" : "cannot reach ", problem);
	cli_warn(subject, "still trying");
	free(subject);
}

static int
refuse_login(const struct credentials *credentials, int error, const char *why)
{
	if (credentials->access_key[0])
		return cli_refuse("access key", error, why,
		                  "use access.key from the data directory of the member that you "
		                  "connect to; the key changes at every restart");
	return cli_refuse("login", error, why,
	                  "set SYNOD_TOKEN, or SYNOD_USER and SYNOD_PASSWORD, or put them in the "
	                  "credentials file; see synod(1)");
}

/* What keeps the credentials from being used; the library has told it to nobody. */
static int
refuse_credentials(const struct cli *cli, int error)
{
	struct credentials *credentials = must_calloc(1, sizeof *credentials);
	const char *file = cli->options.text[OPTION_CREDENTIALS];
	char why[TLS_WHY_SIZE + CREDENTIALS_WHY_SIZE] = "", key[CREDENTIALS_KEY_SIZE];
	const struct synod_login *login = login_of(cli);
	int code = 0;

	if (credentials_find(file, credentials, why) == SYNOD_OK) {
		const struct tls_options files = {
			.certificate =
				credentials->certificate[0] ? credentials->certificate : NULL,
			.key = credentials->key[0] ? credentials->key : NULL,
			.authority = credentials->authority[0] ? credentials->authority : NULL,
		};
		struct tls *tls;

		if (credentials_encrypt(credentials) && tls_new(&files, &tls, why) == SYNOD_OK)
			tls_release(tls);
		if (login) {
			credentials_forget_login(credentials);
			snprintf(credentials->user, sizeof credentials->user, "%s",
			         login->user ? login->user : "");
			snprintf(credentials->access_key, sizeof credentials->access_key, "%s",
			         login->access_key ? login->access_key : "");
		}
		if (!why[0] && credentials_check_login(credentials, key, why) != SYNOD_OK)
			code = refuse_login(credentials, error, why);
	}
	free(credentials);
	if (code)
		return code;
	return cli_refuse("credentials", error, why[0] ? why : error_text(error),
	                  "fix this, or use the credentials file that `synod init` or `synod cert "
	                  "issue` printed");
}

/* Where cli_endpoints() has them from. */
static const char *
source_of_endpoints(const struct cli *cli)
{
	const char *variable = getenv("SYNOD_ENDPOINTS");

	if (cli->options.text[OPTION_ENDPOINTS])
		return "--endpoints";
	return variable && variable[0] ? "SYNOD_ENDPOINTS" : "endpoints in the credentials file";
}

/* An empty file must not silently stand for the default address.  Returns 0 or an exit code. */
static int
check_empty_credentials(const struct cli *cli)
{
	const char *file = cli->options.text[OPTION_CREDENTIALS];
	const char *variable = getenv("SYNOD_ENDPOINTS");

	if (!credentials_of(cli)->is_file_empty)
		return 0;
	if (file == NULL)
		file = getenv("SYNOD_CREDENTIALS");
	if (cli->options.text[OPTION_ENDPOINTS] == NULL && (variable == NULL || !variable[0]))
		return cli_refuse(
			file, SYNOD_BAD_CONFIG, CREDENTIALS_ARE_EMPTY ": the file is empty",
			"use the credentials file that `synod init` or `synod cert issue` printed");
	if (!cli->quiet)
		cli_warn(file, "%s: the file is empty", CREDENTIALS_ARE_EMPTY);
	return 0;
}

int
cli_open_with(struct cli *cli, const struct synod_options *options)
{
	int code = check_empty_credentials(cli), error;
	char why[2 * ENDPOINT_SIZE_MAX];

	if (code)
		return code;
	error = synod_open(options, &cli->synod);
	synod_trace_use(getenv("TRACEPARENT"));
	if (!error)
		return 0;
	if (error == SYNOD_BAD_CONFIG || error == SYNOD_IO)
		return refuse_credentials(cli, error);
	endpoints_explain(cli_endpoints(cli), why, sizeof why);
	if (error != SYNOD_BAD_ARGUMENT || !why[0])
		return cli_fail(cli, cli_endpoints(cli), error, NULL);
	return cli_refuse(source_of_endpoints(cli), error, why,
	                  "give the members' addresses as HOST:PORT,HOST:PORT");
}

int
cli_open(struct cli *cli)
{
	struct synod_options options = cli_synod_options(cli);

	/* The status says of each member what is the matter. */
	if (!cli->quiet && cli->command->run != command_status) {
		options.on_state = tell_trouble;
		options.context = cli;
	}
	return cli_open_with(cli, &options);
}

int
cli_read_options(const struct cli *cli, struct synod_read_options *options)
{
	const char *kind = cli->options.text[OPTION_CONSISTENCY];

	if (kind && strcmp(kind, "local") == 0)
		options->consistency = SYNOD_LOCAL;
	else if (kind && strcmp(kind, "linearizable") != 0)
		return cli_usage(cli, "--consistency: '%s' is neither linearizable nor local",
		                 kind);
	if (cli->options.given[OPTION_AT_LEAST]) {
		if (kind)
			return cli_usage(cli,
			                 "--at-least and --consistency cannot be used together");
		options->consistency = SYNOD_AT_LEAST;
		options->at_least = cli->options.number[OPTION_AT_LEAST];
	}
	return 0;
}

void
cli_print_name(const char *name)
{
	if (isatty(STDOUT_FILENO))
		escape_print(stdout, name, strlen(name), ESCAPE_LINE);
	else
		fputs(name, stdout);
}

/* ---- help ---- */

static void
print_overview(FILE *to)
{
	char *text = NULL;
	size_t size;
	FILE *out = must(open_memstream(&text, &size));

	fputs("usage: synod [OPTION...] COMMAND [ARGUMENT...]\n\n"
	      "Reads and changes the namespace of a Synod ensemble.\n\ncommands:\n",
	      out);
	for (const struct command *command = commands; command->name; command++)
		fprintf(out, "  %-10s %s\n", command->name, command->help);
	fputs("\n"
	      "global options, before or after the command:\n",
	      out);
	options_print_help(out, OPTIONS_GLOBAL);
	fputs("\n"
	      "exit codes: 0 success, 1 error, 2 usage, 3 not found, 4 conflict, 5 unknown "
	      "outcome, 6 lock lost, 7 no quorum\n"
	      "Run `synod COMMAND --help` for details and examples.\n",
	      out);
	fclose(out);
	wrap_print(to, must(text), terminal_columns(to));
	free(text);
}

static void
print_command_help(const struct command *command)
{
	char *text = NULL;
	size_t size;
	FILE *out = must(open_memstream(&text, &size));

	fprintf(out, "usage: synod %s [OPTION...] %s\n\n%s\n", command->name, command->usage,
	        command->help);
	if (command->details[0])
		fprintf(out, "\n%s", command->details);
	if (command->options & ~OPTIONS_GLOBAL)
		fputs("\noptions:\n", out);
	options_print_help(out, command->options & ~OPTIONS_GLOBAL);
	fputs("\n"
	      "global options:\n",
	      out);
	options_print_help(out, OPTIONS_GLOBAL);
	fclose(out);
	wrap_print(stdout, must(text), terminal_columns(stdout));
	free(text);
	puts("\nexamples:"); /* to be copied: never broken */
	for (const char *line = command->examples; *line;) {
		int length = (int)strcspn(line, "\n");

		printf("  %.*s\n", length, line);
		line += length + 1;
	}
}

static int
unknown_command(const struct cli *cli, const char *name)
{
	const char *near = suggest(name, command_names);

	if (near)
		return cli_usage(cli, "unknown command '%s'; did you mean '%s'?", name, near);
	return cli_usage(cli, "unknown command '%s'", name);
}

/* What the options of the command cannot be, another command may do. */
static int
refuse_options(const struct cli *cli)
{
	const char *unknown = cli->options.unknown;
	const char *other = suggest_command(cli->command->name, unknown);

	if (!other)
		return cli_usage(cli, "%s", cli->options.problem);
	return cli_usage(cli, "unknown option '%s%s'; did you mean 'synod %s'?",
	                 unknown[1] ? "--" : "-", unknown, other);
}

int
command_help(struct cli *cli)
{
	const struct command *command;

	if (cli->word_count == 0) {
		print_overview(stdout);
		return 0;
	}
	command = command_find(cli->words[0]);
	if (!command)
		return unknown_command(cli, cli->words[0]);
	print_command_help(command);
	return 0;
}

int
command_version(struct cli *cli)
{
	if (cli->json)
		printf("{\"version\":\"%s\"}\n", SYNOD_VERSION);
	else
		printf("synod %s\n", SYNOD_VERSION);
	return 0;
}

/* ---- the program ---- */

/* The first of the words that the usage asks for and that was not given: PATH [VALUE].  Those of
 * options are no words of the command. */
static int
refuse_too_few(const struct cli *cli)
{
	const char *usage = cli->command->usage;
	int left = cli->word_count;

	while (*usage && !strchr(usage, '|')) {
		int length = (int)strcspn(usage, " ");

		if (strncmp(usage, "--", 2) == 0 && length > 2)
			length += 1 + (int)strcspn(usage + length + 1, " ");
		else if (length > 2 && left-- == 0)
			return cli_usage(cli, "%.*s is missing", length, usage);
		usage += length;
		usage += strspn(usage, " ");
	}
	return cli_usage(cli, "an argument is missing");
}

static int
run_command(struct cli *cli)
{
	const struct command *command = cli->command;

	if (cli_set_colors(cli) != 0)
		return EXIT_USAGE;
	if (cli->options.given[OPTION_VERSION])
		return command_version(cli);
	if (cli->options.given[OPTION_HELP]) {
		print_command_help(command);
		return 0;
	}
	if (cli->options.given[OPTION_TIMEOUT] && cli->options.number[OPTION_TIMEOUT] == 0)
		return cli_usage(cli, "--timeout must be greater than 0");
	if (cli->word_count < command->words_min)
		return refuse_too_few(cli);
	if (cli->word_count > command->words_max)
		return cli_usage(cli, "unexpected argument '%s'", cli->words[command->words_max]);
	return command->run(cli);
}

/* A result that could not be written is no success, whatever the command thought. */
static int
finish_output(int code)
{
	bool failed = ferror(stdout);

	errno = 0;
	if (fflush(stdout) != 0 || failed) {
		cli_fail_system("standard output", errno ? errno : EIO);
		return code ? code : EXIT_ERROR;
	}
	return code;
}

static int
parse_and_run(struct cli *cli, int argc, char **argv)
{
	int first = options_parse(&cli->options, argc, argv, OPTIONS_GLOBAL,
	                          OPTIONS_GLOBAL_RELEASED, true);

	if (first < 0)
		return cli_usage(cli, "%s", cli->options.problem);
	cli->json = cli->options.given[OPTION_JSON];
	if (first == argc) {
		if (cli->options.given[OPTION_VERSION])
			return command_version(cli);
		print_overview(cli->options.given[OPTION_HELP] ? stdout : stderr);
		return cli->options.given[OPTION_HELP] ? EXIT_DONE : EXIT_USAGE;
	}
	cli->command = command_find(argv[first]);
	if (!cli->command)
		return unknown_command(cli, argv[first]);
	argc -= first;
	argv += first;
	first = options_parse(&cli->options, argc, argv, OPTIONS_GLOBAL | cli->command->options,
	                      command_released(cli->command->name), false);
	if (first < 0)
		return refuse_options(cli);
	cli->json = cli->options.given[OPTION_JSON];
	cli->quiet = cli->options.given[OPTION_QUIET];
	cli->words = argv + first;
	cli->word_count = argc - first;
	return run_command(cli);
}

/* What is closed among them would become a connection of the library's, with our messages in it.
 * What cannot be read, or written to, still cannot. */
static void
occupy_standard_descriptors(void)
{
	int fd;

	do
		fd = open("/dev/null", fcntl(STDIN_FILENO, F_GETFD) < 0 ? O_WRONLY : O_RDONLY);
	while (fd >= 0 && fd <= STDERR_FILENO);
	if (fd >= 0)
		close(fd);
}

int
cli_main(int argc, char **argv)
{
	struct cli cli = {0};
	int code;

	occupy_standard_descriptors();
	setlocale(LC_CTYPE, "");
	code = finish_output(parse_and_run(&cli, argc, argv));
	synod_close(cli.synod);
	return code;
}
