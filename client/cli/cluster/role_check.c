/*
 * Finds services, Prometheus servers and DNS without their ready-made role (auth/presets.h).
 *
 * The ensemble does not know what a user is meant for, so a finding needs evidence: a ready-made
 * role that has lost its rule, a user named after Prometheus, or a user named after an existing
 * service that no rule lets another user register.  A rule of the operator's own always counts as a
 * decision.  The evidence is no proof, so the findings are advice and leave the exit code alone.
 * The members themselves report DNS lookups that fail.
 */
#include "client/cli/cluster/role_check.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/base/credentials.h"
#include "client/cli/auth/authority.h"
#include "client/cli/auth/issued.h"
#include "client/cli/auth/presets.h"
#include "client/cli/auth/revoke.h"
#include "client/cli/auth/rights.h"
#include "client/cli/util/memory.h"
#include "shared/base/error.h"
#include "shared/protocol/level.h"
#include "shared/protocol/login.h"
#include "shared/protocol/path.h"

#define CHECK_NAME      "roles"
#define NAMES_SHOWN_MAX 5

struct role_check {
	struct cli *cli;
	struct diagnosis *diagnosis;
	struct rights rights;
	char **users;
	size_t user_count;
	char *unused; /* the first names of users without a rule or role, or NULL */
	size_t unused_count;
	int error; /* of the first failed request */
};

/* ---- users ---- */

static void
add_user(struct role_check *check, const char *name)
{
	for (size_t i = 0; i < check->user_count; i++)
		if (strcmp(check->users[i], name) == 0)
			return;
	check->users = must_resize((void *)check->users, check->user_count + 1, sizeof(char *));
	check->users[check->user_count++] = must_copy(name);
}

/* The ensemble has no record of users with a certificate, but the directory of `synod init` does.
 */
static void
add_certified_users(struct role_check *check)
{
	char *directory = issued_own_directory(check->cli), why[TLS_WHY_SIZE];
	struct revoke_list revoked = {0};
	struct dirent **entries = NULL;
	struct tls_facts own, facts;
	int count = 0;

	if (directory != NULL &&
	    tls_look(cli_credentials(check->cli)->certificate, &own, why) == SYNOD_OK)
		count = scandir(directory, &entries, NULL, alphasort);
	if (count > 0)
		check->error = revoke_list_read(check->cli->synod, &revoked);
	for (int i = 0; i < count; i++) {
		char *file = authority_certificate(directory, entries[i]->d_name);

		if (tls_look(file, &facts, why) == SYNOD_OK && facts.use == TLS_USE_CLIENT &&
		    strcmp(facts.issuer, own.issuer) == 0 && facts.end_s > time(NULL) &&
		    !revoke_list_covers(&revoked, &facts))
			add_user(check, facts.name);
		free(file);
		free(entries[i]);
	}
	revoke_list_fini(&revoked);
	free((void *)entries);
	free(directory);
}

/* ---- rules ---- */

/* Return those of WANTED that SUBJECT lacks at PATH; none if the request fails. */
static unsigned
find_missing(struct role_check *check, const char *subject, unsigned wanted, const char *path)
{
	struct synod_access *access = NULL;
	unsigned missing = 0;

	if (check->error == SYNOD_OK)
		check->error = rights_ask(check->cli, path, subject, &access);
	if (access != NULL)
		missing = wanted & ~(unsigned)access->rights;
	synod_access_free(access);
	return missing;
}

/* Return true if a rule at or below PATH names SUBJECT, and gives it at least WANTED. */
static bool
names_within(const struct rights *rights, const char *subject, const char *path, unsigned wanted)
{
	for (size_t i = 0; i < rights->rule_count; i++) {
		const struct rule *rule = &rights->rules[i];

		if (strcmp(rule->subject, subject) == 0 && (wanted & ~rule->rights) == 0 &&
		    path_is_within(slice_of(rule->path), slice_of(path)))
			return true;
	}
	return false;
}

/* Return true if a rule at or below PATH names USER or one of the user's roles. */
static bool
has_rule_within(const struct rights *rights, const char *user, const char *path)
{
	for (size_t i = 0; i < rights->membership_count; i++) {
		const struct membership *holder = &rights->memberships[i];

		if (holder->user != NULL && strcmp(holder->user, user) == 0 &&
		    names_within(rights, holder->role, path, 0))
			return true;
	}
	return names_within(rights, user, path, 0);
}

static bool
has_holder(const struct rights *rights, const char *role)
{
	for (size_t i = 0; i < rights->membership_count; i++)
		if (rights->memberships[i].user != NULL &&
		    strcmp(rights->memberships[i].role, role) == 0)
			return true;
	return false;
}

