/* Encodes the client behind a session or lease. */
#ifndef CLIENT_JSON_CLIENT_H
#define CLIENT_JSON_CLIENT_H

#include "client/synod.h"
#include "shared/base/json_writer.h"

/* Return the time since the Unix time SINCE_MS by this machine's clock; 0 if it is ahead. */
uint64_t age_ms_since(uint64_t since_ms);

/* Write user, address, client_name, opened_ms and age_ms into an open object, with null for what is
 * unknown.  OWNER may be NULL. */
void json_client(struct json_writer *json, const struct synod_owner *owner);

#endif
