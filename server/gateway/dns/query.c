/* Parses and validates DNS queries, and classifies their names. */
#include "server/gateway/dns/query.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define LABELS_MAX 127 /* in a name of 255 bytes */

struct labels {
	char text[LABELS_MAX][DNS_LABEL_MAX + 1];
	unsigned count;
};

/* ---- names ---- */

/* As in Consul's names: web.service.dc1.consul. */
static bool
is_datacenter(const struct dns_zone *zone, const char *label)
{
	return strcasecmp(label, zone->datacenter != NULL ? zone->datacenter : "dc1") == 0;
}

/* Split NAME into C strings.  Return false if a label contains a zero byte. */
static bool
split_labels(const ldns_rdf *name, struct labels *labels)
{
	const uint8_t *bytes = ldns_rdf_data(name);
	size_t size = ldns_rdf_size(name);

	labels->count = 0;
	for (size_t at = 0; at < size && bytes[at] != 0; at += bytes[at] + 1u) {
		char *text = labels->text[labels->count];

		if (labels->count == LABELS_MAX || bytes[at] > DNS_LABEL_MAX ||
		    at + bytes[at] >= size)
			return false;
		memcpy(text, bytes + at + 1, bytes[at]);
		text[bytes[at]] = '\0';
		if (strlen(text) != bytes[at])
			return false;
		labels->count++;
	}
	return true;
}

/* Remove DOMAIN from the end of LABELS.  Return false if the name is not in DOMAIN. */
static bool
strip_domain(struct labels *labels, const char *domain)
{
	const char *end = domain + strlen(domain);

	while (end > domain) {
		const char *begin = end;

		while (begin > domain && begin[-1] != '.')
			begin--;
		if (labels->count == 0 ||
		    strlen(labels->text[labels->count - 1]) != (size_t)(end - begin) ||
		    strncasecmp(labels->text[labels->count - 1], begin, (size_t)(end - begin)) != 0)
			return false;
		labels->count--;
		end = begin > domain ? begin - 1 : begin;
	}
	return true;
}

static enum dns_name_kind
parse_service_name(struct dns_query *query, const struct labels *labels)
{
	const char *first = labels->text[0], *second = labels->text[1];

	if (labels->count > 2)
		return DNS_NONEXISTENT;
	if (labels->count == 1 && first[0] == '_') /* the parent of _NAME._tcp or _NAME._TAG */
		return DNS_EMPTY_NON_TERMINAL;
	if (labels->count == 2 && first[0] == '_' && second[0] == '_') {
		strcpy(query->service, first + 1);
		if (strcasecmp(second, "_tcp") != 0 && strcasecmp(second, "_udp") != 0)
			strcpy(query->tag, second + 1);
	} else {
		strcpy(query->service, labels->text[labels->count - 1]);
		if (labels->count == 2)
			strcpy(query->tag, first);
	}
	return DNS_SERVICE;
}

/* An instance ID may contain dots, and then spans several labels. */
static enum dns_name_kind
parse_instance_name(struct dns_query *query, const struct labels *labels)
{
	size_t used = 0;

	strcpy(query->service, labels->text[labels->count - 1]);
	for (unsigned i = 0; i + 1 < labels->count && used < sizeof query->instance; i++)
		used += (size_t)snprintf(query->instance + used, sizeof query->instance - used,
		                         "%s%s", i > 0 ? "." : "", labels->text[i]);
	return used < sizeof query->instance ? DNS_INSTANCE : DNS_NONEXISTENT;
}

/* The labels are the address's octets or nibbles in reverse order (RFC 1035, 3.5; RFC 3596,
 * 2.5). */
static enum dns_name_kind
parse_reverse_name(struct dns_query *query, const struct labels *labels, unsigned parts)
{
	char *text = query->address;
	uint8_t ip[16];

	if (labels->count != parts)
		return DNS_OUT_OF_ZONE;
	for (unsigned i = parts; i > 0; i--) {
		const char *part = labels->text[i - 1];

		if (strlen(part) > (parts == 4 ? 3 : 1))
			return DNS_OUT_OF_ZONE;
		text = stpcpy(text, part);
		if (i > 1 && (parts == 4 || i % 4 == 1))
			*text++ = parts == 4 ? '.' : ':';
	}
	*text = '\0';
	return inet_pton(parts == 4 ? AF_INET : AF_INET6, query->address, ip) == 1
	               ? DNS_REVERSE
	               : DNS_OUT_OF_ZONE;
}

