/* `synod cert`: certificates of the directory that `synod init` made. */
#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "client/base/credentials.h"
#include "client/cli/auth/authority.h"
#include "client/cli/auth/revoke.h"
#include "client/cli/util/files.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/table.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"

#define DAY_S       86400
#define SOON_S      (30 * DAY_S)
#define NAMES_MAX   4096
#define FINGERPRINT (2 * TLS_FINGERPRINT_SIZE + 1)
#define ASK_MS      1000 /* unless --timeout says otherwise: an ensemble may not have begun yet */

static const char *
directory_of(const struct cli *cli)
{
	return cli->options.given[OPTION_DIR] ? cli->options.text[OPTION_DIR] : ".";
}

static unsigned
days_of(const struct cli *cli)
{
	return cli->options.given[OPTION_DAYS] ? (unsigned)cli->options.number[OPTION_DAYS]
	                                       : AUTHORITY_DAYS;
}

static void
write_hex(const uint8_t fingerprint[TLS_FINGERPRINT_SIZE], char text[FINGERPRINT])
{
	for (unsigned i = 0; i < TLS_FINGERPRINT_SIZE; i++)
		snprintf(text + 2 * i, 3, "%02x", fingerprint[i]);
}

/* ---- issue ---- */

/* Where the administrator finds the members, others do. */
static char *
endpoints_of(const struct cli *cli, const char *directory)
{
	struct credentials *credentials = must_calloc(1, sizeof *credentials);
	char *file = must_format("%s/admin/credentials", directory);
	char why[CREDENTIALS_WHY_SIZE];
	char *endpoints;

	if (!cli->options.given[OPTION_ENDPOINTS] &&
	    credentials_read(file, credentials, why) == SYNOD_OK && credentials->endpoints[0])
		endpoints = must_copy(credentials->endpoints);
	else
		endpoints = must_copy(cli_endpoints(cli));
	free(credentials);
	free(file);
	return endpoints;
}

static void update_endpoints(struct cli *cli, const char *directory, char **endpoints);

static int
issue_member(struct cli *cli, const char *directory)
{
	struct place_of_member members[AUTHORITY_MEMBERS_MAX];
	unsigned count = authority_read_members(cli, cli->options.text[OPTION_MEMBER], members);
	char *place;
	int code = count == 0 ? EXIT_USAGE : 0;

	for (unsigned i = 0; i < count && code == 0; i++)
		code = authority_add_member(directory, &members[i], NULL, days_of(cli));
	if (code)
		return code;
	place = authority_quote(directory);
	for (unsigned i = 0; i < count; i++)
		printf("%s/%s/synod.conf\n", place, members[i].name);
	free(place);
	return 0;
}

/* What keeps NAME from being a user, and that of a directory; or NULL. */
static const char *
check_client(const char *name)
{
	const char *wrong;

	if (access_name_is_good(slice_of(name), &wrong) &&
	    (strchr(". ", name[0]) != NULL || name[strlen(name) - 1] == ' '))
		wrong = "a name must not start with '.', or start or end with a space";
	return wrong;
}

static int
issue(struct cli *cli, const char *directory, const char *name)
{
	const char *wrong = name != NULL ? check_client(name) : NULL;
	char *endpoints, *path, *quoted;
	int code;

	if ((name != NULL) == cli->options.given[OPTION_MEMBER])
		return cli_usage(cli,
		                 "issue takes the NAME of a client, or --member NAME=HOST:PORT");
	if (name == NULL)
		return issue_member(cli, directory);
	if (wrong != NULL)
		return cli_usage(cli, "'%s': %s", name, wrong);
	endpoints = endpoints_of(cli, directory);
	if (!cli->options.given[OPTION_ENDPOINTS])
		update_endpoints(cli, directory, &endpoints);
	code = authority_add_client(directory, name, endpoints, days_of(cli));
	path = must_format("%s/%s/credentials", directory, name);
	quoted = authority_quote(path);
	if (code == 0)
		puts(quoted);
	free(endpoints);
	free(path);
	free(quoted);
	return code;
}

