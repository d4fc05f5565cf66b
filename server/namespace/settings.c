/* Keeps the in-memory copy of the ensemble's settings equal to their nodes. */
#include "server/namespace/settings.h"

#include <string.h>

#include "server/namespace/node.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"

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
	return SYNOD_OK;
}

void
settings_note(struct namespace *namespace, const struct operation *operation)
{
	if (path_is_setting(operation->path) && op_class(operation->op) == OP_CLASS_WRITE) {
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
