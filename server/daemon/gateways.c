/* The table of gateways, and the settings that each one takes. */
#include "server/daemon/gateways.h"

#include <stdio.h>
#include <string.h>

#include "server/base/advertised.h"
#include "server/base/log.h"
#include "server/config/config.h"
#include "server/gateway/auth_bootstrap.h"
#include "server/gateway/catalog/index.h"
#include "server/gateway/consul/consul.h"
#include "server/gateway/consul/inference/relocation.h"
#include "server/gateway/consul/legacy/legacy.h"
#include "server/gateway/consul/session/monitor.h"
#include "server/gateway/dns/dns.h"
#include "server/gateway/http/server.h"
#include "server/gateway/rest/rest.h"
#include "server/health/checker.h"
#include "shared/net/naming.h"

static int
open_auth_bootstrap(const struct config *config, const struct gateway_options *options,
                    void **gateway, char *why, size_t size)
{
	(void)why;
	(void)size;
	if (atomic_load(options->awaits_access_control))
		*gateway = auth_bootstrap_start(options, config->owner);
	return SYNOD_OK;
}

static void
close_auth_bootstrap(void *gateway)
{
	auth_bootstrap_stop(gateway);
}

static int
open_checker(const struct config *config, const struct gateway_options *options, void **gateway,
             char *why, size_t size)
{
	const struct checker_settings settings = {
		.networks = &config->check_networks,
		.ca_file = config->check_ca[0] != '\0' ? config->check_ca : NULL,
		.checks_max = config->checks_max,
		.interval_min_ms = config->check_interval_min_ms,
		.rate = config->check_rate,
		.connections = config->check_connections,
		.output_bytes = config->check_output_bytes,
	};
	struct checker *checker = NULL;
	int error = checker_open(&settings, options, &checker, why, size);

	*gateway = checker;
	return error;
}

static void
close_checker(void *gateway)
{
	checker_close(gateway);
}

static int
open_migration(const struct config *config, const struct gateway_options *options, void **gateway,
               char *why, size_t size)
{
	(void)config;
	*gateway = legacy_migration_start(options);
	if (*gateway != NULL)
		return SYNOD_OK;
	snprintf(why, size, "cannot start the migration of Consul registrations: out of threads");
	return SYNOD_NO_MEMORY;
}

static void
close_migration(void *gateway)
{
	legacy_migration_stop(gateway);
}

static int
open_relocation(const struct config *config, const struct gateway_options *options, void **gateway,
                char *why, size_t size)
{
	(void)config;
	*gateway = relocation_start(options);
	if (*gateway != NULL)
		return SYNOD_OK;
	snprintf(why, size, "cannot start the relocation of Consul registrations: out of threads");
	return SYNOD_NO_MEMORY;
}

static void
close_relocation(void *gateway)
{
	relocation_stop(gateway);
}

/* The member's certificate is for the CONFIGURED host, and the system may have chosen the port. */
static void
advertise_http(const char *configured, const struct http_server *server)
{
	char address[MEMBER_ADDRESS_MAX + 1];

	advertised_combine(configured, server->address, address);
	advertised_set(ADVERTISED_HTTP, address);
	log_info("HTTP%s on %s", server->tls.tls != NULL ? " over TLS" : "", server->address);
}

/* Without the setting `http`, a member that serves clients on loopback tries the default address.
 * Another member on this machine may have taken it, which is not an error. */
static int
open_http(const struct config *config, const struct gateway_options *options, void **gateway,
          char *why, size_t size)
{
	static const struct http_api *const apis[] = {&consul_api, &rest_api, NULL};
	bool is_configured = config->http[0] != '\0';
	const struct http_server_options http = {
		.address = is_configured ? config->http : HTTP_ADDRESS_DEFAULT,
		.name = config->http_name,
		.tls.tls = options->tls,
		.tls.allows_plain = config->tls == CONFIG_TLS_OPTIONAL,
		.tls.needs_certificate = config->tls == CONFIG_TLS_ON &&
	                                 config->tls_clients[0] != '\0' && !config->tls_passwords,
		.apis = apis,
	};
	struct http_server *server;
	int error;

	if (strcmp(config->http, "off") == 0 ||
	    (!is_configured && !naming_host_is_loopback(options->member)))
		return SYNOD_OK;
	error = http_server_open(&http, options, &server, why, size);
	if (error == SYNOD_OK)
		advertise_http(http.address, server);
	else if (!is_configured)
		log_info("%s; set http to another address, or to off", why);
	*gateway = server;
	return is_configured ? error : SYNOD_OK;
}

