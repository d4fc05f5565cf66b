/*
 * Settings of the whole ensemble.  The members must agree on them, so they
 * are replicated: each is a persistent node below SETTINGS_PATH that holds a decimal number or a
 * name.  A setting without a node has its default, which for a name is none.
 */
#ifndef SHARED_PROTOCOL_ENSEMBLE_SETTINGS_H
#define SHARED_PROTOCOL_ENSEMBLE_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "shared/base/buffer.h"

#define SETTINGS_PATH       "/synod/settings"
#define CONTAINER_LINGER_MS 60000
#define SETTING_NAME_MAX    63 /* bytes of a value that is a name */

enum ensemble_setting_id {
	SETTING_CONTAINER_LINGER,
	SETTING_LEADER_SITE,
	ENSEMBLE_SETTING_COUNT,
};

struct ensemble_setting {
	const char *name, *path;
	bool is_name; /* its value has the syntax of a member's name, and no number */
	uint64_t default_value, least, most;
	const char *invalid; /* the error text for any other value */
	const char *help;
};

extern const struct ensemble_setting ensemble_settings[ENSEMBLE_SETTING_COUNT];

/* Return the setting called NAME, or NULL. */
const struct ensemble_setting *ensemble_setting_find(struct slice name);

/* Return true if TEXT is a valid value of SETTING, and if it is a number, store it in *VALUE. */
bool ensemble_setting_parse(const struct ensemble_setting *setting, struct slice text,
                            uint64_t *value);

/* Return true if PATH is SETTINGS_PATH or below it. */
bool path_is_setting(struct slice path);

#endif