static enum dns_name_kind
classify_other_zone(struct dns_query *query, struct labels *labels, unsigned count)
{
	static const struct {
		const char *domain;
		unsigned parts;
	} kinds[] = {{"in-addr.arpa", 4}, {"ip6.arpa", 32}};

	for (size_t i = 0; i < 2; i++) {
		labels->count = count;
		if (!strip_domain(labels, kinds[i].domain))
			continue;
		query->apex = kinds[i].domain;
		return parse_reverse_name(query, labels, kinds[i].parts);
	}
	return DNS_OUT_OF_ZONE;
}

static enum dns_name_kind
classify_name(struct dns_query *query)
{
	struct labels labels;
	unsigned count;
	const char *kind;

	if (!split_labels(ldns_rr_owner(query->question), &labels))
		return DNS_OUT_OF_ZONE;
	count = labels.count;
	if (!strip_domain(&labels, query->zone->domain))
		return classify_other_zone(query, &labels, count);
	if (labels.count == 0)
		return DNS_APEX;
	kind = labels.text[--labels.count];
	if (labels.count == 0 && strcasecmp(kind, "ns") == 0)
		return DNS_NAME_SERVER;
	if (labels.count == 0 && is_datacenter(query->zone, kind))
		return DNS_EMPTY_NON_TERMINAL;
	if (is_datacenter(query->zone, kind))
		kind = labels.text[--labels.count];
	if (strcasecmp(kind, "service") == 0)
		return labels.count > 0 ? parse_service_name(query, &labels)
		                        : DNS_EMPTY_NON_TERMINAL;
	if (strcasecmp(kind, "instance") == 0)
		return labels.count > 0 ? parse_instance_name(query, &labels)
		                        : DNS_EMPTY_NON_TERMINAL;
	if (strcasecmp(kind, "addr") != 0)
		return DNS_NONEXISTENT;
	if (labels.count == 0)
		return DNS_EMPTY_NON_TERMINAL;
	strcpy(query->instance, labels.text[0]);
	return labels.count == 1 ? DNS_ADDRESS : DNS_NONEXISTENT;
}

/* ---- messages ---- */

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
	dns_query_answer_code(query, code, out);
	return DNS_ANSWERED;
}

static size_t
response_size_limit(const ldns_pkt *packet, bool is_tcp)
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
	*query = (struct dns_query){
		.zone = zone, .name_kind = DNS_OUT_OF_ZONE, .apex = zone->domain};
	if (bytes.size < DNS_HEADER_SIZE || (bytes.bytes[2] & 0x80) != 0)
		return DNS_DROP;
	if (ldns_wire2pkt(&query->packet, bytes.bytes, bytes.size) != LDNS_STATUS_OK) {
		query->packet = NULL;
		return reject_malformed(bytes, out);
	}
	query->size_max = response_size_limit(query->packet, is_tcp);
	if (ldns_pkt_get_opcode(query->packet) != LDNS_PACKET_QUERY)
		return reject(query, LDNS_RCODE_NOTIMPL, out);
	if (ldns_pkt_qdcount(query->packet) != 1)
		return reject(query, LDNS_RCODE_FORMERR, out);
	query->question = ldns_rr_list_rr(ldns_pkt_question(query->packet), 0);
	query->type = ldns_rr_get_type(query->question);
	if (ldns_pkt_edns(query->packet) && ldns_pkt_edns_version(query->packet) != 0) {
		dns_query_answer_badvers(query, out);
		return DNS_ANSWERED;
	}
	if (count_opt_records(query->packet, bytes) > 1) /* RFC 6891, 6.1.1 */
		return reject(query, LDNS_RCODE_FORMERR, out);
	if (check_type(query->type) != LDNS_RCODE_NOERROR)
		return reject(query, check_type(query->type), out);
	if (ldns_rr_get_class(query->question) == LDNS_RR_CLASS_IN ||
	    ldns_rr_get_class(query->question) == LDNS_RR_CLASS_ANY)
		query->name_kind = classify_name(query);
	switch (query->name_kind) {
	case DNS_SERVICE:
	case DNS_INSTANCE:
	case DNS_REVERSE: return DNS_LOOK_UP;
	case DNS_ADDRESS: dns_query_answer_address(query, out); return DNS_ANSWERED;
	case DNS_NONEXISTENT: return reject(query, LDNS_RCODE_NXDOMAIN, out);
	case DNS_OUT_OF_ZONE: return reject(query, LDNS_RCODE_REFUSED, out);
	default: dns_query_answer_zone(query, out); return DNS_ANSWERED;
	}
}

void
dns_query_fini(struct dns_query *query)
{
	ldns_pkt_free(query->packet);
	query->packet = NULL;
}
