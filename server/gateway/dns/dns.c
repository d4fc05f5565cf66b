/* The thread of the DNS door, and its sockets. */
#include "server/gateway/dns/dns.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "server/base/log.h"
#include "server/gateway/dns/query.h"
#include "server/gateway/dns/reverse.h"
#include "server/gateway/offers.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/poller.h"
#include "shared/protocol/login.h"

#define TICK_MS         1000
#define WARNING_MS      60000 /* between two warnings about refused lookups */
#define DATAGRAMS_MAX   256   /* in one turn, so that streams have theirs */
#define DATAGRAM_SIZE   4096
#define INQUIRIES_MAX   10000
#define CALLERS_MAX     1000 /* streams */
#define CALLER_IDLE_MS  10000
#define CALLER_ASKS_MAX 64 /* on one stream, not answered yet */

/* A stream over which questions come, each behind its length. */
struct caller {
	struct caller *next, *previous;
	struct dns *dns;
	struct stream *stream;
	struct buffer input;
	unsigned asks;
	uint64_t heard_ms;
	bool is_armed;
	bool is_read;   /* its input, just now: answers may be given at once */
	bool has_ended; /* the client has half-closed the stream, and may still await answers */
	bool is_gone;   /* freed when nobody asks for it any more */
};

/* Where an answer goes. */
struct way_back {
	struct caller *caller; /* NULL: a datagram */
	struct sockaddr_storage address;
	socklen_t address_size;
	/* Which of our own addresses was asked, and so has to answer. */
	size_t control_size;
	_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
};

struct inquiry {
	struct dns *dns;
	struct way_back way;
	struct dns_query query;
	uint64_t since_us;
	bool is_as_written; /* the service is looked up in the letter case of the query */
	/* Of who is at an address: it is asked of each service there. */
	struct reverse_key key;
	struct buffer names;
	size_t awaited;
	int error;
};

struct dns {
	struct gate gate;
	/* The reverse index reads all records as the member itself.  It only says which services to
	 * look up, so permission on one service is enough for that service's addresses. */
	struct gate index_gate;
	struct dns_zone zone;
	char domain[256];
	char address[300];
	struct watched socket; /* of datagrams */
	bool is_readable;
	struct listener *listener;
	struct caller *callers;
	size_t caller_count;
	struct caller *gone;
	bool is_unheard;
	struct offers *offers;
	bool is_reading; /* there is more to read for it */
	struct reverse *reverse;
	size_t inquiry_count;
	uint64_t ticked_ms;
	uint64_t next_warning_ms;
	struct buffer out;
};

/* ---- answering ---- */

