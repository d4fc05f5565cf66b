/*
 * Sends errors and redirects as Consul does.
 *
 * Clients decide by the status and by parts of the text whether to retry, to log in again, or to
 * split a value.  So each text begins with Consul's words, and the member's explanation follows.
 */
#include "server/gateway/consul/errors.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/http/authentication.h"
#include "server/gateway/http/percent.h"
#include "server/gateway/http/router.h"
#include "server/gateway/http/shedding.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

/* Go clients retry after a 500 only, and read a 409 as the result of a transaction. */
static const struct translation {
	int error;
	unsigned status;
	const char *text; /* NULL: Synod's own */
} translations[] = {
	{SYNOD_DENIED, 403, "Permission denied"},
	{SYNOD_WRONG_LOGIN, 403, "ACL not found"},
	{SYNOD_NO_QUORUM, 500, "No cluster leader"},
	{SYNOD_RETRY, 500, "No cluster leader"},
	{SYNOD_TIMEOUT, 500, "No cluster leader"},
	{SYNOD_UNKNOWN, 500, NULL},
	{SYNOD_CLOSED, 500, NULL},
	{SYNOD_CANCELLED, 500, NULL},
	{SYNOD_SESSION_ENDED, 500, NULL},
	{SYNOD_LIMIT, 429, NULL},
	{SYNOD_TOO_LARGE, 413, "Request or response too large"},
};

static bool
has_password(const struct exchange *exchange)
{
	struct slice header = head_field(&exchange->head, "authorization");

	return header.size >= 5 && slice_is_word((struct slice){header.bytes, 5}, "basic") &&
	       !authentication_has_token(exchange);
}

static struct translation
translate(struct exchange *exchange, unsigned status, int error)
{
	/* Consul has no passwords, so a wrong one gets the usual challenge. */
	if (error == SYNOD_WRONG_LOGIN && has_password(exchange))
		return (struct translation){error, exchange_status(exchange, error), NULL};
	for (size_t i = 0; i < sizeof translations / sizeof translations[0]; i++)
		if (translations[i].error == error)
			return translations[i];
	return (struct translation){error, status, NULL};
}

static void
send_refusal(struct exchange *exchange, unsigned status, const char *why, const char *hint)
{
	if (status == 405)
		consul_respond_error(exchange, status, "method %s not allowed",
		                     head_method_name(exchange->head.method));
	else
		consul_respond_error(exchange, status, "%s%s; %s",
		                     status == 413 ? "Request body too large: " : "", why, hint);
}

void
consul_send_error(struct exchange *exchange, unsigned status, int error, const char *why,
                  const char *hint)
{
	struct translation found = translate(exchange, status, error);
	bool has_reason = why != NULL && why[0] != '\0';

	if (found.status == 503)
		exchange_field(exchange, "Retry-After", "1");
	if (error == SYNOD_OK)
		send_refusal(exchange, status, why, hint);
	else if (shedding_is_overload(exchange, error))
		consul_respond_error(
			exchange, 500,
			"Member overloaded: it has a leader, but cannot answer in time");
	else if (error == SYNOD_TOO_LARGE && exchange->body.size > DATA_SIZE_MAX)
		consul_respond_error(exchange, 413,
		                     "Request body(%zu bytes) too large, max size: 1 MiB for a "
		                     "value and 2 MiB for a transaction",
		                     exchange->body.size);
	else
		consul_respond_error(exchange, found.status, "%s%s%s",
		                     found.text != NULL ? found.text : error_text(error),
		                     has_reason ? ": " : "", has_reason ? why : "");
}

/* ---- redirects ---- */

void
consul_clean_path(char *path)
{
	bool has_trailing_slash = path[strlen(path) - 1] == '/';
	const char *in = path;
	char *out = path;

	for (in += strspn(in, "/"); *in != '\0'; in += strspn(in, "/")) {
		size_t size = strcspn(in, "/");

		if (size == 2 && in[0] == '.' && in[1] == '.') {
			while (out > path && *--out != '/')
				continue;
		} else if (size != 1 || in[0] != '.') {
			*out++ = '/';
			memmove(out, in, size);
			out += size;
		}
		in += size;
	}
	if (out == path || has_trailing_slash)
		*out++ = '/';
	*out = '\0';
}

/* Append the page that Go's HTTP server sends with a redirect to LOCATION. */
static void
append_link(struct buffer *page, const char *location)
{
	static const char start[] = "<a href=\"", end[] = "\">Moved Permanently</a>.\n\n";
	static const char special[] = "&<>\"'";
	static const char *const entities[] = {"&amp;", "&lt;", "&gt;", "&#34;", "&#39;"};

	buffer_append(page, start, sizeof start - 1);
	for (const char *at = location; *at != '\0'; at++) {
		const char *found = strchr(special, *at);
		const char *text = found != NULL ? entities[found - special] : at;

		buffer_append(page, text, found != NULL ? strlen(text) : 1);
	}
	buffer_append(page, end, sizeof end - 1);
	CHECK(!page->failed);
}

static void
send_redirect(struct exchange *exchange, const char *path)
{
	struct slice target = exchange->head.target;
	const uint8_t *query = memchr(target.bytes, '?', target.size);
	struct buffer location = BUFFER_EMPTY, page = BUFFER_EMPTY;

	percent_encode(&location, slice_of(path), "-._~$&+,/:;=@");
	if (query != NULL)
		buffer_append(&location, query, target.size - (size_t)(query - target.bytes));
	buffer_append(&location, "", 1);
	CHECK(!location.failed);
	exchange_field(exchange, "Location", (const char *)location.bytes);
	if (exchange->head.method == METHOD_GET)
		append_link(&page, (const char *)location.bytes);
	buffer_fini(&location);
	exchange_answer(exchange, 301, page.size > 0 ? "text/html; charset=utf-8" : NULL,
	                buffer_slice(&page));
	buffer_fini(&page);
}

bool
consul_redirect(struct exchange *exchange)
{
	const char *path = exchange->path;
	bool is_redirected;
	char *clean;

	if (strstr(path, "//") == NULL && strstr(path, "/.") == NULL)
		return false;
	/* Service and check IDs may contain anything, and could not be deregistered otherwise. */
	if (exchange->api != NULL && strncmp(path, "/v1/agent/", 10) == 0)
		return false;
	clean = check_strdup(path);
	consul_clean_path(clean);
	is_redirected = strcmp(clean, path) != 0 &&
	                (exchange->api != NULL || router_api_has(&consul_api, clean));
	if (is_redirected)
		send_redirect(exchange, clean);
	free(clean);
	return is_redirected;
}
