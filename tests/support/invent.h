/*
 * Bodies of operations that are made up from their rows in shared/protocol/ops.def, for fuzzers:
 * every one is valid, and a new operation is among them as soon as it has its row.
 */
#ifndef TESTS_SUPPORT_INVENT_H
#define TESTS_SUPPORT_INVENT_H

#include "shared/protocol/protocol.h"

/* Where decisions come from: a fuzzer's bytes, and zeros behind them. */
struct choices {
	const uint8_t *at;
	const uint8_t *end;
};

/* Less than BOUND, which is at most 256. */
unsigned choose(struct choices *choices, unsigned bound);

/* One of the operations with CLASS. */
uint8_t invent_op(struct choices *choices, enum op_class class);

/* Append a body of OP, which has one: any but REFUSED and WATCH. */
void invent_body(struct choices *choices, uint8_t op, struct buffer *out);

#endif
