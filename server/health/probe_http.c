/* Runs the requests of probes with libcurl's multi interface, and interprets the responses. */
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>

#include "server/gateway/event_loop.h"
#include "server/health/grpc_health.h"
#include "server/health/probe_state.h"
#include "shared/base/check.h"

#define REDIRECTS_MAX 10

/* A numeric address keeps libcurl from resolving the name.  It never connects to this one, which is
 * reserved for documentation. */
#define CONNECT_TO         "::192.0.2.1:"

#define set(option, value) libcurl.curl_easy_setopt(probe->transfer.easy, option, value)

/* ---- the multi handle ---- */

static int
on_socket(CURL *easy, curl_socket_t fd, int what, void *context, void *socket_context)
{
	struct prober *prober = context;
	struct epoll_event event = {.data.fd = fd};

	(void)easy;
	(void)socket_context;
	event.events = ((what & CURL_POLL_IN) != 0 ? EPOLLIN : 0) |
	               ((what & CURL_POLL_OUT) != 0 ? EPOLLOUT : 0);
	if (what == CURL_POLL_REMOVE)
		epoll_ctl(prober->epoll_fd, EPOLL_CTL_DEL, fd, NULL);
	else if (epoll_ctl(prober->epoll_fd, EPOLL_CTL_MOD, fd, &event) != 0)
		prober_watch(prober, fd, event.events); /* if this fails, the probe times out */
	return 0;
}

static int
on_timer_change(CURLM *multi, long timeout_ms, void *context)
{
	struct prober *prober = context;

	(void)multi;
	prober->curl_due_ms =
		timeout_ms < 0 ? DEADLINE_NEVER : prober->loop->now_ms + (uint64_t)timeout_ms;
	return 0;
}

bool
prober_http_open(struct prober *prober)
{
	if (prober->multi != NULL)
		return true;
	if (!libcurl_load()) {
		prober->lacks_libcurl = true;
		return false;
	}
	prober->multi = libcurl.curl_multi_init();
	prober->connect_to = libcurl.curl_slist_append(NULL, CONNECT_TO);
	CHECK(prober->multi != NULL && prober->connect_to != NULL);
	libcurl.curl_multi_setopt(prober->multi, CURLMOPT_PIPELINING, CURLPIPE_NOTHING);
	libcurl.curl_multi_setopt(prober->multi, CURLMOPT_SOCKETFUNCTION, on_socket);
	libcurl.curl_multi_setopt(prober->multi, CURLMOPT_SOCKETDATA, prober);
	libcurl.curl_multi_setopt(prober->multi, CURLMOPT_TIMERFUNCTION, on_timer_change);
	libcurl.curl_multi_setopt(prober->multi, CURLMOPT_TIMERDATA, prober);
	return true;
}

void
prober_http_close(struct prober *prober)
{
	if (prober->multi == NULL)
		return;
	while (prober->spare_count > 0)
		libcurl.curl_easy_cleanup(prober->spare_handles[--prober->spare_count]);
	libcurl.curl_multi_cleanup(prober->multi);
	libcurl.curl_slist_free_all(prober->connect_to);
}

void
prober_http_on_events(struct prober *prober, int fd, uint32_t events)
{
	int mask = ((events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0 ? CURL_CSELECT_IN : 0) |
	           ((events & EPOLLOUT) != 0 ? CURL_CSELECT_OUT : 0);
	int running;

	if (prober->multi != NULL)
		libcurl.curl_multi_socket_action(prober->multi, fd, mask, &running);
}

/* ---- requests ---- */

/* Give libcurl the connected socket.  It gets no second one. */
static curl_socket_t
on_open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *address)
{
	struct probe *probe = context;
	int fd = probe->fd;

	(void)purpose;
	(void)address;
	probe->fd = -1;
	return fd >= 0 ? fd : CURL_SOCKET_BAD;
}

static int
on_socket_options(void *context, curl_socket_t fd, curlsocktype purpose)
{
	(void)context;
	(void)fd;
	(void)purpose;
	return CURL_SOCKOPT_ALREADY_CONNECTED;
}

static void
on_grpc_header(struct http_transfer *transfer, const char *line, size_t size)
{
	int code = grpc_health_status_code((struct slice){(const uint8_t *)line, size});

	if (code >= 0)
		CONTAINER_OF(transfer, struct probe, transfer)->grpc_code = code;
}

/* The status decides an HTTP check, so the body gets little time. */
static void
on_http_header(struct http_transfer *transfer, const char *line, size_t size)
{
	struct probe *probe = CONTAINER_OF(transfer, struct probe, transfer);
	uint64_t end_ms = probe->prober->loop->now_ms + HTTP_CONTENT_WAIT_MS;

	(void)size;
	if (transfer->has_head && (line[0] == '\r' || line[0] == '\n') &&
	    end_ms < probe->deadline_ms)
		deadlines_set(&probe->prober->timers, &probe->timer, end_ms);
}

