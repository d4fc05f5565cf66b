/* What probe.c, which connects, shares with probe_http.c, which drives libcurl. */
#ifndef SERVER_HEALTH_PROBE_STATE_H
#define SERVER_HEALTH_PROBE_STATE_H

#include "client/discovery/health/http_transfer.h"
#include "server/health/name_cache.h"
#include "server/health/probe.h"
#include "shared/base/buffer.h"
#include "shared/base/deadlines.h"

#define PROBE_OUTPUT_SIZE    (2048 + 256)
#define PROBER_SPARE_HANDLES 128

TAILQ_HEAD(probe_list, probe);

struct probe {
	struct prober *prober;
	const struct synod_check_definition *definition;
	struct address_rules rules;
	probe_done *done;
	void *context;
	struct probe_list *list; /* one of the prober's */
	TAILQ_ENTRY(probe) link;
	size_t charged; /* shared/net/budget.h */
	bool was_passing;
	uint64_t started_ms, deadline_ms;
	struct deadline timer;

	struct http_url url; /* changes with each redirect */
	struct name_request lookup;
	struct resolved_name target; /* the addresses that the rules allow */
	unsigned tried;              /* of those */
	bool was_refused;            /* by one of those */
	int fd;                      /* -1: none, or it belongs to libcurl */

	struct http_transfer transfer;
	bool has_reusable_handle;
	struct curl_slist *headers;
	struct buffer body; /* the start of the response body */
	unsigned redirects;
	bool is_get;      /* a redirect has replaced the method and dropped the body */
	bool is_confined; /* to this host, and without the headers: see follow_redirect() */
	int grpc_code;

	char *output; /* set when the probe has its outcome */
	enum probe_outcome outcome;
};

struct prober {
	struct event_loop *loop;
	struct prober_options options;
	int epoll_fd;
	struct name_cache *names;
	struct probe_list probes; /* running; in each list the oldest is first */
	/* Waiting for memory.  A check that passes hides a failure meanwhile, so it goes first. */
	struct probe_list waiting_passing, waiting_others;
	size_t probe_count;
	struct deadlines timers;
	struct probe **connecting; /* by descriptor; libcurl handles all other events */
	size_t connecting_count, connecting_capacity;

	CURLM *multi; /* NULL until a probe needs libcurl */
	uint64_t curl_due_ms;
	struct curl_slist *connect_to;
	CURL *spare_handles[PROBER_SPARE_HANDLES];
	size_t spare_count;
	bool lacks_libcurl;
};

/* probe.c */

/* Resolve probe->url and connect. */
void probe_connect(struct probe *probe);
/* Set the outcome.  The callback follows when the probe's timer is handled. */
__attribute__((format(printf, 3, 4))) void
probe_finish(struct probe *probe, enum probe_outcome outcome, const char *format, ...);
/* Watch FD for the epoll EVENTS. */
bool prober_watch(struct prober *prober, int fd, uint32_t events);

/* probe_http.c */

/* Load libcurl if necessary.  Returns false if it is not available. */
bool prober_http_open(struct prober *prober);
void prober_http_close(struct prober *prober);
void prober_http_on_events(struct prober *prober, int fd, uint32_t events);
/* Run libcurl's timers, and handle the transfers that have ended. */
void prober_http_turn(struct prober *prober);

/* Send the request, or only do the TLS handshake of a TCP check, over probe->fd. */
void probe_http_start(struct probe *probe);
/* Stop waiting for the body, and judge the response by its head, which is complete. */
void probe_http_conclude(struct probe *probe);
void probe_http_stop(struct probe *probe);

/* probe_request.c */

/* Set the options of the probe's request.  Returns false if libcurl refuses one. */
bool probe_request_prepare(struct probe *probe);
/* Return the host name that the request's URL and the server's certificate must have. */
const char *probe_request_host(const struct probe *probe);

#endif
