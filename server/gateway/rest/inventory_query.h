/* A request to /v1/inventory or /v1/hosts: its filters, and the page that it asks for. */
#ifndef SERVER_GATEWAY_REST_INVENTORY_QUERY_H
#define SERVER_GATEWAY_REST_INVENTORY_QUERY_H

#include "server/gateway/catalog/document.h"
#include "server/gateway/catalog/request.h"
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

/* The first member of a route's own structure, which is zeroed and on the heap. */
struct inventory_page {
	struct catalog_document document;
	/* Return false after responding that the user may not read the page. */
	bool (*admit)(struct exchange *exchange, struct inventory_page *page);
	const struct catalog_grant *grant;
	struct inventory_query query;
	char *name; /* of the requested service or host; NULL: all of them */
	uint64_t revision;
	bool is_stale;
};

/* Respond with PAGE, whose `document.type` and `admit` are set, and free it. */
void inventory_page_send(struct exchange *exchange, struct inventory_page *page, const char *name);

/* Open the response, and write the fields that every page has. */
void inventory_page_begin(const struct inventory_page *page, size_t matching,
                          struct json_writer *json);

/* Free PAGE, and with it the route's structure. */
void inventory_page_free(struct inventory_page *page);

/* Return true if ENTRY passes the filters other than its state.  A word may also occur in SERVICE,
 * unless it is "". */
bool inventory_query_finds(const struct inventory_query *query, const char *service,
                           const struct catalog_instance *entry);

/* Return true if STATUS passes the filters `state` and `silent`. */
bool inventory_query_wants(const struct inventory_query *query, struct instance_status status);

/* Return true if a service without instances passes all filters. */
bool inventory_query_matches_empty(const struct inventory_query *query, const char *service);

/* Return true if the match with this index is on the requested page. */
bool inventory_query_includes(const struct inventory_query *query, uint64_t index);

#endif
