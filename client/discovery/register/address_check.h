/* Follows an address that was derived from a route of this host.  Not installed. */
#ifndef CLIENT_DISCOVERY_REGISTER_ADDRESS_CHECK_H
#define CLIENT_DISCOVERY_REGISTER_ADDRESS_CHECK_H

#include "client/discovery.h"

/* Make the instance critical while this host lacks its address.  The library calls this for a
 * wildcard; a caller that has derived the address itself calls it once, before it deregisters. */
int registration_check_address(struct synod_service *service);

void registration_stop_address_check(struct synod_service *service);

bool registration_has_lost_address(struct synod_service *service);

#endif
