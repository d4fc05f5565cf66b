/* Asks the system what is wrong with an address: the transport only says that something is. */
#include "server/network/listening.h"

#include <errno.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/ip_network.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/wildcard.h"

bool
listening_resolve(const char *text, struct address *numeric)
{
	struct address_number number;
	unsigned count = 0;

	if (address_parse(text, numeric) != SYNOD_OK)
		return false;
	wildcard_fit_to_host(numeric);
	return address_resolve(numeric, &number, 1, &count) == SYNOD_OK && count == 1 &&
	       address_parse(number.text, numeric) == SYNOD_OK;
}

bool
listening_is_beyond_loopback(const char *text)
{
	struct address numeric;

	return listening_resolve(text, &numeric) && !ip_host_is_loopback(numeric.host);
}

/* The errno with which the system refuses to bind a socket to INFO, or 0. */
static int
try_to_bind(const struct addrinfo *info)
{
	int fd = socket(info->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	int yes = 1;
	int result = 0;

	if (fd < 0)
		return errno;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
	if (bind(fd, info->ai_addr, info->ai_addrlen) != 0 || listen(fd, 1) != 0)
		result = errno;
	close(fd);
	return result;
}

/* Append the addresses of this machine that are up, as many as fit. */
static void
append_own_addresses(char *why, size_t size)
{
	struct ifaddrs *all = NULL;
	const char *separator = "";

	if (getifaddrs(&all) != 0)
		return;
	for (struct ifaddrs *one = all; one; one = one->ifa_next) {
		char host[NI_MAXHOST];
		int family = one->ifa_addr ? one->ifa_addr->sa_family : AF_UNSPEC;
		size_t length = strlen(why);

		if (family != AF_INET && family != AF_INET6)
			continue;
		if (getnameinfo(one->ifa_addr,
		                family == AF_INET ? sizeof(struct sockaddr_in)
		                                  : sizeof(struct sockaddr_in6),
		                host, sizeof host, NULL, 0, NI_NUMERICHOST) != 0 ||
		    length + strlen(separator) + strlen(host) + 1 > size)
			continue;
		snprintf(why + length, size - length, "%s%s", separator, host);
		separator = ", ";
	}
	freeifaddrs(all);
}

void
listening_explain(const char *address, int error, char *why, size_t size)
{
	struct address parsed;
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct addrinfo *results = NULL;
	int refusal;

	snprintf(why, size, "%s", error_text(error));
	if (address_parse(address, &parsed) != SYNOD_OK) {
		snprintf(why, size, "expected HOST:PORT or [IPV6]:PORT");
		return;
	}
	refusal = getaddrinfo(parsed.host, parsed.port, &hints, &results);
	if (refusal != 0 && parsed.is_number) {
		snprintf(why, size, "this host has no such network interface");
		return;
	}
	if (refusal != 0) {
		snprintf(why, size, "%.60s: %s", parsed.host, gai_strerror(refusal));
		return;
	}
	refusal = try_to_bind(results);
	freeaddrinfo(results);
	if (refusal == EADDRNOTAVAIL) {
		snprintf(why, size, "this host does not have that address; it has ");
		append_own_addresses(why, size);
	} else if (refusal == EADDRINUSE) {
		snprintf(why, size, "the address is in use by another process");
	} else if (refusal != 0) {
		snprintf(why, size, "%s", strerror(refusal));
	}
}
