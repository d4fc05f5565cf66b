/* `synod role preset`: creates a ready-made role with its rules, and gives it to a user. */
#include "client/cli/auth/presets.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/auth/people.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/memory.h"
#include "shared/base/error.h"
#include "shared/net/naming.h"
#include "shared/protocol/level.h"
#include "shared/protocol/login.h"
#include "shared/protocol/mistakes.h"
#include "shared/protocol/path.h"

struct preset {
	char *role;
	const char *user;
	struct {
		char *path;
		unsigned rights;
	} rules[1 + OPTION_REPEAT_MAX];
	size_t rule_count;
	bool is_enforced; /* access control is enabled */
};

/* ---- the command line ---- */

/* Allow RIGHTS on SERVICE, or on all services if it is NULL. */
static void
add_rule(struct preset *preset, const char *service, unsigned rights)
{
	char *path = service != NULL ? must_format("%s/%s", SERVICES_PATH, service)
	                             : must_copy(SERVICES_PATH);
	size_t i = 0;

	while (i < preset->rule_count && strcmp(preset->rules[i].path, path) != 0)
		i++;
	preset->rule_count += i == preset->rule_count;
	free(preset->rules[i].path);
	preset->rules[i].path = path;
	preset->rules[i].rights |= rights;
}

bool
presets_is_service(const char *name)
{
	return naming_check_name(name) == NULL && strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}

static int
check_service(const char *name)
{
	if (presets_is_service(name))
		return 0;
	return cli_refuse(name, SYNOD_BAD_ARGUMENT, "this is not the name of a service",
	                  "give one name of 1 to 63 letters, digits, '.', '_' or '-'; repeat "
	                  "--resolve for each service");
}

static int
read_service(const struct cli *cli, struct preset *preset)
{
	const char *name = cli->words[1], *others[OPTION_REPEAT_MAX];
	size_t count = options_list(&cli->options, OPTION_RESOLVE, others);
	int code = check_service(name);

	preset->role = must_format("%s%s", PRESET_SERVICE_PREFIX, name);
	preset->user = cli->words[cli->word_count - 1];
	add_rule(preset, name, PRESET_REGISTERING);
	if (code == 0 && strlen(preset->role) > ACCESS_NAME_MAX)
		return cli_refuse(name, SYNOD_BAD_ARGUMENT,
		                  "the name of this service's role would exceed 64 bytes",
		                  "use `synod access grant USER read,write,create,delete,watch "
		                  "/services/NAME` instead");
	for (size_t i = 0; i < count && code == 0; i++) {
		bool is_all = strcmp(others[i], "*") == 0;

		code = is_all ? 0 : check_service(others[i]);
		add_rule(preset, is_all ? NULL : others[i], PRESET_RESOLVING);
	}
	return code;
}

static int
read_preset(const struct cli *cli, struct preset *preset)
{
	const char *kind = cli->words[0];
	int count = cli->word_count - 1;

	if (cli->options.given[OPTION_RESOLVE] && strcmp(kind, "service") != 0) {
		(void)cli_usage(cli, "--resolve applies only to `role preset service`");
		return EXIT_USAGE;
	}
	if (strcmp(kind, "service") == 0 && count >= 1)
		return read_service(cli, preset);
	if (strcmp(kind, "prometheus") == 0 && count <= 1) {
		preset->role = must_copy(PRESET_PROMETHEUS_ROLE);
		preset->user = count == 1 ? cli->words[1] : PRESET_PROMETHEUS_USER;
	} else if (strcmp(kind, "dns") == 0 && count == 0) {
		preset->role = must_copy(PRESET_DNS_ROLE);
		preset->user = LOGIN_USER_DNS;
	} else {
		(void)cli_usage(cli, "expected: role preset service NAME [USER], role preset "
		                     "prometheus [USER], or role preset dns");
		return EXIT_USAGE;
	}
	add_rule(preset, NULL, PRESET_RESOLVING);
	return 0;
}

/* ---- the change ---- */

static int
refuse_loss(const char *user, const char *path, unsigned had, unsigned lost)
{
	char text[ACCESS_TEXT_SIZE];
	char *what = must_format("the role's rule on %s would override a rule above it, and take "
	                         "%s away from this user",
	                         path, access_format(lost, text));
	char *hint = must_format("first run `synod access grant %s %s %s` to keep them, or use "
	                         "--force",
	                         user, access_format(had, text), path);
	int code = cli_refuse(user, SYNOD_CONFLICT, what, hint);

	free(what);
	free(hint);
	return code;
}

static bool
has_wider_rule_above(const struct rights *rights, const char *path, unsigned given)
{
	for (size_t i = 0; i < rights->rule_count; i++) {
		const struct rule *rule = &rights->rules[i];

		if ((rule->rights & ~given) != 0 && (rule->rights & ACCESS_ADMIN) == 0 &&
		    strcmp(rule->path, path) != 0 &&
		    path_is_within(slice_of(path), slice_of(rule->path)))
			return true;
	}
	return false;
}

