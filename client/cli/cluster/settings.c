/* `synod settings`: show and change the replicated settings of the ensemble. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/cli.h"
#include "client/cli/util/json.h"
#include "client/cli/util/show.h"
#include "client/cli/util/units.h"
#include "shared/base/duration.h"
#include "shared/protocol/ensemble_settings.h"

static const struct table_column columns[] = {
	{"SETTING", false},
	{"VALUE", true},
	{"DEFAULT", true},
	{"MEANING", false},
};

struct setting_value {
	uint64_t number;
	char name[SETTING_NAME_MAX + 1]; /* empty: none */
};

/* Read SETTING into *VALUE.  Returns 0 or an exit code. */
static int
read_value(struct cli *cli, const struct ensemble_setting *setting, struct setting_value *value)
{
	struct synod_result *result = NULL;
	int error = synod_get(cli->synod, setting->path, NULL, &result);
	int code = 0;

	*value = (struct setting_value){.number = setting->default_value};
	if (error == SYNOD_OK) {
		struct slice text = {result->node.data, result->node.size};

		if (ensemble_setting_parse(setting, text, &value->number) && setting->is_name)
			memcpy(value->name, text.bytes, text.size);
	} else if (error != SYNOD_NOT_FOUND) {
		code = cli_fail(cli, setting->name, error, result);
	}
	synod_result_free(result);
	return code;
}

static void
add_setting(struct json_writer *json, struct table *table, const struct ensemble_setting *setting,
            const struct setting_value *value)
{
	json_open(json, NULL, '{');
	json_string(json, "name", setting->name);
	table_add(table, "%s", setting->name);
	if (setting->is_name) {
		json_string(json, "value", value->name[0] != '\0' ? value->name : NULL);
		json_string(json, "default", NULL);
		table_add(table, "%s", table_or_dash(value->name));
		table_add(table, "-");
	} else {
		json_number(json, "value", value->number);
		json_number(json, "default", setting->default_value);
		table_add(table, "%" PRIu64, value->number);
		table_add(table, "%" PRIu64, setting->default_value);
	}
	json_close(json, '}');
	table_add(table, "%s", setting->help);
}

static int
show_settings(struct cli *cli)
{
	struct table table = {.columns = columns, .column_count = sizeof columns / sizeof *columns};
	struct json_writer json = {0};
	int code = 0;

	json_open(&json, NULL, '[');
	for (size_t i = 0; i < ENSEMBLE_SETTING_COUNT && code == 0; i++) {
		struct setting_value value;

		code = read_value(cli, &ensemble_settings[i], &value);
		add_setting(&json, &table, &ensemble_settings[i], &value);
	}
	show_rows(cli, code, &json, &table);
	return code;
}

/* Store VALUE, or restore the default if it is NULL. */
static int
change_setting(struct cli *cli, const struct ensemble_setting *setting, const char *value)
{
	const struct synod_write_options options = {.make_parents = true};
	struct synod_result *result = NULL;
	int error = value != NULL ? synod_put(cli->synod, setting->path, value, strlen(value),
	                                      &options, &result)
	                          : synod_delete(cli->synod, setting->path, NULL, &result);
	int code = 0;

	if (error != SYNOD_OK && error != SYNOD_NOT_FOUND)
		code = cli_fail(cli, setting->name, error, result);
	else if (cli->json || !cli->quiet)
		code = show_settings(cli);
	synod_result_free(result);
	return code;
}

/* `settings set`, and `settings reset`, which has no value. */
int
command_settings_change(struct cli *cli)
{
	const char *name = cli->words[0], *value = cli->words[1];
	char digits[UNIT_TEXT_SIZE];
	const struct ensemble_setting *setting = ensemble_setting_find(slice_of(name));
	uint64_t number;
	int code;

	if (setting == NULL)
		return cli_usage(cli, "unknown setting '%s'; `synod settings` lists them", name);
	if (value != NULL && strstr(name, "_ms") != NULL && duration_parse(value, 1, &number)) {
		snprintf(digits, sizeof digits, "%" PRIu64, number);
		value = digits;
	}
	if (value != NULL && !ensemble_setting_parse(setting, slice_of(value), &number))
		return cli_usage(cli, "%s", setting->invalid);
	code = cli_open(cli);
	return code != 0 ? code : change_setting(cli, setting, value);
}

int
command_settings_list(struct cli *cli)
{
	int code = cli_open(cli);

	return code != 0 ? code : show_settings(cli);
}
