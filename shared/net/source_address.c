/* Asks the kernel for a route by connecting a datagram socket, which sends nothing. */
#include "shared/net/source_address.h"

#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "shared/net/lookup.h"

static bool
address_towards(const struct socket_address *to, char *address)
{
	struct sockaddr_storage own;
	socklen_t size = sizeof own;
	int fd = socket(to->to.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool is_found;

	if (fd < 0)
		return false;
	is_found = connect(fd, &to->to.any, to->size) == 0 &&
	           getsockname(fd, (struct sockaddr *)&own, &size) == 0 &&
	           getnameinfo((struct sockaddr *)&own, size, address, SOURCE_ADDRESS_SIZE, NULL, 0,
	                       NI_NUMERICHOST) == 0;
	close(fd);
	return is_found;
}

bool
source_address(const char *endpoint, int family, char address[SOURCE_ADDRESS_SIZE])
{
	struct socket_addresses found;
	struct address parts;

	if (address_parse(endpoint, &parts) != SYNOD_OK)
		return false;
	lookup_blocking(&parts, LOOKUP_FOREVER, &found);
	for (unsigned i = 0; i < found.count; i++)
		if ((family == AF_UNSPEC || family == found.all[i].to.any.sa_family) &&
		    address_towards(&found.all[i], address))
			return true;
	return false;
}

bool
source_address_is_loopback(const char *address)
{
	return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0;
}

bool
source_address_is_lost(const char *address)
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM};
	struct addrinfo *found;
	bool is_lost = false;
	int fd;

	if (getaddrinfo(address, NULL, &hints, &found) != 0)
		return false;
	fd = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd >= 0) {
		is_lost =
			bind(fd, found->ai_addr, found->ai_addrlen) != 0 && errno == EADDRNOTAVAIL;
		close(fd);
	}
	freeaddrinfo(found);
	return is_lost;
}
