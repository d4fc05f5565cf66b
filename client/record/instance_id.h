/* Decides which instance an operator's ID means, for the command and the REST API. */
#ifndef CLIENT_RECORD_INSTANCE_ID_H
#define CLIENT_RECORD_INSTANCE_ID_H

#include "client/record/record.h"

/* Search LISTING, the children of a service with their data and stat, for the instance called WORD,
 * or else for those that have WORD as their ID in Consul's API.  Stores their *COUNT, and the ID of
 * the last.  Returns false if memory ran out. */
bool instance_id_find(const struct synod_result *listing, const char *word,
                      char id[INSTANCE_ID_SIZE], size_t *count);

#endif
