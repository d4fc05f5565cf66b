/* Gives an HTTP request a view of the catalog index, and the permissions of its user. */
#ifndef SERVER_GATEWAY_CATALOG_REQUEST_H
#define SERVER_GATEWAY_CATALOG_REQUEST_H

#include "server/gateway/catalog/grant.h"
#include "server/gateway/catalog/index.h"
#include "server/gateway/http/exchange.h"

/* Valid during the callback; retain `view` to keep `grant` too. */
struct catalog_access {
	const struct catalog_view *view;
	const struct catalog_grant *grant;
	uint64_t revision; /* of the member: the view is at least as new */
	const char *user;  /* for catalog_grant_of() with later views */
};

typedef void catalog_request_done(struct exchange *exchange, const struct catalog_access *access,
                                  void *context);

/*
 * Have the member verify the credentials of EXCHANGE, get a view with CONSISTENCY, and call DONE
 * once, on the event loop.  After an error, the exchange has been answered and ACCESS is NULL.
 * Until then, `work` and `on_gone` of the exchange are in use.
 */
void catalog_request_start(struct exchange *exchange, enum synod_consistency consistency,
                           catalog_request_done *done, void *context);

/* The same for a lookup of instances: see catalog_index_look_up(). */
typeof(catalog_request_start) catalog_lookup_start;

#endif
