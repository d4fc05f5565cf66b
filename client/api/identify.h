/* Who a handle is, from what its credentials say. */
#ifndef CLIENT_API_IDENTIFY_H
#define CLIENT_API_IDENTIFY_H

#include "client/api/handle.h"

/* Fill synod->login.  SYNOD_OK; BAD_CONFIG, IO or NO_MEMORY with WHY (TLS_WHY_SIZE). */
int identify(struct synod *synod, const struct synod_options *options,
             const struct credentials *credentials, bool vouches, char *why);

#endif
