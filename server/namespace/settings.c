/* Keeps the in-memory copy of the ensemble's settings equal to their nodes. */
#include "server/namespace/settings.h"

#include <string.h>

#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"
#include "shared/protocol/upgrade_hold.h"

/* Other kinds of node disappear without an operation, which settings_note() would miss. */
static int
load_holds(struct namespace *namespace)
{
	static const char *const paths[] = {UPGRADE_HOLD_LEVEL_0_PATH, UPGRADE_HOLD_PATH};

	namespace->settings.has_hold = false;
	for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
		struct node *node;
		int error = node_find(namespace, slice_of(paths[i]), &node);

		if (error != SYNOD_OK)
			return error;
		namespace->settings.has_hold |= node != NULL && node->stat.kind == NODE_PERSISTENT;
	}
	return SYNOD_OK;
}

static bool
may_change_hold(const struct operation *operation)
{
	return path_is_reserved(operation->path)
	               ? path_is_within(slice_of(UPGRADE_HOLD_PATH), operation->path)
	               : slice_equal(operation->path, slice_of(UPGRADE_HOLD_LEVEL_0_PATH));
}

int
settings_load(struct namespace *namespace)
{
	struct settings_cache *cache = &namespace->settings;

	cache->is_stale = false;
	memset(cache->leader_site, 0, sizeof cache->leader_site);
	for (size_t i = 0; i < ENSEMBLE_SETTING_COUNT; i++) {
		const struct ensemble_setting *setting = &ensemble_settings[i];
		struct node *node;
		int error = node_find(namespace, slice_of(setting->path), &node);

		if (error != SYNOD_OK)
			return error;
		if (node == NULL ||
		    !ensemble_setting_parse(setting, node_data(node), &cache->values[i]))
			cache->values[i] = setting->default_value;
		else if (i == SETTING_LEADER_SITE)
			memcpy(cache->leader_site, node_data(node).bytes, node_data(node).size);
	}
	return load_holds(namespace);
}

void
settings_note(struct namespace *namespace, const struct operation *operation)
{
	if (op_class(operation->op) == OP_CLASS_WRITE &&
	    (path_is_setting(operation->path) || may_change_hold(operation))) {
		namespace->settings.is_stale = true;
	}
}

int
settings_settle(struct namespace *namespace)
{
	return namespace->settings.is_stale ? settings_load(namespace) : SYNOD_OK;
}

const char *
settings_leader_site(const struct namespace *namespace)
{
	return namespace->settings.leader_site;
}

bool
settings_is_level_held(const struct namespace *namespace)
{
	return namespace->settings.has_hold;
}
