/*
 * The field "port_sharers" of a probed check: the sessions' records that have had the instance's
 * address and port (server/health/successors.h).
 *
 * It is a string with the 64-bit hash of each in hexadecimal, separated by spaces.  A list that is
 * too long becomes "*", which contains every hash.  An absent slice is the empty list.
 */
#ifndef CLIENT_RECORD_PORT_SHARERS_H
#define CLIENT_RECORD_PORT_SHARERS_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define PORT_SHARERS     "port_sharers"
#define PORT_SHARERS_ALL "*"
#define PORT_SHARERS_MAX 100

/* Return the list of the check at INDEX in the text of a RECORD. */
struct slice port_sharers_of(struct slice record, size_t index);

/* Return the list that is the JSON text VALUE. */
struct slice port_sharers_parse(struct slice value);

bool port_sharers_is_full(struct slice list);
bool port_sharers_has(struct slice list, uint64_t hash);
bool port_sharers_include(struct slice list, struct slice others);

void port_sharers_add(struct buffer *list, uint64_t hash);
void port_sharers_merge(struct buffer *list, struct slice others);

#endif
