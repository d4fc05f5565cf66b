/* Compiles a regular expression by recursive descent. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/filter/pattern_program.h"
#include "shared/base/array.h"

#define DEPTH_MAX  50
#define REPEAT_MAX 1000
#define UNBOUNDED  SIZE_MAX

struct flags {
	bool ignores_case, is_multiline, dot_matches_newline;
};

struct compiler {
	struct pattern *pattern;
	const char *at;
	const char *why; /* NULL: no error so far */
	size_t budget;
	unsigned depth;
	struct flags flags;
};

/* The ranges are pairs of characters, in ascending order. */
static const struct named_class {
	char letter; /* after a backslash; the capital letter negates the class */
	const char *name, *ranges;
} named_classes[] = {
	{'d', "digit", "09"},    {'w', "word", "09AZ__az"},
	{'s', "", "\t\n\f\r  "}, {0, "alnum", "09AZaz"},
	{0, "alpha", "AZaz"},    {0, "ascii", "\x01\x7f"},
	{0, "blank", "\t\t  "},  {0, "cntrl", "\x01\x1f\x7f\x7f"},
	{0, "graph", "!~"},      {0, "lower", "az"},
	{0, "print", " ~"},      {0, "punct", "!/:@[`{~"},
	{0, "space", "\t\r  "},  {0, "upper", "AZ"},
	{0, "xdigit", "09AFaf"},
};

#define NAMED_CLASS_COUNT (sizeof named_classes / sizeof named_classes[0])

static void
fail(struct compiler *compiler, const char *why)
{
	if (compiler->why == NULL)
		compiler->why = why;
	compiler->at = "";
}

static bool
accept_text(struct compiler *compiler, const char *text)
{
	bool is_there = strncmp(compiler->at, text, strlen(text)) == 0;

	compiler->at += is_there ? strlen(text) : 0;
	return is_there;
}

/* ---- instructions ---- */

/* A class costs as much as its ranges, because a search may compare with each. */
static void
insert(struct compiler *compiler, size_t at, struct pattern_instruction instruction)
{
	struct pattern *pattern = compiler->pattern;
	size_t cost = 1 + instruction.range_count / 8;

	if (compiler->budget < cost)
		fail(compiler, "expression too large");
	if (compiler->why != NULL)
		return;
	compiler->budget -= cost;
	ARRAY_RESERVE(pattern->instructions, pattern->capacity, pattern->count + 1);
	memmove(&pattern->instructions[at + 1], &pattern->instructions[at],
	        (pattern->count++ - at) * sizeof instruction);
	pattern->instructions[at] = instruction;
}

static void
emit(struct compiler *compiler, struct pattern_instruction instruction)
{
	insert(compiler, compiler->pattern->count, instruction);
}

static struct pattern_instruction
branch(enum pattern_opcode opcode, int offset)
{
	return (struct pattern_instruction){.opcode = opcode, .offset = offset};
}

static void
emit_anchor(struct compiler *compiler, unsigned anchors)
{
	emit(compiler, (struct pattern_instruction){.opcode = PATTERN_ASSERT, .anchors = anchors});
}

/* Emit the class of the ranges from FIRST_RANGE on. */
static void
emit_class(struct compiler *compiler, size_t first_range, bool is_negated)
{
	emit(compiler, (struct pattern_instruction){
			       .opcode = PATTERN_CLASS,
			       .first_range = first_range,
			       .range_count = compiler->pattern->range_count - first_range,
			       .is_negated = is_negated,
			       .ignores_case = compiler->flags.ignores_case,
		       });
}

/* ---- classes ---- */

static void
add_range(struct compiler *compiler, uint32_t first, uint32_t last)
{
	struct pattern *pattern = compiler->pattern;

	ARRAY_RESERVE(pattern->ranges, pattern->range_capacity, pattern->range_count + 1);
	pattern->ranges[pattern->range_count++] = (struct pattern_range){first, last};
}

