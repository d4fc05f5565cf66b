/* Reads and writes the reasons why an instance's own checks fail. */
#include "client/record/failures.h"

#include <string.h>

#include "client/record/check_result.h"
#include "client/record/json_access.h"
#include "client/record/record.h"
#include "shared/base/json_writer.h"

#define FIELD          "failed_checks"
#define OUTPUT_MAX     256
#define SHARING_MARGIN 256 /* bytes left for sharing_append() */

static enum synod_check_kind
kind_of(const char *name)
{
	for (int kind = SYNOD_CHECK_HTTP; kind <= SYNOD_CHECK_FUNCTION; kind++)
		if (strcmp(name, synod_check_kind_name((enum synod_check_kind)kind)) == 0)
			return (enum synod_check_kind)kind;
	return 0;
}

static bool
read_failure(const cJSON *object, struct synod_check_result *failure)
{
	int status = record_health_of(json_get_text(object, "status"));

	if (status != SYNOD_WARNING && status != SYNOD_CRITICAL)
		return false;
	*failure = (struct synod_check_result){
		.id = json_get_text(object, "id"),
		.name = "",
		.notes = "",
		.output = json_get_text(object, "output"),
		.kind = kind_of(json_get_text(object, "kind")),
		.status = (enum synod_health)status,
		.source = SYNOD_SOURCE_SELF,
		.since_ms = json_get_unsigned(object, "since_ms"),
	};
	return failure->id[0] != '\0' && failure->kind != 0;
}

size_t
record_failures_read(const cJSON *object, struct synod_check_result failures[FAILURES_MAX])
{
	const cJSON *array = json_get(object, FIELD);
	size_t count = 0;

	if (!cJSON_IsArray(array))
		return 0;
	for (const cJSON *item = array->child; item != NULL; item = item->next, count++)
		if (count == FAILURES_MAX || !cJSON_IsObject(item) ||
		    !read_failure(item, &failures[count]))
			return 0;
	return count;
}

void
record_failures_append(struct buffer *text, const struct synod_check_result *failures, size_t count)
{
	struct json_writer json = {.needs_comma = true};

	if (count == 0 || text->failed)
		return;
	json_open(&json, FIELD, '[');
	for (size_t i = 0; i < count; i++) {
		json_open(&json, NULL, '{');
		check_result_write(&json, &failures[i], OUTPUT_MAX);
		json_close(&json, '}');
	}
	json_close(&json, ']');
	if (!json.text.failed && text->size + json.text.size + SHARING_MARGIN <= RECORD_SIZE_MAX) {
		text->size -= strlen("}\n");
		buffer_append(text, json.text.bytes, json.text.size);
		buffer_append(text, "}\n", strlen("}\n"));
	}
	json_fini(&json);
}