/* Return true if a rule lets a user other than an administrator of the ensemble register the
 * service at PATH. */
static bool
has_registrar(const struct rights *rights, const char *path)
{
	for (size_t i = 0; i < rights->rule_count; i++) {
		const struct rule *rule = &rights->rules[i];
		struct slice place = slice_of(rule->path);

		if ((rule->rights & (ACCESS_CREATE | ACCESS_ADMIN)) != 0 &&
		    !(path_is_root(place) && (rule->rights & ACCESS_ADMIN) != 0) &&
		    (path_is_within(slice_of(path), place) ||
		     path_is_within(place, slice_of(path))) &&
		    (!rights_is_role(rights, rule->subject) || has_holder(rights, rule->subject)))
			return true;
	}
	return false;
}

/* ---- findings ---- */

/* Report it if USER lacks any of WANTED at PATH.  PRESET: the arguments of the command that fixes
 * it, without the user.  Returns true after a report. */
static bool
require(struct role_check *check, const char *user, unsigned wanted, const char *path,
        const char *preset, const char *consequence)
{
	unsigned missing = find_missing(check, user, wanted, path);
	const char *last = strrchr(preset, ' ');
	bool is_default = strcmp(last != NULL ? last + 1 : preset, user) == 0;
	char text[ACCESS_TEXT_SIZE], *quoted, *subject, *next, *found;

	if (missing == 0)
		return false;
	quoted = authority_quote(user);
	subject = must_format("user %s", user);
	next = must_format("run `synod role preset %s%s%s`", preset, is_default ? "" : " ",
	                   is_default ? "" : quoted);
	found = must_format("lacks %s on %s: %s", access_format(missing, text), path, consequence);
	diagnosis_advise(check->diagnosis, subject, CHECK_NAME, next, found);
	free(quoted);
	free(subject);
	free(next);
	free(found);
	return true;
}

static bool
require_service(struct role_check *check, const char *user, const char *service)
{
	char *path = must_format("%s/%s", SERVICES_PATH, service);
	char *preset = must_format("service %s", service);
	bool is_reported = require(check, user, PRESET_REGISTERING, path, preset,
	                           "it cannot keep this service registered");

	free(path);
	free(preset);
	return is_reported;
}

static bool
require_prometheus(struct role_check *check, const char *user, unsigned wanted)
{
	return require(check, user, wanted, SERVICES_PATH, "prometheus",
	               "alerts cannot name services, and /v1/sd is refused");
}

/* Only a user's own `none` cancels an intact rule of its role, and that is a decision.  So such a
 * rule needs no request, which is slow. */
static bool
is_intact(const struct rights *rights, const char *role, unsigned wanted, const char *path)
{
	const struct rule *rule = rights_find_rule(rights, path, role);

	return rule != NULL && (wanted & ~rule->rights) == 0;
}

static void
check_holder(struct role_check *check, const char *user, const char *role)
{
	const size_t size = sizeof PRESET_SERVICE_PREFIX - 1;

	if (strcmp(role, PRESET_PROMETHEUS_ROLE) == 0) {
		if (!is_intact(&check->rights, role, PRESET_RESOLVING, SERVICES_PATH))
			require_prometheus(check, user, PRESET_RESOLVING);
	} else if (strncmp(role, PRESET_SERVICE_PREFIX, size) == 0 &&
	           presets_is_service(role + size)) {
		char *path = must_format("%s/%s", SERVICES_PATH, role + size);

		if (!is_intact(&check->rights, role, PRESET_REGISTERING, path))
			require_service(check, user, role + size);
		free(path);
	}
}

static bool
holds_preset(const struct rights *rights, const char *user)
{
	char *role = must_format("%s%s", PRESET_SERVICE_PREFIX, user);
	bool holds = rights_has_role(rights, user, role) ||
	             rights_has_role(rights, user, PRESET_PROMETHEUS_ROLE);

	free(role);
	return holds;
}

/* Return true if a service is named after USER, and no rule is meant for registering it. */
static bool
names_orphaned_service(struct role_check *check, const char *user)
{
	char *path = must_format("%s/%s", SERVICES_PATH, user);
	char *role = must_format("%s%s", PRESET_SERVICE_PREFIX, user);
	int error = SYNOD_NOT_FOUND;
	struct synod_result *result = NULL;

	if (check->error == SYNOD_OK && presets_is_service(user) &&
	    !has_holder(&check->rights, role) && !has_registrar(&check->rights, path))
		error = synod_stat(check->cli->synod, path, NULL, &result);
	if (error != SYNOD_OK && error != SYNOD_NOT_FOUND)
		check->error = error;
	synod_result_free(result);
	free(role);
	free(path);
	return error == SYNOD_OK;
}

