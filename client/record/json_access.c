/* Reads and sets the members of cJSON objects. */
#include "client/record/json_access.h"

#include <string.h>

/* Most lookups are for absent members, so compare the first byte before calling strcmp(). */
cJSON *
json_get(const cJSON *object, const char *name)
{
	cJSON *item = object != NULL && (object->type & cJSON_Object) != 0 ? object->child : NULL;

	while (item != NULL && (item->string[0] != name[0] || strcmp(item->string, name) != 0))
		item = item->next;
	return item;
}

const char *
json_get_string(const cJSON *object, const char *name)
{
	return cJSON_GetStringValue(json_get(object, name));
}

const char *
json_get_text(const cJSON *object, const char *name)
{
	return json_as_text(json_get(object, name));
}

double
json_get_number(const cJSON *object, const char *name)
{
	return cJSON_GetNumberValue(json_get(object, name));
}

bool
json_get_flag(const cJSON *object, const char *name)
{
	return cJSON_IsTrue(json_get(object, name));
}

uint64_t
json_get_unsigned(const cJSON *object, const char *name)
{
	double number = json_get_number(object, name);

	return number >= 0 && number <= JSON_INTEGER_MAX ? (uint64_t)number : 0;
}

bool
json_set(cJSON *object, const char *name, cJSON *value)
{
	if (value == NULL)
		cJSON_DeleteItemFromObjectCaseSensitive(object, name);
	else if (json_get(object, name) != NULL
	                 ? !cJSON_ReplaceItemInObjectCaseSensitive(object, name, value)
	                 : !cJSON_AddItemToObject(object, name, value)) {
		cJSON_Delete(value);
		return false;
	}
	return true;
}
