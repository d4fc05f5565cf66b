/* How members are named, and where they listen: the grammar. */
#include "shared/net/naming.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

static const char form[] = "must be HOST:PORT or [IPV6]:PORT, with a port from 0 to 65535";

#define NAME_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"

const char *
naming_check_name(const char *text)
{
	size_t size = strlen(text);

	if (size == 0 || strspn(text, NAME_LETTERS) != size)
		return "a name consists of letters, digits, '.', '_' and '-'";
	if (size > MEMBER_NAME_MAX)
		return "a name has at most 63 bytes";
	return NULL;
}

/* The port of ADDRESS after its last colon, or -1. */
static long
port_of(const char *address)
{
	const char *colon = strrchr(address, ':');

	if (!colon || strspn(colon + 1, "0123456789") != strlen(colon + 1))
		return -1;
	if (!colon[1] || strlen(colon + 1) > 5)
		return -1;
	return strtol(colon + 1, NULL, 10);
}

const char *
naming_check_ipv6(const char *host, size_t size)
{
	const char *zone = memchr(host, '%', size);
	size_t number_size = zone != NULL ? (size_t)(zone - host) : size;
	size_t zone_size = size - number_size;
	char number[INET6_ADDRSTRLEN];
	struct in6_addr address;

	if (number_size >= sizeof number)
		return form;
	memcpy(number, host, number_size);
	number[number_size] = '\0';
	if (inet_pton(AF_INET6, number, &address) != 1)
		return form;
	if (!IN6_IS_ADDR_LINKLOCAL(&address))
		return zone != NULL ? "only addresses that begin with fe80: have an interface"
		                    : NULL;
	if (zone_size < 2 || zone_size > IF_NAMESIZE ||
	    strspn(zone + 1, NAME_LETTERS) < zone_size - 1)
		return "an address that begins with fe80: needs its interface: [fe80::1%eth0]:PORT";
	return NULL;
}

const char *
naming_check_address(const char *text)
{
	long port = port_of(text);
	size_t host_size;

	if (strlen(text) > MEMBER_ADDRESS_MAX)
		return "an address has at most 261 bytes";
	if (strstr(text, "://"))
		return "must be HOST:PORT without a scheme such as \"http://\"";
	if (strchr(text, ','))
		return "must be a single HOST:PORT, not a comma-separated list";
	if (port < 0 || port > 65535)
		return form;
	host_size = (size_t)(strrchr(text, ':') - text);
	if (text[0] == '[')
		return host_size > 2 && text[host_size - 1] == ']'
		               ? naming_check_ipv6(text + 1, host_size - 2)
		               : form;
	return host_size && strspn(text, NAME_LETTERS) == host_size ? NULL : form;
}

bool
naming_port_is_free(const char *address)
{
	return port_of(address) == 0;
}

bool
naming_host_is_any(const char *address)
{
	return strncmp(address, "0.0.0.0:", 8) == 0 || strncmp(address, "[::]:", 5) == 0;
}

bool
naming_host_is_loopback(const char *address)
{
	return strncmp(address, "127.", 4) == 0 || strncmp(address, "[::1]:", 6) == 0 ||
	       strncmp(address, "localhost:", 10) == 0;
}
