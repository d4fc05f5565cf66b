/* `synod cert ls` and `synod cert show`: prints certificates with their state. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/auth/cert.h"
#include "client/cli/auth/issued.h"
#include "client/cli/auth/rotation.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/table.h"
#include "shared/base/error.h"

#define CA_SOON_S (AUTHORITY_DAYS * CERT_DAY_S) /* from then on it shortens new certificates */

struct view {
	struct cli *cli;
	struct table table;
	struct revoke_list revoked;
	struct rotation rotation;
	struct issued_list issued;
	/* The CAs in use: those that issue, then the other pair of a running rotation. */
	struct tls_facts cas[2 * AUTHORITY_CA_COUNT];
	const char *ca_roles[2 * AUTHORITY_CA_COUNT];
	size_t ca_count;
};

/* ---- rows ---- */

static const char *
use_name(enum tls_use use)
{
	if (use == TLS_USE_AUTHORITY)
		return "authority";
	return use == TLS_USE_MEMBER ? "member" : "client";
}

static void
print_json(const struct view *view, const struct tls_facts *facts, const char *state)
{
	char fingerprint[ISSUED_HEX_SIZE];
	struct json_writer json = json_begin('{');

	issued_format_fingerprint(facts->fingerprint, fingerprint);
	json_string(&json, "name", facts->name);
	json_string(&json, "use", use_name(facts->use));
	json_string(&json, "issuer", facts->issuer);
	json_string(&json, "hosts", facts->hosts);
	json_number(&json, "begins", (uint64_t)facts->begin_s);
	json_number(&json, "ends", (uint64_t)facts->end_s);
	json_string(&json, "fingerprint", fingerprint);
	if (view->revoked.is_known)
		json_bool(&json, "revoked", revoke_list_covers(&view->revoked, facts));
	json_string(&json, "state", state != NULL ? state : "valid");
	json_end(&json, '}');
}

/* STATE is NULL if there is nothing to report. */
static void
add_row(struct view *view, const struct tls_facts *facts, const char *state)
{
	char day[16], fingerprint[ISSUED_HEX_SIZE];
	time_t end = facts->end_s;
	struct tm parts;

	if (view->cli->json) {
		print_json(view, facts, state);
		return;
	}
	if (gmtime_r(&end, &parts) == NULL || strftime(day, sizeof day, "%Y-%m-%d", &parts) == 0)
		snprintf(day, sizeof day, "?");
	issued_format_fingerprint(facts->fingerprint, fingerprint);
	table_add(&view->table, "%s", table_or_dash(facts->name));
	table_add(&view->table, "%s", use_name(facts->use));
	table_add(&view->table, "%s", day);
	table_add(&view->table, "%s", state != NULL ? state : "-");
	table_add(&view->table, "%.*s", ISSUED_ID_DIGITS, fingerprint);
	table_add(&view->table, "%s", table_or_dash(facts->hosts));
}

/* Return the state of a certificate.  PLACE is its state in the directory, or NULL. */
static const char *
state_of(const struct view *view, const struct tls_facts *facts, const char *place)
{
	int64_t left_s = facts->end_s - time(NULL);

	if (revoke_list_covers(&view->revoked, facts))
		return "revoked";
	if (left_s <= 0)
		return "ended";
	if (place != NULL)
		return place;
	return left_s < (facts->use == TLS_USE_AUTHORITY ? CA_SOON_S : CERT_SOON_S) ? "soon" : NULL;
}

/* ---- CAs ---- */

static void
find_cas(struct view *view, const char *directory)
{
	const struct rotation *rotation = &view->rotation;
	char why[TLS_WHY_SIZE];

	for (size_t i = 0; i < AUTHORITY_CA_COUNT; i++) {
		char *path = must_format("%s/authority/%s.crt", directory, authority_cas[i]);

		view->ca_roles[view->ca_count] = authority_cas[i];
		view->ca_count += tls_look(path, &view->cas[view->ca_count], why) == SYNOD_OK;
		free(path);
	}
	for (size_t i = 0; i < AUTHORITY_CA_COUNT && rotation_is_running(rotation); i++) {
		view->ca_roles[view->ca_count] = authority_cas[i];
		view->cas[view->ca_count++] = rotation->step == ROTATION_STARTED
		                                      ? rotation->new_cas[i]
		                                      : rotation->old_cas[i];
	}
}

static bool
is_ca_in_use(const struct view *view, const char *name)
{
	for (size_t i = 0; i < view->ca_count; i++)
		if (strcmp(view->cas[i].name, name) == 0)
			return true;
	return false;
}

static bool
is_retired(const struct view *view, const struct tls_facts *facts)
{
	return view->ca_count > 0 && authority_role_of(facts->issuer) != NULL &&
	       !is_ca_in_use(view, facts->issuer);
}

static bool
is_leaving(const struct view *view, const struct tls_facts *facts)
{
	return view->rotation.step == ROTATION_SWITCHED &&
	       rotation_is_from_old(&view->rotation, facts);
}

static void
add_ca(struct view *view, struct tls_facts facts, const char *role, const char *place)
{
	if (role != NULL)
		snprintf(facts.name, sizeof facts.name, "authority/%s", role);
	add_row(view, &facts, state_of(view, &facts, place));
}

static bool
is_listed_ca(const struct view *view, const struct tls_facts *facts)
{
	for (size_t i = 0; i < view->ca_count; i++)
		if (memcmp(view->cas[i].fingerprint, facts->fingerprint, TLS_FINGERPRINT_SIZE) == 0)
			return true;
	return false;
}

