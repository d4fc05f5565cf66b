/* The values of settings: their grammar, and words for what is wrong with one. */
#ifndef SERVER_CONFIG_VALUE_H
#define SERVER_CONFIG_VALUE_H

#include <stdbool.h>
#include <stdint.h>

#include "server/paxos/paxos.h"
#include "server/storage/identity.h"

#define VALUE_WHY_SIZE 400

/* NULL for a good value, else a static text that says what is allowed: as in shared/net/naming.h.
 */
const char *value_path(const char *text); /* not empty */
const char *value_door(const char *text); /* an address, or "off" */
const char *value_user(const char *text); /* a name that a user can have */

/* Is TEXT a name, a colon and a SHA-1 hash in base64? */
bool value_is_digest(const char *text);

/*
 * "NAME=HOST:PORT,..." into MEMBERS (PAXOS_VOTERS_MAX of them), sorted by name,
 * ids from 1.  SYNOD_OK, or SYNOD_BAD_CONFIG with words in WHY (VALUE_WHY_SIZE).
 */
int value_peers(const char *text, struct member_identity *members, unsigned *count, char *why);

/* How many letters must be inserted, removed or replaced to make B of A; 99 for long words. */
unsigned value_distance(const char *a, const char *b);

#endif
