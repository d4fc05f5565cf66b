/* Evaluates a compiled filter.  A field that an entry omits has the zero value of its type. */
#include <string.h>

#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "server/gateway/consul/filter/expression.h"
#include "server/gateway/consul/filter/pattern.h"

/* A match that is being applied to the items of a list or a map. */
struct search {
	const struct filter_expression *match;
	struct field_source *source; /* NULL: the entry is JSON */
	unsigned step;
	bool result;
};

/* ---- values ---- */

static struct field_value
value_of_json(const cJSON *json)
{
	return (struct field_value){VALUE_PARSED, .parsed = json};
}

static const char *
text_of(const struct field_value *value)
{
	if (value->kind == VALUE_PARSED)
		return json_as_text(value->parsed);
	return value->kind == VALUE_TEXT ? value->text : "";
}

static double
number_of(const struct field_value *value)
{
	if (value->kind == VALUE_PARSED)
		return cJSON_IsNumber(value->parsed) ? value->parsed->valuedouble
		                                     : cJSON_IsTrue(value->parsed);
	return value->kind == VALUE_NUMBER || value->kind == VALUE_BOOLEAN ? (double)value->number
	                                                                   : 0;
}

/* Visit the items of VALUE, and return the result that VISIT leaves in SEARCH. */
static bool
search_items(struct search search, const struct field_value *value, field_visitor *visit)
{
	if (value->kind == VALUE_ITEMS)
		value->each(search.source, visit, &search);
	if (value->kind != VALUE_PARSED || value->parsed == NULL)
		return search.result;
	for (const cJSON *json = value->parsed->child; json != NULL; json = json->next) {
		const struct field_value item = value_of_json(json);

		if (!visit(&search, json->string, &item))
			break;
	}
	return search.result;
}

/* ---- tests ---- */

static bool
find_any(void *context, const char *key, const struct field_value *item)
{
	(void)key;
	(void)item;
	((struct search *)context)->result = true;
	return false;
}

static bool
find_key_or_element(void *context, const char *key, const struct field_value *item)
{
	struct search *search = context;

	search->result = strcmp(key != NULL ? key : text_of(item), search->match->value) == 0;
	return !search->result;
}

static bool
test(struct search search, const struct field_value *value)
{
	const struct filter_expression *match = search.match;
	bool is_text = match->type == FILTER_STRING;

	switch (match->kind) {
	case FILTER_EQUAL:
		return is_text ? strcmp(text_of(value), match->value) == 0
		               : number_of(value) == match->number;
	case FILTER_IN:
		return is_text ? strstr(text_of(value), match->value) != NULL
		               : search_items(search, value, find_key_or_element);
	case FILTER_MATCHES: return pattern_matches(match->pattern, text_of(value));
	default: return text_of(value)[0] == '\0' && !search_items(search, value, find_any);
	}
}

/* ---- selectors ---- */

static bool match_from(const struct search *at, unsigned step, const struct field_value *value);

static bool
match_field(const struct search *at, const struct field_value *object)
{
	const struct filter_step *step = &at->match->steps[at->step];
	struct field_value value = {.kind = VALUE_OMITTED};

	if (object->kind == VALUE_OBJECT)
		value = at->source->get(at->source, step->id);
	else if (object->kind == VALUE_PARSED)
		value = value_of_json(json_get(object->parsed, step->name));
	return match_from(at, at->step + 1, &value);
}

static bool
match_element(void *context, const char *key, const struct field_value *item)
{
	struct search *search = context;

	(void)key;
	search->result = match_field(search, item);
	return !search->result;
}

static bool
match_key(void *context, const char *key, const struct field_value *item)
{
	struct search *search = context;

	if (key == NULL || strcmp(key, search->match->steps[search->step].name) != 0)
		return true;
	search->result = match_from(search, search->step + 1, item);
	return false;
}

static bool
match_json(const struct search *at, unsigned step, const char *text)
{
	cJSON *json = json_text_salvage(slice_of(text));
	const struct field_value value = value_of_json(json);
	bool result = match_from(at, step, &value);

	cJSON_Delete(json);
	return result;
}

/* Apply the selector from STEP on to VALUE, and then the test. */
static bool
match_from(const struct search *at, unsigned step, const struct field_value *value)
{
	const struct filter_expression *match = at->match;
	struct search search = {match, at->source, step, false};

	if (value->kind == VALUE_JSON)
		return match_json(at, step, value->text);
	if (step == match->step_count)
		return test(search, value) != match->is_inverse;
	if (match->steps[step].is_in_list)
		return search_items(search, value, match_element);
	if (!match->steps[step].is_key)
		return match_field(&search, value);
	/* A key that a map lacks is empty, and satisfies no other test. */
	search.result = (match->kind == FILTER_EMPTY) != match->is_inverse;
	return search_items(search, value, match_key);
}

static bool
evaluate(const struct filter_expression *expression, struct field_source *source,
         const struct field_value *entry)
{
	const struct search search = {.match = expression, .source = source};
	bool result = expression->kind == FILTER_AND;

	if (expression->kind != FILTER_AND && expression->kind != FILTER_OR)
		return match_from(&search, 0, entry) != expression->is_negated;
	for (const struct filter_expression *operand = expression->operands;
	     operand != NULL && result == (expression->kind == FILTER_AND); operand = operand->next)
		result = evaluate(operand, source, entry);
	return result != expression->is_negated;
}

bool
consul_filter_matches_source(const struct consul_filter *filter, struct field_source *source)
{
	return evaluate(filter->root, source, &(struct field_value){.kind = VALUE_OBJECT});
}

bool
consul_filter_matches(const struct consul_filter *filter, struct slice entry)
{
	cJSON *json = json_text_salvage(entry);
	const struct field_value value = value_of_json(json);
	bool result = json != NULL && evaluate(filter->root, NULL, &value);

	cJSON_Delete(json);
	return result;
}
