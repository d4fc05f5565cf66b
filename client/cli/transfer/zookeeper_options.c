/* The command line and the environment of an import from ZooKeeper. */
#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/cli/transfer/zookeeper_import.h"
#include "client/cli/util/memory.h"
#include "shared/base/text.h"
#include "shared/net/address.h"
#include "shared/protocol/acl.h"
#include "shared/protocol/path.h"

#define DEFAULT_PORT       "2181"
#define AUTH_VARIABLE      "SYNOD_SOURCE_AUTH"
#define AUTH_FILE_SIZE_MAX 65536

static int
add_host(struct zk_import *import, const char *text, size_t size)
{
	bool has_port = memchr(text, ':', size) != NULL && text[size - 1] != ']';
	char *host = must_format("%.*s%s", (int)size, text, has_port ? "" : ":" DEFAULT_PORT);
	struct address address;
	int code = 0;

	if (size == 0 || address_parse(host, &address) != SYNOD_OK)
		code = cli_usage(import->cli, "--from-zookeeper: '%.*s' is not HOST or HOST:PORT",
		                 (int)size, text);
	else
		zk_names_add(&import->hosts, slice_of(host));
	free(host);
	return code;
}

static int
check_path(const struct cli *cli, const char *path)
{
	const char *why = NULL;

	if (path_check(slice_of(path), &why) != SYNOD_OK)
		return cli_usage(cli, "'%s' is not a valid path: %s", path, why);
	return 0;
}

/* "HOST:PORT,HOST:PORT/CHROOT", and a PATH within the chroot. */
static int
read_source(struct zk_import *import)
{
	const struct cli *cli = import->cli;
	const char *text = import->source, *path = cli->word_count > 0 ? cli->words[0] : "/";
	const char *chroot = text + strcspn(text, "/");
	int code = check_path(cli, path);

	for (size_t size = 0; !code && text <= chroot; text += size + 1) {
		size = strcspn(text, ",/");
		code = add_host(import, text, size);
	}
	if (strcmp(chroot, "/") == 0)
		chroot = "";
	import->root = must_format("%s%s", chroot, chroot[0] && strcmp(path, "/") == 0 ? "" : path);
	if (!code)
		code = check_path(cli, import->root);
	if (!code && (path_is_reserved(slice_of(import->root)) ||
	              path_is_within(slice_of(import->root), slice_of(ZK_RESERVED))))
		return cli_usage(cli, "%s is reserved and cannot be imported", import->root);
	return code;
}

/* One USER:PASSWORD on each line.  Messages never quote it. */
static int
parse_secrets(struct zk_import *import, const char *origin, const char *text)
{
	struct zk_names *secrets = &import->secrets;

	for (size_t size; text[0] != '\0'; text += size + strspn(text + size, "\r\n")) {
		size = strcspn(text, "\r\n");
		if (size == 0)
			continue;
		if (memchr(text, ':', size) == NULL || size > ACL_SECRET_SIZE_MAX)
			return cli_refuse(origin, SYNOD_BAD_CONFIG, "a line is not USER:PASSWORD",
			                  "put each identity for ZooKeeper on a line of its own");
		zk_names_add(secrets, (struct slice){(const uint8_t *)text, size});
	}
	if (secrets->count == 0)
		return cli_refuse(origin, SYNOD_BAD_CONFIG, "it has no credentials",
		                  "put USER:PASSWORD on a line of its own");
	return 0;
}

/* The format is that of a member's zookeeper_sasl_secrets. */
static int
parse_sasl_secret(struct zk_import *import, const char *file, const char *text)
{
	static const char hint[] = "a connection has one SASL login: give one NAME:SECRET";
	struct sasl_table *table = &import->sasl_secrets;
	char why[SASL_WHY_SIZE];

	if (!sasl_table_parse(table, SASL_TABLE_SECRETS, slice_of(text), why))
		return cli_refuse(file, SYNOD_BAD_CONFIG, why, hint);
	if (table->count == 1)
		return 0;
	return cli_refuse(file, SYNOD_BAD_CONFIG,
	                  table->count > 1 ? "it has more than one line" : "it has no credentials",
	                  hint);
}

static int
read_secret_file(struct zk_import *import, const char *file,
                 int (*parse)(struct zk_import *import, const char *file, const char *text))
{
	FILE *in = fopen(file, "re");
	int code;

	if (in == NULL)
		return cli_fail_system(file, errno);
	uint8_t *bytes = must_calloc(1, AUTH_FILE_SIZE_MAX);
	size_t size = fread(bytes, 1, AUTH_FILE_SIZE_MAX, in);
	struct slice text = text_without_mark((struct slice){bytes, size});
	const char *problem = text_check(text);

	if (ferror(in)) {
		code = cli_fail_system(file, errno);
	} else if (size == AUTH_FILE_SIZE_MAX || problem != NULL) {
		code = cli_refuse(file, SYNOD_BAD_CONFIG,
		                  problem != NULL ? problem : "not a text file of less than 64 KiB",
		                  "put USER:PASSWORD on a line of its own");
	} else {
		code = parse(import, file, (const char *)text.bytes);
	}
	fclose(in);
	free(bytes);
	return code;
}

