/* The life cycle of a probe: name resolution, address rules, connection, timeout and result. */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "server/base/interfaces.h"
#include "server/base/log.h"
#include "server/gateway/event_loop.h"
#include "server/health/probe_state.h"
#include "server/health/target.h"
#include "shared/base/array.h"
#include "shared/net/budget.h"
#include "shared/net/file_reserve.h"

#define EVENTS_MAX   64
#define EVICTABLE_MS 2000

/* What libcurl allocates for a transfer, rounded up. */
#define HTTP_BYTES (32U << 10)
#define TLS_BYTES  (64U << 10) /* in addition */
#define GRPC_BYTES (96U << 10) /* in addition, for HTTP/2 */

/* ---- results ---- */

static void
close_socket(struct probe *probe)
{
	if (probe->fd < 0)
		return;
	probe->prober->connecting[probe->fd] = NULL;
	close(probe->fd);
	probe->fd = -1;
}

static void
stop_io(struct probe *probe)
{
	name_request_cancel(&probe->lookup);
	probe_http_stop(probe);
	close_socket(probe);
}

void
probe_finish(struct probe *probe, enum probe_outcome outcome, const char *format, ...)
{
	char text[PROBE_OUTPUT_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	log_defuse(text);
	stop_io(probe);
	probe->outcome = outcome;
	probe->output = check_strdup(text);
	deadlines_set(&probe->prober->timers, &probe->timer, 0);
}

void
probe_cancel(struct probe *probe)
{
	if (probe == NULL)
		return;
	stop_io(probe);
	deadlines_remove(&probe->prober->timers, &probe->timer);
	TAILQ_REMOVE(probe->list, probe, link);
	budget_set(NULL, BUDGET_PROBES, &probe->charged, 0);
	probe->prober->probe_count--;
	free(probe->output);
	free(probe);
}

static void
deliver(struct probe *probe)
{
	probe_done *done = probe->done;
	void *context = probe->context;
	enum probe_outcome outcome = probe->outcome;
	char *output = probe->output;

	probe->output = NULL;
	probe_cancel(probe);
	done(context, outcome, output);
	free(output);
}

/* ---- waiting for memory ---- */

static bool
has_memory(void)
{
	return budget_bytes() == 0 || budget_used(BUDGET_PROBES) < budget_bytes() / 2;
}

static void
charge(struct probe *probe)
{
	budget_set(NULL, BUDGET_PROBES, &probe->charged,
	           HTTP_BYTES + (probe->url.is_secure ? TLS_BYTES : 0) +
	                   (probe->definition->kind == SYNOD_CHECK_GRPC ? GRPC_BYTES : 0));
}

static struct probe *
next_waiting(const struct prober *prober)
{
	return TAILQ_FIRST(TAILQ_EMPTY(&prober->waiting_passing) ? &prober->waiting_others
	                                                         : &prober->waiting_passing);
}

static void
move_to(struct probe *probe, struct probe_list *list)
{
	TAILQ_REMOVE(probe->list, probe, link);
	TAILQ_INSERT_TAIL(list, probe, link);
	probe->list = list;
	probe->started_ms = probe->prober->loop->now_ms;
}

static void
wait_for_memory(struct probe *probe)
{
	struct prober *prober = probe->prober;

	stop_io(probe);
	deadlines_remove(&prober->timers, &probe->timer);
	move_to(probe, probe->was_passing ? &prober->waiting_passing : &prober->waiting_others);
}

static void
start_waiting(struct prober *prober)
{
	struct probe *probe;

	while (has_memory() && (probe = next_waiting(prober)) != NULL) {
		move_to(probe, &prober->probes);
		probe->deadline_ms = probe->started_ms + probe->definition->timeout_ms;
		charge(probe);
		probe_connect(probe);
	}
}

static uint64_t
waited_ms(const struct probe *probe)
{
	return probe != NULL ? probe->prober->loop->now_ms - probe->started_ms : 0;
}

uint64_t
prober_delay_ms(const struct prober *prober)
{
	uint64_t passing_ms = waited_ms(TAILQ_FIRST(&prober->waiting_passing));
	uint64_t others_ms = waited_ms(TAILQ_FIRST(&prober->waiting_others));

	return passing_ms > others_ms ? passing_ms : others_ms;
}

/* ---- connecting ---- */

static bool
needs_libcurl(const struct probe *probe)
{
	return probe->definition->kind != SYNOD_CHECK_TCP || probe->url.is_secure;
}

bool
prober_watch(struct prober *prober, int fd, uint32_t events)
{
	struct epoll_event event = {.events = events, .data.fd = fd};

	return epoll_ctl(prober->epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0 ||
	       (errno == EEXIST && epoll_ctl(prober->epoll_fd, EPOLL_CTL_MOD, fd, &event) == 0);
}

static struct socket_address
socket_address_of(const struct ip_address *ip, const char *port)
{
	uint16_t number = htons((uint16_t)strtoul(port, NULL, 10));
	struct socket_address address = {0};

	if (ip_address_is_v4(ip)) {
		address.size = sizeof address.to.v4;
		address.to.v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = number};
		memcpy(&address.to.v4.sin_addr, ip->bytes + 12, 4);
	} else {
		address.size = sizeof address.to.v6;
		address.to.v6 = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = number};
		memcpy(&address.to.v6.sin6_addr, ip->bytes, sizeof ip->bytes);
		if (address_rules_is_link_local(ip))
			address.to.v6.sin6_scope_id = interfaces_index_of(ip);
	}
	return address;
}

