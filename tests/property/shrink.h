/* Runs test cases in child processes, so that aborts and endless loops can be shortened too. */
#ifndef TESTS_PROPERTY_SHRINK_H
#define TESTS_PROPERTY_SHRINK_H

#include "tests/property/run.h"

/* Return zeroed memory that child processes share. */
void *shared_alloc(size_t size);

/* Call RUN in a child process.  If that fails, or TOTALS stop growing, return false and fill
 * FAILURE. */
bool run_isolated(void (*run)(void *context), void *context, const struct run_totals *totals,
                  struct failure *failure);

/* Remove STEPS for as long as the same property fails, and print the commands that remain. */
void shrink_and_print(const struct run_options *options, struct step *steps, size_t count,
                      const struct failure *failure);

#endif