static int
read_secrets(struct zk_import *import)
{
	const char *file = import->cli->options.text[OPTION_SOURCE_AUTH];
	const char *variable = getenv(AUTH_VARIABLE);

	if (file != NULL)
		return read_secret_file(import, file, parse_secrets);
	return variable != NULL && variable[0] ? parse_secrets(import, AUTH_VARIABLE, variable) : 0;
}

static int
read_sasl(struct zk_import *import)
{
	const char *file = import->cli->options.text[OPTION_SOURCE_SASL];
	const char *service = import->cli->options.text[OPTION_SOURCE_GSSAPI];

	if (file != NULL && service != NULL)
		return cli_usage(import->cli, "--source-sasl cannot be used with --source-gssapi");
	if (service != NULL && (strcspn(service, "/") == 0 || strchr(service, '@') != NULL))
		return cli_usage(import->cli, "--source-gssapi: expected SERVICE or SERVICE/HOST "
		                              "without a realm, such as zookeeper");
	return file != NULL ? read_secret_file(import, file, parse_sasl_secret) : 0;
}

static int
read_tls(struct zk_import *import)
{
	const struct options *given = &import->cli->options;
	struct tls_options files = {
		.certificate = given->text[OPTION_SOURCE_CERT],
		.key = given->text[OPTION_SOURCE_KEY],
		.authority = given->text[OPTION_SOURCE_CA],
	};
	char why[TLS_WHY_SIZE];
	int error;

	if (files.key != NULL && files.certificate == NULL)
		return cli_usage(import->cli, "--source-key requires --source-cert");
	if (!given->given[OPTION_SOURCE_TLS] && files.certificate == NULL &&
	    files.authority == NULL)
		return 0;
	error = tls_new(&files, &import->tls, why);
	return error == SYNOD_OK ? 0
	                         : cli_refuse("TLS to ZooKeeper", error, why,
	                                      "the files must be in PEM format");
}

int
zk_options_read(struct zk_import *import)
{
	static const enum option_name others[] = {OPTION_CONSISTENCY, OPTION_AT_LEAST,
	                                          OPTION_SKIP_LARGE, OPTION_SKIP_INVALID};
	const struct cli *cli = import->cli;
	int code;

	import->source = cli->options.text[OPTION_FROM_ZOOKEEPER];
	import->compares = cli->options.given[OPTION_COMPARE];
	import->overwrites = cli->options.given[OPTION_OVERWRITE];
	import->follows = cli->options.given[OPTION_FOLLOW];
	for (size_t i = 0; i < sizeof others / sizeof *others; i++)
		if (cli->options.given[others[i]])
			return cli_usage(cli, "--%s cannot be used with --from-zookeeper",
			                 option_word(others[i]));
	if (import->compares && (import->follows || import->overwrites))
		return cli_usage(cli, "--compare cannot be used with --follow or --overwrite");
	if (cli->word_count > 1)
		return cli_usage(cli, "unexpected argument '%s'", cli->words[1]);
	code = read_source(import);
	if (!code)
		code = read_secrets(import);
	if (!code)
		code = read_sasl(import);
	return code ? code : read_tls(import);
}

/* A failure shows when the file is opened. */
static void
make_directories(char *file)
{
	for (char *slash = strchr(file + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		mkdir(file, 0700);
		*slash = '/';
	}
}

char *
zk_options_state_file(const struct zk_import *import)
{
	const char *base = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
	struct fingerprint name = fingerprint_of(
		(struct slice){(const uint8_t *)import->source, strcspn(import->source, "/")},
		slice_of(import->root));
	char hex[2 * sizeof name.bytes + 1], *file;

	if (import->cli->options.given[OPTION_STATE])
		return must_copy(import->cli->options.text[OPTION_STATE]);
	sodium_bin2hex(hex, sizeof hex, name.bytes, sizeof name.bytes);
	if (base != NULL && base[0] == '/')
		file = must_format("%s/synod/import-%s", base, hex);
	else if (home != NULL && home[0] == '/')
		file = must_format("%s/.local/state/synod/import-%s", home, hex);
	else
		file = must_format("synod-import-%s", hex);
	make_directories(file);
	return file;
}
