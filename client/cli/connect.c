/* Opens the connection to the ensemble from options, environment and credentials.  See cli.h. */
#include <stdlib.h>
#include <string.h>

#include "client/base/credentials.h"
#include "client/base/preferences.h"
#include "client/cli/cli.h"
#include "client/cli/local_member.h"
#include "client/cli/util/escape.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/progress.h"
#include "client/cli/util/secret.h"
#include "shared/base/error.h"
#include "shared/net/endpoints.h"
#include "shared/tls/tls.h"

#define TIMEOUT_DEFAULT_MS 30000

const struct credentials *
cli_credentials(const struct cli *cli)
{
	static struct credentials credentials;
	static bool is_read;
	char why[CREDENTIALS_WHY_SIZE];

	if (!is_read)
		credentials_find(cli->options.text[OPTION_CREDENTIALS], &credentials, why);
	is_read = true;
	return &credentials;
}

const char *
cli_endpoints(const struct cli *cli)
{
	const char *endpoints = cli->options.text[OPTION_ENDPOINTS];

	if (!endpoints)
		endpoints = credentials_endpoints_variable(cli_credentials(cli));
	if (!endpoints || !endpoints[0])
		endpoints = cli_credentials(cli)->endpoints;
	return endpoints[0] ? endpoints : local_member_address();
}

/* Print a library log line for --verbose, escaped because it may quote a member. */
static void
print_log_line(void *context, enum synod_log_level level, const char *text)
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

/* Return the login given by options, or NULL.  All handles share it, so there is one prompt. */
static const struct synod_login *
login_from_options(const struct cli *cli)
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

static const struct synod_extra_options *
extra_from_options(const struct cli *cli)
{
	static struct synod_extra_options extra;
	const char *moves = cli->options.text[OPTION_MOVES];

	extra.site = cli->options.text[OPTION_SITE];
	extra.client_name = cli->options.text[OPTION_CLIENT_NAME];
	extra.moves = moves ? preferences_parse_moves(moves) : SYNOD_MOVES_DEFAULT;
	return &extra;
}

