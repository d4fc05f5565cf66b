/* The filters and the page that a request to /v1/inventory asks for. */
#ifndef SERVER_GATEWAY_REST_INVENTORY_QUERY_H
#define SERVER_GATEWAY_REST_INVENTORY_QUERY_H

#include "server/gateway/http/exchange.h"
#include "server/gateway/rest/instance_state.h"

#define SEARCH_WORDS_MAX 8

/* It owns its strings, because a response may outlive its request. */
struct inventory_query {
	char *search;                        /* holds the words */
	const char *words[SEARCH_WORDS_MAX]; /* all must occur */
	unsigned word_count;
	struct synod_filter *filter; /* tags and zone; NULL: neither is given */
	char *id;                    /* NULL: any */
	unsigned states;             /* a set of enum instance_state */
	bool has_silent, is_silent;  /* the parameter `silent` */
	uint64_t offset, limit;
};

/* Fill the zeroed QUERY.  Return false after responding with an error. */
bool inventory_query_read(struct exchange *exchange, struct inventory_query *query);
void inventory_query_fini(struct inventory_query *query);

/* Return true if ENTRY passes all filters.  A word may also occur in SERVICE, unless it is "". */
bool inventory_query_matches(const struct inventory_query *query, const char *service,
                             const struct catalog_instance *entry);

/* The same for a service without instances. */
bool inventory_query_matches_empty(const struct inventory_query *query, const char *service);

/* Return true if the match with this index is on the requested page. */
bool inventory_query_includes(const struct inventory_query *query, uint64_t index);

#endif
