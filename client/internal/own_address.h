/* Finds the address that replaces the wildcard of a registration: the one from which this host
 * reaches the ensemble.  This header is not installed. */
#ifndef CLIENT_INTERNAL_OWN_ADDRESS_H
#define CLIENT_INTERNAL_OWN_ADDRESS_H

#include "client/synod.h"

#define OWN_ADDRESS_SIZE 64

/* Stands in a record until the address is found.  It is never published. */
#define OWN_ADDRESS_PENDING "localhost"

/* Store the address in OWN and return true if the first endpoint shows it without any waiting. */
bool own_address_now(struct synod *synod, bool accepts_ipv6, char own[OWN_ADDRESS_SIZE]);

/* Start the search.  After SYNOD_OK, CALL's callback gets the address as result->node.path, with
 * this thread's cancellation token and trace context. */
int own_address_find(struct synod *synod, bool accepts_ipv6, const struct synod_call *call);

/* If *ADDRESS is a wildcard, wait for the search and point it to OWN.  WHY explains an error. */
int own_address_replace(struct synod *synod, unsigned timeout_ms, const char **address,
                        char own[OWN_ADDRESS_SIZE], char *why, size_t why_size);

#endif
