/*
 * Questions to the DNS door and their answers, as bytes (RFC 1035, 2782, 6891).  Pure: who offers
 * a service is handed in.
 *
 *   [TAG.]NAME.service.DOMAIN        A, AAAA, SRV, TXT of those that can be used
 *   _NAME._tcp.service.DOMAIN        the same, as RFC 2782 writes it; also _udp, and _TAG.
 *                                    PTR: the names of the instances (RFC 6763)
 *   ID.NAME.instance.DOMAIN          one instance, whatever its state
 *   HEX.addr.DOMAIN                  A, AAAA: the number that HEX says; targets of SRV
 *   DOMAIN                           SOA, NS; ns.DOMAIN: A, AAAA
 *   ADDRESS.in-addr.arpa, .ip6.arpa  PTR: the names of the instances there that can be used
 */
#ifndef SERVER_GATEWAY_DNS_QUERY_H
#define SERVER_GATEWAY_DNS_QUERY_H

#include <stdbool.h>

#include <arpa/inet.h>
#include <ldns/ldns.h>

#include "client/discovery.h"
#include "shared/base/buffer.h"

#define DNS_UDP_SIZE 512 /* to who says nothing else */
/* Resolvers ask for what fits on their way (1,232 bytes elsewhere than on this machine), and some,
 * as HAProxy's, never ask again over TCP. */
#define DNS_UDP_SIZE_MAX 8192
#define DNS_UDP_SIZE_OWN 1232 /* of questions */
#define DNS_LABEL_MAX    63

struct dns_zone {
	const char *domain;  /* without a dot at its end */
	const char *address; /* the door's own, HOST:PORT, for ns.DOMAIN */
	uint32_t ttl_s;
};

enum dns_subject {
	DNS_SERVICE,
	DNS_INSTANCE,
	DNS_ADDRESS,
	DNS_DOMAIN,
	DNS_SERVER,
	DNS_REVERSE, /* who is at an address? */
	DNS_BETWEEN, /* something is below it, and nothing at it */
	DNS_NOTHING,
	DNS_ELSEWHERE, /* in another domain */
};

struct dns_query {
	const struct dns_zone *zone;
	ldns_pkt *packet;
	ldns_rr *question;
	ldns_rr_type type;
	enum dns_subject subject;
	size_t size_max; /* of the answer */
	char service[DNS_LABEL_MAX + 1];
	char tag[DNS_LABEL_MAX + 1];    /* "": none */
	char instance[256];             /* "": the query is for NAME.instance itself */
	char address[INET6_ADDRSTRLEN]; /* DNS_REVERSE */
	const char *apex;               /* of the domain that the answer is from */
};

enum dns_next {
	DNS_ANSWERED, /* the answer is in OUT */
	DNS_ASK,      /* who offers query->service?  Then dns_query_answer(); or, if the subject is
	               * DNS_REVERSE, who is at query->address?  Then dns_query_point() */
	DNS_SILENT,   /* it is no question */
};

/* Read BYTES; IS_STREAM: over TCP, where answers are as long as they are.  dns_query_fini() in any
 * case. */
enum dns_next dns_query_read(const struct dns_zone *zone, struct slice bytes, bool is_stream,
                             struct dns_query *query, struct buffer *out);
void dns_query_fini(struct dns_query *query);

/* Answer with INSTANCES, in this order; EXISTS: there is such a service.  Appends to OUT. */
void dns_query_answer(const struct dns_query *query, const struct synod_instance *const *instances,
                      size_t count, bool exists, struct buffer *out);
/* Answer with the names of instances.  In NAMES each is a service and an id, with a zero byte
 * behind each. */
void dns_query_point(const struct dns_query *query, struct slice names, struct buffer *out);
/* Nobody knows at present (SERVFAIL). */
void dns_query_fail(const struct dns_query *query, struct buffer *out);

#endif
