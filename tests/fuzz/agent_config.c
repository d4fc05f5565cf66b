/* Any bytes as a file of the agent: they yield well-formed definitions, or an error with its place.
 */
/* test: subject=agent */
#include <stdlib.h>
#include <string.h>

#include "server/agent/config/config.h"
#include "shared/base/check.h"
#include "shared/base/text.h"
#include "shared/base/utf8.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static void
check_message(const char *text, size_t file_size)
{
	CHECK(strncmp(text, "f.hcl:", 6) == 0);
	unsigned long line = strtoul(text + 6, NULL, 10);

	CHECK(line >= 1);
	CHECK(line <= file_size + 1);
	CHECK(utf8_is_valid(slice_of(text)));
	for (; *text != '\0'; text++)
		CHECK((uint8_t)*text >= ' ');
}

/* The same definition, saved as JSON, must read the same. */
static void
check_round_trip(const struct agent_definition *definition)
{
	char error[AGENT_CONFIG_ERROR_SIZE], *text;
	struct agent_config again;
	cJSON *file = cJSON_CreateObject();

	cJSON_AddItemReferenceToObject(
		file, definition->kind == AGENT_DEFINITION_SERVICE ? "service" : "check",
		definition->body);
	text = cJSON_Print(file);
	CHECK(agent_config_parse("f.json", slice_of(text), &again, error));
	CHECK(again.count == 1);
	CHECK(again.definitions[0].token == NULL);
	CHECK(cJSON_Compare(again.definitions[0].body, definition->body, true));
	agent_config_fini(&again);
	cJSON_Delete(file);
	free(text);
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	char error[AGENT_CONFIG_ERROR_SIZE];
	struct agent_config config;
	struct slice contents = {bytes, size};
	const char *problem = text_check(text_without_mark(contents)); /* of the whole file */

	if (!agent_config_parse("f.hcl", contents, &config, error)) {
		if (problem != NULL)
			CHECK(strstr(error, problem) != NULL);
		else
			check_message(error, size);
		CHECK(config.count == 0);
	}
	for (size_t i = 0; i < config.count; i++) {
		check_message(config.definitions[i].origin, size);
		check_round_trip(&config.definitions[i]);
	}
	agent_config_fini(&config);
	return 0;
}
