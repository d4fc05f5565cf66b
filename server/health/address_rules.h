/*
 * The addresses that a health check may connect to.  Only those for an agent do I/O: they read
 * the addresses of its host.
 *
 * A check's origin is the host that registered it.  A loopback or unspecified target means that
 * host, so only a check that was registered on a member's own host reaches that member's loopback
 * interface.
 */
#ifndef SERVER_HEALTH_ADDRESS_RULES_H
#define SERVER_HEALTH_ADDRESS_RULES_H

#include "server/base/ip_network.h"

struct address_rules {
	const struct ip_networks *allowed; /* the setting check_networks; NULL: any */
	/* The host that registered the check: an address without brackets, or a name. */
	const char *origin;
	bool is_origin_local; /* it was registered through the loopback interface of this host */
	bool is_for_agent;    /* `allowed` does not restrict loopback, and the host's own link-local
	                         addresses pass */
};

/* Return whether HOST is a loopback or unspecified address, "localhost" or a name below it. */
bool address_rules_means_origin(const char *host);

/* Return whether ADDRESS is link-local and not a cloud's, so that it may be an agent's own. */
bool address_rules_is_link_local(const struct ip_address *address);

/* Return whether a connection to ADDRESS stays on this host. */
bool address_rules_is_own(const struct ip_address *address);

/* Return the host to resolve for the target HOST: HOST itself, or the origin. */
const char *address_rules_host(const struct address_rules *rules, const char *host);

/* Apply the rules to a resolved ADDRESS, which may be replaced by that of the origin.  Returns NULL
 * if a check may connect to it, or else a static text with the reason. */
const char *address_rules_apply(const struct address_rules *rules, struct ip_address *address);

/* The same for a target that is not resolved yet.  A name passes: the rules apply to its addresses
 * at each probe. */
const char *address_rules_refuse_host(const struct address_rules *rules, const char *host);

#endif
