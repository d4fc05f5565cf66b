/*
 * The names that the DNS gateway serves.  The datacenter may precede DOMAIN in the first five.
 *
 *   [TAG.]NAME.service.DOMAIN        A, AAAA, SRV, TXT and PTR (RFC 6763) of the usable instances
 *   _NAME._tcp[.service].DOMAIN      the same in RFC 2782 form; also _udp and _TAG
 *   ID.NAME.instance.DOMAIN          one instance, in any state
 *   NODE.node.DOMAIN                 A, AAAA and TXT of a node of Consul's catalog, in any state
 *   HEX.addr.DOMAIN                  A, AAAA: the address that HEX encodes; used as SRV targets
 *   DOMAIN                           SOA, NS; ns.DOMAIN: A, AAAA
 *   ADDRESS.in-addr.arpa, .ip6.arpa  PTR: the usable instances at that address, or else its node
 */
#ifndef SERVER_GATEWAY_DNS_NAME_H
#define SERVER_GATEWAY_DNS_NAME_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define DNS_LABEL_MAX 63
#define DNS_NAME_MAX  255 /* in wire format */

struct dns_zone {
	const char *domain;  /* without a final dot */
	const char *address; /* the gateway's HOST:PORT, for ns.DOMAIN */
	uint32_t ttl_s;
	const char *datacenter;
	unsigned addresses_max; /* A or AAAA records of one service in a response; 0: all */
};

enum dns_name_kind {
	DNS_OUT_OF_ZONE,
	DNS_SERVICE,
	DNS_INSTANCE,
	DNS_NODE,
	DNS_ADDRESS,
	DNS_APEX,
	DNS_NAME_SERVER,
	DNS_REVERSE,            /* below in-addr.arpa or ip6.arpa */
	DNS_EMPTY_NON_TERMINAL, /* has no records, but names below it do */
	DNS_NONEXISTENT,
};

struct dns_name {
	enum dns_name_kind kind;
	char service[DNS_LABEL_MAX + 1];
	/* TAG, ID, NODE, HEX or ADDRESS; empty if the name has none.  It may span several labels.
	 */
	char key[DNS_NAME_MAX + 1];
	const char *apex; /* of the zone that the name belongs to */
};

struct dns_ip {
	uint8_t size; /* 4 or 16; 0: none */
	uint8_t bytes[16];
};

/* Classify the uncompressed name in WIRE. */
void dns_name_parse(const struct dns_zone *zone, struct slice wire, struct dns_name *name);
void dns_name_parse_text(const struct dns_zone *zone, const char *text, struct dns_name *name);

/* Encode the name that consists of PARTS, which end with NULL and may contain dots.  Return its
 * size, or 0 if a label is empty or something is too long. */
size_t dns_name_encode(const char *const *parts, uint8_t wire[DNS_NAME_MAX]);
#define DNS_PARTS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* The size of the result is 0 if TEXT is not an IP address. */
struct dns_ip dns_ip_parse(const char *text);

#endif
