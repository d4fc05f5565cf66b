/* Asks the kernel for a route by connecting a datagram socket, which sends nothing. */
#include "shared/net/source_address.h"

#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "shared/net/address.h"

static bool
address_towards(const struct addrinfo *to, char *address)
{
	struct sockaddr_storage own;
	socklen_t size = sizeof own;
	int fd = socket(to->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool is_found;

	if (fd < 0)
		return false;
	is_found = connect(fd, to->ai_addr, to->ai_addrlen) == 0 &&
	           getsockname(fd, (struct sockaddr *)&own, &size) == 0 &&
	           getnameinfo((struct sockaddr *)&own, size, address, SOURCE_ADDRESS_SIZE, NULL, 0,
	                       NI_NUMERICHOST) == 0;
	close(fd);
	return is_found;
}

bool
source_address(const char *endpoint, int family, char address[SOURCE_ADDRESS_SIZE])
{
	const struct addrinfo hints = {.ai_family = family, .ai_socktype = SOCK_DGRAM};
	struct addrinfo *list;
	struct address parts;
	bool is_found = false;

	if (address_parse(endpoint, &parts) != SYNOD_OK ||
	    getaddrinfo(parts.host, parts.port, &hints, &list) != 0)
		return false;
	for (const struct addrinfo *to = list; to != NULL && !is_found; to = to->ai_next)
		is_found = address_towards(to, address);
	freeaddrinfo(list);
	return is_found;
}

bool
source_address_is_loopback(const char *address)
{
	return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0;
}
