/* Answers DNS queries from a view of the catalog index, with the permissions of the user "dns". */
#ifndef SERVER_GATEWAY_DNS_ANSWER_H
#define SERVER_GATEWAY_DNS_ANSWER_H

#include "server/gateway/dns/pool.h"
#include "server/gateway/dns/query.h"

/* The state between queries.  Zero it, and initialize `pools`. */
struct dns_answerer {
	struct dns_pools pools;
	uint64_t next_warning_ms;
};

/* Append the response to QUERY, which needs a lookup, to OUT. */
void dns_answer(struct dns_answerer *answerer, const struct dns_query *query,
                const struct catalog_view *view, uint64_t now_ms, struct buffer *out);

#endif
