/* Rejects bodies that are not an object, or that have unknown or repeated fields. */
#include "server/gateway/rest/request_body.h"

#include <math.h>
#include <stdio.h>

#include "client/record/json_access.h"
#include "server/gateway/http/parameters.h"

#define EXACT_NUMBER_MAX 9007199254740991.0 /* 2^53 - 1: JSON parsers round larger integers */

/* Return what is wrong with BODY and set *NAME to where it is, or return NULL. */
static const char *
find_problem(const cJSON *body, const char *fields, const char **name)
{
	if (!cJSON_IsObject(body))
		return "not a JSON object";
	for (const cJSON *field = body->child; field != NULL; field = field->next) {
		*name = field->string;
		if (!is_listed(fields, field->string))
			return "unknown field";
		if (json_get(body, field->string) != field)
			return "repeated field";
	}
	return NULL;
}

cJSON *
request_body_parse(const struct exchange *exchange, const char *fields, char *why, size_t why_size)
{
	struct slice text = buffer_slice(&exchange->body);
	char syntax[JSON_WHY_SIZE];
	cJSON *body = json_read(text.size > 0 ? text : slice_of("{}"), syntax);
	const char *name = "the body";
	const char *problem = body != NULL ? find_problem(body, fields, &name) : syntax;

	if (problem == NULL)
		return body;
	snprintf(why, why_size, "%.100s: %s", name, problem);
	cJSON_Delete(body);
	return NULL;
}

bool
request_body_number(const cJSON *body, const char *field, uint64_t *number, char why[BODY_WHY_SIZE])
{
	const cJSON *item = json_get(body, field);

	if (item == NULL)
		return true;
	if (!cJSON_IsNumber(item) || item->valuedouble < 0 ||
	    item->valuedouble > EXACT_NUMBER_MAX || floor(item->valuedouble) < item->valuedouble) {
		snprintf(why, BODY_WHY_SIZE, "%s: must be an integer from 0 to 2^53 - 1", field);
		return false;
	}
	*number = (uint64_t)item->valuedouble;
	return true;
}
