/* Finds the address of this host that the ensemble's other clients can reach. */
#include "client/own_address.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "client/api/handle.h"
#include "shared/net/source_address.h"
#include "shared/net/wildcard.h"

_Static_assert(OWN_ADDRESS_SIZE == SOURCE_ADDRESS_SIZE, "one holds the other");

static bool
is_external(const char *own)
{
	return own[0] != '\0' && !source_address_is_loopback(own);
}

/* The first address counts, unless it is on loopback and a later one is not. */
static void
try_route(const char *endpoint, int family, char *own)
{
	char address[SOURCE_ADDRESS_SIZE];

	if (!is_external(own) && source_address(endpoint, family, address) &&
	    (own[0] == '\0' || is_external(address)))
		stpcpy(own, address);
}

static int
try_members(struct synod *synod, int family, char *own)
{
	struct synod_members *members;
	int error = synod_members(synod, 0, &members);

	if (error != SYNOD_OK)
		return error;
	for (size_t i = 0; i < members->member_count; i++)
		try_route(members->members[i].client_address, family, own);
	for (size_t i = 0; i < members->member_count; i++)
		try_route(members->members[i].peer_address, family, own);
	synod_members_free(members);
	return SYNOD_OK;
}

int
handle_replace_wildcard(struct synod *synod, const char **address, char own[OWN_ADDRESS_SIZE],
                        char *why, size_t why_size)
{
	int family, error;

	if (!address_is_wildcard(*address))
		return SYNOD_OK;
	error = synod != NULL ? handle_check(synod) : SYNOD_BAD_ARGUMENT;
	if (error != SYNOD_OK)
		return error;
	family = wildcard_accepts_ipv6(*address) ? AF_UNSPEC : AF_INET;
	own[0] = '\0';
	for (unsigned i = 0; i < endpoints_count(&synod->endpoints); i++)
		try_route(endpoints_at(&synod->endpoints, i), family, own);
	if (own[0] == '\0') {
		snprintf(why, why_size,
		         "address: a wildcard, and this host has no %sroute to the ensemble; give "
		         "the address that callers use",
		         family == AF_INET ? "IPv4 " : "");
		return SYNOD_BAD_ARGUMENT;
	}
	error = is_external(own) ? SYNOD_OK : try_members(synod, family, own);
	if (error == SYNOD_OK)
		*address = own;
	else
		snprintf(why, why_size,
		         "address: a wildcard, and the local member could not be asked for this "
		         "host's address; give the address that callers use");
	return error;
}
