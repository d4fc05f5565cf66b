/* Reads an expression and judges an entry in one go. */
#include "server/gateway/consul/filter.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define DEPTH_MAX 50
#define WORD_MAX  256

struct reader {
	const char *text, *at;
	const cJSON *entry;
	char *why;
	unsigned depth;
};

struct word {
	enum {
		WORD_NONE,
		WORD_PLAIN,
		WORD_QUOTED,
		WORD_SIGN
	} kind;
	char text[WORD_MAX + 1];
};

__attribute__((format(printf, 2, 3))) static bool
wrong(struct reader *reader, const char *format, ...)
{
	va_list arguments;

	if (reader->why[0] != '\0')
		return false;
	va_start(arguments, format);
	vsnprintf(reader->why, FILTER_WHY_SIZE, format, arguments);
	va_end(arguments);
	return false;
}

/* ---- words ---- */

static const char *
skip_blanks(const char *at)
{
	return at + strspn(at, " \t\r\n");
}

static bool
take_quoted(struct reader *reader, struct word *word)
{
	char quote = *reader->at++;
	size_t size = 0;

	word->kind = WORD_QUOTED;
	for (; *reader->at != '\0' && *reader->at != quote && size < WORD_MAX; reader->at++) {
		if (quote == '"' && *reader->at == '\\' && reader->at[1] != '\0')
			reader->at++;
		word->text[size++] = *reader->at;
	}
	word->text[size] = '\0';
	if (*reader->at != quote)
		return wrong(reader, "a text in the filter has no end, or is too long");
	reader->at++;
	return true;
}

/* The next word; of a field with its brackets. */
static bool
take_word(struct reader *reader, struct word *word)
{
	size_t size = 0;

	*word = (struct word){0};
	reader->at = skip_blanks(reader->at);
	if (*reader->at == '"' || *reader->at == '`')
		return take_quoted(reader, word);
	if (*reader->at == '\0')
		return true;
	if (strchr("()", *reader->at) != NULL || strncmp(reader->at, "==", 2) == 0 ||
	    strncmp(reader->at, "!=", 2) == 0) {
		word->kind = WORD_SIGN;
		size = strchr("()", *reader->at) != NULL ? 1 : 2;
	} else {
		word->kind = WORD_PLAIN;
		while (reader->at[size] != '\0' &&
		       strchr(" \t\r\n()=!\"`[", reader->at[size]) == NULL)
			size++;
		while (reader->at[size] == '[') {
			const char *end = strchr(reader->at + size, ']');

			if (end == NULL)
				return wrong(reader, "a '[' in the filter has no ']'");
			size = (size_t)(end - reader->at) + 1;
		}
	}
	if (size == 0 || size > WORD_MAX)
		return wrong(reader, "the filter cannot be read from '%.40s' on", reader->at);
	memcpy(word->text, reader->at, size);
	word->text[size] = '\0';
	reader->at += size;
	return true;
}

static bool
take_if(struct reader *reader, const char *expected)
{
	const char *before = reader->at;
	struct word word;

	if (take_word(reader, &word) && word.kind != WORD_QUOTED &&
	    strcmp(word.text, expected) == 0)
		return true;
	reader->at = before;
	return false;
}

/* ---- fields ---- */

/* Objects whose fields are the user's own: one that is not there is no mistake. */
static bool
is_free(const cJSON *object)
{
	const char *name = object->string != NULL ? object->string : "";
	size_t size = strlen(name);

	return (size >= 4 && strcmp(name + size - 4, "Meta") == 0) ||
	       (size >= 15 && strcmp(name + size - 15, "TaggedAddresses") == 0);
}

/* NAME (WORD_MAX + 1 bytes) is the next one of FIELD: up to a dot, or in brackets.  What follows.
 */
static const char *
next_name(const char *field, char *name)
{
	bool is_quoted;
	size_t size;

	field += field[0] == '.';
	if (field[0] != '[') {
		size = strcspn(field, ".[");
		memcpy(name, field, size);
		name[size] = '\0';
		return field + size;
	}
	is_quoted = field[1] == '"';
	field += 1 + is_quoted;
	size = strcspn(field, is_quoted ? "\"" : "]");
	memcpy(name, field, size);
	name[size] = '\0';
	field += size;
	field += is_quoted && field[0] == '"';
	return field + (field[0] == ']');
}

