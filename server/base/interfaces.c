/* Reads the routes and interface addresses of this machine. */
#include "server/base/interfaces.h"

#include <fnmatch.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/source_address.h"

bool
interfaces_address_towards(const char *ip, char own[IP_ADDRESS_TEXT_SIZE])
{
	char endpoint[IP_ADDRESS_TEXT_SIZE + 4], source[SOURCE_ADDRESS_SIZE];
	struct ip_address address;

	if (!ip_address_parse(ip, &address))
		return false;
	ip_address_format(&address, own);
	snprintf(endpoint, sizeof endpoint, ip_address_is_v4(&address) ? "%s:1" : "[%s]:1", own);
	if (!source_address(endpoint, AF_UNSPEC, source) || !ip_address_parse(source, &address))
		return false;
	ip_address_format(&address, own);
	return true;
}

/* These runtimes use the same addresses on every machine, and hide them behind the machine's own.
 * Any other bridge can lead to other machines, or to pods whose addresses are routed. */
static bool
is_container_bridge(const struct ifaddrs *interface)
{
	static const char *const names[] = {"docker[0-9]*", "docker_gwbridge",  "br-????????????",
	                                    "podman[0-9]*", "cni-podman[0-9]*", "nerdctl[0-9]*"};

	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (fnmatch(names[i], interface->ifa_name, 0) == 0)
			return true;
	return false;
}

/* Return false unless INTERFACE has an IP address that is not link-local IPv6. */
static bool
format_address(const struct ifaddrs *interface, char text[IP_ADDRESS_TEXT_SIZE])
{
	return interface->ifa_addr != NULL &&
	       getnameinfo(interface->ifa_addr, sizeof(struct sockaddr_in6), text,
	                   IP_ADDRESS_TEXT_SIZE, NULL, 0, NI_NUMERICHOST) == 0 &&
	       strchr(text, '%') == NULL;
}

unsigned
interfaces_list_addresses(char (*own)[IP_ADDRESS_TEXT_SIZE], unsigned count_max)
{
	struct ifaddrs *all = NULL;
	unsigned count = 0;

	/* The C library lists all IPv4 addresses first. */
	if (getifaddrs(&all) != 0)
		return 0;
	for (const struct ifaddrs *one = all; one != NULL && count < count_max; one = one->ifa_next)
		if ((one->ifa_flags & (IFF_UP | IFF_LOOPBACK)) == IFF_UP &&
		    !is_container_bridge(one) && format_address(one, own[count]))
			count++;
	freeifaddrs(all);
	return count;
}

void
interfaces_first_address(char own[IP_ADDRESS_TEXT_SIZE])
{
	if (interfaces_list_addresses((char(*)[IP_ADDRESS_TEXT_SIZE])own, 1) == 0)
		snprintf(own, IP_ADDRESS_TEXT_SIZE, "127.0.0.1");
}

static bool
address_of(const struct sockaddr *socket_address, struct ip_address *address)
{
	char text[NI_MAXHOST];

	return socket_address != NULL &&
	       getnameinfo(socket_address, sizeof(struct sockaddr_in6), text, sizeof text, NULL, 0,
	                   NI_NUMERICHOST) == 0 &&
	       ip_address_parse(text, address);
}

/* Linux gives a loopback interface the whole network of each of its IPv4 addresses. */
static bool
has_address(const struct ifaddrs *interface, const struct ip_address *wanted)
{
	struct ip_network own = {.bits = 128};
	struct ip_address mask;

	if (!address_of(interface->ifa_addr, &own.address))
		return false;
	if ((interface->ifa_flags & IFF_LOOPBACK) != 0 && ip_address_is_v4(&own.address) &&
	    address_of(interface->ifa_netmask, &mask)) {
		own.bits = 96;
		for (size_t i = 12; i < sizeof mask.bytes; i++)
			own.bits += (unsigned)__builtin_popcount(mask.bytes[i]);
	}
	return ip_network_contains(&own, wanted);
}

unsigned
interfaces_index_of(const struct ip_address *address)
{
	struct ifaddrs *all = NULL;
	unsigned index = 0;

	if (getifaddrs(&all) != 0)
		return 0;
	for (const struct ifaddrs *one = all; one != NULL && index == 0; one = one->ifa_next)
		if (has_address(one, address))
			index = if_nametoindex(one->ifa_name);
	freeifaddrs(all);
	return index;
}

bool
interfaces_have_endpoint(const char *endpoint)
{
	struct ip_address wanted;
	struct address parsed;

	return address_parse(endpoint, &parsed) == SYNOD_OK &&
	       ip_address_parse(parsed.host, &wanted) && interfaces_index_of(&wanted) != 0;
}

bool
interfaces_is_container_bridge(const char *own)
{
	char text[IP_ADDRESS_TEXT_SIZE];
	struct ifaddrs *all = NULL;
	bool is_found = false;

	if (getifaddrs(&all) != 0)
		return false;
	for (const struct ifaddrs *one = all; one != NULL && !is_found; one = one->ifa_next)
		is_found = is_container_bridge(one) && format_address(one, text) &&
		           strcmp(text, own) == 0;
	freeifaddrs(all);
	return is_found;
}
