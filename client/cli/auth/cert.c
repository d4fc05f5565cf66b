/* `synod cert`: certificates of the directory that `synod init` made. */
#include "client/cli/auth/cert.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "client/base/credentials.h"
#include "client/cli/auth/authority.h"
#include "client/cli/auth/renewal.h"
#include "client/cli/auth/rotation.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/protocol/mistakes.h"

#define ASK_MS       1000 /* unless --timeout says otherwise: an ensemble may not have begun yet */
#define RENEW_ASK_MS 3000 /* longer, because keys are replaced if there is no response */

const char *
cert_directory(const struct cli *cli)
{
	return cli->options.given[OPTION_DIR] ? cli->options.text[OPTION_DIR] : ".";
}

unsigned
cert_days(const struct cli *cli)
{
	return cli->options.given[OPTION_DAYS] ? (unsigned)cli->options.number[OPTION_DAYS]
	                                       : AUTHORITY_DAYS;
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
static int open_briefly(struct cli *cli, const char *directory);
static struct synod_members *find_members(struct cli *cli, const char *directory);

/* Return true if the ensemble says that no member with this NAME is running or expected back. */
static bool
is_free_member_name(struct cli *cli, const char *directory, const char *name)
{
	struct synod_members *members = find_members(cli, directory);
	bool is_free = members != NULL;

	for (size_t i = 0; is_free && i < members->member_count; i++) {
		const struct synod_member *member = &members->members[i];

		is_free = strcmp(member->name, name) != 0 || member->standing == SYNOD_GONE ||
		          member->standing == SYNOD_INVITED;
	}
	synod_members_free(members);
	return is_free;
}

/* Return true if NAME has a certificate for USE that a new one may replace. */
static bool
may_replace(struct cli *cli, const char *directory, const char *name, enum tls_use use)
{
	char *path = authority_certificate(directory, name);
	char why[TLS_WHY_SIZE], fingerprint[ISSUED_HEX_SIZE];
	struct revoke_list revoked = {0};
	bool is_forced = cli->options.given[OPTION_FORCE], is_valid, is_allowed;
	struct tls_facts facts;
	int error = tls_look(path, &facts, why);

	free(path);
	if (error != SYNOD_OK || facts.use != use)
		return false;
	if (open_briefly(cli, directory) == SYNOD_OK && cli->synod != NULL)
		revoke_list_read(cli->synod, &revoked);
	is_valid = facts.end_s > time(NULL) && !revoke_list_covers(&revoked, &facts);
	revoke_list_fini(&revoked);
	is_allowed = is_forced || (use == TLS_USE_MEMBER ? is_free_member_name(cli, directory, name)
	                                                 : !is_valid);
	issued_format_fingerprint(facts.fingerprint, fingerprint);
	if (is_allowed && is_valid && !cli->quiet)
		cli_warn(name,
		         "the previous certificate stays valid until you run `synod cert revoke "
		         "%.*s`",
		         ISSUED_ID_DIGITS, fingerprint);
	return is_allowed;
}

static int
issue_member(struct cli *cli, const char *directory, struct written_files *files)
{
	struct place_of_member members[AUTHORITY_MEMBERS_MAX];
	unsigned count = authority_read_members(cli, members);
	char *place;
	int code = count == 0 ? EXIT_USAGE : 0;

	for (unsigned i = 0; i < count && code == 0; i++)
		code = may_replace(cli, directory, members[i].name, TLS_USE_MEMBER)
		               ? authority_replace_member(directory, &members[i], cert_days(cli))
		               : authority_add_member(directory, &members[i], NULL, cert_days(cli));
	if (code)
		return code;
	place = authority_quote(directory);
	for (unsigned i = 0; i < count; i++) {
		char *path = must_format("%s/%s/synod.conf", directory, members[i].name);
		char *line = must_format("%s/%s/synod.conf", place, members[i].name);

		written_files_add(files, path, line);
		free(path);
		free(line);
	}
	free(place);
	return 0;
}

/* What keeps NAME from being a user, and that of a directory; or NULL. */
static const char *
check_client(const char *name)
{
	const char *wrong;

	if (access_name_is_good(slice_of(name), &wrong))
		wrong = name[0] == '.' ? "a name must not start with '.'" : mistake_at_ends(name);
	return wrong;
}

static int
issue(struct cli *cli, const char *directory, const char *name, struct written_files *files)
{
	const char *wrong = name != NULL ? check_client(name) : NULL;
	char *endpoints, *path, *quoted;
	int code;

	if ((name != NULL) == cli->options.given[OPTION_MEMBER])
		return cli_usage(cli,
		                 "issue takes the NAME of a client, or --member NAME=HOST:PORT");
	if (name == NULL)
		return issue_member(cli, directory, files);
	if (wrong != NULL)
		return cli_usage(cli, "'%s': %s", name, wrong);
	endpoints = endpoints_of(cli, directory);
	if (!cli->options.given[OPTION_ENDPOINTS])
		update_endpoints(cli, directory, &endpoints);
	code = may_replace(cli, directory, name, TLS_USE_CLIENT)
	               ? authority_replace_client(directory, name, endpoints, cert_days(cli))
	               : authority_add_client(directory, name, endpoints, cert_days(cli));
	path = must_format("%s/%s/credentials", directory, name);
	quoted = authority_quote(path);
	if (code == 0)
		written_files_add(files, path, quoted);
	free(endpoints);
	free(path);
	free(quoted);
	return code;
}

/* ---- what the ensemble believes no more ---- */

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

char *
cert_fallback_credentials(const struct cli *cli, const char *directory)
{
	char *file = must_format("%s/admin/credentials", directory);

	if (!cli->options.given[OPTION_CREDENTIALS] && getenv("SYNOD_CREDENTIALS") == NULL &&
	    access(file, R_OK) == 0)
		return file;
	free(file);
	return NULL;
}

/* As whoever asks, or else as the administrator whom `synod init` has made. */
static int
open_briefly(struct cli *cli, const char *directory)
{
	struct synod_options options;
	char *file;
	int error = SYNOD_OK;

	if (cli->synod != NULL)
		return SYNOD_OK;
	options = cli_synod_options(cli);
	file = cert_fallback_credentials(cli, directory);
	if (file != NULL)
		options.credentials = file;
	options.endpoints = cli->options.text[OPTION_ENDPOINTS]; /* or those of the credentials */
	if (!cli->options.given[OPTION_TIMEOUT])
		options.call_timeout_ms =
			cli->command->run == command_cert_renew ? RENEW_ASK_MS : ASK_MS;
	if (has_ensemble(options.credentials))
		error = synod_open(&options, &cli->synod);
	free(file);
	return error;
}

bool
cert_find_revoked(struct cli *cli, struct revoke_list *list)
{
	char problem[512] = "";
	int error = open_briefly(cli, cert_directory(cli));

	if (cli->synod != NULL)
		error = revoke_list_read(cli->synod, list);
	if (error == SYNOD_OK || cli->quiet)
		return error == SYNOD_OK && cli->synod != NULL;
	if (cli->synod != NULL)
		synod_problem(cli->synod, problem, sizeof problem);
	cli_warn("revoked certificates", "status unknown: %s (%s)",
	         problem[0] ? problem : error_text(error), error_name(error));
	return false;
}

/* ---- endpoints after a change of members ---- */

/* Return true if FILE of some member in DIRECTORY has TEXT, or, with IS_LACKING, does not. */
static bool
some_configuration(const char *directory, const char *file, const char *text, bool is_lacking)
{
	char **names = authority_names(directory);
	bool is_found = false;
	size_t size;

	for (size_t i = 0; names[i] != NULL; i++) {
		char *path = must_format("%s/%s/%s", directory, names[i], file);
		uint8_t *bytes;

		if (files_read(path, 1, &bytes, &size) == FILES_READ) {
			bool has_text = size > 0 && memmem(bytes, size, text, strlen(text)) != NULL;

			is_found = is_found || has_text != is_lacking;
			free(bytes);
		}
		free(path);
	}
	authority_names_free(names);
	return is_found;
}

/* Return the members, or NULL if the ensemble does not respond at once. */
static struct synod_members *
find_members(struct cli *cli, const char *directory)
{
	unsigned timeout_ms = cli->options.given[OPTION_TIMEOUT] ? cli_timeout_ms(cli) : ASK_MS;
	struct synod_members *members = NULL;

	if (open_briefly(cli, directory) != SYNOD_OK || cli->synod == NULL ||
	    synod_members(cli->synod, timeout_ms, &members) != SYNOD_OK)
		return NULL;
	return members;
}

static bool
is_former_member(const char *directory, const struct synod_members *members, const char *address)
{
	char *line = must_format("\nclients = \"%s\"", address);
	bool is_former = some_configuration(directory, "synod.conf", line, false) ||
	                 some_configuration(directory, "synod.conf.old", line, false);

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

	if (some_configuration(directory, "synod.conf", "\npeers = ", true)) /* one has joined */
		members = find_members(cli, directory);
	if (members == NULL)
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

/* Return true if the credentials in use trust a CA of the directory.  The revocations of another
 * ensemble would say nothing about its certificates. */
static bool
is_own_ensemble(const struct cli *cli, const struct renewal *renewal)
{
	struct credentials *credentials = must_calloc(1, sizeof *credentials);
	char *fallback = cert_fallback_credentials(cli, renewal->directory);
	char *ca_file = must_format("%s/authority/members.crt", renewal->directory);
	const char *file = fallback != NULL ? fallback : cli->options.text[OPTION_CREDENTIALS];
	char why[TLS_WHY_SIZE + CREDENTIALS_WHY_SIZE];
	struct tls_facts ca, trusted;
	bool is_own = credentials_find(file, credentials, why) == SYNOD_OK &&
	              tls_look(credentials->authority, &trusted, why) == SYNOD_OK &&
	              tls_look(ca_file, &ca, why) == SYNOD_OK &&
	              (tls_file_contains(credentials->authority, ca.fingerprint) ||
	               issued_contains(renewal->issued, trusted.fingerprint));

	free(credentials);
	free(fallback);
	free(ca_file);
	return is_own;
}

static bool
is_due(const struct renewal *renewal, const struct issued *item)
{
	return item->holder != NULL && item->facts.end_s - time(NULL) < CERT_SOON_S &&
	       !authority_is_from_former_ca(renewal->directory, &item->facts) &&
	       (renewal->revoked == NULL || !revoke_list_covers(renewal->revoked, &item->facts));
}

static bool
is_any_due(const struct renewal *renewal)
{
	for (size_t i = 0; i < renewal->issued->count; i++)
		if (is_due(renewal, &renewal->issued->items[i]))
			return true;
	return false;
}

/* No certificate lasts longer than its CA, so a renewal falls short during the CA's last year. */
static void
warn_of_expiring_cas(const char *directory)
{
	for (size_t i = 0; i < AUTHORITY_CA_COUNT; i++) {
		char *path = must_format("%s/authority/%s.crt", directory, authority_cas[i]);
		char why[TLS_WHY_SIZE];
		struct tls_facts facts;

		if (tls_look(path, &facts, why) == SYNOD_OK &&
		    facts.end_s - time(NULL) < (int64_t)AUTHORITY_DAYS * CERT_DAY_S)
			cli_warn(path, "this CA expires within a year: run `synod cert renew "
			               "authority` or `synod cert rotate start`");
		free(path);
	}
}

static int
renew_cas(struct cli *cli, const char *directory, struct written_files *files)
{
	struct rotation rotation;
	int code;

	if (cli->options.given[OPTION_DAYS])
		return cli_usage(cli, "CAs are always renewed for 10 years: omit --days");
	code = rotation_read(directory, &rotation);
	if (code == 0 && rotation_is_running(&rotation))
		return cli_refuse(directory, SYNOD_CONFLICT, "the CAs are being rotated",
		                  "finish or cancel that first; see `synod cert rotate`");
	for (size_t i = 0; i < AUTHORITY_CA_COUNT && code == 0; i++)
		code = authority_renew_ca(directory, authority_cas[i]);
	return code == 0 ? authority_distribute_cas(directory, files) : code;
}

static int
renew_due(const struct cli *cli, const struct renewal *renewal, int64_t end_s)
{
	const struct issued_list *issued = renewal->issued;
	int code = 0;

	if (issued->count == 0)
		return cli_refuse(renewal->directory, SYNOD_NOT_FOUND,
		                  "no certificates found in this directory",
		                  "use --dir to give the directory that `synod init` created");
	if (!is_any_due(renewal)) {
		if (!cli->quiet)
			cli_warn(renewal->directory,
			         "nothing to renew: no valid certificate expires within 30 days");
		return 0;
	}
	if (renewal->revoked == NULL && !cli->options.given[OPTION_FORCE])
		return cli_refuse(renewal->directory, SYNOD_NOT_READY,
		                  "nothing was renewed, because the revocations cannot be read",
		                  "connect to the ensemble as an administrator, or use --force to "
		                  "renew with new keys");
	for (size_t i = 0; i < issued->count && code == 0; i++)
		if (is_due(renewal, &issued->items[i]))
			code = renewal_run(renewal, issued->items[i].holder, NULL, end_s);
	return code;
}

/* Renew NAME, or the members that --member names, or else all that expire soon. */
static int
renew(struct cli *cli, const char *directory, const char *name, struct written_files *files)
{
	struct place_of_member members[AUTHORITY_MEMBERS_MAX];
	unsigned count = authority_read_members(cli, members);
	bool is_named = name != NULL || count > 0;
	int64_t end_s = authority_end_s(cert_days(cli));
	struct revoke_list revoked = {0};
	struct issued_list issued;
	struct renewal renewal = {.directory = directory, .issued = &issued, .files = files};
	int code;

	if (count == 0 && cli->options.given[OPTION_MEMBER])
		return EXIT_USAGE;
	if (count > 0 && name != NULL)
		return cli_usage(cli, "renew takes a NAME or --member, not both");
	code = issued_read(directory, &issued);
	if (code == 0 && (is_named || is_any_due(&renewal)) && is_own_ensemble(cli, &renewal) &&
	    cert_find_revoked(cli, &revoked))
		renewal.revoked = &revoked;
	if (code == 0 && name != NULL)
		code = renewal_run(&renewal, name, NULL, end_s);
	for (unsigned i = 0; i < count && code == 0; i++)
		code = renewal_run(&renewal, members[i].name, members[i].hosts, end_s);
	if (code == 0 && !is_named)
		code = renew_due(cli, &renewal, end_s);
	revoke_list_fini(&revoked);
	issued_fini(&issued);
	return code;
}

/* ---- the command ---- */

int
cert_check_options(struct cli *cli)
{
	if (cli->options.given[OPTION_DAYS] &&
	    (cli->options.number[OPTION_DAYS] == 0 || cli->options.number[OPTION_DAYS] > 3650))
		return cli_usage(cli, "--days must be between 1 and 3650");
	if (cli->options.given[OPTION_SAN] && !cli->options.given[OPTION_MEMBER])
		return cli_usage(cli, "--san requires --member NAME=HOST:PORT");
	return 0;
}

int
command_cert_issue(struct cli *cli)
{
	struct written_files files = written_files_begin(cli);

	if (!cli->quiet)
		warn_of_expiring_cas(cert_directory(cli));
	return written_files_end(&files, issue(cli, cert_directory(cli), cli->words[0], &files));
}

int
command_cert_renew(struct cli *cli)
{
	struct written_files files = written_files_begin(cli);

	if (cli->word_count > 0 && strcmp(cli->words[0], "authority") == 0)
		return written_files_end(&files, renew_cas(cli, cert_directory(cli), &files));
	if (!cli->quiet)
		warn_of_expiring_cas(cert_directory(cli));
	return written_files_end(&files, renew(cli, cert_directory(cli), cli->words[0], &files));
}

int
command_cert_revoke(struct cli *cli)
{
	return revoke_run(cli, cert_directory(cli), cli->words[0]);
}
