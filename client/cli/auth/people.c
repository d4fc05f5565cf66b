/* The commands user and role: who can log in, with what, and who belongs together. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/cli/auth/people.h"
#include "client/cli/auth/revoke.h"
#include "client/cli/auth/rights.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/secret.h"
#include "client/cli/util/show.h"
#include "client/cli/util/table.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/protocol/mistakes.h"

#define TOKEN_ID_SHOWN 12

/* ---- names ---- */

int
people_check_name(const char *name)
{
	const char *why;

	if (access_name_is_good(slice_of(name), &why))
		return 0;
	return cli_refuse(name, SYNOD_BAD_ARGUMENT, why,
	                  "choose a name of at most 64 bytes without '/'");
}

/* A rule for one would count for the other. */
static int
refuse_same_name(const char *name, const char *as)
{
	char *what = must_format("a %s with this name already exists", as);
	int code = cli_refuse(name, SYNOD_EXISTS, what,
	                      "a user and a role cannot have the same name: choose another");

	free(what);
	return code;
}

static int
refuse_unknown(const char *name)
{
	return cli_refuse(name, SYNOD_NOT_FOUND, "no such user", "`synod user ls` lists the users");
}

static char *
path_of_user(const char *name)
{
	return must_format("%s/%s", ACCESS_USERS_PATH, name);
}

/* ---- passwords ---- */

struct secret_change {
	const char *name;
	const char *stored;
	bool is_new; /* and not there before */
};

static int
plan_password(struct cli *cli, struct rights *rights, void *context)
{
	const struct secret_change *change = context;
	const struct person *person = rights_find_person(rights, change->name);

	(void)cli;
	if (change->is_new && person && person->has_password)
		return cli_refuse(change->name, SYNOD_EXISTS, "this user already exists",
		                  "use `synod user passwd` to change the password");
	if (!change->is_new && !person)
		return refuse_unknown(change->name);
	if (rights_is_role(rights, change->name))
		return refuse_same_name(change->name, "role");
	rights_put(rights, must_format("%s/%s/password", ACCESS_USERS_PATH, change->name),
	           change->stored, 0);
	return 0;
}

/* Whoever is not there is found out before anybody types a password. */
static int
look_at(struct cli *cli, struct secret_change *change)
{
	struct rights rights;
	int code = rights_read(cli, &rights);

	change->stored = "";
	if (code == 0)
		code = plan_password(cli, &rights, change);
	rights_free(&rights);
	return code;
}

/* Whoever may not look at the others has a say in one password only: his own. */
static int
ask_for_others(struct cli *cli, bool *sees_others)
{
	struct synod_access *access = NULL;
	int error = rights_ask(cli, "/", NULL, &access);

	if (error != SYNOD_OK)
		return cli_fail(cli, cli->words[0], error, NULL);
	*sees_others = !access->closed || (access->rights & SYNOD_MAY_ADMINISTER) != 0;
	synod_access_free(access);
	return 0;
}

static int
change_own(struct cli *cli, const struct secret_change *change)
{
	char *path = must_format("%s/%s/password", ACCESS_USERS_PATH, change->name);
	struct synod_result *result = NULL;
	int error =
		synod_set(cli->synod, path, change->stored, strlen(change->stored), NULL, &result);
	int code = 0;

	if (error == SYNOD_NOT_FOUND)
		code = cli_refuse(
			change->name, error, "this user has no password yet",
			"an administrator must set the first password with `synod user add`");
	else if (error != SYNOD_OK)
		code = cli_fail(cli, change->name, error, result);
	synod_result_free(result);
	free(path);
	return code;
}

static int
set_password(struct cli *cli, bool is_new, const char *done)
{
	struct secret_change change = {.name = cli->words[0], .is_new = is_new};
	char *password = NULL, *stored = NULL;
	int code = people_check_name(change.name);
	bool sees_others = true;

	if (code == 0 && !is_new)
		code = ask_for_others(cli, &sees_others);
	if (code == 0 && sees_others)
		code = look_at(cli, &change);
	if (code == 0)
		code = secret_choose(cli, change.name, &password);
	if (code)
		return code;
	stored = secret_hash(password);
	secret_free(password);
	if (!stored)
		return cli_fail(cli, change.name, SYNOD_NO_MEMORY, NULL);
	change.stored = stored;
	code = sees_others ? rights_change(cli, plan_password, &change) : change_own(cli, &change);
	free(stored);
	return confirm_done(cli, code, "%s %s", change.name, done);
}

int
command_user_add(struct cli *cli)
{
	return set_password(cli, true, "was added as a user");
}

int
command_user_passwd(struct cli *cli)
{
	return set_password(cli, false, "has a new password");
}

/* ---- tokens ---- */

struct token_change {
	const char *user;
	const char *token;
	const char *note;
	uint64_t ttl_ms;
};

