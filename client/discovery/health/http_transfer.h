/* One HTTP request of a check, in libcurl: the part that the library and the members share. */
#ifndef CLIENT_DISCOVERY_HEALTH_HTTP_TRANSFER_H
#define CLIENT_DISCOVERY_HEALTH_HTTP_TRANSFER_H

#include "client/discovery/health/http.h"
#include "client/discovery/health/libcurl.h"

/* Set the first three fields, and zero the rest. */
struct http_transfer {
	CURL *easy;
	/* Optional: they receive each header or trailer line, and each part of the body. */
	void (*on_header)(struct http_transfer *transfer, const char *line, size_t size);
	void (*on_content)(struct http_transfer *transfer, const char *bytes, size_t size);
	size_t head_size;
	size_t content_size;
	bool has_head; /* the final head is complete, so its status is the result */
	char location[HTTP_URL_MAX + 1]; /* as in that head */
	char words[HTTP_WORDS_MAX + 1];
};

/* Set the options that every check uses: HTTP/1.1, no proxy, no signals, bounded responses. */
void http_transfer_prepare(struct http_transfer *transfer);

/* Fill ANSWER after libcurl has finished with the CURLcode RESULT.  Returns as http_get(). */
int http_transfer_result(struct http_transfer *transfer, int result, struct http_answer *answer);

#endif