static void
note_unused(struct role_check *check, const char *user)
{
	char *before = check->unused;

	if (++check->unused_count > NAMES_SHOWN_MAX)
		return;
	check->unused = before != NULL ? must_format("%s, %s", before, user) : must_copy(user);
	free(before);
}

static void
check_user(struct role_check *check, const char *user)
{
	const struct rights *rights = &check->rights;
	bool is_reported = false;

	if (holds_preset(rights, user))
		return;
	if (strcasestr(user, PRESET_PROMETHEUS_USER) != NULL &&
	    !has_rule_within(rights, user, SERVICES_PATH))
		is_reported = require_prometheus(check, user, ACCESS_READ);
	else if (!has_rule_within(rights, user, SERVICES_PATH) &&
	         names_orphaned_service(check, user))
		is_reported = require_service(check, user, user);
	if (!is_reported && !has_rule_within(rights, user, "/"))
		note_unused(check, user);
}

/* A member's status does not say whether it serves DNS. */
static void
check_dns(struct role_check *check)
{
	const struct rights *rights = &check->rights;

	for (size_t i = 0; i < check->diagnosis->count; i++)
		if (check->diagnosis->findings[i].next != NULL &&
		    strcmp(check->diagnosis->findings[i].check, CHECK_NAME) == 0)
			return; /* a member has reported it */
	if (!has_rule_within(rights, LOGIN_USER_DNS, SERVICES_PATH) &&
	    !names_within(rights, ACCESS_EVERYONE, SERVICES_PATH, PRESET_RESOLVING) &&
	    (PRESET_RESOLVING & ~rights_given(rights, LOGIN_USER_DNS, "/", LEVEL_NEWEST)) != 0)
		diagnosis_advise(check->diagnosis, "user " LOGIN_USER_DNS, CHECK_NAME,
		                 "if you use DNS, run `synod role preset dns`",
		                 "may not read any service: DNS lookups would fail");
}

/* A user may need no permission, for example to read the status, so that alone is no problem. */
static void
summarize(struct role_check *check, bool has_problems)
{
	char *found = NULL;

	if (check->error != SYNOD_OK) {
		found = must_format("could not be checked: %s", error_text(check->error));
		diagnosis_advise(check->diagnosis, "ensemble", CHECK_NAME, "try again", found);
		free(found);
		return;
	}
	if (check->unused != NULL)
		found = must_format("users without a rule or role: %s%s; for a service, run `synod "
		                    "role preset service NAME`",
		                    check->unused,
		                    check->unused_count > NAMES_SHOWN_MAX ? " and others" : "");
	else if (!has_problems)
		found = must_copy("no known user lacks a role");
	if (found != NULL)
		diagnosis_add(check->diagnosis, "ensemble", CHECK_NAME, NULL, found);
	free(found);
}

static void
check_all(struct role_check *check)
{
	const struct rights *rights = &check->rights;
	size_t count = check->diagnosis->count;

	for (size_t i = 0; i < rights->person_count; i++)
		if (rights->people[i].has_password || rights->people[i].token_count > 0)
			add_user(check, rights->people[i].name);
	add_certified_users(check);
	for (size_t i = 0; i < rights->membership_count; i++)
		if (rights->memberships[i].user != NULL)
			check_holder(check, rights->memberships[i].user,
			             rights->memberships[i].role);
	for (size_t i = 0; i < check->user_count; i++)
		check_user(check, check->users[i]);
	check_dns(check);
	summarize(check, check->diagnosis->count > count);
}

void
role_check_run(struct cli *cli, struct diagnosis *diagnosis)
{
	struct role_check check = {.cli = cli, .diagnosis = diagnosis};
	struct synod_access *access = NULL;
	int error = rights_ask(cli, "/", NULL, &access);

	if (error == SYNOD_OK && access->closed && (access->rights & SYNOD_MAY_ADMINISTER) == 0) {
		diagnosis_add(diagnosis, "ensemble", CHECK_NAME, NULL,
		              "not checked: that needs the admin permission on /");
	} else if (error == SYNOD_OK && access->closed) {
		if (rights_read(cli, &check.rights) == 0)
			check_all(&check);
		else
			diagnosis_advise(diagnosis, "ensemble", CHECK_NAME, "try again",
			                 "the rules could not be read");
	} else if (error != SYNOD_OK) {
		check.error = error;
		summarize(&check, false);
	}
	for (size_t i = 0; i < check.user_count; i++)
		free(check.users[i]);
	free((void *)check.users);
	free(check.unused);
	rights_free(&check.rights);
	synod_access_free(access);
}