/* After a stop or a restore, an expired token is still stored for a while. */
static bool
has_expired(const struct token *token)
{
	return token->ttl_ms != 0 &&
	       token->modified_ms + token->ttl_ms <= clock_wall_ms(clock_real());
}

/* Repeating an adoption writes nothing, because a write would end the token's logins. */
static int
check_adopted_again(const struct token *token, const struct token_change *change)
{
	if (strcmp(token->user, change->user) == 0 && token->ttl_ms == change->ttl_ms)
		return 0;
	return cli_refuse(token->user, SYNOD_EXISTS, "this user already has the token",
	                  "to change its user or TTL, first remove it with `synod user revoke`");
}

static int
plan_token(struct cli *cli, struct rights *rights, void *context)
{
	const struct token_change *change = context;
	struct buffer path = BUFFER_EMPTY;
	char *data;

	(void)cli;
	if (rights_is_role(rights, change->user))
		return refuse_same_name(change->user, "role");
	access_token_path(&path, slice_of(change->token));
	buffer_append(&path, "", 1);
	must(path.failed ? NULL : path.bytes);
	for (size_t i = 0; i < rights->token_count; i++) {
		if (strcmp((char *)path.bytes + sizeof ACCESS_TOKENS_PATH, rights->tokens[i].id) ==
		            0 &&
		    !has_expired(&rights->tokens[i])) {
			buffer_fini(&path);
			return check_adopted_again(&rights->tokens[i], change);
		}
	}
	if (!rights_find_person(rights, change->user))
		rights_put(rights, path_of_user(change->user), NULL, 0);
	data = must_format("%s%s%s", change->user, change->note ? "\n" : "",
	                   change->note ? change->note : "");
	rights_put(rights, (char *)path.bytes, data, change->ttl_ms);
	free(data);
	return 0;
}

int
command_user_token(struct cli *cli)
{
	const char *file = cli->options.text[OPTION_FILE];
	char token[SECRET_ADOPTED_SIZE];
	struct token_change change = {
		.user = cli->words[0],
		.token = token,
		.note = cli->words[1],
		.ttl_ms = cli->options.number[OPTION_TTL],
	};
	int code = people_check_name(change.user);
	struct json_writer json;

	if (file == NULL)
		secret_draw(token);
	else if (code == 0)
		code = secret_read_token(file, token);
	if (code == 0)
		code = rights_change(cli, plan_token, &change);
	if (code)
		return code;
	if (file != NULL)
		return confirm_done(cli, 0, "the token was adopted");
	json = json_begin('{');
	json_string(&json, "user", change.user);
	json_string(&json, "token", token);
	confirm_result(cli, &json, "%s", token);
	return 0;
}

static int
plan_revoke(struct cli *cli, struct rights *rights, void *context)
{
	const char *id = context;
	const struct token *found = NULL;
	struct buffer path = BUFFER_EMPTY;

	(void)cli;
	access_token_path(&path, slice_of(id)); /* the token itself does as well */
	buffer_append(&path, "", 1);
	for (size_t i = 0; i < rights->token_count; i++) {
		const struct token *token = &rights->tokens[i];
		bool is_itself =
			!path.failed &&
			strcmp((char *)path.bytes + sizeof ACCESS_TOKENS_PATH, token->id) == 0;

		if (!is_itself && strncmp(token->id, id, strlen(id)) != 0)
			continue;
		if (found) {
			buffer_fini(&path);
			return cli_refuse(id, SYNOD_BAD_ARGUMENT,
			                  "this prefix matches several tokens",
			                  "give more of the ID that `synod user tokens` shows");
		}
		found = token;
	}
	buffer_fini(&path);
	if (!found)
		return cli_refuse(id, SYNOD_NOT_FOUND, "no such token",
		                  "`synod user tokens` lists the tokens");
	rights_delete(rights, must_format("%s/%s", ACCESS_TOKENS_PATH, found->id));
	return 0;
}

int
command_user_revoke(struct cli *cli)
{
	return confirm_done(cli, rights_change(cli, plan_revoke, cli->words[0]),
	                    "the token was revoked");
}

static void
write_time(uint64_t ms, char text[32])
{
	time_t seconds = (time_t)(ms / 1000);
	struct tm parts;

	localtime_r(&seconds, &parts);
	strftime(text, 32, "%Y-%m-%d %H:%M", &parts);
}

