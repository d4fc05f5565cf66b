/* Classifies the targets of health checks. */
#include "server/health/address_rules.h"

#include <string.h>
#include <strings.h>

#include "server/base/interfaces.h"

#define V4(a, b, c, d, bits)                                                                       \
	{                                                                                          \
		{{[10] = 0xff, 0xff, a, b, c, d}}, 96 + (bits)                                     \
	}
#define COUNT(table)     (sizeof(table) / sizeof(table)[0])

#define LINK_LOCAL       "health checks may not connect to link-local addresses"
#define METADATA         "health checks may not connect to cloud metadata services"
#define MULTICAST        "health checks may not connect to multicast or broadcast addresses"
#define RESERVED         "health checks may not connect to reserved addresses"
#define NOT_ALLOWED      "the address is outside the networks that check_networks allows"
#define FOREIGN_LOOPBACK "the target is a loopback address of a host that this member cannot reach"

/* clang-format off */
static const struct {
	struct ip_network network;
	const char *why;
} forbidden[] = {
	{V4(169, 254, 0, 0, 16), LINK_LOCAL},
	{{{{0xfe, 0x80}}, 10}, LINK_LOCAL},
	{V4(100, 100, 100, 200, 32), METADATA},                           /* Alibaba Cloud */
	{V4(168, 63, 129, 16, 32), METADATA},                             /* Azure */
	{V4(192, 0, 0, 192, 32), METADATA},                               /* Oracle Cloud */
	{{{{0xfd, 0x00, 0x0e, 0xc2}}, 32}, METADATA},                     /* AWS */
	{{{{0xfd, 0x20, 0x00, 0xce, [14] = 0x02, 0x54}}, 128}, METADATA}, /* Google Cloud */
	/* Alibaba Cloud, Oracle Cloud, Akamai and Scaleway */
	{{{{0xfd, 0x00, 0x01, 0x00, [12] = 0x01, 0x00, 0x02, 0x00}}, 128}, METADATA},
	{{{{0xfd, 0x00, 0x00, 0xc1, [12] = 0xa9, 0xfe, 0xa9, 0xfe}}, 128}, METADATA},
	{{{{0xfd, 0x00, 0xa9, 0xfe, 0xa9, 0xfe, [15] = 0x01}}, 128}, METADATA},
	{{{{0xfd, 0x00, 0x00, 0x42, [15] = 0x42}}, 128}, METADATA},
	{V4(224, 0, 0, 0, 4), MULTICAST},
	{V4(255, 255, 255, 255, 32), MULTICAST},
	{{{{0xff}}, 8}, MULTICAST},
	{V4(0, 0, 0, 0, 8), RESERVED},
};

/* IPv6 addresses that a translator or tunnel delivers to the IPv4 address at `offset`. */
static const struct {
	struct ip_network network;
	unsigned offset;
} translated[] = {
	{{{{0x00, 0x64, 0xff, 0x9b}}, 96}, 12},             /* NAT64, RFC 6052 */
	{{{{0x00, 0x64, 0xff, 0x9b, 0x00, 0x01}}, 48}, 12}, /* NAT64 for local use, RFC 8215 */
	{{{{0x20, 0x02}}, 16}, 2},                          /* 6to4 */
	{{{{[8] = 0xff, 0xff}}, 96}, 12},                   /* IPv4-translated */
	{{{{0}}, 96}, 12},                                  /* IPv4-compatible */
};

static const struct ip_network local[] = {
	V4(127, 0, 0, 0, 8),
	V4(0, 0, 0, 0, 32),
	{{{0}}, 127}, /* :: and ::1 */
};
/* clang-format on */

static bool
is_local(const struct ip_address *address)
{
	for (size_t i = 0; i < COUNT(local); i++)
		if (ip_network_contains(&local[i], address))
			return true;
	return false;
}

static const char *
refuse_listed(const struct ip_address *address)
{
	for (size_t i = 0; i < COUNT(forbidden); i++)
		if (ip_network_contains(&forbidden[i].network, address))
			return forbidden[i].why;
	return NULL;
}

static const char *
refuse(const struct ip_address *address)
{
	for (size_t i = 0; i < COUNT(translated); i++) {
		struct ip_address inner = ip_address_from_v4(address->bytes + translated[i].offset);

		if (ip_network_contains(&translated[i].network, address))
			return is_local(&inner) ? RESERVED : refuse_listed(&inner);
	}
	return refuse_listed(address);
}

static bool
is_localhost(const char *host)
{
	size_t length = strlen(host), size = strlen("localhost");

	if (length > 0 && host[length - 1] == '.')
		length--;
	return length >= size && strncasecmp(host + length - size, "localhost", size) == 0 &&
	       (length == size || host[length - size - 1] == '.');
}

/* Some hosts have a proxy for the metadata or credentials of their cloud in these networks. */
bool
address_rules_is_link_local(const struct ip_address *address)
{
	static const struct ip_network clouds[] = {V4(169, 254, 169, 0, 24),
	                                           V4(169, 254, 170, 0, 24)};
	const char *why = refuse_listed(address);

	return why != NULL && strcmp(why, LINK_LOCAL) == 0 &&
	       !ip_network_contains(&clouds[0], address) &&
	       !ip_network_contains(&clouds[1], address);
}

bool
address_rules_is_own(const struct ip_address *address)
{
	return is_local(address) || interfaces_index_of(address) != 0;
}

bool
address_rules_means_origin(const char *host)
{
	struct ip_address address;

	return ip_address_parse(host, &address) ? is_local(&address) : is_localhost(host);
}

const char *
address_rules_host(const struct address_rules *rules, const char *host)
{
	if (!address_rules_means_origin(host))
		return host;
	if (!rules->is_origin_local)
		return rules->origin;
	return is_localhost(host) ? "localhost" : host;
}

const char *
address_rules_apply(const struct address_rules *rules, struct ip_address *address)
{
	const char *why;

	if (is_local(address) && !rules->is_origin_local &&
	    (!ip_address_parse(rules->origin, address) || is_local(address)))
		return FOREIGN_LOOPBACK;
	if (is_local(address) && rules->is_for_agent)
		return NULL;
	why = is_local(address) ? NULL : refuse(address);
	if (rules->is_for_agent && address_rules_is_link_local(address) &&
	    address_rules_is_own(address))
		why = NULL;
	if (why == NULL && rules->allowed != NULL && !ip_networks_contain(rules->allowed, address))
		return NOT_ALLOWED;
	return why;
}

const char *
address_rules_refuse_host(const struct address_rules *rules, const char *host)
{
	struct ip_address address;

	if (!ip_address_parse(address_rules_host(rules, host), &address))
		return NULL;
	return address_rules_apply(rules, &address);
}
