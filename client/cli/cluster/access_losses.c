/* Compares what each `none` rule leaves to its users now and at the newest feature level. */
#include "client/cli/cluster/access_losses.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/auth/rights.h"
#include "client/cli/util/memory.h"
#include "shared/base/error.h"
#include "shared/protocol/level.h"

/* Append " USER at PATH," to *NAMES if the user loses a permission there, unless it is listed. */
static void
add_if_losing(const struct rights *rights, const char *user, const char *path, uint64_t level,
              char **names)
{
	char *entry, *before = *names;

	if (rights_given(rights, user, path, level) ==
	    rights_given(rights, user, path, LEVEL_NEWEST))
		return;
	entry = must_format(" %s at %s,", user, path);
	if (strstr(before, entry) == nullptr) {
		*names = must_format("%s%s", before, entry);
		free(before);
	}
	free(entry);
}

static void
add_users_of(const struct rights *rights, const struct rule *none, uint64_t level, char **names)
{
	if (!rights_is_role(rights, none->subject))
		add_if_losing(rights, none->subject, none->path, level, names);
	for (size_t i = 0; i < rights->membership_count; i++) {
		const struct membership *holder = &rights->memberships[i];

		if (holder->user != nullptr && strcmp(holder->role, none->subject) == 0)
			add_if_losing(rights, holder->user, none->path, level, names);
	}
}

static char *
name_users(struct cli *cli, uint64_t level)
{
	struct rights rights = {};
	char *names = must_copy(""), *text = nullptr;

	if (rights_read(cli, &rights) != 0)
		text = must_format("the access rules could not be read, so users may lose access "
		                   "at feature level %d",
		                   RULE_NONE_CANCELS_WIDER);
	for (size_t i = 0; text == nullptr && i < rights.rule_count; i++)
		if (rights.rules[i].rights == 0)
			add_users_of(&rights, &rights.rules[i], level, &names);
	if (names[0] != '\0')
		text = must_format("at feature level %d, `none` cancels the rules of roles and of "
		                   "everyone at its path, so these users lose access:%.*s",
		                   RULE_NONE_CANCELS_WIDER, (int)strlen(names) - 1, names);
	free(names);
	rights_free(&rights);
	return text;
}

char *
access_losses_describe(struct cli *cli, uint64_t level)
{
	struct synod_access *access = nullptr;
	char *text = nullptr;

	if (level_has(level, RULE_NONE_CANCELS_WIDER) || level < LEVEL_FLOOR)
		return nullptr;
	/* Only an administrator may read the rules, or raise the level. */
	if (rights_ask(cli, "/", nullptr, &access) == SYNOD_OK && access->closed &&
	    (access->rights & SYNOD_MAY_ADMINISTER) != 0)
		text = name_users(cli, level);
	synod_access_free(access);
	return text;
}