int
command_user_tokens(struct cli *cli)
{
	static const struct table_column columns[] = {{"ID", false},
	                                              {"USER", false},
	                                              {"CREATED", false},
	                                              {"EXPIRES", false},
	                                              {"NOTE", false}};
	struct rights rights;
	int code = rights_read(cli, &rights);
	struct json_writer json = json_begin('[');
	struct table table;

	table_init(&table, columns, 5);
	for (size_t i = 0; i < rights.token_count; i++) {
		const struct token *token = &rights.tokens[i];
		char made[32], ends[32] = "-";

		if (cli->words[0] && strcmp(cli->words[0], token->user) != 0)
			continue;
		write_time(token->created_ms, made);
		if (token->ttl_ms)
			write_time(token->modified_ms + token->ttl_ms, ends);
		table_add(&table, "%.*s", TOKEN_ID_SHOWN, token->id);
		table_add(&table, "%s", table_or_dash(token->user));
		table_add(&table, "%s", made);
		table_add(&table, "%s", ends);
		table_add(&table, "%s", token->note ? token->note : "-");
		json_open(&json, NULL, '{');
		json_string(&json, "id", token->id);
		json_string(&json, "user", token->user);
		json_string(&json, "note", token->note);
		json_number(&json, "created_ms", token->created_ms);
		if (token->ttl_ms)
			json_number(&json, "ends_ms", token->modified_ms + token->ttl_ms);
		json_close(&json, '}');
	}
	show_rows(cli, code, &json, &table);
	rights_free(&rights);
	return code;
}

/* ---- all of them ---- */

static char *
roles_of(const struct rights *rights, const char *user)
{
	char *text = must_copy("");

	for (size_t i = 0; i < rights->membership_count; i++) {
		const struct membership *membership = &rights->memberships[i];
		char *longer;

		if (!membership->user || strcmp(membership->user, user) != 0)
			continue;
		longer = must_format("%s%s%s", text, text[0] ? "," : "", membership->role);
		free(text);
		text = longer;
	}
	return text;
}

int
command_user_list(struct cli *cli)
{
	static const struct table_column columns[] = {
		{"USER", false}, {"PASSWORD", false}, {"TOKENS", true}, {"ROLES", false}};
	struct rights rights;
	int code = rights_read(cli, &rights);
	struct json_writer json = json_begin('[');
	struct table table;

	table_init(&table, columns, 4);
	for (size_t i = 0; i < rights.person_count; i++) {
		const struct person *person = &rights.people[i];
		char *roles = roles_of(&rights, person->name);

		table_add(&table, "%s", person->name);
		table_add(&table, "%s", person->has_password ? "yes" : "no");
		table_add(&table, "%u", person->token_count);
		table_add(&table, "%s", roles[0] ? roles : "-");
		json_open(&json, NULL, '{');
		json_string(&json, "user", person->name);
		json_bool(&json, "password", person->has_password);
		json_number(&json, "tokens", person->token_count);
		json_string(&json, "roles", roles);
		json_close(&json, '}');
		free(roles);
	}
	show_rows(cli, code, &json, &table);
	rights_free(&rights);
	return code;
}

/* ---- removing ---- */

static void
take_out(char **text)
{
	free(*text);
	*text = NULL;
}

static int
plan_removal(struct cli *cli, struct rights *rights, void *context)
{
	const char *name = context;
	struct person *person = rights_find_person(rights, name);
	int code = revoke_plan_user(cli, rights, name);
	struct administration before;

	if (code != 0)
		return code;
	before = rights_before(cli, rights);
	if (person)
		rights_delete(rights, path_of_user(name));
	for (size_t i = 0; i < rights->token_count; i++)
		if (strcmp(rights->tokens[i].user, name) == 0)
			rights_delete(rights, must_format("%s/%s", ACCESS_TOKENS_PATH,
			                                  rights->tokens[i].id));
	for (size_t i = 0; i < rights->membership_count; i++) {
		struct membership *membership = &rights->memberships[i];

		if (!membership->user || strcmp(membership->user, name) != 0)
			continue;
		rights_delete(rights,
		              must_format("%s/%s/%s", ACCESS_ROLES_PATH, membership->role, name));
		take_out(&membership->user);
	}
	for (size_t i = 0; i < rights->rule_count; i++) {
		struct rule *rule = &rights->rules[i];

		if (strcmp(rule->subject, name) != 0 || rights_is_role(rights, name))
			continue;
		rights_delete(rights, rights_rule_path(rule->path, name));
		take_out(&rule->path);
	}
	if (person)
		take_out(&person->name);
	rights_delete_unused(cli, rights, NULL);
	return rights_check(cli, rights, before);
}

