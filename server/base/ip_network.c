/* Parses and compares IP addresses and networks. */
#include "server/base/ip_network.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/error.h"
#include "shared/net/address.h"

#define V4_OFFSET 12
#define V4_BITS   (8 * V4_OFFSET)

struct ip_address
ip_address_from_v4(const void *bytes)
{
	struct ip_address address = {{[10] = 0xff, [11] = 0xff}};

	memcpy(address.bytes + V4_OFFSET, bytes, 4);
	return address;
}

bool
ip_address_is_v4(const struct ip_address *address)
{
	static const uint8_t prefix[V4_OFFSET] = {[10] = 0xff, [11] = 0xff};

	return memcmp(address->bytes, prefix, sizeof prefix) == 0;
}

bool
ip_address_parse(const char *host, struct ip_address *address)
{
	char text[IP_ADDRESS_TEXT_SIZE] = "";
	size_t length = strcspn(host, "%");
	struct in_addr v4;

	if (inet_aton(host, &v4) != 0) {
		*address = ip_address_from_v4(&v4);
		return true;
	}
	if (length >= sizeof text)
		return false;
	memcpy(text, host, length);
	return inet_pton(AF_INET6, text, address->bytes) == 1;
}

void
ip_address_format(const struct ip_address *address, char *text)
{
	if (ip_address_is_v4(address))
		inet_ntop(AF_INET, address->bytes + V4_OFFSET, text, IP_ADDRESS_TEXT_SIZE);
	else
		inet_ntop(AF_INET6, address->bytes, text, IP_ADDRESS_TEXT_SIZE);
}

bool
ip_host_is_loopback(const char *host)
{
	struct ip_address ip;

	if (!ip_address_parse(host, &ip))
		return false;
	return ip_address_is_v4(&ip) ? ip.bytes[V4_OFFSET] == IN_LOOPBACKNET
	                             : memcmp(ip.bytes, &in6addr_loopback, sizeof ip.bytes) == 0;
}

bool
ip_endpoint_is_loopback(const char *endpoint)
{
	struct address parts;

	return address_parse(endpoint, &parts) == SYNOD_OK && ip_host_is_loopback(parts.host);
}

bool
ip_network_contains(const struct ip_network *network, const struct ip_address *address)
{
	unsigned whole = network->bits / 8, rest = network->bits % 8;

	if (memcmp(network->address.bytes, address->bytes, whole) != 0)
		return false;
	return rest == 0 ||
	       (network->address.bytes[whole] ^ address->bytes[whole]) >> (8 - rest) == 0;
}

/* Only the usual spelling is accepted here: "10.1" is more likely a mistake than 10.0.0.1. */
static bool
parse_network(char *text, struct ip_network *network)
{
	char *bits = strchr(text, '/');
	struct in_addr v4;
	unsigned offset = 0;

	if (bits != NULL)
		*bits++ = '\0';
	if (inet_pton(AF_INET, text, &v4) == 1) {
		network->address = ip_address_from_v4(&v4);
		offset = V4_BITS;
	} else if (inet_pton(AF_INET6, text, network->address.bytes) != 1) {
		return false;
	}
	network->bits = 128;
	if (bits == NULL)
		return true;
	if (bits[0] == '\0' || strlen(bits) > 3 || bits[strspn(bits, "0123456789")] != '\0')
		return false;
	network->bits = offset + (unsigned)strtoul(bits, NULL, 10);
	return network->bits <= 128;
}

const char *
ip_networks_parse(const char *text, struct ip_networks *networks)
{
	static const char wrong[] = "must be any, or networks such as 10.0.0.0/8,fd00::/8";

	networks->count = 0;
	if (strcmp(text, "any") == 0)
		return NULL;
	do {
		char item[IP_ADDRESS_TEXT_SIZE + sizeof "/128"] = "";
		size_t length;

		text += strspn(text, " ");
		length = strcspn(text, ", ");
		if (length >= sizeof item)
			return wrong;
		if (networks->count == IP_NETWORKS_MAX)
			return "must have at most 64 networks";
		memcpy(item, text, length);
		text += length + strspn(text + length, " ");
		if (!parse_network(item, &networks->all[networks->count++]) ||
		    (*text != ',' && *text != '\0'))
			return wrong;
	} while (*text++ == ',');
	return NULL;
}

bool
ip_networks_contain(const struct ip_networks *networks, const struct ip_address *address)
{
	for (unsigned i = 0; i < networks->count; i++) {
		const struct ip_network *network = &networks->all[i];

		if (ip_network_contains(network, address) &&
		    (!ip_address_is_v4(address) || network->bits >= V4_BITS))
			return true;
	}
	return networks->count == 0;
}
