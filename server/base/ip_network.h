/* Numeric IP addresses, and lists of networks in CIDR notation. */
#ifndef SERVER_BASE_IP_NETWORK_H
#define SERVER_BASE_IP_NETWORK_H

#include <stdbool.h>
#include <stdint.h>

#define IP_ADDRESS_TEXT_SIZE 46
#define IP_NETWORKS_MAX      64

/* An IPv4 address is stored in its IPv4-mapped form, ::ffff:a.b.c.d. */
struct ip_address {
	uint8_t bytes[16];
};

struct ip_network {
	struct ip_address address;
	unsigned bits; /* of the 128; an IPv4 network has at least 96 */
};

/* No networks: every address. */
struct ip_networks {
	unsigned count;
	struct ip_network all[IP_NETWORKS_MAX];
};

/* Parse HOST, without brackets, as the system's resolver would: "127.1", "0x7f000001" and
 * "fe80::1%eth0" are addresses too.  Returns false for a name. */
bool ip_address_parse(const char *host, struct ip_address *address);
/* BYTES are in network order. */
struct ip_address ip_address_from_v4(const void *bytes);
bool ip_address_is_v4(const struct ip_address *address);
/* TEXT has IP_ADDRESS_TEXT_SIZE bytes. */
void ip_address_format(const struct ip_address *address, char *text);
/* These return false for a name.  ENDPOINT is "HOST:PORT" or "[HOST]:PORT". */
bool ip_host_is_loopback(const char *host);
bool ip_endpoint_is_loopback(const char *endpoint);

bool ip_network_contains(const struct ip_network *network, const struct ip_address *address);

/* Parse "any", or "ADDRESS[/BITS],...".  Returns NULL, or a static text that says what is wrong. */
const char *ip_networks_parse(const char *text, struct ip_networks *networks);
/* An IPv6 network, even ::/0, contains no IPv4 address. */
bool ip_networks_contain(const struct ip_networks *networks, const struct ip_address *address);

#endif