static void
add_named_class(struct compiler *compiler, const struct named_class *class, bool is_negated)
{
	bool is_one_case = strcmp(class->name, "lower") == 0 || strcmp(class->name, "upper") == 0;
	const char *range = is_one_case && compiler->flags.ignores_case ? "AZaz" : class->ranges;
	uint32_t next = 0;

	for (; *range != '\0'; range += 2) {
		if (is_negated)
			add_range(compiler, next, (uint32_t)range[0] - 1);
		else
			add_range(compiler, (uint32_t)range[0], (uint32_t)range[1]);
		next = (uint32_t)range[1] + 1;
	}
	if (is_negated)
		add_range(compiler, next, RUNE_MAX);
}

/* \d, \S and so on. */
static bool
accept_letter_class(struct compiler *compiler)
{
	for (size_t i = 0; compiler->at[0] == '\\' && i < NAMED_CLASS_COUNT; i++) {
		const struct named_class *class = &named_classes[i];

		if (class->letter == 0 || tolower((uint8_t)compiler->at[1]) != class->letter)
			continue;
		add_named_class(compiler, class, compiler->at[1] != class->letter);
		compiler->at += 2;
		return true;
	}
	return false;
}

/* [:alpha:], [:^digit:] and so on. */
static bool
accept_posix_class(struct compiler *compiler)
{
	bool is_negated;

	if (strstr(compiler->at, ":]") == NULL || !accept_text(compiler, "[:"))
		return false;
	is_negated = accept_text(compiler, "^");
	for (size_t i = 0; i < NAMED_CLASS_COUNT; i++)
		if (named_classes[i].name[0] != '\0' &&
		    accept_text(compiler, named_classes[i].name)) {
			add_named_class(compiler, &named_classes[i], is_negated);
			if (accept_text(compiler, ":]"))
				return true;
		}
	fail(compiler, "invalid character class range");
	return true;
}

static uint32_t
parse_hexadecimal(struct compiler *compiler)
{
	bool is_braced = accept_text(compiler, "{");
	uint32_t rune = 0;
	unsigned count = 0;

	for (; isxdigit((uint8_t)*compiler->at) && count < (is_braced ? 6 : 2); count++) {
		int digit = tolower((uint8_t)*compiler->at++);

		rune = rune * 16 + (uint32_t)(isdigit(digit) ? digit - '0' : digit - 'a' + 10);
	}
	if (is_braced ? count == 0 || !accept_text(compiler, "}") : count != 2)
		fail(compiler, "invalid escape sequence");
	return rune;
}

static uint32_t
parse_character(struct compiler *compiler)
{
	static const char letters[] = "afnrtv", controls[] = "\a\f\n\r\t\v";
	char letter;

	if (!accept_text(compiler, "\\"))
		return pattern_next_rune(&compiler->at);
	if (accept_text(compiler, "x"))
		return parse_hexadecimal(compiler);
	letter = *compiler->at;
	if (letter == '\0' || (isalnum((uint8_t)letter) && strchr(letters, letter) == NULL)) {
		fail(compiler, "invalid or unsupported escape sequence");
		return 0;
	}
	if (!isalnum((uint8_t)letter))
		return pattern_next_rune(&compiler->at);
	compiler->at++;
	return (uint32_t)controls[strchr(letters, letter) - letters];
}

static void
parse_range(struct compiler *compiler)
{
	uint32_t first = parse_character(compiler), last = first;

	if (compiler->at[0] == '-' && compiler->at[1] != ']' && compiler->at[1] != '\0') {
		compiler->at++;
		last = parse_character(compiler);
	}
	if (last < first)
		fail(compiler, "invalid character class range");
	add_range(compiler, first, last);
}

