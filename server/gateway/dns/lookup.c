/* Takes a DNS query from its message to its response, and waits for the catalog index to load. */
#include <stdlib.h>

#include "server/gateway/dns/response.h"
#include "server/gateway/dns/server.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"

#define REQUESTS_MAX 10000 /* that wait */

struct dns_request {
	LIST_ENTRY(dns_request) link;
	struct dns *dns;
	struct dns_peer peer;
	struct dns_query query;
	uint64_t since_us;
	struct catalog_read *read;
	uint64_t catch_up_slot; /* when it arrived */
};

static unsigned
rcode_of(const struct dns *dns)
{
	return dns->out.size > 3 ? dns->out.bytes[3] & 15u : 0;
}

static void
record_metrics(const struct dns_request *request)
{
	if (request->dns->out.size > 0)
		dns_count_response(request->query.type, rcode_of(request->dns),
		                   clock_now_us(clock_real()) - request->since_us);
}

static void
send_response(struct dns *dns, struct dns_peer *peer)
{
	struct slice response = buffer_slice(&dns->out);

	CHECK(!dns->out.failed);
	if (response.size > 0)
		dns_port_send(&dns->port, peer, response);
}

/* Send the response in dns->out and free the request. */
static void
finish_request(struct dns_request *request)
{
	record_metrics(request);
	send_response(request->dns, &request->peer);
	dns_query_fini(&request->query);
	free(request);
}

/* Without a VIEW the lookup fails. */
static void
respond(struct dns_request *request, const struct catalog_view *view)
{
	struct dns *dns = request->dns;

	buffer_clear(&dns->out);
	if (view != NULL)
		dns_answer(&dns->answerer, &request->query, view, dns->loop.now_ms, &dns->out);
	else
		dns_respond_with_error(&request->query, LDNS_RCODE_SERVFAIL, &dns->out);
	if (rcode_of(dns) != LDNS_RCODE_SERVFAIL && catalog_index_is_stale(dns->options.catalog))
		atomic_fetch_add(&dns->options.tallies->stale_responses, 1);
	finish_request(request);
}

static void
on_view(void *context, int error, const struct catalog_view *view)
{
	struct dns_request *request = context;
	struct dns *dns = request->dns;
	struct dns_connection *connection = request->peer.connection;

	if (error == SYNOD_OK)
		dns_follow_permissions(dns);
	if (error == SYNOD_OK && request->catch_up_slot > dns->catch_up_slot)
		dns->catch_up_slot = request->catch_up_slot;
	LIST_REMOVE(request, link);
	dns->request_count--;
	respond(request, view);
	if (connection != NULL)
		dns_tcp_release(connection);
}

/* The first lookup waits for the member, and so do those during a replay: the index may have
 * obsolete rules. */
static void
look_up(struct dns *dns, struct dns_request *request)
{
	const struct readiness *readiness = dns->options.readiness;
	const struct catalog_view *view = NULL;

	request->catch_up_slot = readiness != NULL ? atomic_load(&readiness->catch_up_slot) : 0;
	if (dns->subscription != NULL && request->catch_up_slot == dns->catch_up_slot &&
	    !catalog_index_delays_lookups(dns->options.catalog))
		view = catalog_index_view(dns->options.catalog);
	if (view != NULL || dns->request_count == REQUESTS_MAX) {
		respond(request, view);
		catalog_view_release(view);
		return;
	}
	LIST_INSERT_HEAD(&dns->requests, request, link);
	dns->request_count++;
	if (request->peer.connection != NULL)
		dns_tcp_hold(request->peer.connection);
	request->read = catalog_index_look_up(dns->options.catalog, &dns->loop, SYNOD_LOCAL, 0,
	                                      on_view, request);
}

void
dns_end_lookups(struct dns *dns)
{
	struct dns_request *request = LIST_FIRST(&dns->requests);

	while (request != NULL) {
		struct dns_request *next = LIST_NEXT(request, link);

		catalog_read_cancel(request->read);
		on_view(request, SYNOD_CLOSED, NULL);
		request = next;
	}
	dns_forget_permissions(dns);
}

/* The other members are making progress without this one, so its database is out of date.
 * SERVFAIL makes resolvers ask another member. */
static bool
is_shedding(const struct dns *dns)
{
	const struct readiness *readiness = dns->options.readiness;

	return readiness != NULL && atomic_load(&readiness->is_shedding);
}

/* Until then there are no rules, and the index would show everything. */
static bool
awaits_access_control(const struct dns *dns)
{
	return dns->options.awaits_access_control != NULL &&
	       atomic_load(dns->options.awaits_access_control);
}

/* DNS has no certificates, so with tls = on only access control can admit other hosts. */
static void
refuse(struct dns_request *request)
{
	struct dns *dns = request->dns;
	bool is_final = gateway_knows_access_mode(&dns->options);

	dns_respond_with_error(&request->query, is_final ? LDNS_RCODE_REFUSED : LDNS_RCODE_SERVFAIL,
	                       &dns->out);
	finish_request(request);
}

void
dns_handle_query(void *context, struct slice message, const struct dns_peer *peer)
{
	struct dns *dns = context;
	struct dns_request *request = check_calloc(1, sizeof *request);

	request->dns = dns;
	request->peer = *peer;
	request->since_us = clock_now_us(clock_real());
	buffer_clear(&dns->out);
	if (dns_query_parse(&dns->zone, message, peer->connection != NULL, &request->query,
	                    &dns->out) != DNS_LOOK_UP)
		finish_request(request);
	else if (is_shedding(dns) || awaits_access_control(dns))
		respond(request, NULL);
	else if (gateway_refuses_uncertified(&dns->options) && !dns_peer_is_loopback(peer))
		refuse(request);
	else
		look_up(dns, request);
}
