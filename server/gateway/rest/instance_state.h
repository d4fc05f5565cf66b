/* The state that an operator sees for a record of the catalog, and the search in records. */
#ifndef SERVER_GATEWAY_REST_INSTANCE_STATE_H
#define SERVER_GATEWAY_REST_INSTANCE_STATE_H

#include "client/record/instance_status.h"
#include "server/gateway/catalog/grant.h"
#include "shared/base/json_writer.h"

struct instance_status entry_status(const struct catalog_instance *entry);

/* Return true if ENTRY needs an operator's attention. */
bool entry_is_failing(const struct catalog_instance *entry);

/* Parse comma-separated names of states into a set of bits.  Return false for another word. */
bool instance_states_parse(const char *text, unsigned *states);

/* Write "counts" and "silent_counts", each {STATE: COUNT, ...}. */
void instance_counts_write(struct json_writer *json, const struct instance_counts *counts);

/* Write the ID and the state of ENTRY, and either the instance and its host, or why it is
 * malformed. */
void instance_state_write(struct json_writer *json, const char *key,
                          const struct catalog_view *view, const struct catalog_grant *grant,
                          const struct catalog_instance *entry);

/* Return true if WORD occurs in a field of ENTRY, in any letter case.  NAME=VALUE must match
 * exactly, as in lookups. */
bool instance_contains(const struct catalog_instance *entry, const char *word);

#endif
