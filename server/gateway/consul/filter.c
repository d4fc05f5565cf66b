/* A recursive-descent parser that evaluates a filter expression as it reads it. */
#include "server/gateway/consul/filter.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define DEPTH_MAX 50
#define TOKEN_MAX 256

struct parser {
	const char *text, *at;
	const cJSON *entry;
	char *reason;
	unsigned depth;
};

struct token {
	enum {
		TOKEN_END,
		TOKEN_WORD,
		TOKEN_STRING,
		TOKEN_OPERATOR
	} kind;
	char text[TOKEN_MAX + 1];
};

__attribute__((format(printf, 2, 3))) static bool
fail(struct parser *parser, const char *format, ...)
{
	va_list arguments;

	if (parser->reason[0] != '\0')
		return false;
	va_start(arguments, format);
	vsnprintf(parser->reason, FILTER_ERROR_SIZE, format, arguments);
	va_end(arguments);
	return false;
}

/* ---- tokens ---- */

static const char *
skip_blanks(const char *at)
{
	return at + strspn(at, " \t\r\n");
}

static bool
read_string(struct parser *parser, struct token *token)
{
	char quote = *parser->at++;
	size_t size = 0;

	token->kind = TOKEN_STRING;
	for (; *parser->at != '\0' && *parser->at != quote && size < TOKEN_MAX; parser->at++) {
		if (quote == '"' && *parser->at == '\\' && parser->at[1] != '\0')
			parser->at++;
		token->text[size++] = *parser->at;
	}
	token->text[size] = '\0';
	if (*parser->at != quote)
		return fail(parser, "a quoted string is unterminated or too long");
	parser->at++;
	return true;
}

/* Read the next token.  A selector includes its bracketed parts. */
static bool
read_token(struct parser *parser, struct token *token)
{
	size_t size = 0;

	*token = (struct token){0};
	parser->at = skip_blanks(parser->at);
	if (*parser->at == '"' || *parser->at == '`')
		return read_string(parser, token);
	if (*parser->at == '\0')
		return true;
	if (strchr("()", *parser->at) != NULL || strncmp(parser->at, "==", 2) == 0 ||
	    strncmp(parser->at, "!=", 2) == 0) {
		token->kind = TOKEN_OPERATOR;
		size = strchr("()", *parser->at) != NULL ? 1 : 2;
	} else {
		token->kind = TOKEN_WORD;
		while (parser->at[size] != '\0' &&
		       strchr(" \t\r\n()=!\"`[", parser->at[size]) == NULL)
			size++;
		while (parser->at[size] == '[') {
			const char *end = strchr(parser->at + size, ']');

			if (end == NULL)
				return fail(parser, "missing ']' in a selector");
			size = (size_t)(end - parser->at) + 1;
		}
	}
	if (size == 0 || size > TOKEN_MAX)
		return fail(parser, "syntax error at '%.40s'", parser->at);
	memcpy(token->text, parser->at, size);
	token->text[size] = '\0';
	parser->at += size;
	return true;
}

static bool
accept_token(struct parser *parser, const char *expected)
{
	const char *before = parser->at;
	struct token token;

	if (read_token(parser, &token) && token.kind != TOKEN_STRING &&
	    strcmp(token.text, expected) == 0)
		return true;
	parser->at = before;
	return false;
}

/* ---- selectors ---- */

/* In maps with user-defined keys, a missing key is not an error. */
static bool
is_user_map(const cJSON *object)
{
	const char *name = object->string != NULL ? object->string : "";
	size_t size = strlen(name);

	return (size >= 4 && strcmp(name + size - 4, "Meta") == 0) ||
	       (size >= 15 && strcmp(name + size - 15, "TaggedAddresses") == 0);
}

/* Copy the next part of SELECTOR, dotted or bracketed, to NAME (TOKEN_MAX + 1 bytes).  Return
 * the rest. */
static const char *
next_name(const char *selector, char *name)
{
	bool is_quoted;
	size_t size;

	selector += selector[0] == '.';
	if (selector[0] != '[') {
		size = strcspn(selector, ".[");
		memcpy(name, selector, size);
		name[size] = '\0';
		return selector + size;
	}
	is_quoted = selector[1] == '"';
	selector += 1 + is_quoted;
	size = strcspn(selector, is_quoted ? "\"" : "]");
	memcpy(name, selector, size);
	name[size] = '\0';
	selector += size;
	selector += is_quoted && selector[0] == '"';
	return selector + (selector[0] == ']');
}

