/* Compares the configuration file with the running configuration. */
#include "server/daemon/changed_settings.h"

#include <stdio.h>
#include <string.h>

#include "server/base/log.h"
#include "server/config/setting.h"
#include "server/daemon/notify.h"
#include "shared/base/error.h"

static struct {
	const struct config *config;
	int argc;
	char **argv;
} running;

void
changed_settings_init(const struct config *config, int argc, char **argv)
{
	running.config = config;
	running.argc = argc;
	running.argv = argv;
}

void
changed_settings_report(void)
{
	static struct config edited;
	char why[CONFIG_WHY_SIZE], text[2048] = "";

	if (config_parse_arguments(&edited, running.argc, running.argv, why) != SYNOD_OK) {
		log_error("keeping the running configuration, but a restart would fail: %s", why);
		notify_remark("the configuration file is invalid");
		return;
	}
	/* Values are omitted, because one is a secret. */
	for (size_t i = 0; i < SETTING_COUNT; i++) {
		size_t used = strlen(text);

		if (!setting_is_equal(&settings[i], running.config, &edited) ||
		    (strcmp(settings[i].key, "tls") == 0 &&
		     running.config->is_loopback_only != edited.is_loopback_only))
			snprintf(text + used, sizeof text - used, "%s%s",
			         used == 0 ? "changed settings need a restart: " : ", ",
			         settings[i].key);
	}
	if (text[0] != '\0')
		log_warning("%s", text);
	notify_remark(text);
}
