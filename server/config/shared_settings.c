/* Lists the settings that all members must share, and formats their values. */
#include "server/config/shared_settings.h"

#include <stdlib.h>
#include <string.h>

#include "server/config/setting.h"
#include "shared/base/check.h"

/* synod.conf(5) names the same ones. */
static const unsigned shared[] = {
	SETTING_audit,
	SETTING_audit_writes,
	SETTING_datacenter,
	SETTING_zookeeper_user,
	SETTING_zookeeper_super_digest,
	SETTING_zookeeper_sasl_keytab,
	SETTING_zookeeper_sasl_secrets,
	SETTING_zookeeper_sasl_users,
	SETTING_zookeeper_sasl_required,
	SETTING_zookeeper_sasl_remove_host,
	SETTING_zookeeper_sasl_remove_realm,
	SETTING_zookeeper_sasl_auth_to_local,
	SETTING_zookeeper_timeout_min_ms,
	SETTING_zookeeper_timeout_max_ms,
	SETTING_check_networks,
	SETTING_check_ca,
	SETTING_checks_max,
	SETTING_check_interval_min_ms,
	SETTING_check_rate,
	SETTING_check_connections,
	SETTING_check_output_bytes,
	SETTING_heartbeat_ms,
	SETTING_election_timeout_min_ms,
	SETTING_election_timeout_max_ms,
	SETTING_link_silence_ms,
	SETTING_history_changes,
	SETTING_history_bytes,
	SETTING_history_age_ms,
};

static void
append_text(struct buffer *out, const char *text)
{
	buffer_append(out, text, strlen(text));
}

static void
append_quoted(struct buffer *out, const char *text)
{
	append_text(out, "\"");
	for (; *text != '\0'; text++) {
		if (strchr("\"\\$", *text) != nullptr)
			append_text(out, "\\");
		buffer_append(out, text, 1);
	}
	append_text(out, "\"");
}

static int
compare_networks(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct ip_network));
}

/* Their order in the file means nothing, so they are sorted. */
static void
append_networks(struct buffer *out, struct ip_networks networks)
{
	qsort(networks.all, networks.count, sizeof networks.all[0], compare_networks);
	for (unsigned i = 0; i < networks.count; i++) {
		const struct ip_network *network = &networks.all[i];
		bool is_v4 = (ip_address_is_v4(&network->address) && network->bits >= 96) != 0;
		char address[IP_ADDRESS_TEXT_SIZE], text[SETTING_VALUE_SIZE];

		ip_address_format(&network->address, address);
		snprintf(text, sizeof text, "%s%s/%u", i > 0 ? "," : "\"", address,
		         is_v4 ? network->bits - 96 : network->bits);
		append_text(out, text);
	}
	append_text(out, "\"");
}

static void
append_value(struct buffer *out, const struct setting *setting, const void *field, bool is_default)
{
	char text[SETTING_VALUE_SIZE];

	if (is_default) {
		setting_default(setting, text);
		append_text(out, text);
	} else if (setting->kind == KIND_COUNT || setting->kind == KIND_SIZE) {
		setting_number(setting, *(const uint64_t *)field, text);
		append_text(out, text);
	} else if (setting->kind == KIND_NAME) {
		append_text(out, field);
	} else if (setting->kind == KIND_USER) {
		append_quoted(out, field);
	} else if (setting->kind == KIND_NETWORKS) {
		append_networks(out, *(const struct ip_networks *)field);
	} else if (setting->kind == KIND_SWITCH) {
		append_text(out, *(const bool *)field ? "on" : "off");
	} else if (setting->kind == KIND_FILE_OR_SWITCH &&
	           ((const struct config_file_or_switch *)field)->file[0] == '\0') {
		append_text(out, "on");
	} else {
		append_text(out, setting->argument);
	}
}

static bool
has_default(const struct config *config, const struct config *defaults, unsigned index)
{
	const struct setting *setting = &settings[index];
	bool zero_is_default = index == SETTING_history_changes || index == SETTING_history_bytes ||
	                       index == SETTING_history_age_ms;

	if (zero_is_default && *(const uint64_t *)((const char *)config + setting->offset) == 0)
		return true;
	return setting_is_equal(setting, config, defaults);
}

void
shared_settings_format(const struct config *config, struct buffer *out)
{
	struct config *defaults = check_calloc(1, sizeof *defaults);

	config_init(defaults);
	for (size_t i = 0; i < sizeof shared / sizeof shared[0]; i++) {
		const struct setting *setting = &settings[shared[i]];
		bool is_default = has_default(config, defaults, shared[i]);

		if (is_default && shared[i] != SETTING_audit)
			continue;
		append_text(out, setting->key);
		append_text(out, " = ");
		append_value(out, setting, (const char *)config + setting->offset, is_default);
		append_text(out, "\n");
	}
	buffer_append(out, "", 1);
	CHECK(!out->failed);
	free(defaults);
}
