/* Finds the certificate files that are well-formed, but that no peer would accept. */
#ifndef SHARED_TLS_USABLE_H
#define SHARED_TLS_USABLE_H

#include "shared/tls/tls.h"

/* Return true if the certificate of OPTIONS, if any, is for a server and valid, and if one of the
 * CAs has not expired.  With MAY_BE_EARLY the certificate may become valid later.  Otherwise WHY
 * (TLS_WHY_SIZE) gets the reason.  RENEWAL_S gets the time from which the certificate is about to
 * expire, in seconds since 1970; it may be NULL without a certificate. */
bool tls_files_are_usable(const struct tls_options *options, bool may_be_early, int64_t *renewal_s,
                          char *why);

#endif
