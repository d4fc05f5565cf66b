/* Parses, checks and applies a rule. */
#include "server/auth/sasl/name_rule.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "shared/base/check.h"
#include "shared/zookeeper/principal.h"

#define DEL          0x7f
#define DIGITS       "0123456789"
#define COUNT_DIGITS 2 /* regcomp() copies a character as often as it may repeat */
#define ESCAPABLE    " !\"#$%&()*+,-./:;=?@[]^_{|}~" /* glibc gives \<, \>, \` and \' a meaning */

#define USE_ASCII    "use only printable ASCII characters"
#define USE_FORM                                                                                   \
	"write one rule per line, as RULE:[N:FORMAT](PATTERN)s/OLD/NEW/, with no flag but g"
#define USE_NUMBERS "follow each $ in the format with one digit, at most the number of components"
#define USE_NO_SHELL                                                                               \
	"remove the backslashes that were meant for the shell: write $1 and \\. instead"
#define USE_ESCAPES "escape only punctuation: write [0-9] for \\d, and A\\.B for \\QA.B\\E"
#define USE_CLASSES "put only characters and ascending ranges into brackets, without \\, [ or &"
#define USE_REPEATS                                                                                \
	"repeat a character with one of *, +, ? and {M,N}, with ascending counts below 100"
#define USE_NO_GROUP "remove the groups, and write a rule for each alternative"
#define USE_LITERAL  "put ^ only first and $ only last, and escape other special characters with \\"
#define USE_DELETION "remove $ and \\ from the replacement, and delete text instead, as in s/@.*//"
#define USE_NO_G     "remove the flag g, or use a pattern without ^ that needs at least one character"

static bool
is_one_of(char character, const char *set)
{
	return character != '\0' && strchr(set, character) != NULL;
}

/* ---- patterns ---- */

static bool
is_class_member(char character)
{
	return character != '\0' && !is_one_of(character, "\\[]&-");
}

/* AT follows a bracket.  Return what follows the class, or NULL. */
static const char *
skip_class(const char *at)
{
	const char *first = at + (*at == '^');

	for (at = first + (*first == '-'); is_class_member(*at); at++) {
		if (at[1] != '-' || !is_class_member(at[2]))
			continue;
		if (at[0] > at[2])
			return NULL;
		at += 2;
	}
	at += *at == '-' && at[-1] != '-';
	return *at == ']' && at > first ? at + 1 : NULL;
}

/* Return what follows the quantifier at AT; or AT if there is no valid one. */
static const char *
skip_quantifier(const char *at)
{
	size_t least = *at == '{' ? strspn(at + 1, DIGITS) : 0, most = 0;
	const char *end = at + 1 + least;

	if (least == 0)
		return at + is_one_of(*at, "*+?");
	if (*end == ',') {
		most = strspn(end + 1, DIGITS);
		end += 1 + most;
	}
	return *end == '}' && least <= COUNT_DIGITS && most <= COUNT_DIGITS ? end + 1 : at;
}

/*
 * Accept single characters with greedy quantifiers.  For those, Java's first match is also POSIX's
 * longest.  That does not hold for alternatives, so they need a pattern that MATCHES_WHOLE texts.
 */
static const char *
check_pattern(const char *at, bool matches_whole)
{
	for (at += *at == '^'; *at != '\0';) {
		if (*at == '|' && matches_whole)
			at += 1 + (at[1] == '^');
		else if (*at == '$' && (at[1] == '\0' || at[1] == '|'))
			at++;
		else if (is_one_of(*at, "()|"))
			return USE_NO_GROUP;
		else if (is_one_of(*at, "*+?{"))
			return USE_REPEATS;
		else if (is_one_of(*at, "^$]}"))
			return USE_LITERAL;
		else if (*at == '\\' && at[1] == '\\')
			return USE_NO_SHELL;
		else if (*at == '\\' && !is_one_of(at[1], ESCAPABLE))
			return USE_ESCAPES;
		else if (*at == '[' && skip_class(at + 1) == NULL)
			return USE_CLASSES;
		else
			at = skip_quantifier(*at == '[' ? skip_class(at + 1)
			                                : at + 1 + (*at == '\\'));
	}
	return NULL;
}

static const char *
compile(regex_t *pattern, bool *is_compiled, const char *text, bool matches_whole)
{
	const char *advice = check_pattern(text, matches_whole);

	if (advice != NULL)
		return advice;
	*is_compiled = regcomp(pattern, text, REG_EXTENDED) == 0;
	return *is_compiled ? NULL : USE_REPEATS;
}

/* ---- parsing: each function advances *AT, which becomes NULL if a delimiter is missing ---- */

static bool
skip(char **at, const char *prefix)
{
	if (*at == NULL || strncmp(*at, prefix, strlen(prefix)) != 0)
		return false;
	*at += strlen(prefix);
	return true;
}