int
command_user_remove(struct cli *cli)
{
	const char *name = cli->words[0];
	struct rights rights;
	int code = rights_read(cli, &rights);
	bool is_known = code == 0 && rights_find_person(&rights, name);

	for (size_t i = 0; i < rights.rule_count && !is_known; i++)
		is_known = strcmp(rights.rules[i].subject, name) == 0 &&
		           !rights_is_role(&rights, name);
	for (size_t i = 0; i < rights.membership_count && !is_known; i++)
		is_known =
			rights.memberships[i].user && strcmp(rights.memberships[i].user, name) == 0;
	rights_free(&rights);
	if (code)
		return code;
	if (!is_known)
		return cli_refuse(name, SYNOD_NOT_FOUND, "no such user",
		                  "`synod user ls` lists the users; for a name that has only a "
		                  "certificate, use `synod cert revoke`");
	code = rights_change(cli, plan_removal, (void *)name);
	return confirm_done(
		cli, code,
		"removed user %s and its tokens, roles and rules, and revoked any certificates",
		name);
}

/* ---- roles ---- */

struct role_change {
	const char *role;
	const char *user; /* NULL: all of the role */
};

int
people_plan_role(struct cli *cli, struct rights *rights, const char *role, const char *user)
{
	char *self = rights_self(cli, rights); /* whom a certificate may name, and no node */
	bool is_self = self && strcmp(self, role) == 0;

	free(self);
	if (is_self || rights_find_person(rights, role))
		return refuse_same_name(role, "user");
	if (rights_is_role(rights, user))
		return cli_refuse(user, SYNOD_BAD_ARGUMENT, "this is a role, not a user",
		                  "roles cannot be nested: add each user to the role");
	rights_put(rights, must_format("%s/%s/%s", ACCESS_ROLES_PATH, role, user), NULL, 0);
	return 0;
}

static int
plan_role_add(struct cli *cli, struct rights *rights, void *context)
{
	const struct role_change *change = context;

	return people_plan_role(cli, rights, change->role, change->user);
}

int
command_role_add(struct cli *cli)
{
	struct role_change change = {cli->words[0], cli->words[1]};
	int code = people_check_name(change.role);

	if (code == 0)
		code = people_check_name(change.user);
	if (code == 0)
		code = cli_refuse_mistake(cli, mistake_at_ends(change.role));
	if (code == 0)
		code = cli_refuse_mistake(cli, mistake_at_ends(change.user));
	if (code == 0)
		code = rights_change(cli, plan_role_add, &change);
	return confirm_done(cli, code, "%s has the role %s", change.user, change.role);
}

static int
plan_role_remove(struct cli *cli, struct rights *rights, void *context)
{
	const struct role_change *change = context;
	struct administration before = rights_before(cli, rights);
	bool is_there = false;

	for (size_t i = 0; i < rights->membership_count; i++) {
		struct membership *membership = &rights->memberships[i];

		if (strcmp(membership->role, change->role) != 0)
			continue;
		if (change->user &&
		    (!membership->user || strcmp(membership->user, change->user) != 0))
			continue;
		is_there = true;
		if (change->user)
			rights_delete(rights, must_format("%s/%s/%s", ACCESS_ROLES_PATH,
			                                  change->role, change->user));
		take_out(&membership->user);
	}
	if (!is_there) {
		free(before.self);
		return cli_refuse(change->user ? change->user : change->role, SYNOD_NOT_FOUND,
		                  change->user ? "the user does not have this role"
		                               : "no such role",
		                  "`synod role ls` lists the roles and their users");
	}
	for (size_t i = 0; i < rights->rule_count && !change->user; i++) {
		if (strcmp(rights->rules[i].subject, change->role) != 0)
			continue;
		rights_delete(rights, rights_rule_path(rights->rules[i].path, change->role));
		take_out(&rights->rules[i].path);
	}
	if (!change->user)
		rights_delete(rights, must_format("%s/%s", ACCESS_ROLES_PATH, change->role));
	rights_delete_unused(cli, rights, change->user ? NULL : change->role);
	return rights_check(cli, rights, before);
}

int
command_role_remove(struct cli *cli)
{
	struct role_change change = {cli->words[0], cli->words[1]};
	int code = rights_change(cli, plan_role_remove, &change);

	if (change.user == NULL)
		return confirm_done(cli, code, "%s was removed, with its rules", change.role);
	return confirm_done(cli, code, "%s no longer has the role %s", change.user, change.role);
}

int
command_role_list(struct cli *cli)
{
	static const struct table_column columns[] = {{"ROLE", false}, {"USER", false}};
	struct rights rights;
	int code = rights_read(cli, &rights);
	struct json_writer json = json_begin('[');
	struct table table;

	table_init(&table, columns, 2);
	for (size_t i = 0; i < rights.membership_count; i++) {
		const struct membership *membership = &rights.memberships[i];

		if (membership->user == NULL)
			continue;
		table_add(&table, "%s", membership->role);
		table_add(&table, "%s", membership->user);
		json_open(&json, NULL, '{');
		json_string(&json, "role", membership->role);
		json_string(&json, "user", membership->user);
		json_close(&json, '}');
	}
	show_rows(cli, code, &json, &table);
	rights_free(&rights);
	return code;
}
