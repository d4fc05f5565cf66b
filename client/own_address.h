/* Replaces the wildcard address of a registration.  This header is not installed. */
#ifndef CLIENT_OWN_ADDRESS_H
#define CLIENT_OWN_ADDRESS_H

#include <stddef.h>

#define OWN_ADDRESS_SIZE 64

struct synod;

/*
 * If *ADDRESS is a wildcard, point it to OWN, which gets the address from which this host reaches
 * the ensemble.  That can block: it resolves host names, and if all endpoints are on loopback it
 * asks them for the members' addresses.  On failure, return an error and write the reason to WHY.
 */
int handle_replace_wildcard(struct synod *synod, const char **address, char own[OWN_ADDRESS_SIZE],
                            char *why, size_t why_size);

#endif
