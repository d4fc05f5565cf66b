/* Runs one test case: the first step draws a profile, and each further step is one action. */
#ifndef TESTS_PROPERTY_RUN_H
#define TESTS_PROPERTY_RUN_H

#include "tests/property/profile.h"

struct run_options {
	const struct replica_ops *released; /* if not NULL, the last replica; its level is kept */
	bool tests_released; /* all replicas are of that version, and all properties are checked */
	enum sizes sizes;
	bool is_traced; /* print each input */
};

/* A run adds to these as it goes, so they are current when it fails. */
struct run_totals {
	uint64_t steps, commands, reads, restarts, too_large, allocation_peak;
	uint64_t successes[UINT8_MAX + 1]; /* by operation */
	uint64_t verb_successes[16];       /* by enum kv_verb */
};

/* Return only if all properties hold: see failure.h. */
void run_steps(const struct run_options *options, const struct step *steps, size_t count,
               struct run_totals *totals);

#endif