/* Returns 0 or an errno. */
static int
start_connecting(struct probe *probe, const struct ip_address *ip)
{
	struct prober *prober = probe->prober;
	struct socket_address address = socket_address_of(ip, probe->url.address.port);
	int fd = socket(address.to.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0)
		return errno;
	ARRAY_RESERVE(prober->connecting, prober->connecting_capacity, (size_t)fd + 1);
	while (prober->connecting_count <= (size_t)fd)
		prober->connecting[prober->connecting_count++] = NULL;
	prober->connecting[fd] = probe;
	probe->fd = fd;
	if (connect(fd, &address.to.any, address.size) != 0 && errno != EINPROGRESS)
		return errno;
	return prober_watch(prober, fd, EPOLLOUT | EPOLLONESHOT) ? 0 : errno;
}

static void
fail_to_connect(struct probe *probe, int error)
{
	enum probe_outcome outcome = PROBE_SILENT;

	if (probe->was_refused)
		error = ECONNREFUSED;
	if (error == ECONNREFUSED || error == ECONNRESET || error == EPIPE)
		outcome = PROBE_BAD_RESPONSE;
	if (error == ETIMEDOUT || error == EHOSTUNREACH || error == EHOSTDOWN ||
	    error == ENETUNREACH)
		outcome = PROBE_UNREACHABLE;
	if (error == EMFILE || error == ENFILE)
		outcome = PROBE_NOT_RUN;
	probe_finish(probe, outcome, "cannot connect: %s", strerrordesc_np(error));
}

/* Try the next address, with its share of the remaining time.  ERROR is why the last one failed. */
static void
connect_next(struct probe *probe, int error)
{
	uint64_t now_ms = probe->prober->loop->now_ms;
	uint64_t left_ms = probe->deadline_ms > now_ms ? probe->deadline_ms - now_ms : 0;

	while (probe->tried < probe->target.count) {
		uint64_t share_ms = left_ms / (probe->target.count - probe->tried);

		probe->was_refused |= error == ECONNREFUSED;
		close_socket(probe);
		error = start_connecting(probe, &probe->target.addresses[probe->tried++]);
		if (error == 0) {
			deadlines_set(&probe->prober->timers, &probe->timer, now_ms + share_ms);
			return;
		}
	}
	fail_to_connect(probe, error);
}