struct synod_options
cli_synod_options(const struct cli *cli)
{
	return (struct synod_options){
		.extra = extra_from_options(cli),
		.login = login_from_options(cli),
		.on_log = cli->options.given[OPTION_VERBOSE] ? print_log_line : NULL,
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

/* Warn once that the ensemble is unavailable; the library keeps retrying. */
static void
warn_unavailable(void *context, enum synod_state state, unsigned remaining_ms)
{
	struct cli *cli = context;
	char problem[512] = "";
	char *subject;
	int error;

	if (state != SYNOD_SUSPENDED || remaining_ms > 0 || cli->has_warned_unavailable ||
	    !cli->synod)
		return;
	error = synod_problem(cli->synod, problem, sizeof problem);
	if (!problem[0])
		return;
	cli->has_warned_unavailable = true;
	/* A member that is busy, or reports a lost quorum, is reachable. */
	subject = must_format(
		"%s%s", error == SYNOD_NO_QUORUM || error == SYNOD_BUSY ? "" : "cannot reach ",
		problem);
	cli_warn(subject, "still trying");
	free(subject);
}

static int
fail_login(const struct credentials *credentials, int error, const char *why)
{
	if (credentials->access_key[0])
		return cli_refuse("access key", error, why,
		                  "use access.key from the data directory of the member that you "
		                  "connect to; the key changes at every restart");
	return cli_refuse("login", error, why,
	                  "set SYNOD_TOKEN, or SYNOD_USER and SYNOD_PASSWORD, or put them in the "
	                  "credentials file; see synod(1)");
}

/* synod_open() does not say why credentials are unusable, so repeat its checks here. */
static int
fail_credentials(const struct cli *cli, int error)
{
	struct credentials *credentials = must_calloc(1, sizeof *credentials);
	const char *file = cli->options.text[OPTION_CREDENTIALS];
	char why[TLS_WHY_SIZE + CREDENTIALS_WHY_SIZE] = "", key[CREDENTIALS_KEY_SIZE];
	const struct synod_login *login = login_from_options(cli);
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
			code = fail_login(credentials, error, why);
	}
	free(credentials);
	if (code)
		return code;
	return cli_refuse("credentials", error, why[0] ? why : error_text(error),
	                  "fix this, or use the credentials file that `synod init` or `synod cert "
	                  "issue` printed");
}

/* Name the source that cli_endpoints() used. */
static const char *
endpoints_source(const struct cli *cli)
{
	const char *variable = credentials_endpoints_variable(cli_credentials(cli));

	if (cli->options.text[OPTION_ENDPOINTS])
		return "--endpoints";
	return variable ? "SYNOD_ENDPOINTS" : "endpoints in the credentials file";
}

/* An empty file must not silently stand for the default address.  Returns 0 or an exit code. */
static int
check_empty_credentials(const struct cli *cli)
{
	const char *file = cli->options.text[OPTION_CREDENTIALS];
	const char *variable = credentials_endpoints_variable(cli_credentials(cli));

	if (!cli_credentials(cli)->is_file_empty)
		return 0;
	if (file == NULL)
		file = getenv("SYNOD_CREDENTIALS");
	if (cli->options.text[OPTION_ENDPOINTS] == NULL && variable == NULL)
		return cli_refuse(
			file, SYNOD_BAD_CONFIG, CREDENTIALS_ARE_EMPTY ": the file is empty",
			"use the credentials file that `synod init` or `synod cert issue` printed");
	if (!cli->quiet)
		cli_warn(file, "%s: the file is empty", CREDENTIALS_ARE_EMPTY);
	return 0;
}

/* Returns 0 or an exit code. */
static int
check_preferences(const struct cli *cli)
{
	const struct synod_extra_options *extra = extra_from_options(cli);
	char why[CREDENTIALS_WHY_SIZE];
	struct preferences preferences;

	if (cli->options.given[OPTION_MOVES] && extra->moves == SYNOD_MOVES_DEFAULT)
		return cli_refuse("--moves", SYNOD_BAD_ARGUMENT, "invalid value",
		                  "use off, named or any");
	if (preferences_find_name(extra, NULL, preferences.client_name, why) != SYNOD_OK)
		return cli_refuse(extra->client_name ? "--client-name" : "SYNOD_CLIENT_NAME",
		                  SYNOD_BAD_ARGUMENT, why,
		                  "shorten it, and remove control characters");
	if (preferences_find(extra, cli_credentials(cli), &preferences, why) == SYNOD_OK)
		return 0;
	return cli_refuse("placement", SYNOD_BAD_ARGUMENT, why,
	                  "check --site, SYNOD_SITE, SYNOD_MOVES and the credentials file");
}

int
cli_open_with(struct cli *cli, const struct synod_options *options)
{
	int code = check_empty_credentials(cli), error;
	char why[2 * ENDPOINT_SIZE_MAX];

	if (!code)
		code = check_preferences(cli);
	if (code)
		return code;
	error = synod_open(options, &cli->synod);
	synod_trace_use(getenv("TRACEPARENT"));
	if (!error)
		return 0;
	if (error == SYNOD_BAD_CONFIG || error == SYNOD_IO)
		return fail_credentials(cli, error);
	endpoints_explain(cli_endpoints(cli), why, sizeof why);
	if (error != SYNOD_BAD_ARGUMENT || !why[0])
		return cli_fail(cli, cli_endpoints(cli), error, NULL);
	return cli_refuse(endpoints_source(cli), error, why,
	                  "give the members' addresses as HOST:PORT,HOST:PORT");
}

int
cli_open(struct cli *cli)
{
	struct synod_options options = cli_synod_options(cli);

	/* `synod status` reports connection errors per member. */
	if (!cli->quiet && cli->command->run != command_status) {
		options.on_state = warn_unavailable;
		options.context = cli;
	}
	return cli_open_with(cli, &options);
}
