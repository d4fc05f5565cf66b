/* What synod_services() has found, beyond the public interface. */
#ifndef CLIENT_DISCOVERY_SERVICES_H
#define CLIENT_DISCOVERY_SERVICES_H

#include "client/record/lookup_status.h"

/* Return the counts of SERVICES->services[INDEX]. */
const struct lookup_counts *services_lookup_counts(const struct synod_services *services,
                                                   size_t index);

#endif
