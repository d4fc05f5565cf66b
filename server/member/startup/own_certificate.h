/* Predicts whether the other members will accept this member's certificate as its own. */
#ifndef SERVER_MEMBER_OWN_CERTIFICATE_H
#define SERVER_MEMBER_OWN_CERTIFICATE_H

#include "server/storage/identity.h"

/* Return true if the certificate in FILE identifies the member NAME, which is IDENTITY's own one.
 * IDENTITY is empty for a member that has yet to join. */
bool own_certificate_is_accepted(const char *file, const char *name,
                                 const struct identity *identity);

#endif
