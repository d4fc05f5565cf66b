/* The DNS gateway's thread and lifecycle. */
#include "server/gateway/dns/dns.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/dns/server.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"

#define TICK_MS            1000
#define CONNECTION_IDLE_MS 10000

/* ---- the thread ---- */

static void
run_once(struct dns *dns)
{
	bool is_idle = dns->connections == NULL;

	event_loop_turn(&dns->loop, dns->is_readable ? 0 : is_idle ? -1 : TICK_MS);
	dns_udp_read(dns);
	dns_tcp_resume(dns);
	if (dns->loop.now_ms >= dns->ticked_ms + TICK_MS) {
		dns->ticked_ms = dns->loop.now_ms;
		if (dns->loop.now_ms > CONNECTION_IDLE_MS)
			dns_tcp_close_idle(dns, dns->loop.now_ms - CONNECTION_IDLE_MS);
	}
	dns_tcp_free_closed(dns);
}

static void *
run(void *context)
{
	struct dns *dns = context;

	pthread_setname_np(pthread_self(), "dns");
	while (!atomic_load(&dns->loop.is_closing))
		run_once(dns);
	dns->loop.transport->ops->listener_close(dns->listener);
	dns_end_lookups(dns);
	dns_tcp_close_idle(dns, UINT64_MAX);
	while (dns->connections != NULL || !dns->is_listener_closed) {
		event_loop_turn(&dns->loop, TICK_MS);
		dns_tcp_free_closed(dns);
	}
	dns_tcp_free_closed(dns);
	return NULL;
}

/* ---- opening and closing ---- */

static void
dns_free(struct dns *dns)
{
	if (dns->socket.descriptor.fd >= 0) {
		poller_close(transport_poller(dns->loop.transport), &dns->socket);
		poller_turn(transport_poller(dns->loop.transport));
	}
	event_loop_fini(&dns->loop);
	dns_pools_fini(&dns->answerer.pools);
	buffer_fini(&dns->out);
	free(dns);
}

/* Listen on TCP first, so that UDP can use the same port if the system chooses it. */
static int
listen_and_start(struct dns *dns, const char *address)
{
	struct transport *transport = dns->loop.transport;
	int error =
		transport->ops->listen(transport, address, &dns_tcp_handler, dns, &dns->listener);

	if (error != SYNOD_OK)
		return error;
	snprintf(dns->address, sizeof dns->address, "%s",
	         transport->ops->listener_address(dns->listener));
	dns->zone.address = dns->address;
	error = dns_udp_open(dns, dns->address);
	if (error == SYNOD_OK)
		error = event_loop_start(&dns->loop, run, dns);
	if (error == SYNOD_OK)
		return SYNOD_OK;
	transport->ops->listener_close(dns->listener);
	while (!dns->is_listener_closed)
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
dns_open(const char *address, const char *domain, unsigned ttl_s, unsigned addresses_max,
         const struct gateway_options *options, struct dns **result, char *reason, size_t size)
{
	struct dns *dns = check_calloc(1, sizeof *dns);
	int error = event_loop_init(&dns->loop, true);

	dns->options = *options;
	dns_pools_init(&dns->answerer.pools, clock_random(clock_real()));
	*result = NULL;
	dns->socket.descriptor = DESCRIPTOR_NONE;
	if (!set_domain(dns, domain)) {
		snprintf(reason, size, "dns_domain \"%s\" is not a valid domain name", domain);
		dns_free(dns);
		return SYNOD_BAD_ARGUMENT;
	}
	dns->zone = (struct dns_zone){
		.domain = dns->domain,
		.ttl_s = ttl_s,
		.addresses_max = addresses_max,
		.datacenter = options->datacenter != NULL ? options->datacenter : "dc1"};
	if (error == SYNOD_OK)
		error = listen_and_start(dns, address);
	if (error == SYNOD_OK) {
		*result = dns;
		return SYNOD_OK;
	}
	snprintf(reason, size, "cannot listen for DNS on %s: %s", address,
	         error == SYNOD_BAD_ARGUMENT
	                 ? "the host must be an IP address, for example 127.0.0.1:8600"
	                 : error_text(error));
	dns_free(dns);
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
	event_loop_stop(&dns->loop);
	dns_free(dns);
}
