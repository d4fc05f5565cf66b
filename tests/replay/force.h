/*
 * Replaces level_has() in the build of the state machine that rules.sh uses.  The variable
 * FORCE_ON or FORCE_OFF names a rule, such as RULE_SASL, that then applies at every level or at
 * none.
 */
#ifndef TESTS_REPLAY_FORCE_H
#define TESTS_REPLAY_FORCE_H

#include <stdlib.h>
#include <string.h>

#include "shared/protocol/level.h"

static inline bool
is_forced(const char *variable, const char *rule)
{
	const char *name = getenv(variable);

	return name != NULL && strcmp(name, rule) == 0;
}

/* The rules of one level have the same value, so only their names tell them apart. */
#define level_has(level, rule)                                                                     \
	(is_forced("FORCE_ON", #rule) || (!is_forced("FORCE_OFF", #rule) && level_has(level, rule)))

#endif