static void
on_connected(struct probe *probe, uint32_t events)
{
	socklen_t size = sizeof(int);
	int error = 0;

	if ((events & (EPOLLERR | EPOLLHUP)) != 0)
		getsockopt(probe->fd, SOL_SOCKET, SO_ERROR, &error, &size);
	if (error != 0) {
		connect_next(probe, error);
	} else if (needs_libcurl(probe) && probe->charged == 0 && !has_memory()) {
		wait_for_memory(probe);
	} else if (needs_libcurl(probe)) {
		charge(probe);
		probe->prober->connecting[probe->fd] = NULL;
		deadlines_set(&probe->prober->timers, &probe->timer, probe->deadline_ms);
		probe_http_start(probe);
	} else {
		probe_finish(probe, PROBE_PASSING, "TCP connection accepted");
	}
}

static void
on_resolved(struct name_request *request, const struct resolved_name *result)
{
	struct probe *probe = CONTAINER_OF(request, struct probe, lookup);
	const char *why = result->why;

	probe->target.count = probe->tried = 0;
	probe->was_refused = false;
	for (unsigned i = 0; i < result->count; i++) {
		struct ip_address address = result->addresses[i];

		why = address_rules_apply(&probe->rules, &address);
		if (why == NULL && probe->is_confined && !address_rules_is_own(&address))
			why = "the redirect is not followed: it leads to another host";
		if (why == NULL)
			probe->target.addresses[probe->target.count++] = address;
	}
	if (probe->target.count == 0)
		probe_finish(probe,
		             result->count == 0   ? PROBE_SILENT
		             : probe->is_confined ? PROBE_BAD_RESPONSE
		                                  : PROBE_NOT_RUN,
		             "%s", why);
	else
		connect_next(probe, 0);
}

void
probe_connect(struct probe *probe)
{
	stop_io(probe);
	deadlines_set(&probe->prober->timers, &probe->timer,
	              (probe->prober->loop->now_ms + probe->deadline_ms) / 2);
	name_cache_resolve(probe->prober->names,
	                   address_rules_host(&probe->rules, probe->url.address.host),
	                   &probe->lookup);
}

struct probe *
prober_start(struct prober *prober, const struct synod_check_definition *definition,
             const struct address_rules *rules, bool was_passing, probe_done *done, void *context)
{
	struct probe *probe = check_malloc(sizeof *probe);
	const char *why;

	*probe = (struct probe){
		.prober = prober,
		.definition = definition,
		.rules = *rules,
		.done = done,
		.context = context,
		.list = &prober->probes,
		.was_passing = was_passing,
		.started_ms = prober->loop->now_ms,
		.deadline_ms = prober->loop->now_ms + definition->timeout_ms,
		.lookup.done = on_resolved,
		.fd = -1,
	};
	TAILQ_INSERT_TAIL(&prober->probes, probe, link);
	prober->probe_count++;
	why = target_parse(definition, &probe->url);
	if (why == NULL && needs_libcurl(probe) && !prober_http_open(prober))
		why = "the member cannot run this check: " LIBCURL_MISSING;
	if (why != NULL)
		probe_finish(probe, PROBE_NOT_RUN, "%s", why);
	else
		probe_connect(probe);
	return probe;
}

/* ---- the prober ---- */

struct prober *
prober_new(struct event_loop *loop, const struct prober_options *options)
{
	struct epoll_event event = {.events = EPOLLIN};
	int fd = epoll_create1(EPOLL_CLOEXEC);
	struct prober *prober;

	if (fd < 0)
		return NULL;
	if (epoll_ctl(loop->epoll_fd, EPOLL_CTL_ADD, fd, &event) != 0) {
		close(fd);
		return NULL;
	}
	prober = check_malloc(sizeof *prober);
	*prober = (struct prober){.loop = loop,
	                          .options = *options,
	                          .epoll_fd = fd,
	                          .names = name_cache_new(loop),
	                          .curl_due_ms = DEADLINE_NEVER};
	TAILQ_INIT(&prober->probes);
	TAILQ_INIT(&prober->waiting_passing);
	TAILQ_INIT(&prober->waiting_others);
	return prober;
}

