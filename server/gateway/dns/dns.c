/* The DNS gateway's thread and lifecycle. */
#include "server/gateway/dns/dns.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/dns/server.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"

/* ---- the thread ---- */

static void *
run(void *context)
{
	struct dns *dns = context;

	pthread_setname_np(pthread_self(), "dns");
	while (!atomic_load(&dns->loop.is_closing))
		event_loop_turn(&dns->loop, dns_port_turn(&dns->port));
	dns_end_lookups(dns);
	dns_port_close(&dns->port);
	return NULL;
}

/* ---- opening and closing ---- */

static void
dns_free(struct dns *dns)
{
	event_loop_fini(&dns->loop);
	dns_pools_fini(&dns->answerer.pools);
	buffer_fini(&dns->out);
	free(dns);
}

static int
listen_and_start(struct dns *dns, const char *address, char *reason, size_t size)
{
	int error = dns_port_open(&dns->port, address, reason, size);

	if (error != SYNOD_OK)
		return error;
	dns->zone.address = dns->port.address;
	error = event_loop_start(&dns->loop, run, dns);
	if (error != SYNOD_OK) {
		atomic_store(&dns->loop.is_closing, true);
		dns_port_close(&dns->port);
	}
	return error;
}

bool
dns_is_domain(const char *text)
{
	ldns_rdf *name = ldns_dname_new_frm_str(text);
	bool is_valid = name != NULL && ldns_dname_label_count(name) > 0;

	ldns_rdf_deep_free(name);
	return is_valid;
}

/* Store DOMAIN without a final dot. */
static void
set_domain(struct dns *dns, const char *domain)
{
	size_t size = strlen(domain);

	if (size > 0 && domain[size - 1] == '.')
		size--;
	snprintf(dns->domain, sizeof dns->domain, "%.*s", (int)size, domain);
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
	dns->port =
		(struct dns_port){.loop = &dns->loop, .on_query = dns_handle_query, .context = dns};
	set_domain(dns, domain);
	dns->zone = (struct dns_zone){
		.domain = dns->domain,
		.ttl_s = ttl_s,
		.addresses_max = addresses_max,
		.datacenter = options->datacenter != NULL ? options->datacenter : "dc1"};
	if (error == SYNOD_OK)
		error = listen_and_start(dns, address, reason, size);
	if (error == SYNOD_OK) {
		*result = dns;
		return SYNOD_OK;
	}
	if (error == SYNOD_NO_MEMORY)
		snprintf(reason, size,
		         "cannot start the DNS server: out of threads or descriptors");
	dns_free(dns);
	return error;
}

const char *
dns_address(const struct dns *dns)
{
	return dns->port.address;
}

void
dns_close(struct dns *dns)
{
	if (dns == NULL)
		return;
	event_loop_stop(&dns->loop);
	dns_free(dns);
}