/* NULL: there is none; if that is a mistake, WHY says so. */
static const cJSON *
find(struct reader *reader, const char *field)
{
	const cJSON *at = reader->entry;
	const char *rest = field;
	char name[WORD_MAX + 1];

	while (at != NULL && *rest != '\0') {
		const cJSON *object = at;

		rest = next_name(rest, name);
		at = cJSON_GetObjectItemCaseSensitive(object, name);
		if (at == NULL && !is_free(object))
			wrong(reader, "Selector \"%.100s\" is not valid", field);
	}
	return at;
}

static bool
equals(const cJSON *value, const char *text)
{
	char number[32];

	if (cJSON_IsString(value))
		return strcmp(value->valuestring, text) == 0;
	if (cJSON_IsBool(value))
		return strcmp(cJSON_IsTrue(value) ? "true" : "false", text) == 0;
	if (!cJSON_IsNumber(value))
		return false;
	snprintf(number, sizeof number, "%.0f", value->valuedouble);
	return strcmp(number, text) == 0;
}

/* An element of a list, a name in an object, or a part of a text. */
static bool
contains(const cJSON *value, const char *text)
{
	const cJSON *item;

	if (cJSON_IsString(value))
		return strstr(value->valuestring, text) != NULL;
	cJSON_ArrayForEach(item, value)
	{
		if (cJSON_IsObject(value) ? strcmp(item->string, text) == 0 : equals(item, text))
			return true;
	}
	return false;
}

static bool
is_empty(const cJSON *value)
{
	return cJSON_IsString(value) ? value->valuestring[0] == '\0'
	                             : cJSON_GetArraySize(value) == 0;
}

/* ---- the grammar ---- */

static bool either(struct reader *reader);

/* Behind a first word that is a FIELD, or a VALUE. */
static bool
match(struct reader *reader, const struct word *first)
{
	struct word other;
	bool is_not, result;

	if (take_if(reader, "==") || take_if(reader, "!=")) {
		is_not = reader->at[-2] == '!';
		if (!take_word(reader, &other) || other.kind == WORD_NONE ||
		    other.kind == WORD_SIGN)
			return wrong(reader, "a value is missing in the filter");
		return equals(find(reader, first->text), other.text) != is_not;
	}
	if (take_if(reader, "is")) {
		is_not = take_if(reader, "not");
		if (!take_if(reader, "empty"))
			return wrong(reader, "'is' is followed by 'empty' or 'not empty'");
		return is_empty(find(reader, first->text)) != is_not;
	}
	is_not = take_if(reader, "not");
	if (take_if(reader, "in")) {
		if (!take_word(reader, &other) || other.kind != WORD_PLAIN)
			return wrong(reader, "a field is missing behind 'in' in the filter");
		result = contains(find(reader, other.text), first->text);
	} else if (take_if(reader, "contains")) {
		if (!take_word(reader, &other) || other.kind == WORD_NONE ||
		    other.kind == WORD_SIGN)
			return wrong(reader, "a value is missing in the filter");
		result = contains(find(reader, first->text), other.text);
	} else {
		return wrong(reader,
		             "behind '%.60s' the filter needs one of ==, !=, in, not in, contains, "
		             "not contains, is empty and is not empty",
		             first->text);
	}
	return result != is_not;
}

static bool
term(struct reader *reader)
{
	struct word word;
	bool result;

	if (++reader->depth > DEPTH_MAX)
		return wrong(reader, "the filter is nested too deeply");
	if (take_if(reader, "not")) {
		result = !term(reader);
	} else if (take_if(reader, "(")) {
		result = either(reader);
		if (!take_if(reader, ")"))
			wrong(reader, "a '(' in the filter has no ')'");
	} else if (!take_word(reader, &word) || word.kind == WORD_NONE || word.kind == WORD_SIGN) {
		result = wrong(reader, "the filter ends too early, or has a sign too many");
	} else {
		result = match(reader, &word);
	}
	reader->depth--;
	return result;
}

static bool
both(struct reader *reader)
{
	bool result = term(reader);

	while (reader->why[0] == '\0' && take_if(reader, "and"))
		result = term(reader) && result;
	return result;
}

static bool
either(struct reader *reader)
{
	bool result = both(reader);

	while (reader->why[0] == '\0' && take_if(reader, "or"))
		result = both(reader) || result;
	return result;
}

bool
consul_filter(const char *text, const cJSON *entry, char why[FILTER_WHY_SIZE])
{
	struct reader reader = {.text = text, .at = text, .entry = entry, .why = why};
	bool result;

	why[0] = '\0';
	result = either(&reader);
	if (why[0] == '\0' && *skip_blanks(reader.at) != '\0')
		wrong(&reader, "the filter cannot be read from '%.40s' on", reader.at);
	return result && why[0] == '\0';
}