static void
send_datagram(struct dns *dns, struct way_back *way, struct slice answer)
{
	struct iovec part = {(void *)answer.bytes, answer.size};
	struct msghdr message = {
		.msg_name = &way->address,
		.msg_namelen = way->address_size,
		.msg_iov = &part,
		.msg_iovlen = 1,
		.msg_control = way->control_size > 0 ? way->control : NULL,
		.msg_controllen = way->control_size,
	};

	/* What is lost is asked for again. */
	(void)!sendmsg(dns->socket.descriptor.fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static unsigned
rcode_of(const struct dns *dns)
{
	return dns->out.size > 3 ? dns->out.bytes[3] & 15u : 0;
}

static void
count(struct dns *dns, const struct inquiry *inquiry)
{
	const struct dns_query *query = &inquiry->query;
	unsigned row = query->type == LDNS_RR_TYPE_A      ? 1
	               : query->type == LDNS_RR_TYPE_AAAA ? 2
	               : query->type == LDNS_RR_TYPE_SRV  ? 3
	               : query->type == LDNS_RR_TYPE_TXT  ? 4
	               : query->type == LDNS_RR_TYPE_PTR  ? 5
	                                                  : 0;

	if (dns->out.size > 0)
		tally_add(&dns->gate.options.tallies->dns[row], rcode_of(dns),
		          clock_now_us(clock_real()) - inquiry->since_us);
}

static void
send_answer(struct dns *dns, struct way_back *way)
{
	struct slice answer = buffer_slice(&dns->out);
	const uint8_t size[] = {(uint8_t)(answer.size >> 8), (uint8_t)answer.size};

	CHECK(!dns->out.failed);
	if (answer.size == 0)
		return;
	if (way->caller == NULL) {
		send_datagram(dns, way, answer);
	} else if (!way->caller->is_gone) {
		stream_write(way->caller->stream, (struct slice){size, 2});
		stream_write(way->caller->stream, answer);
		stream_flush(way->caller->stream);
	}
}

/* ---- whom to name first ---- */

struct place {
	const struct synod_instance *instance;
	double key;
};

static int
compare_places(const void *a, const void *b)
{
	double first = ((const struct place *)a)->key, second = ((const struct place *)b)->key;

	return first < second ? 1 : first > second ? -1 : 0;
}

/* At random, each as likely to be first as its weight says (Efraimidis and Spirakis, "Weighted
 * random sampling with a reservoir", 2006). */
static void
shuffle(const struct synod_instance **instances, size_t count)
{
	struct place *places;

	if (count < 2)
		return;
	places = check_calloc(count, sizeof *places);
	for (size_t i = 0; i < count; i++) {
		double chance =
			((double)(clock_random(clock_real()) >> 11) + 1) / 9007199254740993.0;

		places[i] = (struct place){instances[i], log(chance) / instances[i]->weight};
	}
	qsort(places, count, sizeof *places, compare_places);
	for (size_t i = 0; i < count; i++)
		instances[i] = places[i].instance;
	free(places);
}

/* DNS names are compared without regard to letter case (RFC 4343). */
static bool
has_id(const struct synod_instance *instance, const void *id)
{
	return strcasecmp(instance->id, id) == 0;
}

static bool
has_tag(const struct synod_instance *instance, const void *tag)
{
	for (size_t i = 0; i < instance->tag_count; i++)
		if (strcasecmp(instance->tags[i], tag) == 0)
			return true;
	return false;
}

/* Return true if an instance's name lies below LABELS, as that of 10.0.0.1-80 does below 0.1-80. */
static bool
has_names_below(const struct synod_instances *instances, const char *labels)
{
	size_t size = strlen(labels);

	for (size_t i = 0; i < instances->count; i++) {
		const char *id = instances->instances[i]->id;
		size_t id_size = strlen(id);

		if (id_size > size && id[id_size - size - 1] == '.' &&
		    strcasecmp(id + id_size - size, labels) == 0)
			return true;
	}
	return size == 0;
}

static void
answer_from(struct inquiry *inquiry, struct synod_resolver *resolver)
{
	static const struct synod_filter healthy;
	struct dns_query *query = &inquiry->query;
	bool is_for_one = query->subject == DNS_INSTANCE;
	struct synod_instances *instances;
	size_t count;

	if (synod_resolver_list(resolver, is_for_one ? NULL : &healthy, &instances) != SYNOD_OK) {
		dns_query_fail(query, &inquiry->dns->out);
		return;
	}
	count = instances->count;
	if (is_for_one) {
		count = offers_select(instances, count, has_id, query->instance);
		/* NXDOMAIN would deny the names below this one, too (RFC 8020). */
		if (count == 0 && has_names_below(instances, query->instance))
			query->subject = DNS_BETWEEN;
	} else {
		if (query->tag[0] != '\0')
			count = offers_select(instances, count, has_tag, query->tag);
		count = offers_select_usable(resolver, instances, count);
		shuffle((const struct synod_instance **)instances->instances, count);
	}
	dns_query_answer(query, instances->instances, count, true, &inquiry->dns->out);
	synod_instances_free(instances);
}

static void caller_take_more(struct caller *caller);

/* The answer is in dns->out. */
static void
end_inquiry(struct inquiry *inquiry)
{
	struct dns *dns = inquiry->dns;
	struct caller *caller = inquiry->way.caller;

	if (rcode_of(dns) != LDNS_RCODE_SERVFAIL &&
	    synod_problem(dns->gate.synod, NULL, 0) != SYNOD_OK)
		atomic_fetch_add(&dns->gate.options.tallies->dns_stale, 1);
	count(dns, inquiry);
	send_answer(dns, &inquiry->way);
	dns_query_fini(&inquiry->query);
	buffer_fini(&inquiry->names);
	free(inquiry);
	dns->inquiry_count--;
	if (caller != NULL) {
		caller->asks--;
		caller_take_more(caller);
	}
}

/* A response code cannot carry the reason, so the log does. */
static void
warn_of_refusal(struct dns *dns, int error, const char *why, const char *service)
{
	if ((error != SYNOD_DENIED && error != SYNOD_LIMIT) ||
	    dns->gate.now_ms < dns->next_warning_ms)
		return;
	dns->next_warning_ms = dns->gate.now_ms + WARNING_MS;
	log_warning("DNS cannot answer for service %s: %s%s", service,
	            why != NULL ? why : error_text(error),
	            error == SYNOD_DENIED ? "; see `synod access grant " LOGIN_USER_DNS
	                                    " read,watch /services`"
	                                  : "");
}

static void
on_told(void *context, int error, const char *why, const char *name,
        struct synod_resolver *resolver)
{
	struct inquiry *inquiry = context;
	struct dns *dns = inquiry->dns;

	/* Without permission to list the services, only the query says how one is spelled. */
	if (error == SYNOD_DENIED && !inquiry->is_as_written &&
	    strcmp(name, inquiry->query.service) != 0) {
		inquiry->is_as_written = true;
		offers_ask(dns->offers, gate_synod(&dns->gate), inquiry->query.service,
		           dns->gate.now_ms, on_told, inquiry);
		return;
	}
	warn_of_refusal(dns, error, why, name);
	buffer_clear(&dns->out);
	if (error == SYNOD_OK)
		answer_from(inquiry, resolver);
	else if (error == SYNOD_NOT_FOUND)
		dns_query_answer(&inquiry->query, NULL, 0, false, &dns->out);
	else
		dns_query_fail(&inquiry->query, &dns->out);
	end_inquiry(inquiry);
}

/* ---- who is at an address ---- */

static void
end_reverse(struct inquiry *inquiry)
{
	struct buffer *out = &inquiry->dns->out;

	if (--inquiry->awaited > 0)
		return;
	buffer_clear(out);
	CHECK(!inquiry->names.failed);
	if (inquiry->error != SYNOD_OK)
		dns_query_fail(&inquiry->query, out);
	else
		dns_query_point(&inquiry->query, buffer_slice(&inquiry->names), out);
	end_inquiry(inquiry);
}

/* Of those that can be used, who is there? */
static int
find_near(struct inquiry *inquiry, const char *service, struct synod_resolver *resolver)
{
	const struct synod_filter filter = {0};
	struct synod_instances *instances = NULL;
	size_t count = 0;
	int error = offers_usable(resolver, &filter, &instances, &count);

	if (error != SYNOD_OK)
		return error;
	for (size_t i = 0; i < count; i++) {
		const struct synod_instance *instance = instances->instances[i];
		struct reverse_key key;

		if (inquiry->names.size > UINT16_MAX || /* more than any answer holds */
		    !reverse_key_read(instance->address, &key) ||
		    memcmp(&key, &inquiry->key, sizeof key) != 0)
			continue;
		buffer_append(&inquiry->names, service, strlen(service) + 1);
		buffer_append(&inquiry->names, instance->id, strlen(instance->id) + 1);
	}
	synod_instances_free(instances);
	return SYNOD_OK;
}

static void
on_service_near(void *context, int error, const char *why, const char *name,
                struct synod_resolver *resolver)
{
	struct inquiry *inquiry = context;

	if (error == SYNOD_OK)
		error = find_near(inquiry, name, resolver);
	warn_of_refusal(inquiry->dns, error, why, name);
	/* A service that has just gone, or that DNS may not read, has no names here. */
	if (error != SYNOD_OK && error != SYNOD_NOT_FOUND && error != SYNOD_DENIED)
		inquiry->error = error;
	end_reverse(inquiry);
}

static void
on_services_near(void *context, int error, const char *const *services, size_t count)
{
	struct inquiry *inquiry = context;
	struct dns *dns = inquiry->dns;

	inquiry->error = error;
	inquiry->awaited = 1; /* until all are asked */
	for (size_t i = 0; i < count; i++) {
		if (strchr(services[i], '.') != NULL) /* no name of DNS leads there */
			continue;
		inquiry->awaited++;
		offers_ask(dns->offers, gate_synod(&dns->gate), services[i], dns->gate.now_ms,
		           on_service_near, inquiry);
	}
	end_reverse(inquiry);
}

/* ---- questions ---- */

static void
ask(struct dns *dns, struct inquiry *inquiry)
{
	dns->inquiry_count++;
	if (inquiry->way.caller != NULL)
		inquiry->way.caller->asks++;
	if (inquiry->query.subject != DNS_REVERSE) {
		char name[sizeof inquiry->query.service];

		/* The answer must not depend on the letter case of the query. */
		for (size_t i = 0; i < sizeof name; i++)
			name[i] = (char)tolower((unsigned char)inquiry->query.service[i]);
		offers_ask(dns->offers, gate_synod(&dns->gate), name, dns->gate.now_ms, on_told,
		           inquiry);
		return;
	}
	CHECK(reverse_key_read(inquiry->query.address, &inquiry->key));
	reverse_ask(dns->reverse, gate_synod(&dns->index_gate), &inquiry->key, dns->gate.now_ms,
	            on_services_near, inquiry);
}

/* The other members go on without this one, so its database is out of date: SERVFAIL makes
 * resolvers ask one of them. */
static bool
is_left_behind(const struct dns *dns)
{
	const struct readiness *readiness = dns->gate.options.readiness;

	return readiness != NULL && atomic_load(&readiness->is_shedding);
}

static void
answer(struct dns *dns, struct slice question, const struct way_back *way)
{
	struct inquiry *inquiry = check_calloc(1, sizeof *inquiry);
	enum dns_next next;

	inquiry->dns = dns;
	inquiry->way = *way;
	inquiry->since_us = clock_now_us(clock_real());
	buffer_clear(&dns->out);
	next = dns_query_read(&dns->zone, question, way->caller != NULL, &inquiry->query,
	                      &dns->out);
	if (next == DNS_ASK && dns->inquiry_count < INQUIRIES_MAX && !is_left_behind(dns)) {
		ask(dns, inquiry);
		return;
	}
	if (next == DNS_ASK)
		dns_query_fail(&inquiry->query, &dns->out);
	count(dns, inquiry);
	send_answer(dns, &inquiry->way);
	dns_query_fini(&inquiry->query);
	free(inquiry);
}

/* ---- datagrams ---- */

static void
on_events(struct watched *socket, uint32_t events)
{
	struct dns *dns = (struct dns *)((char *)socket - offsetof(struct dns, socket));

	if ((events & (EPOLLIN | EPOLLERR)) != 0)
		dns->is_readable = true;
}

/* Keep the source address of the response, but let the routing table choose the interface: the
 * route back need not be the link on which the query arrived. */
static void
clear_interface(struct msghdr *message)
{
	struct cmsghdr *control = CMSG_FIRSTHDR(message);
	struct in6_pktinfo six;
	struct in_pktinfo four;

	if (control == NULL)
		return;
	if (control->cmsg_level == IPPROTO_IP && control->cmsg_type == IP_PKTINFO) {
		memcpy(&four, CMSG_DATA(control), sizeof four);
		four.ipi_ifindex = 0;
		memcpy(CMSG_DATA(control), &four, sizeof four);
	} else if (control->cmsg_level == IPPROTO_IPV6 && control->cmsg_type == IPV6_PKTINFO) {
		memcpy(&six, CMSG_DATA(control), sizeof six);
		if (!IN6_IS_ADDR_LINKLOCAL(&six.ipi6_addr)) /* valid on its own link only */
			six.ipi6_ifindex = 0;
		memcpy(CMSG_DATA(control), &six, sizeof six);
	}
}

static void
read_datagrams(struct dns *dns)
{
	uint8_t bytes[DATAGRAM_SIZE];

	for (unsigned i = 0; i < DATAGRAMS_MAX && dns->is_readable; i++) {
		struct way_back way = {0};
		struct iovec part = {bytes, sizeof bytes};
		struct msghdr message = {
			.msg_name = &way.address,
			.msg_namelen = sizeof way.address,
			.msg_iov = &part,
			.msg_iovlen = 1,
			.msg_control = way.control,
			.msg_controllen = sizeof way.control,
		};
		ssize_t size = recvmsg(dns->socket.descriptor.fd, &message, MSG_DONTWAIT);

		if (size < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) {
			dns->is_readable = false;
		} else if (size > 0) {
			clear_interface(&message);
			way.address_size = message.msg_namelen;
			way.control_size = message.msg_controllen;
			answer(dns, (struct slice){bytes, (size_t)size}, &way);
		}
	}
}

static int
bind_datagrams(struct dns *dns, const char *address)
{
	struct sockaddr_storage own = {0};
	struct sockaddr_in *four = (struct sockaddr_in *)&own;
	struct sockaddr_in6 *six = (struct sockaddr_in6 *)&own;
	struct address parts;
	int yes = 1;
	int fd;

	if (address_parse(address, &parts) != SYNOD_OK)
		return SYNOD_BAD_ARGUMENT;
	if (inet_pton(AF_INET, parts.host, &four->sin_addr) == 1)
		own.ss_family = AF_INET;
	else if (inet_pton(AF_INET6, parts.host, &six->sin6_addr) == 1)
		own.ss_family = AF_INET6;
	else
		return SYNOD_BAD_ARGUMENT;
	four->sin_port = htons((uint16_t)atoi(parts.port)); /* at the same place in both */
	fd = socket(own.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return SYNOD_IO;
	descriptor_set(&dns->socket.descriptor, fd);
	if (own.ss_family == AF_INET)
		setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &yes, sizeof yes);
	else
		setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &yes, sizeof yes);
	if (bind(fd, (struct sockaddr *)&own, sizeof own) != 0)
		return errno == EADDRINUSE ? SYNOD_IN_USE : SYNOD_IO;
	dns->socket.on_events = on_events;
	return poller_watch(transport_poller(dns->gate.transport), &dns->socket, EPOLLIN | EPOLLET)
	               ? SYNOD_OK
	               : SYNOD_IO;
}

/* ---- streams ---- */

static void
caller_read(struct caller *caller)
{
	const struct way_back way = {.caller = caller};

	caller->is_read = true;
	while (caller->input.size >= 2 && caller->asks < CALLER_ASKS_MAX) {
		const uint8_t *bytes = caller->input.bytes;
		size_t size = (size_t)bytes[0] << 8 | bytes[1];

		if (caller->input.size < size + 2)
			break;
		answer(caller->dns, (struct slice){bytes + 2, size}, &way);
		buffer_consume(&caller->input, size + 2);
	}
	caller->is_read = false;
}

static void
caller_take_more(struct caller *caller)
{
	if (caller->is_gone || caller->is_read || caller->is_armed ||
	    atomic_load(&caller->dns->gate.is_closing))
		return;
	caller_read(caller);
	if (caller->asks >= CALLER_ASKS_MAX || (caller->has_ended && caller->asks > 0))
		return;
	if (caller->has_ended)
		caller->stream->ops->finish(caller->stream);
	caller->is_armed = true;
	stream_receive(caller->stream);
}

static void
on_data(void *context, struct slice bytes)
{
	struct caller *caller = context;

	caller->is_armed = false;
	caller->heard_ms = caller->dns->gate.now_ms;
	caller->has_ended = bytes.size == 0;
	if (bytes.size > 0)
		buffer_append(&caller->input, bytes.bytes, bytes.size);
	CHECK(!caller->input.failed);
	caller_take_more(caller);
}

static void
on_close(void *context, int error)
{
	struct caller *caller = context;
	struct dns *dns = caller->dns;

	(void)error;
	caller->is_gone = true;
	if (caller->previous != NULL)
		caller->previous->next = caller->next;
	else
		dns->callers = caller->next;
	if (caller->next != NULL)
		caller->next->previous = caller->previous;
	dns->caller_count--;
	caller->next = dns->gone;
	dns->gone = caller;
}

static const struct stream_handler caller_handler = {NULL, on_data, on_close};

static void
on_accept(void *context, struct stream *stream)
{
	struct dns *dns = context;
	struct caller *caller;

	if (dns->caller_count >= CALLERS_MAX) {
		stream_release(stream);
		return;
	}
	caller = check_calloc(1, sizeof *caller);
	*caller = (struct caller){.next = dns->callers,
	                          .dns = dns,
	                          .stream = stream,
	                          .heard_ms = dns->gate.now_ms,
	                          .is_armed = true};
	if (dns->callers != NULL)
		dns->callers->previous = caller;
	dns->callers = caller;
	dns->caller_count++;
	stream->ops->allow_half_close(stream);
	stream_start(stream, &caller_handler, caller);
}

static void
on_unheard(void *context)
{
	struct dns *dns = context;

	dns->is_unheard = true;
}

static const struct listener_handler listener_handler = {on_accept, on_unheard, NULL};

static void
free_gone(struct dns *dns)
{
	struct caller **link = &dns->gone;

	while (*link != NULL) {
		struct caller *caller = *link;

		if (caller->asks > 0) {
			link = &caller->next;
			continue;
		}
		*link = caller->next;
		stream_release(caller->stream);
		buffer_fini(&caller->input);
		free(caller);
	}
}

/* ---- the thread ---- */

static void
close_callers(struct dns *dns, uint64_t heard_before_ms)
{
	struct caller *caller = dns->callers;

	while (caller != NULL) {
		struct caller *next = caller->next;

		if (caller->heard_ms <= heard_before_ms)
			stream_close(caller->stream);
		/* The end comes only when the bytes have been given back. */
		if (caller->heard_ms <= heard_before_ms && !caller->is_armed) {
			caller->is_armed = true;
			stream_receive(caller->stream);
		}
		caller = next;
	}
}

static void
turn(struct dns *dns)
{
	bool is_idle = dns->callers == NULL && dns->inquiry_count == 0;

	gate_turn(&dns->gate, dns->is_readable || dns->is_reading ? 0 : is_idle ? -1 : TICK_MS);
	dns->is_reading = reverse_turn(dns->reverse); /* who asks now sees it */
	read_datagrams(dns);
	if (dns->gate.now_ms >= dns->ticked_ms + TICK_MS) {
		dns->ticked_ms = dns->gate.now_ms;
		offers_tick(dns->offers, dns->gate.now_ms);
		reverse_tick(dns->reverse, dns->gate.now_ms);
		if (dns->gate.now_ms > CALLER_IDLE_MS)
			close_callers(dns, dns->gate.now_ms - CALLER_IDLE_MS);
	}
	free_gone(dns);
}

static void *
run(void *context)
{
	struct dns *dns = context;

	pthread_setname_np(pthread_self(), "dns");
	gate_synod(&dns->gate); /* connect before clients can use up the connections */
	while (!atomic_load(&dns->gate.is_closing))
		turn(dns);
	dns->gate.transport->ops->listener_close(dns->listener);
	reverse_free(dns->reverse);
	offers_free(dns->offers);
	dns->reverse = NULL;
	dns->offers = NULL;
	synod_close(dns->gate.synod);
	dns->gate.synod = NULL;
	synod_close(dns->index_gate.synod);
	dns->index_gate.synod = NULL;
	close_callers(dns, UINT64_MAX);
	while (dns->callers != NULL || !dns->is_unheard) {
		gate_turn(&dns->gate, TICK_MS);
		free_gone(dns);
	}
	free_gone(dns);
	return NULL;
}

/* ---- opening and closing ---- */

static void
free_all(struct dns *dns)
{
	if (dns->socket.descriptor.fd >= 0) {
		poller_close(transport_poller(dns->gate.transport), &dns->socket);
		poller_turn(transport_poller(dns->gate.transport));
	}
	gate_fini(&dns->gate);
	reverse_free(dns->reverse);
	offers_free(dns->offers);
	buffer_fini(&dns->out);
	free(dns);
}

/* Over TCP first: there the system chooses a port, if it is asked to. */
static int
listen_and_start(struct dns *dns, const char *address)
{
	struct transport *transport = dns->gate.transport;
	int error =
		transport->ops->listen(transport, address, &listener_handler, dns, &dns->listener);

	if (error != SYNOD_OK)
		return error;
	snprintf(dns->address, sizeof dns->address, "%s",
	         transport->ops->listener_address(dns->listener));
	dns->zone.address = dns->address;
	error = bind_datagrams(dns, dns->address);
	if (error == SYNOD_OK)
		error = gate_start(&dns->gate, run, dns);
	if (error == SYNOD_OK)
		return SYNOD_OK;
	transport->ops->listener_close(dns->listener);
	while (!dns->is_unheard)
		poller_turn(transport_poller(transport));
	return error;
}

/* Store DOMAIN without a final dot.  Return false if it is not a valid domain name. */
static bool
set_domain(struct dns *dns, const char *domain)
{
	size_t size = strlen(domain);
	ldns_rdf *name = ldns_dname_new_frm_str(domain);
	bool is_valid = name != NULL && ldns_dname_label_count(name) > 0;

	ldns_rdf_deep_free(name);
	if (size > 0 && domain[size - 1] == '.')
		size--;
	snprintf(dns->domain, sizeof dns->domain, "%.*s", (int)size, domain);
	return is_valid;
}

int
dns_open(const char *address, const char *domain, unsigned ttl_s,
         const struct gate_options *options, struct dns **result, char *why, size_t size)
{
	struct dns *dns = check_calloc(1, sizeof *dns);
	int error = gate_init(&dns->gate, options, true);

	dns->gate.who.user = LOGIN_USER_DNS;
	dns->index_gate = (struct gate){.options = dns->gate.options, .whole = &dns->gate};

	*result = NULL;
	dns->socket.descriptor = DESCRIPTOR_NONE;
	dns->offers = offers_new();
	dns->reverse = reverse_new();
	if (!set_domain(dns, domain)) {
		snprintf(why, size, "dns_domain \"%s\" is not a valid domain name", domain);
		free_all(dns);
		return SYNOD_BAD_ARGUMENT;
	}
	dns->zone = (struct dns_zone){.domain = dns->domain, .ttl_s = ttl_s};
	if (error == SYNOD_OK)
		error = listen_and_start(dns, address);
	if (error == SYNOD_OK) {
		*result = dns;
		return SYNOD_OK;
	}
	snprintf(why, size, "cannot answer DNS on %s: %s", address,
	         error == SYNOD_BAD_ARGUMENT ? "a numeric address is needed, as 127.0.0.1:8600"
	                                     : error_text(error));
	free_all(dns);
	return error;
}

const char *
dns_address(const struct dns *dns)
{
	return dns->address;
}

void
dns_close(struct dns *dns)
{
	if (dns == NULL)
		return;
	gate_stop(&dns->gate);
	free_all(dns);
}
