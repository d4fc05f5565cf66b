/* Parses and validates DNS queries. */
#include "server/gateway/dns/query.h"

#include <string.h>

#include "server/gateway/dns/response.h"

/* Respond with FORMERR to a message of which only the header can be parsed. */
static enum dns_action
reject_malformed(struct slice bytes, struct buffer *out)
{
	uint8_t header[DNS_HEADER_SIZE] = {0};

	memcpy(header, bytes.bytes, 2);
	header[2] = (uint8_t)(0x80 | (bytes.bytes[2] & 0x79)); /* QR; copy the opcode and RD */
	header[3] = LDNS_RCODE_FORMERR;
	buffer_append(out, header, sizeof header);
	return DNS_ANSWERED;
}

static enum dns_action
reject(const struct dns_query *query, uint8_t code, struct buffer *out)
{
	dns_respond_with_error(query, code, out);
	return DNS_ANSWERED;
}

static enum dns_action
answer_from_zone(const struct dns_query *query, struct buffer *out)
{
	struct dns_response response = dns_response_begin(query, out);

	dns_response_end(&response, dns_add_zone_records(&response, &query->name, query->type));
	return DNS_ANSWERED;
}

size_t
dns_response_size_limit(const ldns_pkt *packet, bool is_tcp)
{
	size_t size = ldns_pkt_edns(packet) ? ldns_pkt_edns_udp_size(packet) : DNS_UDP_SIZE;

	if (is_tcp)
		return UINT16_MAX;
	return size < DNS_UDP_SIZE       ? DNS_UDP_SIZE
	       : size > DNS_UDP_SIZE_MAX ? DNS_UDP_SIZE_MAX
	                                 : size;
}

/* Count the OPT records of the query in BYTES.  ldns removes them, and a TSIG record, from the
 * additional section. */
static size_t
count_opt_records(const ldns_pkt *packet, struct slice bytes)
{
	size_t sent = (size_t)bytes.bytes[10] << 8 | bytes.bytes[11];

	return sent - ldns_rr_list_rr_count(ldns_pkt_additional(packet)) -
	       (ldns_pkt_tsig(packet) != NULL);
}

/* Return the error for a query type that does not ask for records of one name, or NOERROR. */
static uint8_t
check_type(ldns_rr_type type)
{
	switch (type) {
	case LDNS_RR_TYPE_AXFR: /* an empty NOERROR would be a broken transfer (RFC 5936, 2.2) */
	case LDNS_RR_TYPE_IXFR: return LDNS_RCODE_REFUSED;
	case LDNS_RR_TYPE_MAILA:
	case LDNS_RR_TYPE_MAILB:
	case LDNS_RR_TYPE_TKEY: return LDNS_RCODE_NOTIMPL;
	case LDNS_RR_TYPE_OPT:
	case LDNS_RR_TYPE_TSIG: return LDNS_RCODE_FORMERR;
	default: return LDNS_RCODE_NOERROR;
	}
}

enum dns_action
dns_query_parse(const struct dns_zone *zone, struct slice bytes, bool is_tcp,
                struct dns_query *query, struct buffer *out)
{
	*query = (struct dns_query){.zone = zone};
	if (bytes.size < DNS_HEADER_SIZE || (bytes.bytes[2] & 0x80) != 0)
		return DNS_DROP;
	if (ldns_wire2pkt(&query->packet, bytes.bytes, bytes.size) != LDNS_STATUS_OK) {
		query->packet = NULL;
		return reject_malformed(bytes, out);
	}
	query->size_max = dns_response_size_limit(query->packet, is_tcp);
	if (ldns_pkt_get_opcode(query->packet) != LDNS_PACKET_QUERY)
		return reject(query, LDNS_RCODE_NOTIMPL, out);
	if (ldns_pkt_qdcount(query->packet) != 1)
		return reject(query, LDNS_RCODE_FORMERR, out);
	query->question = ldns_rr_list_rr(ldns_pkt_question(query->packet), 0);
	query->type = ldns_rr_get_type(query->question);
	if (ldns_pkt_edns(query->packet) && ldns_pkt_edns_version(query->packet) != 0)
		return reject(query, DNS_RCODE_BADVERS, out);
	if (count_opt_records(query->packet, bytes) > 1) /* RFC 6891, 6.1.1 */
		return reject(query, LDNS_RCODE_FORMERR, out);
	if (check_type(query->type) != LDNS_RCODE_NOERROR)
		return reject(query, check_type(query->type), out);
	if (ldns_rr_get_class(query->question) != LDNS_RR_CLASS_IN &&
	    ldns_rr_get_class(query->question) != LDNS_RR_CLASS_ANY)
		return reject(query, LDNS_RCODE_REFUSED, out);
	const ldns_rdf *options = ldns_pkt_edns_data(query->packet);
	query->only_passing =
		options != NULL && ldns_rdf_size(options) == DNS_ONLY_PASSING_SIZE &&
		memcmp(ldns_rdf_data(options), DNS_ONLY_PASSING, DNS_ONLY_PASSING_SIZE) == 0;
	dns_name_parse(zone, dns_query_wire_name(query), &query->name);
	switch (query->name.kind) {
	case DNS_SERVICE:
	case DNS_INSTANCE:
	case DNS_NODE:
	case DNS_REVERSE: return DNS_LOOK_UP;
	case DNS_OUT_OF_ZONE: return reject(query, LDNS_RCODE_REFUSED, out);
	default: return answer_from_zone(query, out);
	}
}

struct slice
dns_query_wire_name(const struct dns_query *query)
{
	const ldns_rdf *name = ldns_rr_owner(query->question);

	return (struct slice){ldns_rdf_data(name), ldns_rdf_size(name)};
}

void
dns_query_fini(struct dns_query *query)
{
	ldns_pkt_free(query->packet);
	query->packet = NULL;
}
