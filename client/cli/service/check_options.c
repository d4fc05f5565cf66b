/* Parses each --check of `synod service add`, and applies the options that concern its kind. */
#include "client/cli/service/check_options.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "client/cli/util/units.h"
#include "client/record/record.h"
#include "shared/base/duration.h"
#include "shared/base/text.h"

#define DEFINITION_FILE_MAX (256U << 10)

#define KIND(name)          (1U << SYNOD_CHECK_##name)
#define PROBES              (KIND(HTTP) | KIND(TCP) | KIND(GRPC))
#define EVERY_KIND          (PROBES | KIND(TTL) | KIND(EXTERNAL))

/* An option that concerns none of the given checks is an error. */
static const struct option_use {
	enum option_name option;
	unsigned kinds;
	const char *problem;
} option_uses[] = {
	{OPTION_CHECK_INTERVAL, PROBES, "--check-interval requires an HTTP, TCP or gRPC"},
	{OPTION_CHECK_TIMEOUT, PROBES, "--check-timeout requires an HTTP, TCP or gRPC"},
	{OPTION_RISE, PROBES, "--rise requires an HTTP, TCP or gRPC"},
	{OPTION_FALL, PROBES, "--fall requires an HTTP, TCP or gRPC"},
	{OPTION_FALL_WARNING, PROBES, "--fall-warning requires an HTTP, TCP or gRPC"},
	{OPTION_METHOD, KIND(HTTP), "--method requires an HTTP"},
	{OPTION_HEADER, KIND(HTTP), "--header requires an HTTP"},
	{OPTION_BODY, KIND(HTTP), "--body requires an HTTP"},
	{OPTION_NO_REDIRECTS, KIND(HTTP), "--no-redirects requires an HTTP"},
	{OPTION_TLS, KIND(TCP) | KIND(GRPC), "--tls requires a TCP or gRPC"},
	{OPTION_TLS_SKIP_VERIFY, PROBES, "--tls-skip-verify requires an HTTP, TCP or gRPC"},
	{OPTION_TLS_SERVER_NAME, PROBES, "--tls-server-name requires an HTTP, TCP or gRPC"},
	{OPTION_INITIAL_STATUS, EVERY_KIND, "--initial-status requires a"},
	{OPTION_DEREGISTER_AFTER, EVERY_KIND, "--deregister-after requires a"},
};

int
parse_check_status(const struct cli *cli, const char *text, enum synod_health *status)
{
	int health = record_health_of(text);

	if (health != SYNOD_PASSING && health != SYNOD_WARNING && health != SYNOD_CRITICAL)
		return cli_usage(cli, "invalid status '%s'; expected passing, warning or critical",
		                 text);
	*status = (enum synod_health)health;
	return 0;
}

/* ---- [ID=]KIND:TARGET ---- */

/* Return what follows PREFIX and an optional "//" in TEXT, or NULL. */
static const char *
after(const char *text, const char *prefix)
{
	if (strncmp(text, prefix, strlen(prefix)) != 0)
		return NULL;
	text += strlen(prefix);
	return strncmp(text, "//", 2) == 0 ? text + 2 : text;
}

static int
parse_target(const struct cli *cli, const char *text, struct synod_check_definition *check)
{
	const char *tcp = after(text, "tcp:"), *grpc = after(text, "grpc:");
	const char *ttl = after(text, "ttl:");

	if (after(text, "http:") != NULL || after(text, "https:") != NULL) {
		check->kind = SYNOD_CHECK_HTTP;
		check->target = text;
	} else if (tcp != NULL || grpc != NULL) {
		check->kind = tcp != NULL ? SYNOD_CHECK_TCP : SYNOD_CHECK_GRPC;
		check->target = tcp != NULL ? tcp : grpc;
	} else if (ttl != NULL) {
		check->kind = SYNOD_CHECK_TTL;
		if (!duration_parse(ttl, DURATION_SECOND, &check->ttl_ms))
			return cli_usage(cli, "--check: invalid TTL '%s'; expected " SECONDS_SYNTAX,
			                 ttl);
	} else if (strcmp(text, "external") == 0) {
		check->kind = SYNOD_CHECK_EXTERNAL;
	} else if (after(text, "cmd:") != NULL) {
		return cli_usage(cli,
		                 "--check: the ensemble never runs commands; use `synod register` "
		                 "on the service's host, or a ttl: check");
	} else {
		return cli_usage(
			cli,
			"--check: invalid check '%.100s'; expected http[s]://HOST:PORT/PATH, "
			"tcp:HOST:PORT, grpc:HOST:PORT[/SERVICE], ttl:SECONDS, external or @FILE",
			text);
	}
	return 0;
}

/* The library checks the upper bound. */
static unsigned
threshold_of(const struct options *given, enum option_name option)
{
	return given->number[option] > CHECK_THRESHOLD_MAX ? CHECK_THRESHOLD_MAX + 1
	                                                   : (unsigned)given->number[option];
}

