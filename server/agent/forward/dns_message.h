/* Reads and edits the DNS messages that only_passing and recursors affect.  No I/O. */
#ifndef SERVER_AGENT_FORWARD_DNS_MESSAGE_H
#define SERVER_AGENT_FORWARD_DNS_MESSAGE_H

#include "server/gateway/dns/query.h"

/* Return the packet in BYTES, or NULL if it is malformed or has not exactly one question. */
ldns_pkt *dns_message_parse(struct slice bytes);

/* Return true if the question of PACKET is about DOMAIN or a name below it. */
bool dns_message_is_below(const ldns_pkt *packet, const char *domain);

/* Write the query PACKET to OUT, with the option DNS_ONLY_PASSING. */
void dns_message_ask_only_passing(ldns_pkt *packet, struct buffer *out);
/* Remove the OPT record from a member's RESPONSE to such a query. */
void dns_message_remove_edns(struct buffer *response);

/* If RESPONSE has no address, but a CNAME record that leaves DOMAIN, make QUERY ask for that name
 * and return true. */
bool dns_message_follow_alias(struct buffer *query, struct slice response, const char *domain);
/* Append to RESPONSE the answers of OTHER, if that is valid.  If they do not fit, set TC instead.
 */
void dns_message_add_answers(struct buffer *response, struct slice other, size_t size_max);

#endif