void
prober_free(struct prober *prober)
{
	CHECK(prober->probe_count == 0);
	prober_http_close(prober);
	name_cache_free(prober->names);
	deadlines_fini(&prober->timers);
	close(prober->epoll_fd);
	free(prober->connecting);
	free(prober);
}

/* The lookup has taken half of the probe's time. */
static void
on_slow_lookup(struct probe *probe)
{
	deadlines_set(&probe->prober->timers, &probe->timer, probe->deadline_ms);
	name_request_use_last(&probe->lookup);
}

static void
on_timer(struct probe *probe)
{
	if (probe->output != NULL)
		deliver(probe);
	else if (probe->transfer.has_head)
		probe_http_conclude(probe);
	else if (probe->prober->loop->now_ms < probe->deadline_ms && probe->lookup.entry != NULL)
		on_slow_lookup(probe);
	else if (probe->prober->loop->now_ms < probe->deadline_ms)
		connect_next(probe, ETIMEDOUT);
	else
		probe_finish(probe,
		             probe->fd >= 0 && !probe->was_refused ? PROBE_UNREACHABLE
		                                                   : PROBE_SILENT,
		             "%stimed out after %" PRIu64 " ms",
		             probe->lookup.entry != NULL ? "resolving the host name "
		             : probe->fd >= 0            ? "connecting "
		                                         : "",
		             probe->definition->timeout_ms);
}

/* A descriptor can be closed and reused while a batch is handled.  Connections therefore go first:
 * they touch only their own sockets, and libcurl tolerates a spurious event. */
static void
handle_events(struct prober *prober)
{
	struct epoll_event events[EVENTS_MAX];
	int count = epoll_wait(prober->epoll_fd, events, EVENTS_MAX, 0), others = 0;

	for (int i = 0; i < count; i++) {
		size_t fd = (size_t)events[i].data.fd;

		if (fd < prober->connecting_count && prober->connecting[fd] != NULL)
			on_connected(prober->connecting[fd], events[i].events);
		else
			events[others++] = events[i];
	}
	for (int i = 0; i < others; i++)
		prober_http_on_events(prober, events[i].data.fd, events[i].events);
}

void
prober_turn(struct prober *prober)
{
	struct deadline *timer;

	name_cache_turn(prober->names);
	handle_events(prober);
	prober_http_turn(prober);
	while ((timer = deadlines_take(&prober->timers, prober->loop->now_ms)) != NULL)
		on_timer(CONTAINER_OF(timer, struct probe, timer));
	start_waiting(prober);
}

uint64_t
prober_next_ms(const struct prober *prober)
{
	uint64_t next_ms = deadlines_next(&prober->timers);

	return next_ms < prober->curl_due_ms ? next_ms : prober->curl_due_ms;
}

bool
prober_make_room(struct prober *prober)
{
	struct probe *oldest = TAILQ_FIRST(&prober->probes);

	if (prober->probe_count < prober->options.probes_max &&
	    !file_reserve_is_reached(FILE_USE_WORK))
		return true;
	if (oldest == NULL || next_waiting(prober) != NULL ||
	    prober->loop->now_ms < oldest->started_ms + EVICTABLE_MS)
		return false;
	log_warning("aborting the slowest health checks: %zu probes are in flight; raise "
	            "check_connections and the open file limit",
	            prober->probe_count);
	if (oldest->transfer.has_head)
		probe_http_conclude(oldest);
	if (oldest->output == NULL)
		probe_finish(oldest, PROBE_SILENT,
		             "no response after %" PRIu64
		             " ms: aborted because the member has reached check_connections",
		             prober->loop->now_ms - oldest->started_ms);
	deliver(oldest);
	return true;
}

const char *
prober_problem(const struct prober *prober)
{
	return prober->lacks_libcurl ? LIBCURL_MISSING : NULL;
}
