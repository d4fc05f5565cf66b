/* The in-memory copy of the ensemble's settings: see shared/protocol/ensemble_settings.h. */
#ifndef SERVER_NAMESPACE_SETTINGS_H
#define SERVER_NAMESPACE_SETTINGS_H

#include "server/namespace/namespace.h"
#include "shared/protocol/ensemble_settings.h"

struct settings_cache {
	bool is_stale; /* the present command may have changed a setting */
	uint64_t values[ENSEMBLE_SETTING_COUNT];
	char leader_site[SETTING_NAME_MAX + 1];
	bool has_hold; /* on the feature level */
};

/* Read the settings when the database is opened.  Returns SYNOD_OK, or a fault. */
int settings_load(struct namespace *namespace);
/* Note that OPERATION is about to run. */
void settings_note(struct namespace *namespace, const struct operation *operation);
/* Call this at the end of every command: a change applies from the next command on. */
int settings_settle(struct namespace *namespace);

/* The preferred site of the leader; empty if there is none. */
const char *settings_leader_site(const struct namespace *namespace);

/* Return true if the feature level is held: see shared/protocol/upgrade_hold.h. */
bool settings_is_level_held(const struct namespace *namespace);

#endif