/* After '['.  A leading ']' stands for itself. */
static void
parse_class(struct compiler *compiler)
{
	size_t first_range = compiler->pattern->range_count;
	bool is_negated = accept_text(compiler, "^");

	do {
		if (*compiler->at == '\0') {
			fail(compiler, "missing closing ]");
			return;
		}
		if (!accept_posix_class(compiler) && !accept_letter_class(compiler))
			parse_range(compiler);
	} while (!accept_text(compiler, "]"));
	emit_class(compiler, first_range, is_negated);
}

/* ---- groups and atoms ---- */

static void parse_alternatives(struct compiler *compiler);

/* After "(?".  Return true if a group follows, and false if the flags stand alone. */
static bool
parse_flags(struct compiler *compiler)
{
	bool is_set = true;

	if (accept_text(compiler, "P<") || accept_text(compiler, "<")) {
		while (isalnum((uint8_t)*compiler->at) || *compiler->at == '_')
			compiler->at++;
		if (!accept_text(compiler, ">"))
			fail(compiler, "invalid named capture");
		return true;
	}
	for (;;) {
		if (accept_text(compiler, "i"))
			compiler->flags.ignores_case = is_set;
		else if (accept_text(compiler, "m"))
			compiler->flags.is_multiline = is_set;
		else if (accept_text(compiler, "s"))
			compiler->flags.dot_matches_newline = is_set;
		else if (is_set && accept_text(compiler, "-"))
			is_set = false;
		else if (!accept_text(compiler, "U")) /* greediness does not change what matches */
			break;
	}
	if (accept_text(compiler, ":"))
		return true;
	if (!accept_text(compiler, ")"))
		fail(compiler, "invalid or unsupported Perl syntax");
	return false;
}

static void
parse_group(struct compiler *compiler)
{
	struct flags outer = compiler->flags;

	if (accept_text(compiler, "?") && !parse_flags(compiler))
		return;
	if (++compiler->depth > DEPTH_MAX)
		fail(compiler, "expression nests too deeply");
	parse_alternatives(compiler);
	if (!accept_text(compiler, ")"))
		fail(compiler, "missing closing )");
	compiler->depth--;
	compiler->flags = outer;
}

static unsigned
accept_anchor(struct compiler *compiler)
{
	bool is_multiline = compiler->flags.is_multiline;

	return accept_text(compiler, "^")   ? (is_multiline ? ANCHOR_LINE_START : ANCHOR_TEXT_START)
	       : accept_text(compiler, "$") ? (is_multiline ? ANCHOR_LINE_END : ANCHOR_TEXT_END)
	       : accept_text(compiler, "\\A") ? ANCHOR_TEXT_START
	       : accept_text(compiler, "\\z") ? ANCHOR_TEXT_END
	       : accept_text(compiler, "\\b") ? ANCHOR_WORD_BOUNDARY
	       : accept_text(compiler, "\\B") ? ANCHOR_NO_WORD_BOUNDARY
	                                      : 0;
}

static void
parse_atom(struct compiler *compiler)
{
	size_t first_range = compiler->pattern->range_count;
	unsigned anchors = accept_anchor(compiler);

	if (anchors != 0) {
		emit_anchor(compiler, anchors);
	} else if (accept_text(compiler, "(")) {
		parse_group(compiler);
	} else if (accept_text(compiler, "[")) {
		parse_class(compiler);
	} else if (accept_text(compiler, ".")) {
		if (!compiler->flags.dot_matches_newline)
			add_range(compiler, '\n', '\n');
		emit_class(compiler, first_range, true);
	} else if (strchr("*+?", *compiler->at) != NULL) {
		fail(compiler, "missing argument to repetition operator");
	} else {
		if (!accept_letter_class(compiler)) {
			uint32_t rune = parse_character(compiler);

			add_range(compiler, rune, rune);
		}
		emit_class(compiler, first_range, false);
	}
}

/* ---- repetitions ---- */

