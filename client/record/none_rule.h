/* Decides whether a new `none` rule would take effect, for the command and the REST API. */
#ifndef CLIENT_RECORD_NONE_RULE_H
#define CLIENT_RECORD_NONE_RULE_H

#include "client/synod.h"

/*
 * Return a static text that says why `none` for SUBJECT at PATH would hide nothing at the feature
 * level LEVEL, or null.  ACCESS is the result of synod_access() for that subject and path.
 */
[[nodiscard]] const char *none_rule_mistake(const struct synod_access *access, const char *subject,
                                            const char *path, uint64_t level);

#endif
