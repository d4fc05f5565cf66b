/*
 * Parses DNS queries and builds responses (RFC 1035, 2782, 6891).  This module does no I/O: the
 * caller supplies the instances.
 *
 *   [TAG.]NAME.service.DOMAIN        A, AAAA, SRV and TXT of the usable instances
 *   _NAME._tcp.service.DOMAIN        the same in RFC 2782 form; also _udp and _TAG.
 *                                    PTR: the names of the instances (RFC 6763)
 *   ID.NAME.instance.DOMAIN          one instance, in any state
 *   HEX.addr.DOMAIN                  A, AAAA: the address that HEX encodes; used as SRV targets
 *   DOMAIN                           SOA, NS; ns.DOMAIN: A, AAAA
 *   ADDRESS.in-addr.arpa, .ip6.arpa  PTR: the names of the usable instances at that address
 */
#ifndef SERVER_GATEWAY_DNS_QUERY_H
#define SERVER_GATEWAY_DNS_QUERY_H

#include <stdbool.h>

#include <arpa/inet.h>
#include <ldns/ldns.h>

#include "client/discovery.h"
#include "shared/base/buffer.h"

#define DNS_HEADER_SIZE 12
#define DNS_UDP_SIZE    512 /* without EDNS */
/* The largest UDP response.  Resolvers advertise what their network path allows, and some, such
 * as HAProxy's, never retry over TCP. */
#define DNS_UDP_SIZE_MAX        8192
#define DNS_UDP_SIZE_ADVERTISED 1232 /* the EDNS payload size in responses */
#define DNS_LABEL_MAX           63

struct dns_zone {
	const char *domain;  /* without a final dot */
	const char *address; /* the gateway's HOST:PORT, for ns.DOMAIN */
	uint32_t ttl_s;
	const char *datacenter; /* NULL: dc1 */
};

enum dns_name_kind {
	DNS_SERVICE,
	DNS_INSTANCE,
	DNS_ADDRESS,
	DNS_APEX,
	DNS_NAME_SERVER,
	DNS_REVERSE,            /* below in-addr.arpa or ip6.arpa */
	DNS_EMPTY_NON_TERMINAL, /* has no records, but names below it do */
	DNS_NONEXISTENT,
	DNS_OUT_OF_ZONE,
};

struct dns_query {
	const struct dns_zone *zone;
	ldns_pkt *packet;
	ldns_rr *question;
	ldns_rr_type type;
	enum dns_name_kind name_kind;
	size_t size_max; /* of the response */
	char service[DNS_LABEL_MAX + 1];
	char tag[DNS_LABEL_MAX + 1];    /* empty if the name has no tag */
	char instance[256];             /* empty for NAME.instance itself */
	char address[INET6_ADDRSTRLEN]; /* for DNS_REVERSE */
	const char *apex;               /* of the zone that the response belongs to */
};

enum dns_action {
	DNS_ANSWERED, /* the response is in OUT */
	DNS_LOOK_UP, /* look up query->service and call dns_query_answer(); for DNS_REVERSE, look up
	                query->address and call dns_query_answer_reverse() */
	DNS_DROP,    /* the message is not a query and gets no response */
};

/* Parse the message in BYTES.  The caller must call dns_query_fini(), whatever the result. */
enum dns_action dns_query_parse(const struct dns_zone *zone, struct slice bytes, bool is_tcp,
                                struct dns_query *query, struct buffer *out);
void dns_query_fini(struct dns_query *query);

/* ---- responses (response.c) ---- */

/* Append to OUT a response with INSTANCES, in that order, or NXDOMAIN unless the service EXISTS. */
void dns_query_answer(const struct dns_query *query, const struct synod_instance *const *instances,
                      size_t count, bool exists, struct buffer *out);
/* Append a response with PTR records.  NAMES holds pairs of zero-terminated strings: a service
 * name and an instance ID. */
void dns_query_answer_reverse(const struct dns_query *query, struct slice names,
                              struct buffer *out);
/* Append a SERVFAIL response. */
void dns_query_fail(const struct dns_query *query, struct buffer *out);

/* The responses that need no lookup, for dns_query_parse(). */
void dns_query_answer_code(const struct dns_query *query, uint8_t code, struct buffer *out);
void dns_query_answer_badvers(const struct dns_query *query, struct buffer *out);
void dns_query_answer_address(const struct dns_query *query, struct buffer *out);
void dns_query_answer_zone(const struct dns_query *query, struct buffer *out);

#endif