static const char *
parse_format(struct name_rule *rule, char **at)
{
	if (!skip(at, "RULE:[") || !is_one_of(**at, DIGITS))
		return USE_FORM;
	rule->components = (unsigned)(*(*at)++ - '0');
	if (!skip(at, ":"))
		return USE_FORM;
	rule->format = strsep(at, "]");
	if (strchr(rule->format, '\\') != NULL)
		return USE_NO_SHELL;
	for (const char *sign = rule->format; (sign = strchr(sign, '$')) != NULL; sign++)
		if (strspn(sign + 1, DIGITS) != 1 || (unsigned)(sign[1] - '0') > rule->components)
			return USE_NUMBERS;
	return NULL;
}

/* With g, MIT Kerberos matches ^ again after each replacement, and never ends after an empty match.
 */
static const char *
parse_substitution(struct name_rule *rule, char **at)
{
	const char *old = strsep(at, "/"), *advice;

	rule->replacement = strsep(at, "/");
	if (*at == NULL)
		return USE_FORM;
	if (strpbrk(rule->replacement, "$\\") != NULL)
		return USE_DELETION;
	rule->is_global = skip(at, "g");
	advice = compile(&rule->old, &rule->has_old, old, false);
	if (advice == NULL && rule->is_global &&
	    (old[0] == '^' || regexec(&rule->old, "", 0, NULL, 0) == 0))
		return USE_NO_G;
	return advice;
}

const char *
name_rule_init(struct name_rule *rule, const char *text)
{
	char *at = strdup(text);
	const char *advice;

	CHECK(at != NULL);
	*rule = (struct name_rule){.text = at};
	for (; *text != '\0'; text++)
		if ((uint8_t)*text < ' ' || (uint8_t)*text > '~')
			return USE_ASCII;
	advice = parse_format(rule, &at);
	if (advice == NULL && skip(&at, "("))
		advice = compile(&rule->pattern, &rule->has_pattern, strsep(&at, ")"), true);
	if (advice == NULL && skip(&at, "s/"))
		advice = parse_substitution(rule, &at);
	return advice == NULL && (at == NULL || *at != '\0') ? USE_FORM : advice;
}

void
name_rule_fini(struct name_rule *rule)
{
	if (rule->has_pattern)
		regfree(&rule->pattern);
	if (rule->has_old)
		regfree(&rule->old);
	free(rule->text);
}

/* ---- applying ---- */

static const char *
expand(const char *format, const char *name, struct buffer *out)
{
	for (; *format != '\0'; format++) {
		struct slice part = {(const uint8_t *)format, 1};

		if (*format == '$')
			part = principal_part(name, (unsigned)(*++format - '0'));
		buffer_append(out, part.bytes, part.size);
	}
	buffer_append(out, "", 1);
	CHECK(!out->failed);
	return (const char *)out->bytes;
}

static bool
continues_character(char byte)
{
	return ((uint8_t)byte & 0xc0) == 0x80;
}

static const char *
skip_characters(const char *text, regoff_t count)
{
	for (; count > 0; count--)
		for (text++; continues_character(*text);)
			text++;
	return text;
}

/* Find PATTERN from *BEGIN up to *END in the UTF-8 TEXT.  Java counts characters, and regexec()
 * bytes, so it gets DEL for each one beyond ASCII: no rule names either. */
static bool
search(const regex_t *pattern, const char *text, const char **begin, const char **end)
{
	char *copy = check_calloc(1, strlen(text) + 1), *out = copy;
	regmatch_t match;
	bool is_found;

	for (const char *at = text; *at != '\0'; at = skip_characters(at, 1))
		*out++ = (char)MIN((uint8_t)*at, DEL);
	is_found = regexec(pattern, copy, 1, &match, 0) == 0;
	free(copy);
	if (is_found) {
		*begin = skip_characters(text, match.rm_so);
		*end = skip_characters(text, match.rm_eo);
	}
	return is_found;
}

static void
substitute(const struct name_rule *rule, const char *text, struct buffer *out)
{
	const char *begin, *end;

	while (rule->has_old && search(&rule->old, text, &begin, &end)) {
		buffer_append(out, text, (size_t)(begin - text));
		buffer_append(out, rule->replacement, strlen(rule->replacement));
		text = end;
		if (!rule->is_global)
			break;
	}
	buffer_append(out, text, strlen(text) + 1);
	CHECK(!out->failed);
}

void
name_rule_apply(const struct name_rule *rule, const char *name, struct buffer *result)
{
	struct buffer expanded = BUFFER_EMPTY;
	const char *text, *begin, *end;

	if (rule->components != (principal_part(name, 2).size > 0 ? 2 : 1))
		return;
	text = expand(rule->format, name, &expanded);
	if (!rule->has_pattern ||
	    (search(&rule->pattern, text, &begin, &end) && begin == text && *end == '\0'))
		substitute(rule, text, result);
	buffer_fini(&expanded);
}
