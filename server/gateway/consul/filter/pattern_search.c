/* Runs a pattern by following all its states at once. */
#include <ctype.h>
#include <stdlib.h>

#include "server/gateway/consul/filter/pattern_program.h"
#include "shared/base/check.h"

struct search {
	const struct pattern *pattern;
	size_t *pending, pending_count; /* instructions to follow at this position */
	size_t *waiting, waiting_count; /* classes that wait for the next character */
	size_t *seen_at; /* for each instruction, the last position that reached it */
	size_t position;
};

uint32_t
pattern_next_rune(const char **text)
{
	uint8_t lead = (uint8_t) * (*text)++;
	unsigned more = lead >= 0xf0 ? 3 : lead >= 0xe0 ? 2 : lead >= 0xc0 ? 1 : 0;
	uint32_t rune = more > 0 ? lead & (0x3fu >> more) : lead;

	for (; more > 0 && ((uint8_t) * *text & 0xc0) == 0x80; more--)
		rune = rune << 6 | ((uint8_t) * (*text)++ & 0x3f);
	return rune;
}

static bool
is_word(uint32_t rune)
{
	return rune < 128 && (isalnum((int)rune) || rune == '_');
}

/* BEFORE and AFTER are 0 at the ends of the text. */
static unsigned
anchors_between(uint32_t before, uint32_t after)
{
	return (before == 0 ? ANCHOR_TEXT_START : 0) | (after == 0 ? ANCHOR_TEXT_END : 0) |
	       (before == 0 || before == '\n' ? ANCHOR_LINE_START : 0) |
	       (after == 0 || after == '\n' ? ANCHOR_LINE_END : 0) |
	       (is_word(before) != is_word(after) ? ANCHOR_WORD_BOUNDARY : ANCHOR_NO_WORD_BOUNDARY);
}

static bool
accepts(const struct pattern *pattern, const struct pattern_instruction *class, uint32_t rune)
{
	uint32_t other =
		class->ignores_case && rune < 128 && isalpha((int)rune) ? rune ^ 0x20 : rune;

	for (size_t i = 0; i < class->range_count; i++) {
		const struct pattern_range *range = &pattern->ranges[class->first_range + i];

		if ((rune >= range->first && rune <= range->last) ||
		    (other >= range->first && other <= range->last))
			return !class->is_negated;
	}
	return class->is_negated;
}

static void
reach(struct search *search, size_t instruction)
{
	if (search->seen_at[instruction] == search->position)
		return;
	search->seen_at[instruction] = search->position;
	search->pending[search->pending_count++] = instruction;
}

/* Follow the instructions that consume nothing.  Return true at the end of the program. */
static bool
follow(struct search *search, unsigned anchors)
{
	search->waiting_count = 0;
	while (search->pending_count > 0) {
		size_t at = search->pending[--search->pending_count];
		const struct pattern_instruction *instruction;

		if (at == search->pattern->count)
			return true;
		instruction = &search->pattern->instructions[at];
		if (instruction->opcode == PATTERN_CLASS)
			search->waiting[search->waiting_count++] = at;
		if (instruction->opcode == PATTERN_SPLIT || instruction->opcode == PATTERN_JUMP)
			reach(search, at + (size_t)instruction->offset);
		if (instruction->opcode == PATTERN_SPLIT || (instruction->anchors & anchors) != 0)
			reach(search, at + 1);
	}
	return false;
}

bool
pattern_matches(const struct pattern *pattern, const char *text)
{
	size_t size = pattern->count + 1, *memory = check_calloc(3 * size, sizeof *memory);
	struct search search = {pattern, memory, 0, memory + size, 0, memory + 2 * size, 1};
	uint32_t before = 0;
	bool is_match;

	for (;;) {
		bool is_end = *text == '\0';
		uint32_t rune = is_end ? 0 : pattern_next_rune(&text);

		reach(&search, 0);
		is_match = follow(&search, anchors_between(before, rune));
		if (is_match || is_end)
			break;
		search.position++;
		for (size_t i = 0; i < search.waiting_count; i++)
			if (accepts(pattern, &pattern->instructions[search.waiting[i]], rune))
				reach(&search, search.waiting[i] + 1);
		before = rune;
	}
	free(memory);
	return is_match;
}