static void
close_http(void *gateway)
{
	http_server_close(gateway);
}

static int
open_dns(const struct config *config, const struct gateway_options *options, void **gateway,
         char *why, size_t size)
{
	struct dns *dns;
	int error;

	if (config->dns[0] == '\0' || strcmp(config->dns, "off") == 0)
		return SYNOD_OK;
	error = dns_open(config->dns, config->dns_domain, (unsigned)config->dns_ttl,
	                 (unsigned)config->dns_addresses_max, options, &dns, why, size);
	if (error != SYNOD_OK)
		return error;
	advertised_set(ADVERTISED_DNS, dns_address(dns));
	advertised_set(ADVERTISED_DOMAIN, config->dns_domain);
	log_info("DNS on %s for %s", dns_address(dns), config->dns_domain);
	*gateway = dns;
	return SYNOD_OK;
}

static void
close_dns(void *gateway)
{
	dns_close(gateway);
}

/* The monitor runs without `http` too: the member that created a session may be down. */
static int
open_session_monitor(const struct config *config, const struct gateway_options *options,
                     void **gateway, char *why, size_t size)
{
	struct session_monitor *monitor;
	int error = session_monitor_open(options, &monitor);

	(void)config;
	if (error != SYNOD_OK)
		snprintf(why, size,
		         "cannot start the session monitor: out of threads or descriptors");
	*gateway = monitor;
	return error;
}

static void
close_session_monitor(void *gateway)
{
	session_monitor_close(gateway);
}

/* Gateways are opened and closed in this order. */
static const struct gateway_ops table[] = {
	{"auth bootstrap", open_auth_bootstrap, close_auth_bootstrap, {NULL}},
	{"health checker", open_checker, close_checker, {NULL}},
	{"Consul migration", open_migration, close_migration, {NULL}},
	{"Consul relocation", open_relocation, close_relocation, {NULL}},
	{"HTTP", open_http, close_http, {&rest_api.counters, &consul_api.counters}},
	{"DNS", open_dns, close_dns, {&dns_counters}},
	{"session monitor", open_session_monitor, close_session_monitor, {NULL}},
};

#define TABLE_SIZE (sizeof table / sizeof table[0])
_Static_assert(TABLE_SIZE <= GATEWAYS_MAX, "struct gateways has room for each");

int
gateways_open(struct gateways *gateways, const struct config *config,
              const struct gateway_options *options, char *why, size_t size)
{
	struct gateway_options complete = *options;
	bool is_waiting =
		options->readiness != NULL && options->readiness->state == READINESS_EMPTY;
	size_t count = 0;
	int error;

	*gateways = (struct gateways){0};
	for (size_t i = 0; i < TABLE_SIZE; i++)
		for (size_t k = 0; k < GATEWAY_COUNTERS_MAX && table[i].counters[k] != NULL; k++)
			gateways->counters[count++] = table[i].counters[k];
	complete.counters = gateways->counters;
	/* With TLS, clients must be given an address that the member's certificate names. */
	if (config->tls != CONFIG_TLS_OFF && naming_host_is_any(options->member) &&
	    config->advertise[0] != '\0')
		complete.member = config->advertise;
	advertised_set(ADVERTISED_ACCESS, config->is_loopback_only ? "loopback" : "open");
	complete.dns = config->dns;
	complete.datacenter = config->datacenter;
	complete.session_ttl_min_s = (unsigned)config->consul_session_ttl_min;
	error = catalog_index_open(&complete, &gateways->catalog);
	if (error != SYNOD_OK)
		snprintf(why, size,
		         "cannot start the catalog index: out of threads or descriptors");
	complete.catalog = gateways->catalog;
	for (size_t i = 0; i < TABLE_SIZE && error == SYNOD_OK; i++)
		if (!is_waiting || table[i].open == open_http)
			error = table[i].open(config, &complete, &gateways->running[i], why, size);
	return error;
}

void
gateways_close(struct gateways *gateways)
{
	for (size_t i = 0; i < TABLE_SIZE; i++) {
		if (gateways->running[i] == NULL)
			continue;
		table[i].close(gateways->running[i]);
		log_debug("%s gateway stopped", table[i].name);
	}
	catalog_index_close(gateways->catalog);
}
