/* Addresses of members, as text: who can reach whom.  Nothing is resolved or dialled. */
#ifndef CLIENT_CLI_PLACE_H
#define CLIENT_CLI_PLACE_H

#include <stdbool.h>

#include "client/synod.h"

/* Reached from its own machine only. */
bool place_is_local(const char *address);

/* The same of each of ADDRESSES, which have commas between them. */
bool place_are_local(const char *addresses);

/* Where other machines reach MEMBER and may do everything; NULL: nowhere. */
const char *place_open_at(const struct synod_member_status *member);

/* Where a member listens on every address of its machine. */
bool place_is_any(const char *address);

/* Whether clients of one of MEMBERS connect to ADDRESS. */
bool place_is_for_clients(const struct synod_members *members, const char *address);

/* The first of MEMBERS that a member at ADDRESS, on another machine, could not reach; whom it
 * REPLACES (or NULL) does not count.  NULL if there is none, or ADDRESS is none to be reached at.
 */
const struct synod_member *place_hides_from(const struct synod_members *members,
                                            const char *address, const char *replaces);

#endif
