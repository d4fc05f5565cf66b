/* Compares this member's entry in the `peers` setting with the data directory. */
#ifndef SERVER_CONFIG_OWN_ENTRY_H
#define SERVER_CONFIG_OWN_ENTRY_H

#include "server/config/config.h"

/* Return true if `peers` has an entry for this member that has not had its effect yet. */
bool own_entry_is_new(const struct config *config);

#endif
