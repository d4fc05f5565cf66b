/* Who can reach whom, from the addresses alone. */
#include "client/cli/cluster/place.h"

#include <string.h>

#include "shared/net/naming.h"

bool
place_is_local(const char *address)
{
	return strncmp(address, "127.", 4) == 0 || strncmp(address, "localhost:", 10) == 0 ||
	       strncmp(address, "[::1]:", 6) == 0;
}

bool
place_are_local(const char *addresses)
{
	const char *next = strchr(addresses, ',');

	return place_is_local(addresses) && (next == NULL || place_are_local(next + 1));
}

const char *
place_open_at(const struct synod_member_status *member)
{
	if (member->error || member->access != 1)
		return NULL;
	if (member->outside && member->outside[0])
		return member->outside;
	return place_is_local(member->endpoint) ? NULL : member->endpoint;
}

bool
place_is_any(const char *address)
{
	return strncmp(address, "0.0.0.0:", 8) == 0 || strncmp(address, "[::]:", 5) == 0;
}

bool
place_is_for_clients(const struct synod_members *members, const char *address)
{
	for (size_t i = 0; i < members->member_count; i++)
		if (strcmp(members->members[i].client_address, address) == 0)
			return true;
	return false;
}

const struct synod_member *
place_hides_from(const struct synod_members *members, const char *address, const char *replaces)
{
	if (naming_check_address(address) != NULL || place_is_any(address) ||
	    place_is_local(address))
		return NULL;
	for (size_t i = 0; i < members->member_count; i++) {
		const struct synod_member *member = &members->members[i];

		if (place_is_local(member->peer_address) && member->standing != SYNOD_INVITED &&
		    (replaces == NULL || strcmp(member->name, replaces) != 0))
			return member;
	}
	return NULL;
}
