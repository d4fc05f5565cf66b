/* Prints a test case as a list of commands. */
#ifndef TESTS_PROPERTY_DESCRIBE_H
#define TESTS_PROPERTY_DESCRIBE_H

#include "tests/property/profile.h"

void describe_profile(const struct profile *profile);
/* SLOT is that of the next command, and the id of a session or lease that it opens. */
void describe_input(const struct input *input, uint64_t slot);
void describe_outcome(const struct outcome *outcome);

#endif
