/* Reads and writes the "sharing" field of a record. */
#include "client/record/sharing.h"

#include <stdio.h>
#include <string.h>

#include "client/record/instance_record.h"
#include "client/record/json_access.h"
#include "client/record/record.h"

#define FIELD      "sharing"
#define VALUE_SIZE 80

struct sharing
sharing_read(struct slice text)
{
	const char *problem;
	cJSON *record = record_parse(text, &problem);
	const cJSON *field = json_get(record, FIELD);
	const struct sharing sharing = {
		.is_expected = json_get_flag(field, "expected"),
		.has_standby = json_get_flag(field, "standby"),
		.is_leaving = json_get_flag(field, "leaving"),
		.is_own_drain = json_get_flag(field, "own_drain"),
	};

	cJSON_Delete(record);
	return sharing;
}

/* Write the field's JSON object to VALUE, or "" if it has no members. */
static void
print_value(struct sharing sharing, char value[VALUE_SIZE])
{
	snprintf(value, VALUE_SIZE, "%s%s%s%s%s}", sharing.is_expected ? ",\"expected\":true" : "",
	         sharing.has_standby ? ",\"standby\":true" : "",
	         sharing.is_leaving ? ",\"leaving\":true" : "",
	         sharing.is_own_drain ? ",\"own_drain\":true" : "",
	         sharing.has_failed ? ",\"failed\":true" : "");
	value[0] = value[0] == ',' ? '{' : '\0';
}

void
sharing_append(struct buffer *text, struct sharing sharing)
{
	static const char name[] = ",\"" FIELD "\":", end[] = "}\n";
	char value[VALUE_SIZE];

	print_value(sharing, value);
	if (text->failed || value[0] == '\0' ||
	    text->size + strlen(name) + strlen(value) > RECORD_SIZE_MAX)
		return;
	text->size -= strlen(end);
	buffer_append(text, name, strlen(name));
	buffer_append(text, value, strlen(value));
	buffer_append(text, end, strlen(end));
}

int
sharing_announce(struct slice text, struct buffer *changed)
{
	struct instance_record *record = instance_record_new(0);
	struct sharing sharing = sharing_read(text);
	char value[VALUE_SIZE];
	int error = record != NULL ? instance_record_decode(record, text, NULL) : SYNOD_NO_MEMORY;

	sharing.has_standby = true;
	print_value(sharing, value);
	if (error == SYNOD_OK) {
		instance_record_set_field(record, FIELD, slice_of(value));
		error = instance_record_encode(record, changed, NULL);
	}
	instance_record_free(record);
	return error;
}
