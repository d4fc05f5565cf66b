/* Tells whether a claim on a queue's item is still current. */
#ifndef SERVER_NAMESPACE_RECIPES_CLAIM_H
#define SERVER_NAMESPACE_RECIPES_CLAIM_H

#include "server/namespace/namespace.h"

/*
 * Set *IS_CURRENT if PATH names an item whose claim has TOKEN.  A claim that the user may not read
 * is not current, and neither is a pause.  Returns SYNOD_OK or a fault.
 */
[[nodiscard]] int claim_is_current(struct namespace *namespace, struct slice path, uint64_t token,
                                   bool *is_current);

#endif
