/*
 * The choices of one step.  A test case is a list of steps, each of STEP_SIZE bytes.  Small choices
 * consume these bytes, so that a fuzzer can change one of them and keep the others; all further
 * choices come from a generator that the step seeds.  Removing a step changes no other step.
 */
#ifndef TESTS_PROPERTY_CHOICE_H
#define TESTS_PROPERTY_CHOICE_H

#include "tests/support/random.h"

#define STEP_SIZE 32

struct step {
	uint8_t seed[8];
	uint8_t choices[STEP_SIZE - 8];
};

struct choice {
	struct step step;
	unsigned used;
	struct random random;
};

static inline struct choice
choice_of(const struct step *step)
{
	struct choice choice = {.step = *step};

	for (unsigned i = 0; i < sizeof step->seed; i++)
		choice.random.state = choice.random.state << 8 | step->seed[i];
	return choice;
}

/* Return a number below BOUND.  Make one choice per statement: C leaves the order of arguments and
 * initializers to the compiler, and a seed must mean the same with each. */
static inline unsigned
choose(struct choice *choice, unsigned bound)
{
	if (bound <= 64 && choice->used < sizeof choice->step.choices)
		return choice->step.choices[choice->used++] * bound >> 8;
	return (unsigned)random_below(&choice->random, bound);
}

static inline bool
one_in(struct choice *choice, unsigned count)
{
	return choose(choice, count) == count - 1;
}

#define COUNT_OF(array)          (sizeof(array) / sizeof *(array))
#define PICK(choice, array)      ((array)[choose(choice, COUNT_OF(array))])
#define ONE_OF(choice, ...)      PICK(choice, ((const uint64_t[]){__VA_ARGS__}))
#define ONE_TEXT_OF(choice, ...) PICK(choice, ((const char *const[]){__VA_ARGS__}))

/* Return LIMIT, or one less or more. */
static inline uint64_t
around(struct choice *choice, uint64_t limit)
{
	return limit - 1 + choose(choice, 3);
}

#endif
