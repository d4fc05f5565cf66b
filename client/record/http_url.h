/* The URL of an HTTP check, and the health that its response means. */
#ifndef CLIENT_RECORD_HTTP_URL_H
#define CLIENT_RECORD_HTTP_URL_H

#include "client/discovery.h"
#include "shared/net/address.h"

#define HTTP_PATH_MAX 2047
#define HTTP_URL_MAX  (HTTP_PATH_MAX + ADDRESS_HOST_MAX + 16)

struct http_url {
	bool is_secure; /* https */
	struct address address;
	char host[ADDRESS_HOST_MAX + ADDRESS_PORT_MAX + 4]; /* for the header Host: as written */
	char path[HTTP_PATH_MAX + 1];                       /* with the query, from the first '/' */
};

/*
 * "http[s]://HOST[:PORT][/PATH][?QUERY][#IGNORED]", IPv6 in brackets, printable ASCII.
 * SYNOD_OK, or SYNOD_BAD_ARGUMENT and *WHY, a static text.
 */
int http_url_parse(const char *text, struct http_url *url, const char **why);

/* Return the health that an HTTP status means: 2xx passes, 429 warns, and the rest is critical. */
enum synod_health http_status_health(unsigned status);

#endif
