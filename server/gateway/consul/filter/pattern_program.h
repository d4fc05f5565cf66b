/* A compiled pattern: an automaton as in K. Thompson, "Regular expression search algorithm", 1968.
 */
#ifndef SERVER_GATEWAY_CONSUL_FILTER_PATTERN_PROGRAM_H
#define SERVER_GATEWAY_CONSUL_FILTER_PATTERN_PROGRAM_H

#include <stdint.h>

#include "server/gateway/consul/filter/pattern.h"

#define RUNE_MAX 0x10ffff

enum pattern_opcode {
	PATTERN_CLASS,  /* consume a character that is in one of the ranges */
	PATTERN_ASSERT, /* continue if the position is one of `anchors` */
	PATTERN_SPLIT,  /* continue both here and at `offset` */
	PATTERN_JUMP,
};

enum pattern_anchor {
	ANCHOR_TEXT_START = 1 << 0,
	ANCHOR_TEXT_END = 1 << 1,
	ANCHOR_LINE_START = 1 << 2,
	ANCHOR_LINE_END = 1 << 3,
	ANCHOR_WORD_BOUNDARY = 1 << 4,
	ANCHOR_NO_WORD_BOUNDARY = 1 << 5,
};

struct pattern_range {
	uint32_t first, last;
};

/* Offsets are relative, so a sequence of instructions can be moved and copied. */
struct pattern_instruction {
	enum pattern_opcode opcode;
	int offset;
	unsigned anchors;
	size_t first_range, range_count;
	bool is_negated, ignores_case;
};

/* Running past the last instruction is a match. */
struct pattern {
	struct pattern_instruction *instructions;
	size_t count, capacity;
	struct pattern_range *ranges;
	size_t range_count, range_capacity;
};

/* Return the character at *TEXT and move behind it.  An invalid byte stands for itself. */
uint32_t pattern_next_rune(const char **text);

#endif
