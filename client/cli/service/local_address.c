/* Asks the system from which address it would send. */
#include "client/cli/service/local_address.h"

#include <stdio.h>
#include <sys/socket.h>

#include "shared/net/endpoints.h"
#include "shared/net/source_address.h"

bool
local_address(const char *endpoints, char *address, char *via)
{
	struct endpoints list;
	bool found = false;

	if (endpoints_init(&list, endpoints) != 0)
		return false;
	for (unsigned i = 0; i < endpoints_count(&list) && !found; i++) {
		snprintf(via, ENDPOINT_SIZE_MAX, "%s", endpoints_at(&list, i));
		found = source_address(via, AF_UNSPEC, address);
	}
	endpoints_fini(&list);
	return found;
}
