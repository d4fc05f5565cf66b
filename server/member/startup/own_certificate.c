/* Applies the check of the peers' handshake to this member's certificate file. */
#include "server/member/startup/own_certificate.h"

#include <stdio.h>

#include "server/network/greeting.h"

bool
own_certificate_is_accepted(const char *file, const char *name, const struct identity *identity)
{
	const struct member_identity *known = greeting_member(identity, identity->self);
	struct member_identity self = known != NULL ? *known : (struct member_identity){0};
	struct tls_member others[MEMBERS_MAX];
	struct tls_claim claim;

	snprintf(self.name, sizeof self.name, "%s", name);
	claim = greeting_claim(identity, &self, others);
	return tls_member_check_file(file, &claim);
}