/* {N}, {N,} or {N,M}.  Any other brace stands for itself. */
static bool
accept_counts(struct compiler *compiler, size_t *minimum, size_t *maximum)
{
	char *end;

	if (compiler->at[0] != '{' || !isdigit((uint8_t)compiler->at[1]))
		return false;
	*maximum = *minimum = strtoul(compiler->at + 1, &end, 10);
	if (end[0] == ',' && isdigit((uint8_t)end[1])) {
		*maximum = strtoul(end + 1, &end, 10);
	} else if (end[0] == ',') {
		*maximum = UNBOUNDED;
		end++;
	}
	if (*end != '}')
		return false;
	compiler->at = end + 1;
	if (*minimum > REPEAT_MAX || *maximum < *minimum ||
	    (*maximum > REPEAT_MAX && *maximum != UNBOUNDED))
		fail(compiler, "invalid repeat count");
	return compiler->why == NULL;
}

static bool
accept_repetition(struct compiler *compiler, size_t *minimum, size_t *maximum)
{
	*minimum = *compiler->at == '+';
	*maximum = *compiler->at == '?' ? 1 : UNBOUNDED;
	if (!accept_text(compiler, "*") && !accept_text(compiler, "+") &&
	    !accept_text(compiler, "?") && !accept_counts(compiler, minimum, maximum))
		return false;
	accept_text(compiler, "?"); /* not greedy */
	return true;
}

/* Replace the instructions from START on by copies: MINIMUM required ones, then optional ones. */
static void
repeat(struct compiler *compiler, size_t start, size_t minimum, size_t maximum)
{
	struct pattern *pattern = compiler->pattern;
	size_t size = pattern->count - start;
	size_t copies = maximum != UNBOUNDED ? maximum : minimum > 0 ? minimum : 1;
	struct pattern_instruction *atom;

	if (size == 0)
		return;
	atom = memcpy(check_malloc(size * sizeof *atom), &pattern->instructions[start],
	              size * sizeof *atom);
	pattern->count = start;
	compiler->budget += size;
	for (size_t i = 0; i < copies && compiler->why == NULL; i++) {
		bool loops = maximum == UNBOUNDED && i + 1 == copies;

		if (i >= minimum)
			emit(compiler, branch(PATTERN_SPLIT, (int)size + 1 + loops));
		for (size_t k = 0; k < size; k++)
			emit(compiler, atom[k]);
		if (loops)
			emit(compiler, branch(PATTERN_SPLIT, -(int)size));
	}
	free(atom);
}

static void
parse_sequence(struct compiler *compiler)
{
	while (strchr("|)", *compiler->at) == NULL) { /* also ends at the zero */
		size_t start = compiler->pattern->count, minimum, maximum;

		parse_atom(compiler);
		if (accept_repetition(compiler, &minimum, &maximum))
			repeat(compiler, start, minimum, maximum);
	}
}

static void
parse_alternatives(struct compiler *compiler)
{
	struct pattern *pattern = compiler->pattern;
	size_t start = pattern->count;

	parse_sequence(compiler);
	while (accept_text(compiler, "|")) {
		size_t jump = pattern->count + 1;

		insert(compiler, start, branch(PATTERN_SPLIT, (int)(jump - start) + 1));
		emit(compiler, branch(PATTERN_JUMP, 1));
		parse_sequence(compiler);
		if (compiler->why == NULL)
			pattern->instructions[jump].offset = (int)(pattern->count - jump);
	}
}

struct pattern *
pattern_new(const char *text, size_t *budget, const char **why)
{
	struct compiler compiler = {
		.pattern = check_calloc(1, sizeof(struct pattern)), .at = text, .budget = *budget};

	parse_alternatives(&compiler);
	if (*compiler.at != '\0')
		fail(&compiler, "unexpected )");
	*budget = compiler.budget;
	*why = compiler.why;
	if (compiler.why == NULL)
		return compiler.pattern;
	pattern_free(compiler.pattern);
	return NULL;
}

void
pattern_free(struct pattern *pattern)
{
	if (pattern == NULL)
		return;
	free(pattern->instructions);
	free(pattern->ranges);
	free(pattern);
}