/* Only the nearest rule counts, so a new one with GIVEN at PATH can also take permissions away. */
static int
check_loss(struct cli *cli, const struct rights *rights, const char *user, const char *path,
           unsigned given)
{
	struct synod_access *access = NULL;
	unsigned had;
	bool is_kept;
	int error;

	if (cli->options.given[OPTION_FORCE] || !has_wider_rule_above(rights, path, given))
		return 0;
	error = rights_ask(cli, path, user, &access);
	if (error != SYNOD_OK)
		return cli_fail(cli, path, error, NULL);
	had = (unsigned)access->rights;
	is_kept = (had & ~given) == 0 || (had & ACCESS_ADMIN) != 0 ||
	          (access->rule_count > 0 && strcmp(access->rules[0].path, path) == 0);
	synod_access_free(access);
	return is_kept ? 0 : refuse_loss(user, path, had, had & ~given);
}

/* Add GIVEN to the role's rule at PATH. */
static int
plan_rule(struct cli *cli, struct rights *rights, const struct preset *preset, const char *path,
          unsigned given)
{
	struct rule *rule = rights_find_rule(rights, path, preset->role);
	int code = 0;

	if (rule != NULL && (given & ~rule->rights) == 0)
		return 0;
	if (rule != NULL) {
		rule->rights |= given;
		given = rule->rights;
	} else {
		code = check_loss(cli, rights, preset->user, path, given);
	}
	for (size_t i = 0; i < rights->membership_count && rule == NULL && code == 0; i++) {
		const struct membership *holder = &rights->memberships[i];

		if (holder->user != NULL && strcmp(holder->role, preset->role) == 0)
			code = check_loss(cli, rights, holder->user, path, given);
	}
	rights_put_rule(rights, path, preset->role, given);
	return code;
}

/* A user's own `none` cancels the rule of its role at the same PATH. */
static int
check_cancelled(const struct cli *cli, const struct rights *rights, const char *user,
                const char *path)
{
	const struct rule *own = rights_find_rule(rights, path, user);
	char *what, *hint;
	int code;

	if (own == NULL || own->rights != 0 || cli->options.given[OPTION_FORCE] ||
	    rights_given(rights, user, path, LEVEL_NEWEST) != 0)
		return 0;
	what = must_format("the role's rule on %s conflicts with this user's `none` there", path);
	hint = must_format("first run `synod access revoke %s %s`, or use --force", user, path);
	code = cli_refuse(user, SYNOD_CONFLICT, what, hint);
	free(what);
	free(hint);
	return code;
}

static int
plan_preset(struct cli *cli, struct rights *rights, void *context)
{
	struct preset *preset = context;
	bool is_new = !rights_has_role(rights, preset->user, preset->role);
	int code = is_new ? people_plan_role(cli, rights, preset->role, preset->user) : 0;

	preset->is_enforced = rights->is_closed;
	for (size_t i = 0; i < preset->rule_count && code == 0; i++)
		code = check_cancelled(cli, rights, preset->user, preset->rules[i].path);
	for (size_t i = 0; i < preset->rule_count && code == 0; i++)
		code = plan_rule(cli, rights, preset, preset->rules[i].path,
		                 preset->rules[i].rights);
	for (size_t i = 0; i < rights->rule_count && is_new && code == 0; i++) {
		const struct rule *rule = &rights->rules[i];

		if (strcmp(rule->subject, preset->role) == 0)
			code = check_loss(cli, rights, preset->user, rule->path, rule->rights);
	}
	return code;
}

/* ---- the result ---- */

static void
report(const struct cli *cli, const struct preset *preset)
{
	struct json_writer json = json_begin('{');
	char text[ACCESS_TEXT_SIZE];

	json_bool(&json, "done", true);
	json_string(&json, "role", preset->role);
	json_string(&json, "user", preset->user);
	json_open(&json, "rules", '[');
	for (size_t i = 0; i < preset->rule_count; i++) {
		json_open(&json, NULL, '{');
		json_string(&json, "path", preset->rules[i].path);
		json_string(&json, "subject", preset->role);
		json_string(&json, "rights", access_format(preset->rules[i].rights, text));
		json_close(&json, '}');
	}
	json_close(&json, ']');
	if (!confirm(cli, &json, "%s has the role %s", preset->user, preset->role))
		return;
	for (size_t i = 0; i < preset->rule_count; i++)
		printf("%s: %s at %s and below\n", preset->role,
		       access_format(preset->rules[i].rights, text), preset->rules[i].path);
	if (!preset->is_enforced)
		puts("the role has no effect until `synod access enable`");
}

int
command_role_preset(struct cli *cli)
{
	struct preset preset = {0};
	int code = read_preset(cli, &preset);

	if (code == 0)
		code = people_check_name(preset.user);
	if (code == 0)
		code = cli_refuse_mistake(cli, mistake_at_ends(preset.user));
	if (code == 0)
		code = rights_change(cli, plan_preset, &preset);
	if (code == 0)
		report(cli, &preset);
	for (size_t i = 0; i < preset.rule_count; i++)
		free(preset.rules[i].path);
	free(preset.role);
	return code;
}
