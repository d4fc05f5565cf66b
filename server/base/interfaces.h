/* The network interfaces of this machine.  Nothing here sends a packet or resolves a name. */
#ifndef SERVER_BASE_INTERFACES_H
#define SERVER_BASE_INTERFACES_H

#include <stdbool.h>

#include "server/base/ip_network.h"

/* Store the address from which this machine reaches IP.  Returns false if IP is a name, or if there
 * is no route. */
bool interfaces_address_towards(const char *ip, char own[IP_ADDRESS_TEXT_SIZE]);

/* Store up to COUNT_MAX addresses that other machines may be able to reach, and return their
 * number. IPv4 comes first. */
unsigned interfaces_list_addresses(char (*own)[IP_ADDRESS_TEXT_SIZE], unsigned count_max);

/* Store the first address that other machines may be able to reach, IPv4 before IPv6, or else
 * 127.0.0.1. */
void interfaces_first_address(char own[IP_ADDRESS_TEXT_SIZE]);

/* Return true if the host of ENDPOINT, a HOST:PORT, is numeric and belongs to an interface.  Unlike
 * bind(), this does not depend on the sysctl ip_nonlocal_bind. */
bool interfaces_have_endpoint(const char *endpoint);

/* Return the index of the interface that has ADDRESS, or 0. */
unsigned interfaces_index_of(const struct ip_address *address);

/* Return true if OWN, an address of this machine, is on a container bridge. */
bool interfaces_is_container_bridge(const char *own);

#endif