/* Return the selected value or NULL.  An invalid selector also sets the parser's error. */
static const cJSON *
select_value(struct parser *parser, const char *selector)
{
	const cJSON *at = parser->entry;
	const char *rest = selector;
	char name[TOKEN_MAX + 1];

	while (at != NULL && *rest != '\0') {
		const cJSON *object = at;

		rest = next_name(rest, name);
		at = cJSON_GetObjectItemCaseSensitive(object, name);
		if (at == NULL && !is_user_map(object))
			fail(parser, "Selector \"%.100s\" is not valid", selector);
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

/* Test for an array element, an object key or a substring. */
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

/* ---- grammar ---- */

static bool parse_or(struct parser *parser);

/* Parse the rest of a MATCH whose first token, a selector or a value, is FIRST. */
static bool
parse_match(struct parser *parser, const struct token *first)
{
	struct token other;
	bool is_negated, result;

	if (accept_token(parser, "==") || accept_token(parser, "!=")) {
		is_negated = parser->at[-2] == '!';
		if (!read_token(parser, &other) || other.kind == TOKEN_END ||
		    other.kind == TOKEN_OPERATOR)
			return fail(parser, "expected a value after the operator");
		return equals(select_value(parser, first->text), other.text) != is_negated;
	}
	if (accept_token(parser, "is")) {
		is_negated = accept_token(parser, "not");
		if (!accept_token(parser, "empty"))
			return fail(parser, "expected 'empty' or 'not empty' after 'is'");
		return is_empty(select_value(parser, first->text)) != is_negated;
	}
	is_negated = accept_token(parser, "not");
	if (accept_token(parser, "in")) {
		if (!read_token(parser, &other) || other.kind != TOKEN_WORD)
			return fail(parser, "expected a selector after 'in'");
		result = contains(select_value(parser, other.text), first->text);
	} else if (accept_token(parser, "contains")) {
		if (!read_token(parser, &other) || other.kind == TOKEN_END ||
		    other.kind == TOKEN_OPERATOR)
			return fail(parser, "expected a value after the operator");
		result = contains(select_value(parser, first->text), other.text);
	} else {
		return fail(parser,
		            "expected an operator after '%.60s': ==, !=, in, not in, contains, not "
		            "contains, is empty or is not empty",
		            first->text);
	}
	return result != is_negated;
}

static bool
parse_term(struct parser *parser)
{
	struct token token;
	bool result;

	if (++parser->depth > DEPTH_MAX)
		return fail(parser, "the filter is nested too deeply");
	if (accept_token(parser, "not")) {
		result = !parse_term(parser);
	} else if (accept_token(parser, "(")) {
		result = parse_or(parser);
		if (!accept_token(parser, ")"))
			fail(parser, "missing ')'");
	} else if (!read_token(parser, &token) || token.kind == TOKEN_END ||
	           token.kind == TOKEN_OPERATOR) {
		result = fail(parser, "expected a selector, a value, 'not' or '('");
	} else {
		result = parse_match(parser, &token);
	}
	parser->depth--;
	return result;
}

static bool
parse_and(struct parser *parser)
{
	bool result = parse_term(parser);

	while (parser->reason[0] == '\0' && accept_token(parser, "and"))
		result = parse_term(parser) && result;
	return result;
}

static bool
parse_or(struct parser *parser)
{
	bool result = parse_and(parser);

	while (parser->reason[0] == '\0' && accept_token(parser, "or"))
		result = parse_and(parser) || result;
	return result;
}

bool
consul_filter_matches(const char *text, const cJSON *entry, char reason[FILTER_ERROR_SIZE])
{
	struct parser parser = {.text = text, .at = text, .entry = entry, .reason = reason};
	bool result;

	reason[0] = '\0';
	result = parse_or(&parser);
	if (reason[0] == '\0' && *skip_blanks(parser.at) != '\0')
		fail(&parser, "syntax error at '%.40s'", parser.at);
	return result && reason[0] == '\0';
}