static void
on_content(struct http_transfer *transfer, const char *bytes, size_t size)
{
	struct probe *probe = CONTAINER_OF(transfer, struct probe, transfer);
	size_t limit = probe->definition->kind == SYNOD_CHECK_GRPC
	                       ? GRPC_RESPONSE_MAX
	                       : probe->prober->options.output_bytes;
	size_t room = limit - probe->body.size;

	if (room > 0)
		buffer_append(&probe->body, bytes, size < room ? size : room);
}

/* A plain GET sets no option that the next one does not set again, so its handle can be reused. */
static bool
is_plain_get(const struct probe *probe)
{
	const struct synod_check_definition *definition = probe->definition;

	return definition->kind == SYNOD_CHECK_HTTP && !probe->url.is_secure &&
	       strcmp(definition->method, "GET") == 0 &&
	       (definition->body == NULL || definition->body[0] == '\0');
}

static void
new_handle(struct probe *probe)
{
	probe->transfer.easy = libcurl.curl_easy_init();
	CHECK(probe->transfer.easy != NULL);
	http_transfer_prepare(&probe->transfer);
	set(CURLOPT_CONNECT_TO, probe->prober->connect_to);
	set(CURLOPT_OPENSOCKETFUNCTION, on_open_socket);
	set(CURLOPT_SOCKOPTFUNCTION, on_socket_options);
	set(CURLOPT_FRESH_CONNECT, 1L);
	set(CURLOPT_FORBID_REUSE, 1L);
	set(CURLOPT_SSL_SESSIONID_CACHE, 0L);
	set(CURLOPT_PATH_AS_IS, 1L);
	/* A single request needs no TCP_NODELAY, but a TLS or HTTP/2 handshake does. */
	set(CURLOPT_TCP_NODELAY, (long)!probe->has_reusable_handle);
}

void
probe_http_start(struct probe *probe)
{
	struct prober *prober = probe->prober;

	probe->grpc_code = -1;
	probe->has_reusable_handle = is_plain_get(probe);
	probe->transfer = (struct http_transfer){
		.on_header = probe->definition->kind == SYNOD_CHECK_GRPC ? on_grpc_header
	                                                                 : on_http_header,
		.on_content = on_content,
	};
	if (probe->has_reusable_handle && prober->spare_count > 0)
		probe->transfer.easy = prober->spare_handles[--prober->spare_count];
	else
		new_handle(probe);
	set(CURLOPT_PRIVATE, probe);
	set(CURLOPT_OPENSOCKETDATA, probe);
	set(CURLOPT_HEADERDATA, &probe->transfer);
	set(CURLOPT_WRITEDATA, &probe->transfer);
	if (!probe_request_prepare(probe) ||
	    libcurl.curl_multi_add_handle(probe->prober->multi, probe->transfer.easy) != CURLM_OK)
		probe_finish(probe, PROBE_NOT_RUN,
		             "the member cannot run this check: its libcurl lacks a feature, such "
		             "as HTTP/2 or TLS");
}

void
probe_http_stop(struct probe *probe)
{
	struct prober *prober = probe->prober;

	if (probe->transfer.easy == NULL)
		return;
	libcurl.curl_multi_remove_handle(prober->multi, probe->transfer.easy);
	if (probe->has_reusable_handle && prober->spare_count < PROBER_SPARE_HANDLES)
		prober->spare_handles[prober->spare_count++] = probe->transfer.easy;
	else
		libcurl.curl_easy_cleanup(probe->transfer.easy);
	libcurl.curl_slist_free_all(probe->headers);
	buffer_fini(&probe->body);
	probe->transfer.easy = NULL;
	probe->transfer.has_head = false;
	probe->headers = NULL;
	probe->body = BUFFER_EMPTY;
}

/* ---- responses ---- */

/* Return whether HOST is the target, under any of the names that the request has given it. */
static bool
is_same_host(const struct probe *probe, const char *host)
{
	const struct synod_check_definition *definition = probe->definition;
	size_t length = strlen(host);

	for (size_t i = 0; i < definition->header_count; i++) {
		const char *value = definition->headers[i].value;

		if (strcasecmp(definition->headers[i].name, "Host") == 0 &&
		    strncasecmp(value, host, length) == 0 &&
		    (value[length] == '\0' || value[length] == ':'))
			return true;
	}
	return strcasecmp(host, probe->url.address.host) == 0 ||
	       strcasecmp(host, probe_request_host(probe)) == 0;
}

/* Only the scheme, the port and the path can change.  But within its own host, an agent follows any
 * redirect, without the check's headers.  Returns NULL, or why it is not followed. */
