/* The state of the DNS gateway, shared by its source files.  All of it belongs to one thread. */
#ifndef SERVER_GATEWAY_DNS_SERVER_H
#define SERVER_GATEWAY_DNS_SERVER_H

#include "server/gateway/catalog/index.h"
#include "server/gateway/dns/answer.h"
#include "server/gateway/dns/port.h"
#include "server/gateway/gateway.h"

struct dns {
	struct event_loop loop;
	struct gateway_options options;
	struct dns_zone zone;
	char domain[256];
	struct dns_port port;
	/* From the first lookup on, it keeps the index loaded: loading a large one takes too long.
	 */
	struct catalog_subscription *subscription;
	LIST_HEAD(, dns_request) requests; /* that wait for the index */
	size_t request_count;
	uint64_t catch_up_slot; /* of struct readiness, which the index is known to have reached */
	struct dns_answerer answerer;
	struct buffer out;
};

/* ---- lookup.c ---- */

/* Respond to the query in MESSAGE, immediately or after a lookup. */
void dns_handle_query(void *context, struct slice message, const struct dns_peer *peer);

/* Fail the lookups that wait, and stop using the index. */
void dns_end_lookups(struct dns *dns);

/* ---- permissions.c ---- */

/* Open dns->subscription, unless it exists; close it. */
void dns_follow_permissions(struct dns *dns);
void dns_forget_permissions(struct dns *dns);

/* ---- metrics.c ---- */

void dns_count_response(ldns_rr_type type, unsigned rcode, uint64_t duration_us);

#endif
