/* Reads and edits DNS messages, with ldns. */
#include "server/agent/forward/dns_message.h"

#include <stdlib.h>

#include "server/agent/forward/channel.h"

#define OPT_SIZE 11 /* a member's response ends with an OPT record without options */

ldns_pkt *
dns_message_parse(struct slice bytes)
{
	ldns_pkt *packet = NULL;

	if (bytes.size == 0 || ldns_wire2pkt(&packet, bytes.bytes, bytes.size) != LDNS_STATUS_OK)
		return NULL;
	if (ldns_pkt_qdcount(packet) == 1)
		return packet;
	ldns_pkt_free(packet);
	return NULL;
}

/* Replace the contents of OUT, unless PACKET is too large. */
static bool
encode(const ldns_pkt *packet, size_t size_max, struct buffer *out)
{
	uint8_t *bytes = NULL;
	size_t size = 0;
	bool fits = ldns_pkt2wire(&bytes, packet, &size) == LDNS_STATUS_OK && size <= size_max;

	if (fits) {
		buffer_clear(out);
		text_add(out, (struct slice){bytes, size});
	}
	free(bytes);
	return fits;
}

static ldns_rr *
question_of(const ldns_pkt *packet)
{
	return ldns_rr_list_rr(ldns_pkt_question(packet), 0);
}

static bool
is_below(const ldns_rdf *name, const char *domain)
{
	ldns_rdf *apex = ldns_dname_new_frm_str(domain);
	bool result = apex != NULL &&
	              (ldns_dname_compare(name, apex) == 0 || ldns_dname_is_subdomain(name, apex));

	ldns_rdf_deep_free(apex);
	return result;
}

bool
dns_message_is_below(const ldns_pkt *packet, const char *domain)
{
	return is_below(ldns_rr_owner(question_of(packet)), domain);
}

void
dns_message_ask_only_passing(ldns_pkt *packet, struct buffer *out)
{
	if (!ldns_pkt_edns(packet))
		ldns_pkt_set_edns_udp_size(packet, DNS_UDP_SIZE + OPT_SIZE);
	ldns_rdf_deep_free(ldns_pkt_edns_data(packet));
	ldns_pkt_set_edns_data(packet,
	                       ldns_rdf_new_frm_data(LDNS_RDF_TYPE_UNKNOWN, DNS_ONLY_PASSING_SIZE,
	                                             DNS_ONLY_PASSING));
	encode(packet, UINT16_MAX, out);
}

void
dns_message_remove_edns(struct buffer *response)
{
	uint16_t count = LDNS_ARCOUNT(response->bytes);

	if (count == 0 || response->size < DNS_HEADER_SIZE + OPT_SIZE)
		return;
	ldns_write_uint16(response->bytes + LDNS_ARCOUNT_OFF, (uint16_t)(count - 1));
	response->size -= OPT_SIZE;
}

bool
dns_message_follow_alias(struct buffer *query, struct slice response, const char *domain)
{
	ldns_pkt *asked = dns_message_parse(buffer_slice(query)),
		 *answered = dns_message_parse(response);
	ldns_rr *last = answered != NULL && !ldns_pkt_tc(answered)
	                        ? ldns_rr_list_pop_rr(ldns_pkt_answer(answered))
	                        : NULL;
	ldns_rr_type type = asked != NULL ? ldns_rr_get_type(question_of(asked)) : LDNS_RR_TYPE_ANY;
	bool follows = (type == LDNS_RR_TYPE_A || type == LDNS_RR_TYPE_AAAA) && last != NULL &&
	               ldns_rr_get_type(last) == LDNS_RR_TYPE_CNAME &&
	               ldns_rr_rd_count(last) == 1 && !is_below(ldns_rr_rdf(last, 0), domain);

	if (follows) {
		ldns_rdf_deep_free(ldns_rr_owner(question_of(asked)));
		ldns_rr_set_owner(question_of(asked), ldns_rr_pop_rdf(last));
		ldns_pkt_set_rd(asked, true);
		follows = encode(asked, UINT16_MAX, query);
	}
	ldns_rr_free(last);
	ldns_pkt_free(asked);
	ldns_pkt_free(answered);
	return follows;
}

void
dns_message_add_answers(struct buffer *response, struct slice other, size_t size_max)
{
	ldns_pkt *first = dns_message_parse(buffer_slice(response)),
		 *second = dns_message_parse(other);

	if (first != NULL && second != NULL) {
		for (size_t i = 0; i < ldns_pkt_ancount(second); i++)
			ldns_pkt_push_rr(
				first, LDNS_SECTION_ANSWER,
				ldns_rr_clone(ldns_rr_list_rr(ldns_pkt_answer(second), i)));
		if (!encode(first, size_max, response) || ldns_pkt_tc(second))
			LDNS_TC_SET(response->bytes);
	}
	ldns_pkt_free(first);
	ldns_pkt_free(second);
}
