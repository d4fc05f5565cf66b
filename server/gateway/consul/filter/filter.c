/* Compiles a filter expression by recursive descent, and checks its selectors and their types. */
#include "server/gateway/consul/filter/filter.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/filter/expression.h"
#include "server/gateway/consul/filter/pattern.h"
#include "shared/base/check.h"

#define DEPTH_MAX     50
#define TOKEN_MAX     1024
#define FAST_SIZE_MAX 1024 /* of a filter that may run on the HTTP server's thread */

struct parser {
	const char *at;
	const struct filter_field *fields;
	size_t pattern_budget;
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

static char
unescape(char letter)
{
	return letter == 'n' ? '\n' : letter == 't' ? '\t' : letter == 'r' ? '\r' : letter;
}

static bool
read_string(struct parser *parser, struct token *token)
{
	char quote = *parser->at++;
	size_t size = 0;

	token->kind = TOKEN_STRING;
	for (; *parser->at != '\0' && *parser->at != quote && size < TOKEN_MAX; parser->at++) {
		bool is_escaped = quote == '"' && *parser->at == '\\' && parser->at[1] != '\0';

		parser->at += is_escaped;
		token->text[size++] = is_escaped ? unescape(*parser->at) : *parser->at;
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

	token->kind = TOKEN_END;
	token->text[0] = '\0';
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

static const struct filter_field *
find_field(const struct filter_field *fields, const char *name)
{
	for (; fields != NULL && fields->name != NULL; fields++)
		if (strcmp(fields->name, name) == 0 && fields->type != FILTER_HIDDEN)
			return fields;
	return NULL;
}

/* Store the steps of SELECTOR in MATCH, and return the field that they lead to. */
static struct filter_field
resolve(struct parser *parser, const char *selector, struct filter_expression *match)
{
	struct filter_field at = {"", FILTER_OBJECT, FIELD_NESTED, parser->fields};
	char name[TOKEN_MAX + 1];

	for (const char *rest = selector; *rest != '\0';) {
		const struct filter_field *field;

		rest = next_name(rest, name);
		field = find_field(at.fields, name);
		if (field == NULL && at.type != FILTER_MAP) {
			fail(parser, "Selector \"%.100s\" is not valid", selector);
			break;
		}
		CHECK(match->step_count < SELECTOR_DEPTH_MAX);
		match->steps[match->step_count++] = (struct filter_step){
			check_strdup(name), at.type == FILTER_LIST, at.type == FILTER_MAP,
			field != NULL ? field->id : FIELD_OMITTED};
		if (at.type == FILTER_MAP)
			at.type = at.fields != NULL ? FILTER_OBJECT : FILTER_STRING;
		else
			at = *field;
	}
	return at;
}

static bool
is_applicable(enum filter_operator kind, const struct filter_field *field)
{
	switch (field->type) {
	case FILTER_STRING: return true;
	case FILTER_NUMBER:
	case FILTER_BOOLEAN: return kind == FILTER_EQUAL;
	case FILTER_LIST:
		return kind == FILTER_EMPTY || (kind == FILTER_IN && field->fields == NULL);
	case FILTER_MAP: return kind == FILTER_EMPTY || kind == FILTER_IN;
	default: return false;
	}
}

/* ---- matches ---- */

static void
convert_value(struct parser *parser, const char *selector, struct filter_expression *match)
{
	const char *value = match->value, *why;
	bool truth, is_valid = true;
	char *end;

	if (match->kind == FILTER_MATCHES) {
		match->pattern = pattern_new(value, &parser->pattern_budget, &why);
		if (match->pattern == NULL)
			fail(parser,
			     "Failed to compile regular expression \"%.100s\": error parsing "
			     "regexp: %s",
			     value, why);
	} else if (match->type == FILTER_NUMBER) {
		match->number = (double)strtoll(value, &end, 0);
		is_valid = end != value && *end == '\0';
	} else if (match->type == FILTER_BOOLEAN) {
		is_valid = consul_parse_boolean(value, &truth);
		match->number = truth;
	}
	if (!is_valid)
		fail(parser,
		     "Failed to coerce value \"%.60s\" for selector \"%.100s\": strconv.Parse%s: "
		     "parsing \"%.60s\": invalid syntax",
		     value, selector, match->type == FILTER_NUMBER ? "Int" : "Bool", value);
}

static void
compile_match(struct parser *parser, const char *selector, const char *value,
              struct filter_expression *match)
{
	static const char *const names[][2] = {
		[FILTER_EQUAL] = {"Equal", "Not Equal"},
		[FILTER_IN] = {"In", "Not In"},
		[FILTER_EMPTY] = {"Is Empty", "Is Not Empty"},
		[FILTER_MATCHES] = {"Matches", "Not Matches"},
	};
	struct filter_field field = resolve(parser, selector, match);

	match->type = field.type;
	match->value = check_strdup(value);
	if (!is_applicable(match->kind, &field))
		fail(parser, "Invalid match operator \"%s\" for selector \"%.100s\"",
		     names[match->kind][match->is_inverse], selector);
	else
		convert_value(parser, selector, match);
}

static bool
read_operand(struct parser *parser, struct token *token, const char *expected)
{
	return (read_token(parser, token) && token->kind != TOKEN_END &&
	        token->kind != TOKEN_OPERATOR) ||
	       fail(parser, "expected %s", expected);
}

/* Read an operator.  *IS_SWAPPED is set for "in", whose selector comes second. */
static bool
read_operator(struct parser *parser, struct filter_expression *match, bool *is_swapped)
{
	*is_swapped = false;
	match->kind = FILTER_EQUAL;
	match->is_inverse = accept_token(parser, "!=");
	if (match->is_inverse || accept_token(parser, "=="))
		return true;
	if (accept_token(parser, "is")) {
		match->kind = FILTER_EMPTY;
		match->is_inverse = accept_token(parser, "not");
		return accept_token(parser, "empty");
	}
	match->is_inverse = accept_token(parser, "not");
	*is_swapped = accept_token(parser, "in");
	match->kind = *is_swapped || accept_token(parser, "contains") ? FILTER_IN : FILTER_MATCHES;
	return match->kind == FILTER_IN || accept_token(parser, "matches");
}

static void
parse_match(struct parser *parser, struct filter_expression *match)
{
	struct token first, second = {0};
	bool is_swapped;

	if (!read_operand(parser, &first, "a selector, a value, 'not' or '('"))
		return;
	if (!read_operator(parser, match, &is_swapped))
		fail(parser,
		     "expected an operator after '%.60s': ==, !=, [not] in, [not] contains, [not] "
		     "matches or is [not] empty",
		     first.text);
	else if (match->kind == FILTER_EMPTY ||
	         read_operand(parser, &second,
	                      is_swapped ? "a selector after 'in'" : "a value after the operator"))
		compile_match(parser, is_swapped ? second.text : first.text,
		              is_swapped ? first.text : second.text, match);
}

/* ---- expressions ---- */

static struct filter_expression *parse_operands(struct parser *parser, enum filter_operator kind);

static struct filter_expression *
parse_term(struct parser *parser)
{
	struct filter_expression *term;

	if (++parser->depth > DEPTH_MAX)
		fail(parser, "the filter is nested too deeply");
	if (parser->reason[0] == '\0' && accept_token(parser, "not")) {
		term = parse_term(parser);
		term->is_negated = !term->is_negated;
	} else if (parser->reason[0] == '\0' && accept_token(parser, "(")) {
		term = parse_operands(parser, FILTER_OR);
		if (!accept_token(parser, ")"))
			fail(parser, "missing ')'");
	} else {
		term = check_calloc(1, sizeof *term);
		parse_match(parser, term);
	}
	parser->depth--;
	return term;
}

static struct filter_expression *
parse_operands(struct parser *parser, enum filter_operator kind)
{
	struct filter_expression *expression = check_calloc(1, sizeof *expression);
	struct filter_expression **last = &expression->operands;

	expression->kind = kind;
	do {
		*last = kind == FILTER_OR ? parse_operands(parser, FILTER_AND) : parse_term(parser);
		last = &(*last)->next;
	} while (parser->reason[0] == '\0' &&
	         accept_token(parser, kind == FILTER_OR ? "or" : "and"));
	return expression;
}

static void
free_expressions(struct filter_expression *expression)
{
	while (expression != NULL) {
		struct filter_expression *next = expression->next;

		free_expressions(expression->operands);
		for (unsigned i = 0; i < expression->step_count; i++)
			free(expression->steps[i].name);
		pattern_free(expression->pattern);
		free(expression->value);
		free(expression);
		expression = next;
	}
}

struct consul_filter *
consul_filter_new(const char *text, enum filter_subject subject, char reason[FILTER_ERROR_SIZE])
{
	struct parser parser = {
		.at = text,
		.fields = filter_fields_of(subject),
		.pattern_budget = PATTERN_SIZE_MAX,
		.reason = reason,
	};
	struct consul_filter *filter = check_malloc(sizeof *filter);

	reason[0] = '\0';
	filter->root = parse_operands(&parser, FILTER_OR);
	filter->is_slow = parser.pattern_budget < PATTERN_SIZE_MAX || strlen(text) > FAST_SIZE_MAX;
	if (*skip_blanks(parser.at) != '\0')
		fail(&parser, "syntax error at '%.40s'", parser.at);
	if (reason[0] == '\0')
		return filter;
	consul_filter_free(filter);
	return NULL;
}

void
consul_filter_free(struct consul_filter *filter)
{
	if (filter == NULL)
		return;
	free_expressions(filter->root);
	free(filter);
}

bool
consul_filter_is_slow(const struct consul_filter *filter)
{
	return filter->is_slow;
}

bool
consul_parse_boolean(const char *text, bool *value)
{
	static const char *const words[] = {"0",     "1",    "f",     "t",    "F",     "T",
	                                    "false", "true", "False", "True", "FALSE", "TRUE"};

	*value = false;
	for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
		if (strcmp(text, words[i]) == 0) {
			*value = i % 2 == 1;
			return true;
		}
	}
	return false;
}
