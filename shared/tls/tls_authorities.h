/*
 * The CAs of members and of clients, and which of them a certificate comes from.
 *
 * Every certificate in the two files is a trust anchor, whether it is self-signed or not.  The
 * anchor nearest to a peer's certificate decides whether the peer is a member or a client.
 *
 * A CA is often handed out together with the CAs above it.  Such a parent counts only for the
 * certificates that it has signed itself, so that its other subordinate CAs are not trusted by
 * accident.  A CA that is also a client CA, or is above one, never identifies a member.
 *
 * All functions are called between tls_enter() and tls_leave().
 */
#ifndef SHARED_TLS_AUTHORITIES_H
#define SHARED_TLS_AUTHORITIES_H

#include "shared/tls/tls_engine.h"

enum tls_role {
	TLS_ROLE_NONE,
	TLS_ROLE_CLIENT,
	TLS_ROLE_MEMBER,
};

struct tls_authorities;

/* Classify the CAs in FILES, which were read with OPTIONS.  Returns SYNOD_BAD_CONFIG, with the
 * reason in WHY (TLS_WHY_SIZE), if a client certificate could pass for a member's. */
int tls_authorities_new(const struct tls_options *options, const struct tls_files *files,
                        struct tls_authorities **result, char *why);
void tls_authorities_free(struct tls_authorities *authorities); /* accepts NULL */

/* Return the role of the first certificate of CHAIN, which has been verified. */
enum tls_role tls_authorities_role(const struct tls_authorities *authorities,
                                   STACK_OF(X509) * chain);

/* Return true if NEXT trusts every CA of PREVIOUS in the same way. */
bool tls_authorities_cover(const struct tls_authorities *next,
                           const struct tls_authorities *previous);

/* Find the certificate in FILES that expires first.  One that has a renewed copy with the same
 * subject and key in the same file does not count. */
void tls_first_expiry(const struct tls_files *files, struct tls_expiry *expiry);

/* Do the same for the CAs only. */
void tls_first_ca_expiry(const struct tls_files *files, struct tls_expiry *expiry);

#endif
