/* One setting: its row in the table, and its value from a text. */
#include "server/config/setting.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "server/config/value.h"
#include "server/namespace/namespace.h"
#include "server/network/client/clients.h"
#include "server/network/peer/links.h"
#include "server/storage/journal/journal.h"
#include "server/storage/space.h"
#include "shared/base/check.h"
#include "shared/base/duration.h"
#include "shared/base/error.h"
#include "shared/base/number.h"
#include "shared/net/endpoints.h"
#include "shared/net/naming.h"

/* clang-format off */
const struct setting settings[SETTING_COUNT] = {
#define TEXT(key, kind, argument, value, help) \
	{#key, KIND_##kind, argument, offsetof(struct config, key), value, 0, 0, 0, help},
#define NUMBER(key, kind, argument, value, least, most, help) \
	{#key, KIND_##kind, argument, offsetof(struct config, key), NULL, value, least, most, help},
#include "server/config/settings.def"
};
/* clang-format on */

static int
set_text(char *field, size_t size, const char *value, const char *(*check)(const char *),
         const char *where, char *why)
{
	const char *wrong = check(value);

	if (!wrong && strlen(value) >= size)
		wrong = "too long";
	if (wrong) {
		snprintf(why, CONFIG_WHY_SIZE, "%s: \"%.100s\": %s", where, value, wrong);
		return SYNOD_BAD_CONFIG;
	}
	strcpy(field, value);
	return SYNOD_OK;
}

/* A shell turns "~/" into the home directory only at the start of a word: not in --data=~/synod,
 * and never in a file.  0.1.0 made a directory "~" then: where there is one, it has the data. */
static int
set_path(char *field, const char *value, const char *where, char *why)
{
	const char *home = getenv("HOME");
	char path[CONFIG_PATH_MAX + 2];

	if (value[0] != '~' || access(value, F_OK) == 0)
		return set_text(field, CONFIG_PATH_MAX + 1, value, value_path, where, why);
	if ((value[1] && value[1] != '/') || !home || home[0] != '/') {
		snprintf(why, CONFIG_WHY_SIZE,
		         "%s: \"%.100s\": %s (for a directory with that name, write \"./%.100s\")",
		         where, value,
		         value[1] && value[1] != '/' ? "~USER is not expanded: write the full path"
		                                     : "cannot expand ~ because HOME is not set",
		         value);
		return SYNOD_BAD_CONFIG;
	}
	snprintf(path, sizeof path, "%s%s", home, value + 1);
	return set_text(field, CONFIG_PATH_MAX + 1, path, value_path, where, why);
}

static bool
looks_like_switch(const char *value)
{
	static const char *const words[] = {"on", "off", "true", "false", "yes", "no", "none"};

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (strcasecmp(value, words[i]) == 0)
			return true;
	return false;
}

/* Existing members depend on these paths, so they keep their meaning.  On the command line, a
 * relative path is normal. */
static void
warn_if_relative(struct config *config, const char *path, const char *where)
{
	bool is_audit = path == config->audit;

	if (path[0] == '/' || path[0] == '\0' ||
	    (is_audit && (strcmp(path, "off") == 0 || strcmp(path, "syslog") == 0)) ||
	    (config->directory[0] == '\0' && !looks_like_switch(path)))
		return;
	config_warn(config,
	            "%s: \"%.100s\" is a path relative to the working directory%s: write %san "
	            "absolute path",
	            where, path,
	            path == config->data ? ", so a start from elsewhere finds no data" : "",
	            is_audit ? "off, syslog or " : "");
}

/* Whoever copies a directory with a configuration copies what belongs to it. */
static int
set_file(struct config *config, char *field, const char *value, const char *where, char *why)
{
	char path[2 * (CONFIG_PATH_MAX + 2)];

	if (config->directory[0] == '\0' || strchr("/~", value[0]) != NULL)
		return set_path(field, value, where, why);
	snprintf(path, sizeof path, "%s/%s", config->directory, value);
	return set_text(field, CONFIG_PATH_MAX + 1, path, value_path, where, why);
}

static int
set_tls(enum config_tls *field, const char *value, const char *where, char *why)
{
	static const char *const words[] = {"off", "optional", "on"};

	for (unsigned i = 0; i < sizeof words / sizeof *words; i++) {
		if (strcmp(value, words[i]) == 0) {
			*field = (enum config_tls)i;
			return SYNOD_OK;
		}
	}
	snprintf(why, CONFIG_WHY_SIZE, "%s: \"%.100s\": must be off, optional or on", where, value);
	return SYNOD_BAD_CONFIG;
}

static int
set_switch(bool *field, const char *value, const char *where, char *why)
{
	*field = strcmp(value, "on") == 0;
	if (*field || strcmp(value, "off") == 0)
		return SYNOD_OK;
	snprintf(why, CONFIG_WHY_SIZE, "%s: \"%.100s\": must be on or off", where, value);
	return SYNOD_BAD_CONFIG;
}

static int
set_file_or_switch(struct config *config, struct config_file_or_switch *field, const char *value,
                   const char *where, char *why)
{
	memset(field, 0, sizeof *field);
	if (value[0] != '\0' && !looks_like_switch(value))
		return set_file(config, field->file, value, where, why);
	if (set_switch(&field->is_on, value, where, why) == SYNOD_OK)
		return SYNOD_OK;
	snprintf(why, CONFIG_WHY_SIZE, "%s: \"%.100s\": must be a file, on or off", where, value);
	return SYNOD_BAD_CONFIG;
}

static int
set_number(const struct setting *setting, uint64_t *field, const char *value, const char *where,
           char *why)
{
	bool is_size = setting->kind == KIND_SIZE;
	bool is_ms = strcmp(setting->argument, "MS") == 0;
	bool is_duration = is_ms || strcmp(setting->argument, "SECONDS") == 0;
	bool is_valid = is_duration
	                        ? duration_parse_whole(value, is_ms ? 1 : DURATION_SECOND, field)
	                : is_size ? number_parse_size(value, field)
	                          : number_parse(value, field);
	const char *units = is_duration ? " (or the same time with a unit, as in 2s or 5m)" : "";

	if (is_valid && *field >= setting->least && *field <= setting->most)
		return SYNOD_OK;
	snprintf(why, CONFIG_WHY_SIZE,
	         "%s: \"%.100s\": must be a whole number from %" PRIu64 " to %" PRIu64 "%s", where,
	         value, setting->least, setting->most,
	         is_size ? " (with an optional suffix K, M or G, as in 64M)" : units);
	return SYNOD_BAD_CONFIG;
}

static int
set_peers(struct config *config, const char *value, const char *where, char *why)
{
	char wrong[VALUE_WHY_SIZE];
	int error = value_peers(value, config->members, &config->member_count, wrong);

	if (error != SYNOD_OK) {
		snprintf(why, CONFIG_WHY_SIZE, "%s: %s", where, wrong);
		return error;
	}
	snprintf(config->peers, sizeof config->peers, "%s", value);
	return SYNOD_OK;
}

static int
set_networks(struct ip_networks *field, const char *value, const char *where, char *why)
{
	const char *wrong = ip_networks_parse(value, field);

	if (wrong == NULL)
		return SYNOD_OK;
	snprintf(why, CONFIG_WHY_SIZE, "%s: \"%.100s\": %s", where, value, wrong);
	return SYNOD_BAD_CONFIG;
}

static int
set_endpoints(char *field, const char *value, const char *where, char *why)
{
	char wrong[CONFIG_WHY_SIZE / 2] = "too long";
	struct endpoints endpoints;

	if (strlen(value) <= CONFIG_PEERS_MAX) {
		if (endpoints_init(&endpoints, value) == SYNOD_OK) {
			endpoints_fini(&endpoints);
			snprintf(field, CONFIG_PEERS_MAX + 1, "%s", value);
			return SYNOD_OK;
		}
		endpoints_explain(value, wrong, sizeof wrong);
	}
	snprintf(why, CONFIG_WHY_SIZE, "%s: %s", where,
	         wrong[0] != '\0' ? wrong : "must be a list of HOST:PORT");
	return SYNOD_BAD_CONFIG;
}

/* The message does not quote the value: it may be a password that was not hashed. */
static int
set_digest(char *field, const char *value, const char *where, char *why)
{
	if (strlen(value) <= CONFIG_DIGEST_MAX && value_is_digest(value)) {
		snprintf(field, CONFIG_DIGEST_MAX + 1, "%s", value);
		return SYNOD_OK;
	}
	snprintf(why, CONFIG_WHY_SIZE,
	         "%s: must be NAME:HASH of at most %d bytes, where HASH is the output of: printf "
	         "%%s NAME:PASSWORD | openssl sha1 -binary | base64",
	         where, CONFIG_DIGEST_MAX);
	return SYNOD_BAD_CONFIG;
}

int
setting_set(struct config *config, const struct setting *setting, const char *value,
            const char *where, char *why)
{
	void *field = (char *)config + setting->offset;

	switch (setting->kind) {
	case KIND_NAME:
		return set_text(field, sizeof config->name, value, naming_check_name, where, why);
	case KIND_PATH:
		if (set_path(field, value, where, why) != SYNOD_OK)
			return SYNOD_BAD_CONFIG;
		warn_if_relative(config, field, where);
		return SYNOD_OK;
	case KIND_FILE: return set_file(config, field, value, where, why);
	case KIND_TLS: return set_tls(field, value, where, why);
	case KIND_SWITCH: return set_switch(field, value, where, why);
	case KIND_FILE_OR_SWITCH: return set_file_or_switch(config, field, value, where, why);
	case KIND_ADDRESS:
		return set_text(field, MEMBER_ADDRESS_MAX + 1, value, naming_check_address, where,
		                why);
	case KIND_DOOR:
		return set_text(field, MEMBER_ADDRESS_MAX + 1, value, value_door, where, why);
	case KIND_USER: return set_text(field, ACCESS_NAME_MAX + 1, value, value_user, where, why);
	case KIND_DIGEST: return set_digest(field, value, where, why);
	case KIND_PEERS: return set_peers(config, value, where, why);
	case KIND_ENDPOINTS: return set_endpoints(field, value, where, why);
	case KIND_NETWORKS: return set_networks(field, value, where, why);
	case KIND_LEVEL:
		if (log_level_from_name(value, field) == SYNOD_OK)
			return SYNOD_OK;
		snprintf(why, CONFIG_WHY_SIZE,
		         "%s: \"%.100s\": must be error, warning, info or debug", where, value);
		return SYNOD_BAD_CONFIG;
	case KIND_COUNT:
	case KIND_SIZE: return set_number(setting, field, value, where, why);
	}
	CHECK(!"a kind of setting that is not handled");
	return SYNOD_BAD_CONFIG;
}

static bool
are_networks_equal(const struct ip_networks *a, const struct ip_networks *b)
{
	return a->count == b->count && memcmp(a->all, b->all, a->count * sizeof a->all[0]) == 0;
}

bool
setting_is_equal(const struct setting *setting, const struct config *a, const struct config *b)
{
	const void *left = (const char *)a + setting->offset;
	const void *right = (const char *)b + setting->offset;

	switch (setting->kind) {
	case KIND_TLS: return memcmp(left, right, sizeof(enum config_tls)) == 0;
	case KIND_SWITCH: return memcmp(left, right, sizeof(bool)) == 0;
	case KIND_FILE_OR_SWITCH:
		return memcmp(left, right, sizeof(struct config_file_or_switch)) == 0;
	case KIND_LEVEL: return memcmp(left, right, sizeof(enum log_level)) == 0;
	case KIND_COUNT:
	case KIND_SIZE: return memcmp(left, right, sizeof(uint64_t)) == 0;
	case KIND_NETWORKS: return are_networks_equal(left, right);
	case KIND_NAME:
	case KIND_PATH:
	case KIND_FILE:
	case KIND_PEERS:
	case KIND_ADDRESS:
	case KIND_DOOR:
	case KIND_ENDPOINTS:
	case KIND_USER:
	case KIND_DIGEST: break;
	}
	return strcmp(left, right) == 0;
}

void
setting_reset(struct config *config, const struct setting *setting)
{
	void *field = (char *)config + setting->offset;
	char why[CONFIG_WHY_SIZE];

	if (setting->text == NULL)
		*(uint64_t *)field = setting->number;
	else if (setting->text[0])
		CHECK(setting_set(config, setting, setting->text, "default", why) == SYNOD_OK);
}

void
setting_number(const struct setting *setting, uint64_t value, char *text)
{
	unsigned unit = 0;

	while (setting->kind == KIND_SIZE && value > 0 && value % 1024 == 0 && unit < 3) {
		value /= 1024;
		unit++;
	}
	snprintf(text, SETTING_VALUE_SIZE, "%" PRIu64 "%.1s", value, &"\0KMG"[unit]);
}

void
setting_default(const struct setting *setting, char *text)
{
	if (setting->text == NULL)
		setting_number(setting, setting->number, text);
	else
		snprintf(text, SETTING_VALUE_SIZE, "%s", setting->text);
}

const char *
setting_nearest(const char *word)
{
	const char *nearest = NULL;
	unsigned nearest_distance = 4;

	for (size_t i = 0; i < SETTING_COUNT; i++) {
		unsigned distance = value_distance(word, settings[i].key);

		if (distance < nearest_distance && distance < strlen(word)) {
			nearest = settings[i].key;
			nearest_distance = distance;
		}
	}
	return nearest;
}