static void
apply_options(const struct options *given, const struct check_options *options,
              struct synod_check_definition *check)
{
	check->deregister_after_ms = given->number[OPTION_DEREGISTER_AFTER];
	if (!check_kind_is_probe(check->kind))
		return;
	check->interval_ms = given->number[OPTION_CHECK_INTERVAL];
	check->timeout_ms = given->number[OPTION_CHECK_TIMEOUT];
	check->successes_before_passing = threshold_of(given, OPTION_RISE);
	check->failures_before_warning = threshold_of(given, OPTION_FALL_WARNING);
	check->failures_before_critical = threshold_of(given, OPTION_FALL);
	check->tls_skip_verify = given->given[OPTION_TLS_SKIP_VERIFY];
	check->tls_server_name = given->text[OPTION_TLS_SERVER_NAME];
	if (check->kind != SYNOD_CHECK_HTTP) {
		check->use_tls = given->given[OPTION_TLS];
		return;
	}
	check->method = given->text[OPTION_METHOD];
	check->headers = options->headers;
	check->header_count = options->header_count;
	check->body = given->text[OPTION_BODY];
	check->disable_redirects = given->given[OPTION_NO_REDIRECTS];
}

static int
read_short_form(const struct cli *cli, const char *text, struct check_options *options)
{
	struct synod_check_definition *check = &options->checks[options->count];
	const char *status = cli->options.text[OPTION_INITIAL_STATUS];
	size_t id_size = strcspn(text, "=:");
	char why[INSTANCE_WHY_SIZE];
	int code;

	if (text[id_size] == '=') {
		check->id = options->allocations[options->count] = must(strndup(text, id_size));
		text += id_size + 1;
	}
	code = parse_target(cli, text, check);
	check->has_status = status != NULL;
	if (code == 0 && status != NULL)
		code = parse_check_status(cli, status, &check->status);
	if (code != 0)
		return code;
	apply_options(&cli->options, options, check);
	return check_definition_validate(check, why) == SYNOD_OK
	               ? 0
	               : cli_usage(cli, "--check: %s", why);
}

/* ---- @FILE ---- */

static int
read_file(const struct cli *cli, const char *path, struct check_options *options)
{
	FILE *file = fopen(path, "rbe");
	struct synod_check_definition *definition = NULL;
	char why[INSTANCE_WHY_SIZE] = "larger than 256 KiB";
	uint8_t *bytes;
	size_t size;
	int system_error;

	if (file == NULL)
		return cli_fail_system(path, errno);
	bytes = must_calloc(DEFINITION_FILE_MAX + 1, 1);
	size = fread(bytes, 1, DEFINITION_FILE_MAX + 1, file);
	system_error = ferror(file) ? errno : 0;
	fclose(file);
	if (text_is_utf16_or_binary((struct slice){bytes, size}))
		snprintf(why, sizeof why, TEXT_NOT_UTF8);
	else if (system_error == 0 && size <= DEFINITION_FILE_MAX)
		check_definition_decode((struct slice){bytes, size}, &definition, why);
	free(bytes);
	if (system_error != 0)
		return cli_fail_system(path, system_error);
	if (definition == NULL)
		return cli_usage(cli, "--check @%s: %s", path, why);
	options->allocations[options->count] = definition;
	options->checks[options->count] = *definition;
	return 0;
}

/* ---- all checks ---- */

static int
read_headers(const struct cli *cli, struct check_options *options)
{
	const char *texts[OPTION_REPEAT_MAX];
	size_t count = options_list(&cli->options, OPTION_HEADER, texts);

	for (size_t i = 0; i < count; i++) {
		const char *colon = strchr(texts[i], ':');

		if (colon == NULL)
			return cli_usage(cli, "--header must have the form 'NAME: VALUE'");
		options->headers[options->header_count++] = (struct synod_pair){
			must(strndup(texts[i], (size_t)(colon - texts[i]))),
			colon + 1 + strspn(colon + 1, " \t"),
		};
	}
	return 0;
}

int
check_options_read(const struct cli *cli, struct check_options *options)
{
	const char *texts[OPTION_REPEAT_MAX];
	size_t count = options_list(&cli->options, OPTION_HEALTH_CHECK, texts);
	unsigned kinds = 0;
	int code;

	memset(options, 0, sizeof *options);
	if (count > INSTANCE_CHECKS_MAX)
		return cli_usage(cli, "at most %d checks are allowed", INSTANCE_CHECKS_MAX);
	code = read_headers(cli, options);
	for (; code == 0 && options->count < count; options->count++) {
		const char *text = texts[options->count];

		if (text[0] == '@') {
			code = read_file(cli, text + 1, options);
		} else {
			code = read_short_form(cli, text, options);
			kinds |= 1U << options->checks[options->count].kind;
		}
	}
	for (size_t i = 0; code == 0 && i < sizeof option_uses / sizeof option_uses[0]; i++)
		if (cli->options.given[option_uses[i].option] &&
		    (kinds & option_uses[i].kinds) == 0)
			code = cli_usage(cli, "%s --check that is not from a file",
			                 option_uses[i].problem);
	return code;
}

void
check_options_fini(struct check_options *options)
{
	for (size_t i = 0; i < INSTANCE_CHECKS_MAX; i++)
		free(options->allocations[i]);
	for (size_t i = 0; i < options->header_count; i++)
		free((char *)options->headers[i].name);
}
