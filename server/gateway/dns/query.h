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

struct dns_query {
	const struct dns_zone *zone;
	ldns_pkt *packet;
	ldns_rr *question;
	ldns_rr_type type;
	struct dns_name name;
	size_t size_max; /* of the response */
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

/* Return the uncompressed name of the question, which must exist. */
struct slice dns_query_wire_name(const struct dns_query *query);

#endif