static const char *
follow_redirect(struct probe *probe, const struct http_answer *answer)
{
	struct http_url url;
	const char *why;

	if (http_url_parse(answer->location, &url, &why) != SYNOD_OK)
		return why;
	bool is_same = is_same_host(probe, url.address.host);

	if (!is_same || (probe->url.is_secure && !url.is_secure)) {
		if (!probe->rules.is_for_agent ||
		    !address_rules_is_own(&probe->target.addresses[probe->tried - 1]))
			return is_same ? "it would send the request's headers without TLS"
			               : "it leads to another host";
		probe->is_confined = true;
	}
	if (++probe->redirects > REDIRECTS_MAX)
		return "there are more than 10";
	if (is_same)
		memcpy(url.address.host, probe->url.address.host, sizeof url.address.host);
	probe->url = url;
	probe->is_get |= answer->status <= 303 && strcmp(probe->definition->method, "HEAD") != 0;
	probe_connect(probe);
	return NULL;
}

static bool
is_redirect(const struct http_answer *answer)
{
	unsigned status = answer->status;

	return answer->location[0] != '\0' &&
	       ((status >= 301 && status <= 303) || status == 307 || status == 308);
}

static enum probe_outcome
outcome_of(unsigned status)
{
	switch (http_status_health(status)) {
	case SYNOD_PASSING: return PROBE_PASSING;
	case SYNOD_WARNING: return PROBE_WARNING;
	default: return PROBE_BAD_RESPONSE;
	}
}

static void
finish_http(struct probe *probe, const struct http_answer *answer)
{
	struct buffer *body = &probe->body;
	const char *why;

	if (is_redirect(answer) && !probe->definition->disable_redirects) {
		why = follow_redirect(probe, answer);
		if (why != NULL)
			probe_finish(probe, PROBE_BAD_RESPONSE,
			             "HTTP %u: the redirect is not followed: %s", answer->status,
			             why);
		return;
	}
	for (size_t i = 0; i < body->size; i++)
		if (body->bytes[i] < ' ')
			body->bytes[i] = ' ';
	probe_finish(probe, outcome_of(answer->status), "HTTP %u%s%s%s%.*s", answer->status,
	             answer->words[0] != '\0' ? " " : "", answer->words, body->size > 0 ? ": " : "",
	             (int)body->size, body->size > 0 ? (const char *)body->bytes : "");
}

static void
finish_grpc(struct probe *probe, const struct http_answer *answer)
{
	const char *why;
	bool is_serving =
		grpc_health_is_serving(probe->grpc_code, buffer_slice(&probe->body), &why);

	if (answer->status != 200)
		probe_finish(probe, PROBE_BAD_RESPONSE, "HTTP %u instead of a gRPC response",
		             answer->status);
	else
		probe_finish(probe, is_serving ? PROBE_PASSING : PROBE_BAD_RESPONSE, "%s", why);
}

/* A gRPC server that expects TLS only closes the connection, so the reason mentions TLS. */
static void
finish_failed(struct probe *probe, const struct http_answer *answer)
{
	bool is_plain_grpc =
		probe->definition->kind == SYNOD_CHECK_GRPC && !probe->definition->use_tls;

	probe_finish(probe, PROBE_BAD_RESPONSE, "%s%s",
	             is_plain_grpc ? "no gRPC response without TLS: " : "", answer->words);
}

static void
on_transfer_end(struct probe *probe, CURLcode result)
{
	enum synod_check_kind kind = probe->definition->kind;
	struct http_answer answer;

	if (kind == SYNOD_CHECK_TCP && result == CURLE_OK)
		probe_finish(probe, PROBE_PASSING, "TLS connection accepted");
	else if (http_transfer_result(&probe->transfer, (int)result, &answer) != SYNOD_OK)
		finish_failed(probe, &answer);
	else if (kind == SYNOD_CHECK_GRPC)
		finish_grpc(probe, &answer);
	else
		finish_http(probe, &answer);
}

void
probe_http_conclude(struct probe *probe)
{
	/* The status of a gRPC response is in its trailers. */
	if (probe->definition->kind == SYNOD_CHECK_GRPC && probe->grpc_code < 0)
		probe_finish(probe, PROBE_SILENT, "timed out before the gRPC status");
	else
		on_transfer_end(probe, CURLE_OPERATION_TIMEDOUT);
}

void
prober_http_turn(struct prober *prober)
{
	const CURLMsg *message;
	int count;

	if (prober->multi == NULL)
		return;
	if (prober->curl_due_ms <= prober->loop->now_ms) {
		prober->curl_due_ms = DEADLINE_NEVER;
		libcurl.curl_multi_socket_action(prober->multi, CURL_SOCKET_TIMEOUT, 0, &count);
	}
	while ((message = libcurl.curl_multi_info_read(prober->multi, &count)) != NULL) {
		char *probe;

		libcurl.curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &probe);
		on_transfer_end((struct probe *)probe, message->data.result);
	}
}
