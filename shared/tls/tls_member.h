/*
 * Decides which member a certificate from the members' CA belongs to.
 *
 * A certificate belongs to a member in two cases:
 *
 *  1. Its common name is exactly the member's name.  This does not depend on any address.  A DNS
 *     name does as well, unless the certificate is for another member's host instead.
 *  2. It is for the host name in the member's peer address, and for no other member's name or host
 *     name.  Host names are compared without regard to case and to a final dot.  Names that belong
 *     to no member, such as that of a service in front of all of them, have no effect.
 *
 * Wildcards and IP addresses never identify a member: the first match several hosts, and the second
 * pass from one host to another.  Members that share a host need the first case, unless they also
 * share the port: then one replaces the other.  Certificates that `synod cert` has issued count by
 * their common name only, so that no member passes for another one on the same host.
 *
 * The addresses in a claim must come from the configuration, or from a member that has already been
 * identified.  An address that the peer announces in its handshake, or connects from, proves
 * nothing.
 */
#ifndef SHARED_TLS_MEMBER_H
#define SHARED_TLS_MEMBER_H

#include <stdbool.h>
#include <stddef.h>

#include "shared/net/transport.h"

struct tls_member {
	const char *name;
	const char *address; /* "HOST:PORT" for peers; empty if it is not known yet */
};

/* A peer says that it is MEMBER.  OTHERS are the current members, and may include MEMBER. */
struct tls_claim {
	struct tls_member member;
	const struct tls_member *others;
	size_t other_count;
};

/*
 * Return true if the peer's certificate on BASE supports CLAIM.  Otherwise write the reason to WHY;
 * it may be empty.
 *
 * Without an address, any certificate for a host name that belongs to no other member is enough,
 * and the caller must repeat the check when it learns the address.
 */
bool tls_member_check_stream(struct stream *base, const struct tls_claim *claim, char *why,
                             size_t size);

/* Do the same for the first certificate in FILE.  An unreadable file supports no claim. */
bool tls_member_check_file(const char *file, const struct tls_claim *claim);

#endif
