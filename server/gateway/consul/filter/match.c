/* Evaluates a compiled filter.  A field that an entry omits has the zero value of its type. */
#include <string.h>

#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "server/gateway/consul/filter/expression.h"
#include "server/gateway/consul/filter/pattern.h"

static bool
equals(const struct filter_expression *match, const cJSON *value)
{
	if (match->type == FILTER_STRING)
		return strcmp(json_as_text(value), match->value) == 0;
	return match->number == (cJSON_IsNumber(value) ? value->valuedouble : cJSON_IsTrue(value));
}

/* Test for a substring, a key or an element. */
static bool
contains(const struct filter_expression *match, const cJSON *value)
{
	if (match->type == FILTER_STRING)
		return strstr(json_as_text(value), match->value) != NULL;
	for (const cJSON *item = value != NULL ? value->child : NULL; item != NULL;
	     item = item->next)
		if (strcmp(cJSON_IsObject(value) ? item->string : json_as_text(item),
		           match->value) == 0)
			return true;
	return false;
}

static bool
test(const struct filter_expression *match, const cJSON *value)
{
	switch (match->kind) {
	case FILTER_EQUAL: return equals(match, value);
	case FILTER_IN: return contains(match, value);
	case FILTER_MATCHES: return pattern_matches(match->pattern, json_as_text(value));
	default: return json_as_text(value)[0] == '\0' && (value == NULL || value->child == NULL);
	}
}

static bool match_from(const struct filter_expression *match, unsigned step, const cJSON *value);

/* A key that a map lacks is empty, and satisfies no other test. */
static bool
match_member(const struct filter_expression *match, unsigned step, const cJSON *object)
{
	const cJSON *value = json_get(object, match->steps[step].name);

	if (value == NULL && match->steps[step].is_key)
		return (match->kind == FILTER_EMPTY) != match->is_inverse;
	return match_from(match, step + 1, value);
}

static bool
match_from(const struct filter_expression *match, unsigned step, const cJSON *value)
{
	if (step == match->step_count)
		return test(match, value) != match->is_inverse;
	if (!match->steps[step].is_in_list)
		return match_member(match, step, value);
	for (const cJSON *item = value != NULL ? value->child : NULL; item != NULL;
	     item = item->next)
		if (match_member(match, step, item))
			return true;
	return false;
}

static bool
evaluate(const struct filter_expression *expression, const cJSON *entry)
{
	bool result = expression->kind == FILTER_AND;

	if (expression->kind != FILTER_AND && expression->kind != FILTER_OR)
		return match_from(expression, 0, entry) != expression->is_negated;
	for (const struct filter_expression *operand = expression->operands;
	     operand != NULL && result == (expression->kind == FILTER_AND); operand = operand->next)
		result = evaluate(operand, entry);
	return result != expression->is_negated;
}

bool
consul_filter_matches(const struct consul_filter *filter, struct slice entry)
{
	cJSON *json = json_text_salvage(entry);
	bool result = json != NULL && evaluate(filter->root, json);

	cJSON_Delete(json);
	return result;
}
