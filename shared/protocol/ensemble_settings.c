/* The table of ensemble-wide settings, and the syntax of their values. */
#include "shared/protocol/ensemble_settings.h"

#include <string.h>

#include "shared/protocol/path.h"

#define DIGITS_MAX   18
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* The error texts are stored in responses, so rewording one needs a new feature level. */
const struct ensemble_setting ensemble_settings[ENSEMBLE_SETTING_COUNT] = {
	[SETTING_CONTAINER_LINGER] =
		{
			.name = "container_linger_ms",
			.path = SETTINGS_PATH "/container_linger_ms",
			.default_value = CONTAINER_LINGER_MS,
			.least = 1,
			.most = 86400000,
			.invalid = "container_linger_ms must be a number from 1 to 86400000",
			.help = "how long a container stays after its last child is deleted",
		},
	[SETTING_LEADER_SITE] =
		{
			.name = "leader_site",
			.path = SETTINGS_PATH "/leader_site",
			.is_name = true,
			.invalid = "leader_site must be 1 to 63 letters, digits, '.', '_' or '-'",
			.help = "the site to which leadership moves",
		},
};

const struct ensemble_setting *
ensemble_setting_find(struct slice name)
{
	for (size_t i = 0; i < ENSEMBLE_SETTING_COUNT; i++)
		if (slice_equal(name, slice_of(ensemble_settings[i].name)))
			return &ensemble_settings[i];
	return NULL;
}

static bool
is_name(struct slice text)
{
	for (size_t i = 0; i < text.size; i++)
		if (text.bytes[i] == '\0' || strchr(NAME_LETTERS, text.bytes[i]) == NULL)
			return false;
	return text.size > 0 && text.size <= SETTING_NAME_MAX;
}

bool
ensemble_setting_parse(const struct ensemble_setting *setting, struct slice text, uint64_t *value)
{
	uint64_t number = 0;

	if (setting->is_name)
		return is_name(text);
	if (text.size == 0 || text.size > DIGITS_MAX)
		return false;
	for (size_t i = 0; i < text.size; i++) {
		if (text.bytes[i] < '0' || text.bytes[i] > '9')
			return false;
		number = (number * 10) + (uint64_t)(text.bytes[i] - '0');
	}
	if (number < setting->least || number > setting->most)
		return false;
	*value = number;
	return true;
}

bool
path_is_setting(struct slice path)
{
	return path_is_reserved(path) && path_is_within(path, slice_of(SETTINGS_PATH));
}
