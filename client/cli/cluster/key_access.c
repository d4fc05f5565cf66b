/* Compares the rules of the catalog with what server/namespace/access/consul_keys.h gives later. */
#include "client/cli/cluster/key_access.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/auth/rights.h"
#include "client/cli/util/memory.h"
#include "shared/base/error.h"
#include "shared/protocol/level.h"
#include "shared/protocol/path.h"

#define CATALOG_PATH "/services"

/* Return what the nearest rules for USER from PATH up to TOP give, or OTHERWISE without any. */
static unsigned
nearest_rights(const struct rights *rights, const char *user, const char *path, const char *top,
               unsigned otherwise)
{
	size_t nearest = 0;
	unsigned given = otherwise;

	for (size_t i = 0; i < rights->rule_count; i++) {
		const struct rule *rule = &rights->rules[i];
		size_t size = strlen(rule->path);

		if (!rights_rule_applies(rights, rule, user) ||
		    !path_is_within(slice_of(path), slice_of(rule->path)) ||
		    !path_is_within(slice_of(rule->path), slice_of(top)))
			continue;
		if ((rule->rights & ACCESS_ADMIN) != 0)
			return ACCESS_ALL;
		if (size >= nearest)
			given = (size == nearest ? given : 0) | rule->rights;
		nearest = size > nearest ? size : nearest;
	}
	return given;
}

/* NODE is where the keys with the name PATH are stored. */
static bool
loses(const struct rights *rights, const char *user, const char *path, const char *node)
{
	unsigned now = nearest_rights(rights, user, path, "/", 0);
	unsigned kept = now & nearest_rights(rights, user, "/", "/", 0);

	return !rights_administers(rights, user) &&
	       (now & ~nearest_rights(rights, user, node, KV_SERVICES_PATH, kept)) != 0;
}

/* Append ", USER" unless NAMES has it.  NAMES ends with a comma, so that only whole names match. */
static void
add_name(char **names, const char *user)
{
	char *entry = must_format(" %s,", user), *before = *names;

	if (strstr(before, entry) == NULL) {
		*names = must_format("%s%s", before, entry);
		free(before);
	}
	free(entry);
}

/* A key that cannot be looked up counts as present. */
static bool
has_keys(struct cli *cli, const char *node)
{
	struct synod_result *result = NULL;
	int error = synod_stat(cli->synod, node, NULL, &result);

	synod_result_free(result);
	return error != SYNOD_NOT_FOUND;
}

static void
add_losers(struct cli *cli, const struct rights *rights, const struct rule *rule, char **names)
{
	char *node = must_format(KV_RELOCATED_PATH "%s", rule->path);
	bool is_in_use = has_keys(cli, node);

	if (is_in_use && !rights_is_role(rights, rule->subject) &&
	    loses(rights, rule->subject, rule->path, node))
		add_name(names, rule->subject);
	for (size_t i = 0; is_in_use && i < rights->membership_count; i++) {
		const struct membership *holder = &rights->memberships[i];

		if (holder->user != NULL && strcmp(holder->role, rule->subject) == 0 &&
		    loses(rights, holder->user, rule->path, node))
			add_name(names, holder->user);
	}
	free(node);
}

static char *
name_losers(struct cli *cli)
{
	struct rights rights = {0};
	char *names = must_copy(""), *text = NULL;

	if (rights_read(cli, &rights) != 0)
		text = must_copy("the access rules could not be read, so users may lose access to "
		                 "Consul's keys below services/ at feature level 8");
	for (size_t i = 0; text == NULL && i < rights.rule_count; i++)
		if (path_is_within(slice_of(rights.rules[i].path), slice_of(CATALOG_PATH)))
			add_losers(cli, &rights, &rights.rules[i], &names);
	if (names[0] != '\0')
		text = must_format("at feature level 8, these users lose access to Consul's keys "
		                   "below services/:%.*s",
		                   (int)strlen(names) - 1, names);
	free(names);
	rights_free(&rights);
	return text;
}

char *
key_access_losses(struct cli *cli, uint64_t level)
{
	struct synod_access *access = NULL;
	char *text = NULL;

	if (level_has((unsigned)level, RULE_KV_APART_FROM_CATALOG) || level < LEVEL_FLOOR)
		return NULL;
	/* Only an administrator may read the rules, or raise the level. */
	if (rights_ask(cli, "/", NULL, &access) == SYNOD_OK && access->closed &&
	    (access->rights & SYNOD_MAY_ADMINISTER) != 0 && has_keys(cli, KV_SERVICES_PATH))
		text = name_losers(cli);
	synod_access_free(access);
	return text;
}
