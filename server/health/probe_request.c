/* Builds the libcurl request of a probe. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/health/grpc_health.h"
#include "server/health/probe_state.h"
#include "server/health/target.h"
#include "shared/base/check.h"

#define CA_CACHE_SECONDS 60L

#define set(option, value)                                                                         \
	(libcurl.curl_easy_setopt(probe->transfer.easy, option, value) == CURLE_OK)

static bool
has_server_name(const struct probe *probe)
{
	const char *name = probe->definition->tls_server_name;

	return probe->url.is_secure && name != NULL && name[0] != '\0';
}

const char *
probe_request_host(const struct probe *probe)
{
	return has_server_name(probe) ? probe->definition->tls_server_name
	                              : probe->url.address.host;
}

static void
add_line(struct probe *probe, const char *line)
{
	probe->headers = libcurl.curl_slist_append(probe->headers, line);
	CHECK(probe->headers != NULL);
}

/* For libcurl, "NAME:" removes a header and "NAME;" sends an empty one. */
static void
add_header(struct probe *probe, const char *name, const char *value)
{
	size_t size = strlen(name) + strlen(value) + sizeof ": ";
	char *line = check_malloc(size);

	snprintf(line, size, value[0] != '\0' ? "%s: %s" : "%s;%s", name, value);
	add_line(probe, line);
	free(line);
}

static bool
has_header(const struct probe *probe, const char *name)
{
	for (size_t i = 0; i < probe->definition->header_count && !probe->is_confined; i++)
		if (strcasecmp(probe->definition->headers[i].name, name) == 0)
			return true;
	return false;
}

/* With control over these, a definition could hide a second request in its body. */
static bool
is_framing_header(const char *name)
{
	static const char *const names[] = {"Content-Length", "Transfer-Encoding",
	                                    "Connection",     "Upgrade",
	                                    "Expect",         "Synod-Check"};

	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (strcasecmp(names[i], name) == 0)
			return true;
	return false;
}

static bool
set_body(struct probe *probe, struct slice body)
{
	add_line(probe, "Expect:");
	return set(CURLOPT_POSTFIELDSIZE, (long)body.size) &&
	       set(CURLOPT_COPYPOSTFIELDS, body.bytes);
}

static bool
prepare_http(struct probe *probe)
{
	const struct synod_check_definition *definition = probe->definition;
	const char *method = probe->is_get ? "GET" : definition->method;
	const char *body = probe->is_get || definition->body == NULL ? "" : definition->body;
	bool needs_body = strcmp(method, "POST") == 0 || strcmp(method, "PUT") == 0 ||
	                  strcmp(method, "PATCH") == 0;

	for (size_t i = 0; i < definition->header_count && !probe->is_confined; i++)
		if (!is_framing_header(definition->headers[i].name))
			add_header(probe, definition->headers[i].name,
			           definition->headers[i].value);
	add_line(probe, "Connection: close");
	if (has_server_name(probe) && !has_header(probe, "Host"))
		add_header(probe, "Host", probe->url.host);
	if (!has_header(probe, "Accept"))
		add_line(probe, "Accept: text/plain, text/*, */*");
	if (strcmp(method, "HEAD") == 0)
		return set(CURLOPT_NOBODY, 1L);
	if (body[0] == '\0' && !needs_body)
		return strcmp(method, "GET") == 0 || set(CURLOPT_CUSTOMREQUEST, method);
	if (!has_header(probe, "Content-Type"))
		add_line(probe, "Content-Type:");
	return set_body(probe, slice_of(body)) && set(CURLOPT_CUSTOMREQUEST, method);
}

static bool
prepare_grpc(struct probe *probe)
{
	struct buffer body = BUFFER_EMPTY;
	bool is_set;

	add_line(probe, "Content-Type: application/grpc");
	add_line(probe, "TE: trailers");
	grpc_health_encode(target_grpc_service(probe->definition), &body);
	is_set = !body.failed && set_body(probe, buffer_slice(&body)) &&
	         set(CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE);
	buffer_fini(&body);
	return is_set;
}

/* libcurl parses the CA file for every connection, unless there is no CA directory. */
static void
cache_ca_file(struct probe *probe)
{
#if LIBCURL_VERSION_NUM >= 0x075700
	const char *file = NULL;

	libcurl.curl_easy_getinfo(probe->transfer.easy, CURLINFO_CAINFO, &file);
	if (set(CURLOPT_CA_CACHE_TIMEOUT, CA_CACHE_SECONDS) && file != NULL)
		(void)set(CURLOPT_CAPATH, NULL);
#else
	(void)probe;
#endif
}

/* No client certificate is ever set: a check must not act as the member. */
static bool
prepare_tls(struct probe *probe)
{
	const char *ca_file = probe->prober->options.ca_file;

	if (probe->definition->tls_skip_verify)
		return set(CURLOPT_SSL_VERIFYPEER, 0L) && set(CURLOPT_SSL_VERIFYHOST, 0L) &&
		       set(CURLOPT_CAINFO, NULL) && set(CURLOPT_CAPATH, NULL);
	cache_ca_file(probe);
	return ca_file == NULL || (set(CURLOPT_CAINFO, ca_file) && set(CURLOPT_CAPATH, NULL));
}

static bool
set_url(struct probe *probe)
{
	const char *host = probe_request_host(probe);
	bool is_ipv6 = strchr(host, ':') != NULL;
	char text[HTTP_URL_MAX + 16];

	snprintf(text, sizeof text, "http%s://%s%s%s:%s%s", probe->url.is_secure ? "s" : "",
	         is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "", probe->url.address.port,
	         probe->url.path);
	return set(CURLOPT_URL, text);
}

bool
probe_request_prepare(struct probe *probe)
{
	enum synod_check_kind kind = probe->definition->kind;

	if (!set_url(probe) || (probe->url.is_secure && !prepare_tls(probe)))
		return false;
	if (kind == SYNOD_CHECK_TCP)
		return set(CURLOPT_CONNECT_ONLY, 1L) && set(CURLOPT_SSL_ENABLE_ALPN, 0L);
	/* A member's HTTP server lets requests with this header only read. */
	add_line(probe, "Synod-Check: 1");
	return (kind == SYNOD_CHECK_GRPC ? prepare_grpc(probe) : prepare_http(probe)) &&
	       set(CURLOPT_HTTPHEADER, probe->headers);
}