static void
add_cas(struct view *view)
{
	for (size_t i = 0; i < view->ca_count; i++) {
		const char *place = is_leaving(view, &view->cas[i]) ? "old-ca" : NULL;

		if (view->rotation.step == ROTATION_STARTED &&
		    rotation_is_from_new(&view->rotation, &view->cas[i]))
			place = "next";
		add_ca(view, view->cas[i], view->ca_roles[i], place);
	}
	for (size_t i = 0; i < view->issued.count; i++) {
		const struct issued *item = &view->issued.items[i];
		const struct tls_facts *facts = &item->facts;

		if (item->holder == NULL && facts->use == TLS_USE_AUTHORITY &&
		    !is_listed_ca(view, facts))
			add_ca(view, *facts, authority_role_of(facts->name),
			       is_ca_in_use(view, facts->name) ? "replaced" : "retired");
	}
}

/* ---- members and clients ---- */

static const char *
place_of(const struct view *view, const struct issued *item, const char *last_holder)
{
	if (is_retired(view, &item->facts))
		return "retired";
	if (item->holder != NULL)
		return is_leaving(view, &item->facts) ? "old-ca" : NULL;
	return strcmp(last_holder, item->facts.name) == 0 ? "replaced" : "missing";
}

static void
add_certificates(struct view *view, bool has_history)
{
	const char *last_holder = "";

	for (size_t i = 0; i < view->issued.count; i++) {
		const struct issued *item = &view->issued.items[i];

		if (item->holder != NULL)
			last_holder = item->facts.name;
		else if (!has_history || item->facts.use == TLS_USE_AUTHORITY)
			continue;
		add_row(view, &item->facts,
		        state_of(view, &item->facts, place_of(view, item, last_holder)));
	}
}

static void
add_revocation(struct view *view, const struct revoked_name *entry)
{
	char fingerprint[ISSUED_HEX_SIZE];

	issued_format_fingerprint(entry->fingerprint, fingerprint);
	if (view->cli->json) {
		struct json_writer json = json_begin('{');

		json_string(&json, "name", entry->name);
		json_string(&json, "fingerprint", fingerprint);
		json_bool(&json, "revoked", true);
		json_string(&json, "state", "revoked");
		json_end(&json, '}');
		return;
	}
	table_add(&view->table, "%s", table_or_dash(entry->name));
	table_add(&view->table, "-");
	table_add(&view->table, "-");
	table_add(&view->table, "revoked");
	table_add(&view->table, "%.*s", ISSUED_ID_DIGITS, fingerprint);
	table_add(&view->table, "-");
}

/* These were issued elsewhere, or by a release that kept no copies. */
static void
add_revoked_without_file(struct view *view)
{
	const struct revoke_list *list = &view->revoked;

	for (size_t i = 0; i < list->name_count; i++)
		if (!issued_contains(&view->issued, list->names[i].fingerprint))
			add_revocation(view, &list->names[i]);
}

/* ---- the commands ---- */

static struct view *
view_new(struct cli *cli)
{
	static const struct table_column columns[] = {
		{"NAME", false},  {"FOR", false},         {"EXPIRES", false},
		{"STATE", false}, {"FINGERPRINT", false}, {"HOSTS", false},
	};
	struct view *view = must_calloc(1, sizeof *view);

	view->cli = cli;
	table_init(&view->table, columns, sizeof columns / sizeof *columns);
	return view;
}

/* Print the table if CODE is 0, free VIEW, and return CODE. */
static int
view_end(struct view *view, int code)
{
	if (code == 0 && !view->cli->json)
		table_print(&view->table, stdout, cli_bold(view->cli), cli_plain(view->cli));
	table_fini(&view->table);
	revoke_list_fini(&view->revoked);
	issued_fini(&view->issued);
	free(view);
	return code;
}

int
command_cert_list(struct cli *cli)
{
	const char *directory = cert_directory(cli);
	/* Programs that read --json expect one line for each member and client. */
	bool has_history = !cli->json || cli->options.given[OPTION_ALL];
	struct view *view = view_new(cli);
	int code = issued_read(directory, &view->issued);

	if (code == 0)
		code = rotation_read(directory, &view->rotation);
	if (code != 0)
		return view_end(view, code);
	find_cas(view, directory);
	if (view->issued.count == 0 && view->ca_count == 0)
		return view_end(view,
		                cli_refuse(directory, SYNOD_NOT_FOUND,
		                           "no certificates found in this directory",
		                           "use --dir to give the directory that `synod init` "
		                           "created"));
	cert_find_revoked(cli, &view->revoked);
	add_certificates(view, has_history);
	if (has_history) {
		add_revoked_without_file(view);
		add_cas(view);
	}
	return view_end(view, 0);
}

int
command_cert_show(struct cli *cli)
{
	const char *directory = cert_directory(cli), *file = cli->words[0];
	char *found = access(file, F_OK) != 0 ? issued_find_fingerprint(directory, file) : NULL;
	char why[TLS_WHY_SIZE];
	struct tls_facts facts;
	struct view *view;
	int error = tls_look(found != NULL ? found : file, &facts, why);

	free(found);
	if (error != SYNOD_OK)
		return cli_refuse(file, error, why, "give a certificate file in PEM format");
	view = view_new(cli);
	cert_find_revoked(cli, &view->revoked);
	add_row(view, &facts, state_of(view, &facts, NULL));
	return view_end(view, 0);
}
