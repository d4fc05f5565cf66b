/* Chooses among the addresses of the interfaces in the same order as Consul. */
#include "server/agent/config/address_template.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <regex.h>
#include <stdio.h>
#include <string.h>

#include "server/base/interfaces.h"
#include "shared/base/check.h"

#define TEMPLATE                                                                                   \
	"^\\s*\\{\\{-?\\s*(GetPrivateIP|GetInterfaceIP\\s+[\"`]([^\"`]{1,64})[\"`])\\s*-?\\}\\}"   \
	"\\s*$"

#define UNROUTABLE "127.0.0.0/8,169.254.0.0/16,::1,fe80::/10"
#define PRIVATE    "10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,198.18.0.0/15,fc00::/7"

static bool
is_in(const char *list, const struct ip_address *address)
{
	struct ip_networks networks;

	CHECK(ip_networks_parse(list, &networks) == NULL);
	return ip_networks_contain(&networks, address);
}

static bool
address_of(const struct sockaddr *socket, struct ip_address *address)
{
	if (socket != NULL && socket->sa_family == AF_INET)
		*address = ip_address_from_v4(
			&((const struct sockaddr_in *)(const void *)socket)->sin_addr);
	else if (socket != NULL && socket->sa_family == AF_INET6)
		memcpy(address, &((const struct sockaddr_in6 *)(const void *)socket)->sin6_addr,
		       sizeof *address);
	else
		return false;
	return true;
}

/* Return the index of the interface with the default route, or 0.  No packet is sent. */
static unsigned
default_interface(void)
{
	char text[IP_ADDRESS_TEXT_SIZE];
	struct ip_address own;

	return interfaces_address_towards("198.51.100.1", text) && ip_address_parse(text, &own)
	               ? interfaces_index_of(&own)
	               : 0;
}

/* Choose an address of the interfaces with NAMES, or without those a private one.  The interface
 * PREFERRED comes first, then IPv4, and then the largest network. */
static bool
choose(const regex_t *names, unsigned preferred, char ip[HOST_IP_SIZE])
{
	struct ifaddrs *all = NULL;
	unsigned best = UINT32_MAX;

	if (getifaddrs(&all) != 0)
		return false;
	for (const struct ifaddrs *one = all; one != NULL; one = one->ifa_next) {
		struct ip_address address, mask;

		if (!address_of(one->ifa_addr, &address) || !address_of(one->ifa_netmask, &mask) ||
		    is_in(UNROUTABLE, &address) ||
		    (names != NULL ? regexec(names, one->ifa_name, 0, NULL, 0) != 0
		                   : (one->ifa_flags & IFF_UP) == 0 || !is_in(PRIVATE, &address)))
			continue;
		unsigned rank = (if_nametoindex(one->ifa_name) != preferred ? 512U : 0) +
		                (ip_address_is_v4(&address) ? 0 : 256);

		for (size_t i = 0; i < sizeof mask.bytes; i++)
			rank += (unsigned)__builtin_popcount(mask.bytes[i]);
		if (rank < best) {
			best = rank;
			ip_address_format(&address, ip);
		}
	}
	freeifaddrs(all);
	return best != UINT32_MAX;
}

const char *
address_template_evaluate(const char *text, char ip[HOST_IP_SIZE])
{
	char bare[HOST_IP_SIZE + 1], name[65];
	regmatch_t parts[3];
	regex_t pattern;

	if (host_format_ip(sscanf(text, "[%46[^]]]", bare) == 1 && text[strlen(text) - 1] == ']'
	                           ? bare
	                           : text,
	                   ip) != NULL)
		return NULL;
	CHECK(regcomp(&pattern, TEMPLATE, REG_EXTENDED) == 0);
	bool is_template = regexec(&pattern, text, 3, parts, 0) == 0;
	regfree(&pattern);
	if (!is_template)
		return "expected an IP address, GetPrivateIP or GetInterfaceIP";
	if (parts[2].rm_so < 0)
		return choose(NULL, default_interface(), ip) ? NULL
		                                             : "this host has no private address";
	snprintf(name, sizeof name, "%.*s", (int)(parts[2].rm_eo - parts[2].rm_so),
	         text + parts[2].rm_so);
	if (regcomp(&pattern, name, REG_EXTENDED | REG_NOSUB) != 0)
		return "the interface's name is not a regular expression";
	bool is_found = choose(&pattern, 0, ip);
	regfree(&pattern);
	return is_found ? NULL : "no such interface has an address";
}
