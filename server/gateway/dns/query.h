/* Parses DNS queries (RFC 1035, 6891).  This module does no I/O. */
#ifndef SERVER_GATEWAY_DNS_QUERY_H
#define SERVER_GATEWAY_DNS_QUERY_H

#include <stdbool.h>

#include <arpa/inet.h>
#include <ldns/ldns.h>

#include "server/gateway/dns/name.h"

#define DNS_HEADER_SIZE 12
#define DNS_UDP_SIZE    512 /* without EDNS */
/* The largest UDP response.  Resolvers advertise what their network path allows, and some, such
 * as HAProxy's, never retry over TCP. */
#define DNS_UDP_SIZE_MAX        8192
#define DNS_UDP_SIZE_ADVERTISED 1232 /* the EDNS payload size in responses */

/* An agent asks for passing instances with this as its only EDNS option: the code 65363, which is
 * for local use (RFC 6891, 9), and no data. */
#define DNS_ONLY_PASSING      "\xff\x53\0\0"
#define DNS_ONLY_PASSING_SIZE 4

struct dns_query {
	const struct dns_zone *zone;
	ldns_pkt *packet;
	ldns_rr *question;
	ldns_rr_type type;
	struct dns_name name;
	size_t size_max; /* of the response */
	bool only_passing;
};

enum dns_action {
	DNS_ANSWERED, /* the response is in OUT */
	DNS_LOOK_UP,  /* the response depends on the catalog: call dns_answer() */
	DNS_DROP,     /* the message is not a query and gets no response */
};

/* Parse the message in BYTES.  The caller must call dns_query_fini(), whatever the result. */
enum dns_action dns_query_parse(const struct dns_zone *zone, struct slice bytes, bool is_tcp,
                                struct dns_query *query, struct buffer *out);
void dns_query_fini(struct dns_query *query);

/* Return how large the response to the query PACKET may be. */
size_t dns_response_size_limit(const ldns_pkt *packet, bool is_tcp);

/* Return the uncompressed name of the question, which must exist. */
struct slice dns_query_wire_name(const struct dns_query *query);

#endif
