/* Compares the rules of the catalog with what server/namespace/access/consul_keys.h gives later. */
#include "client/cli/cluster/key_access.h"

#include <limits.h>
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

/* A change of permissions at a rule's PATH.  NODE is where the keys with that name are stored. */
struct change {
	bool (*affects)(const struct rights *rights, const char *user, const char *path,
	                const char *node);
	const char *text;
};

static bool
loses(const struct rights *rights, const char *user, const char *path, const char *node)
{
	unsigned now = nearest_rights(rights, user, path, "/", 0);
	unsigned kept = now & nearest_rights(rights, user, "/", "/", 0);

	return (now & ~nearest_rights(rights, user, node, KV_SERVICES_PATH, kept)) != 0;
}

/* A grant above NODE opens what the rule at PATH hides.  A rule at NODE itself is deliberate. */
static bool
gains(const struct rights *rights, const char *user, const char *path, const char *node)
{
	const unsigned no_rule = UINT_MAX;
	unsigned now = nearest_rights(rights, user, path, "/", 0);

	return nearest_rights(rights, user, node, node, no_rule) == no_rule &&
	       (nearest_rights(rights, user, node, KV_SERVICES_PATH, 0) & ~now) != 0;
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
add_affected(struct cli *cli, const struct rights *rights, const struct rule *rule,
             const struct change *change, char **names)
{
	char *node = must_format(KV_RELOCATED_PATH "%s", rule->path);
	bool is_in_use = has_keys(cli, node);

	if (is_in_use && !rights_is_role(rights, rule->subject) &&
	    !rights_administers(rights, rule->subject) &&
	    change->affects(rights, rule->subject, rule->path, node))
		add_name(names, rule->subject);
	for (size_t i = 0; is_in_use && i < rights->membership_count; i++) {
		const struct membership *holder = &rights->memberships[i];

		if (holder->user != NULL && strcmp(holder->role, rule->subject) == 0 &&
		    !rights_administers(rights, holder->user) &&
		    change->affects(rights, holder->user, rule->path, node))
			add_name(names, holder->user);
	}
	free(node);
}

static char *
name_affected(struct cli *cli, const struct change *change)
{
	struct rights rights = {0};
	char *names = must_copy(""), *text = NULL;

	if (rights_read(cli, &rights) != 0)
		text = must_format("the access rules could not be read, so at feature level 8 "
		                   "users may %s",
		                   change->text);
	for (size_t i = 0; text == NULL && i < rights.rule_count; i++)
		if (path_is_within(slice_of(rights.rules[i].path), slice_of(CATALOG_PATH)))
			add_affected(cli, &rights, &rights.rules[i], change, &names);
	if (names[0] != '\0')
		text = must_format("at feature level 8, these users %s:%.*s", change->text,
		                   (int)strlen(names) - 1, names);
	free(names);
	rights_free(&rights);
	return text;
}

static char *
describe(struct cli *cli, uint64_t level, const struct change *change)
{
	struct synod_access *access = NULL;
	char *text = NULL;

	if (level_has((unsigned)level, RULE_KV_APART_FROM_CATALOG) || level < LEVEL_FLOOR)
		return NULL;
	/* Only an administrator may read the rules, or raise the level. */
	if (rights_ask(cli, "/", NULL, &access) == SYNOD_OK && access->closed &&
	    (access->rights & SYNOD_MAY_ADMINISTER) != 0 && has_keys(cli, KV_SERVICES_PATH))
		text = name_affected(cli, change);
	synod_access_free(access);
	return text;
}

char *
key_access_losses(struct cli *cli, uint64_t level)
{
	static const struct change loss = {loses, "lose access to Consul's keys below services/"};

	return describe(cli, level, &loss);
}

char *
key_access_gains(struct cli *cli, uint64_t level)
{
	static const struct change gain = {
		gains, "gain permissions on Consul's keys that a rule below /services withholds"};

	return describe(cli, level, &gain);
}