/* ---- all that there are ---- */

static int
compare_names(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* The names of those with a certificate; returns how many, with a NULL behind them. */
static size_t
find_names(const char *directory, char **names)
{
	DIR *entries = opendir(directory);
	struct dirent *entry;
	size_t count = 0;

	while (entries != NULL && count < NAMES_MAX && (entry = readdir(entries)) != NULL) {
		char *path = authority_certificate(directory, entry->d_name);

		if (entry->d_name[0] != '.' && access(path, F_OK) == 0)
			names[count++] = must_copy(entry->d_name);
		free(path);
	}
	if (entries != NULL)
		closedir(entries);
	qsort(names, count, sizeof *names, compare_names);
	return count;
}

static int
for_all(struct cli *cli, const char *directory,
        int (*visit)(struct cli *cli, const char *directory, const char *name, void *context),
        void *context)
{
	char **names = must_calloc(NAMES_MAX, sizeof *names);
	size_t count = find_names(directory, names);
	int code = 0;

	if (count == 0)
		code = cli_refuse(directory, SYNOD_NOT_FOUND,
		                  "no certificates found in this directory",
		                  "use --dir to give the directory that `synod init` created");
	for (size_t i = 0; i < count; i++) {
		if (code == 0)
			code = visit(cli, directory, names[i], context);
		free(names[i]);
	}
	free(names);
	return code;
}

/* ---- what the ensemble believes no more ---- */

struct revoked {
	bool has_asked;
	unsigned renewed_count;
	struct revoke_list list;
};

/* Credentials without a word on encryption lead to no ensemble that has certificates. */
static bool
has_ensemble(const char *file)
{
	struct credentials *credentials = must_calloc(1, sizeof *credentials);
	char why[CREDENTIALS_WHY_SIZE];
	bool result = credentials_find(file, credentials, why) != SYNOD_OK ||
	              credentials_encrypt(credentials);

	free(credentials);
	return result;
}

/* As whoever asks, or else as the administrator whom `synod init` has made. */
static int
open_briefly(struct cli *cli, const char *directory)
{
	struct synod_options options = cli_synod_options(cli);
	char *file = must_format("%s/admin/credentials", directory);
	int error = SYNOD_OK;

	if (options.credentials == NULL && getenv("SYNOD_CREDENTIALS") == NULL &&
	    access(file, R_OK) == 0)
		options.credentials = file;
	options.endpoints = cli->options.text[OPTION_ENDPOINTS]; /* or those of the credentials */
	if (!cli->options.given[OPTION_TIMEOUT])
		options.call_timeout_ms = ASK_MS;
	if (has_ensemble(options.credentials))
		error = synod_open(&options, &cli->synod);
	free(file);
	return error;
}

/* Once, when there is a certificate that it is about. */
static void
find_revoked(struct cli *cli, struct revoked *revoked)
{
	char problem[512] = "";
	int error = SYNOD_OK;

	if (!revoked->has_asked)
		error = open_briefly(cli, directory_of(cli));
	if (!revoked->has_asked && cli->synod != NULL)
		error = revoke_list_read(cli->synod, &revoked->list);
	revoked->has_asked = true;
	if (error == SYNOD_OK || cli->quiet)
		return;
	if (cli->synod != NULL)
		synod_problem(cli->synod, problem, sizeof problem);
	cli_warn("revoked certificates", "status unknown: %s (%s)",
	         problem[0] ? problem : error_text(error), error_name(error));
}

static bool
is_revoked(const struct revoked *revoked, const struct tls_facts *facts)
{
	return revoke_list_covers(&revoked->list, facts);
}

/* ---- endpoints after a change of members ---- */

/* Return true if the synod.conf of some member in DIRECTORY has TEXT, or, with IS_LACKING, does
 * not.
 */
static bool
some_configuration(const char *directory, const char *text, bool is_lacking)
{
	char **names = must_calloc(NAMES_MAX, sizeof *names);
	size_t count = find_names(directory, names), size;
	bool is_found = false;

	for (size_t i = 0; i < count; i++) {
		char *path = must_format("%s/%s/synod.conf", directory, names[i]);
		uint8_t *bytes;

		if (files_read(path, 1, &bytes, &size) == FILES_READ) {
			bool has_text = size > 0 && memmem(bytes, size, text, strlen(text)) != NULL;

			is_found = is_found || has_text != is_lacking;
			free(bytes);
		}
		free(path);
		free(names[i]);
	}
	free(names);
	return is_found;
}

static bool
is_former_member(const char *directory, const struct synod_members *members, const char *address)
{
	char *line = must_format("\nclients = \"%s\"", address);
	bool is_former = some_configuration(directory, line, false);

	for (size_t i = 0; i < members->member_count; i++)
		if (members->members[i].client_address != NULL &&
		    strcmp(members->members[i].client_address, address) == 0)
			is_former = false;
	free(line);
	return is_former;
}

/* Return the members' addresses as a list, to be freed. */
static char *
client_addresses(const struct synod_members *members)
{
	char *list = must_copy("");

	for (size_t i = 0; i < members->member_count; i++) {
		const char *address = members->members[i].client_address;
		char *longer;

		if (address == NULL || address[0] == '\0')
			continue;
		longer = must_format("%s%s%s", list, list[0] != '\0' ? "," : "", address);
		free(list);
		list = longer;
	}
	return list;
}

/* The administrator's credentials have the first members.  If one of them has been replaced since,
 * use the present ones.  Other addresses, such as a load balancer's, are left alone. */
static void
update_endpoints(struct cli *cli, const char *directory, char **endpoints)
{
	struct synod_members *members = NULL;
	bool is_outdated = false;
	char *copy, *rest;

	if (!some_configuration(directory, "\npeers = ", true) || /* no member has joined */
	    open_briefly(cli, directory) != SYNOD_OK || cli->synod == NULL ||
	    synod_members(cli->synod,
	                  cli->options.given[OPTION_TIMEOUT] ? cli_timeout_ms(cli) : ASK_MS,
	                  &members) != SYNOD_OK)
		return;
	rest = copy = must_copy(*endpoints);
	while (rest != NULL && !is_outdated)
		is_outdated = is_former_member(directory, members, strsep(&rest, ","));
	free(copy);
	copy = client_addresses(members);
	if (is_outdated && copy[0] != '\0') {
		free(*endpoints);
		*endpoints = copy;
	} else {
		free(copy);
	}
	synod_members_free(members);
}

/* ---- renew ---- */

static int
renew(struct cli *cli, const char *directory, const char *name, const char *host)
{
	char *path = authority_certificate(directory, name);
	int code = authority_renew(directory, name, host, days_of(cli));

	if (code == 0)
		puts(path);
	free(path);
	return code;
}

/* Who was shut out stays out, unless he is named. */
static int
renew_if_soon(struct cli *cli, const char *directory, const char *name, void *context)
{
	char *path = authority_certificate(directory, name);
	char why[TLS_WHY_SIZE];
	struct tls_facts facts;
	int error = tls_look(path, &facts, why);

	free(path);
	if (error != SYNOD_OK)
		return cli_refuse(name, error, why, "replace this file, or remove it");
	if (facts.end_s - time(NULL) >= SOON_S)
		return 0;
	find_revoked(cli, context);
	if (is_revoked(context, &facts))
		return 0;
	((struct revoked *)context)->renewed_count++;
	return renew(cli, directory, name, NULL);
}

static const char *const ca_names[] = {"members", "clients"};

#define CA_COUNT (sizeof ca_names / sizeof *ca_names)

/* No certificate lasts longer than its CA, so a renewal falls short during the CA's last year. */
static void
warn_of_expiring_cas(const char *directory)
{
	for (size_t i = 0; i < CA_COUNT; i++) {
		char *path = must_format("%s/authority/%s.crt", directory, ca_names[i]);
		char why[TLS_WHY_SIZE];
		struct tls_facts facts;

		if (tls_look(path, &facts, why) == SYNOD_OK &&
		    facts.end_s - time(NULL) < (int64_t)AUTHORITY_DAYS * DAY_S)
			cli_warn(path,
			         "this CA expires within a year: run `synod cert renew authority`");
		free(path);
	}
}

static int
copy_cas(struct cli *cli, const char *directory, const char *name, void *context)
{
	int code = 0;

	(void)cli;
	(void)context;
	for (size_t i = 0; i < CA_COUNT && code == 0; i++)
		code = authority_copy_ca(directory, ca_names[i], name);
	return code;
}

static int
renew_cas(struct cli *cli, const char *directory)
{
	int code = 0;

	if (cli->options.given[OPTION_DAYS])
		return cli_usage(cli, "CAs are always renewed for 10 years: omit --days");
	for (size_t i = 0; i < CA_COUNT && code == 0; i++)
		code = authority_renew_ca(directory, ca_names[i]);
	return code == 0 ? for_all(cli, directory, copy_cas, NULL) : code;
}

static int
renew_all(struct cli *cli, const char *directory)
{
	struct revoked revoked = {.has_asked = false};
	int code = for_all(cli, directory, renew_if_soon, &revoked);

	if (code == 0 && revoked.renewed_count == 0 && !cli->quiet)
		cli_warn(directory,
		         "nothing to renew: no valid certificate expires within 30 days");
	revoke_list_fini(&revoked.list);
	return code;
}

/* Those that --member names, for their new addresses. */
static int
renew_members(struct cli *cli, const char *directory)
{
	struct place_of_member members[AUTHORITY_MEMBERS_MAX];
	unsigned count = authority_read_members(cli, cli->options.text[OPTION_MEMBER], members);
	int code = count == 0 ? EXIT_USAGE : 0;

	for (unsigned i = 0; i < count && code == 0; i++)
		code = renew(cli, directory, members[i].name, members[i].host);
	return code;
}

/* ---- ls and show ---- */

static const char *
word_for(enum tls_use use)
{
	return use == TLS_USE_MEMBER ? "member" : use == TLS_USE_CLIENT ? "client" : "authority";
}

static void
format_day(int64_t at_s, char text[16])
{
	time_t at = at_s;
	struct tm parts;

	if (gmtime_r(&at, &parts) == NULL || strftime(text, 16, "%Y-%m-%d", &parts) == 0)
		snprintf(text, 16, "?");
}

struct view {
	struct table table;
	struct revoked revoked;
};

static void
show_json(const struct view *view, const struct tls_facts *facts)
{
	char fingerprint[FINGERPRINT];
	struct json_writer json = json_begin('{');

	write_hex(facts->fingerprint, fingerprint);
	json_string(&json, "name", facts->name);
	json_string(&json, "use", word_for(facts->use));
	json_string(&json, "issuer", facts->issuer);
	json_string(&json, "hosts", facts->hosts);
	json_number(&json, "begins", (uint64_t)facts->begin_s);
	json_number(&json, "ends", (uint64_t)facts->end_s);
	json_string(&json, "fingerprint", fingerprint);
	if (view->revoked.list.is_known)
		json_bool(&json, "revoked", is_revoked(&view->revoked, facts));
	json_end(&json, '}');
}

static const char *
state_of(const struct view *view, const struct tls_facts *facts)
{
	int64_t left_s = facts->end_s - time(NULL);

	if (is_revoked(&view->revoked, facts))
		return "revoked";
	return left_s <= 0 ? "ended" : left_s < SOON_S ? "soon" : "-";
}

static void
add_row(struct view *view, const struct tls_facts *facts)
{
	struct table *table = &view->table;
	char day[16], fingerprint[FINGERPRINT];

	format_day(facts->end_s, day);
	write_hex(facts->fingerprint, fingerprint);
	table_add(table, "%s", facts->name[0] ? facts->name : "-");
	table_add(table, "%s", word_for(facts->use));
	table_add(table, "%s", day);
	table_add(table, "%s", state_of(view, facts));
	table_add(table, "%.16s", fingerprint);
	table_add(table, "%s", table_or_dash(facts->hosts));
}

static const struct table_column columns[] = {
	{"NAME", false}, {"FOR", false},         {"ENDS", false},
	{"", false},     {"FINGERPRINT", false}, {"HOSTS", false},
};

static int
show_file(struct cli *cli, const char *file, struct view *view)
{
	char why[TLS_WHY_SIZE];
	struct tls_facts facts;
	int error = tls_look(file, &facts, why);

	if (error != SYNOD_OK)
		return cli_refuse(file, error, why, "give a certificate file in PEM format");
	find_revoked(cli, &view->revoked);
	if (cli->json)
		show_json(view, &facts);
	else
		add_row(view, &facts);
	return 0;
}

static int
show_name(struct cli *cli, const char *directory, const char *name, void *context)
{
	char *path = authority_certificate(directory, name);
	int code = show_file(cli, path, context);

	free(path);
	return code;
}

/* Only in the table: programs that read --json expect members and clients. */
static void
show_cas(const char *directory, struct view *view)
{
	for (size_t i = 0; i < CA_COUNT; i++) {
		char *path = must_format("%s/authority/%s.crt", directory, ca_names[i]);
		char why[TLS_WHY_SIZE];
		struct tls_facts facts;

		if (tls_look(path, &facts, why) == SYNOD_OK) {
			snprintf(facts.name, sizeof facts.name, "authority/%s", ca_names[i]);
			add_row(view, &facts);
		}
		free(path);
	}
}

static int
show(struct cli *cli, const char *directory, const char *file)
{
	struct view view = {.revoked = {.has_asked = false}};
	int code;

	table_init(&view.table, columns, sizeof columns / sizeof *columns);
	code = file != NULL ? show_file(cli, file, &view)
	                    : for_all(cli, directory, show_name, &view);
	if (code == 0 && !cli->json && file == NULL)
		show_cas(directory, &view);
	if (code == 0 && !cli->json)
		table_print(&view.table, stdout, cli_bold(cli), cli_plain(cli));
	table_fini(&view.table);
	revoke_list_fini(&view.revoked.list);
	return code;
}

/* ---- the command ---- */

int
command_cert(struct cli *cli)
{
	const char *what = cli->words[0];
	const char *name = cli->word_count > 1 ? cli->words[1] : NULL;
	const char *directory = directory_of(cli);

	if (cli->options.given[OPTION_DAYS] &&
	    (cli->options.number[OPTION_DAYS] == 0 || cli->options.number[OPTION_DAYS] > 3650))
		return cli_usage(cli, "--days must be between 1 and 3650");
	if (strcmp(what, "renew") == 0 && name != NULL && strcmp(name, "authority") == 0)
		return renew_cas(cli, directory);
	if ((strcmp(what, "issue") == 0 || strcmp(what, "renew") == 0) && !cli->quiet)
		warn_of_expiring_cas(directory);
	if (strcmp(what, "issue") == 0)
		return issue(cli, directory, name);
	if (strcmp(what, "renew") == 0 && cli->options.given[OPTION_MEMBER])
		return name != NULL ? cli_usage(cli, "renew takes a NAME or --member, not both")
		                    : renew_members(cli, directory);
	if (strcmp(what, "renew") == 0)
		return name != NULL ? renew(cli, directory, name, NULL) : renew_all(cli, directory);
	if (strcmp(what, "revoke") == 0 && name != NULL)
		return revoke_run(cli, directory, name);
	if (strcmp(what, "ls") == 0 && name == NULL)
		return show(cli, directory, NULL);
	if (strcmp(what, "show") == 0 && name != NULL)
		return show(cli, directory, name);
	return cli_usage(cli,
	                 "unknown subcommand '%s'; expected issue [NAME], renew [NAME], revoke "
	                 "NAME, ls or show FILE",
	                 what);
}
