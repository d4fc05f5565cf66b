/*
 * Writes DNS responses in wire format (RFC 1035, 4.1).
 *
 * A record goes into the current section with the current owner.  Once a record does not fit, it
 * and all later ones are left out; in the answer section, that sets the TC bit.  Only owner names
 * are compressed.
 */
#ifndef SERVER_GATEWAY_DNS_RESPONSE_H
#define SERVER_GATEWAY_DNS_RESPONSE_H

#include "client/discovery.h"
#include "server/gateway/dns/query.h"

#define DNS_RCODE_BADVERS 16 /* RFC 6891, 9 */

enum dns_section {
	DNS_ANSWER,
	DNS_AUTHORITY,
	DNS_ADDITIONAL
};

/* Assigning an earlier copy takes back the records that were added since. */
struct dns_response {
	const struct dns_query *query;
	struct buffer *out;
	uint8_t *bytes;
	size_t size, size_max;
	enum dns_section section; /* must not decrease */
	size_t owner;             /* the offset of a name; at first that of the question */
	uint16_t counts[DNS_ADDITIONAL + 1];
	bool is_full, is_truncated;
	bool has_data; /* false: the response is negative, and gets the SOA record (RFC 2308) */
};

/* OUT must not change until dns_response_end() has appended the response to it.  A CODE other than
 * NOERROR and NXDOMAIN discards the records. */
struct dns_response dns_response_begin(const struct dns_query *query, struct buffer *out);
void dns_response_end(struct dns_response *response, unsigned code);

void dns_respond_with_error(const struct dns_query *query, unsigned code, struct buffer *out);

/* Return true if a query of type ASKED gets records of TYPE. */
static inline bool
dns_wants(ldns_rr_type asked, ldns_rr_type type)
{
	return asked == type || asked == LDNS_RR_TYPE_ANY;
}

/* Add an A or AAAA record, if a query of type ASKED gets it. */
void dns_add_address(struct dns_response *response, const struct dns_ip *ip, ldns_rr_type asked);

/* These two return the offset of the target's name, or 0 if it is invalid or does not fit.  The
 * target of an SRV record is HEX.addr.DOMAIN, or HOST if IP is empty. */
size_t dns_add_name(struct dns_response *response, ldns_rr_type type, const char *const *parts);
size_t dns_add_srv(struct dns_response *response, unsigned weight, unsigned port,
                   const struct dns_ip *ip, const char *host);

/* Add one TXT record with the ID and the metadata (RFC 6763, 6), or one for each pair. */
void dns_add_instance_txt(struct dns_response *response, const struct synod_instance *instance);
void dns_add_node_txt(struct dns_response *response, const struct synod_instance *node);

/* Add the records of a NAME that does not depend on the catalog, and return the response code. */
unsigned dns_add_zone_records(struct dns_response *response, const struct dns_name *name,
                              ldns_rr_type asked);

#endif
