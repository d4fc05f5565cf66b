/* Opens the listeners, and reports those that clients cannot use. */
#include "server/agent/listeners.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "server/agent/forward/channel.h"
#include "server/agent/forward/upstreams.h"
#include "server/base/log.h"
#include "shared/base/error.h"
#include "shared/net/lookup.h"
#include "shared/tls/tls_usable.h"
#include "shared/tls/transport_tls.h"

#define HTTPS_REQUIRED                                                                             \
	"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\n"                  \
	"Content-Length: 37\r\nConnection: close\r\n\r\n"                                          \
	"this port requires TLS: use https://\n"

/* At a start the clock may be unset, and there is no previous certificate to keep. */
static bool
load(struct listeners *listeners, const struct tls_options *files, char why[AGENT_WHY_SIZE])
{
	bool is_start = listeners->tls == NULL && !listeners->settings->options->only_validates;
	int64_t renewal_s;

	if (!tls_files_are_usable(files, is_start, &renewal_s, why))
		return false;
	if (listeners->tls == NULL && tls_new(files, &listeners->tls, why) != SYNOD_OK)
		return false;
	if (tls_reload(listeners->tls, why) != SYNOD_OK) /* only this refuses an expired chain */
		return false;
	listeners->renewal_s = renewal_s;
	return true;
}

bool
listeners_read_files(struct listeners *listeners, char why[AGENT_WHY_SIZE])
{
	const struct agent_options *options = listeners->settings->options;
	const struct tls_options files = {
		.certificate = options->cert, .key = options->key, .authority = options->client_ca};

	if (options->https == NULL)
		return true;
	listeners->has_bad_files = !load(listeners, &files, why);
	return !listeners->has_bad_files;
}

/* ---- addresses that the host lacks ---- */

/* This asks bind(), because a route or a sysctl can make an address local without an interface. */
static bool
is_absent(const char *text)
{
	struct socket_addresses local = {0};
	struct address address;

	if (address_parse(text, &address) != SYNOD_OK || !address.is_number)
		return false;
	snprintf(address.port, sizeof address.port, "0");
	if (!lookup_at_once(&address, &local) || local.count == 0)
		return false;
	int fd = socket(local.all[0].to.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return false;
	bool is_missing =
		bind(fd, &local.all[0].to.any, local.all[0].size) != 0 && errno == EADDRNOTAVAIL;

	close(fd);
	return is_missing;
}

static bool
are_all_absent(const char *list)
{
	char address[ADDRESS_LIST_ITEM_SIZE];

	while (address_list_next(&list, address))
		if (!is_absent(address))
			return false;
	return true;
}

static void
describe_addresses(const struct listeners *listeners, const char *option, const char *list,
                   struct buffer *text)
{
	const struct upstreams *members = listeners->http->agent->upstreams;
	char address[ADDRESS_LIST_ITEM_SIZE];

	while (address_list_next(&list, address))
		if (is_absent(address))
			text_format(text,
			            "%s %s is not in effect until this host has that address\n",
			            option, address);
		else if (members->access == UPSTREAM_ACCESS_LOOPBACK &&
		         !naming_host_is_loopback(address))
			text_format(
				text,
				"%s %s serves only loopback clients, because " LOOPBACK_ONLY_TEXT
				"\n",
				option, address);
}

void
listeners_describe(const struct listeners *listeners, struct buffer *text)
{
	const struct agent_settings *settings = listeners->settings;

	if (listeners->has_bad_files)
		text_format(text, "the last reload could not use the file of --cert, --key or "
		                  "--client-ca: see the log\n");
	if (listeners->tls != NULL && tls_end_s(listeners->tls) <= time(NULL))
		text_format(text, "the certificate of --cert has expired: replace it and reload\n");
	else if (listeners->tls != NULL && listeners->renewal_s <= time(NULL))
		text_format(text,
		            "the certificate of --cert expires soon: replace it and reload\n");
	describe_addresses(listeners, "--http", settings->http.address, text);
	describe_addresses(listeners, "--https", settings->options->https, text);
	describe_addresses(listeners, "--dns", settings->dns.address, text);
}

/* ---- opening ---- */

static bool
open_http(struct listeners *listeners, struct transport *transport, const char *list,
          char why[AGENT_WHY_SIZE])
{
	const char *protocol = transport == listeners->https ? "HTTPS" : "HTTP";
	char address[ADDRESS_LIST_ITEM_SIZE];

	while (address_list_next(&list, address))
		if (!http_port_listen(listeners->http, transport, protocol, address, why))
			return false;
	return true;
}

static bool
open_https(struct listeners *listeners, struct transport *plain, char why[AGENT_WHY_SIZE])
{
	listeners->https = transport_tls_new(&(struct transport_tls_options){
		.inner = plain, .tls = listeners->tls, .answer = HTTPS_REQUIRED});
	snprintf(why, AGENT_WHY_SIZE, "cannot listen for HTTPS: out of memory");
	return listeners->https != NULL &&
	       open_http(listeners, listeners->https, listeners->settings->options->https, why);
}

static bool
open_dns(struct listeners *listeners, const char *list, char why[AGENT_WHY_SIZE])
{
	char address[ADDRESS_LIST_ITEM_SIZE];

	while (address_list_next(&list, address))
		if (!dns_relay_listen(listeners->dns, address, why))
			return false;
	return true;
}

static void
log_warnings(const struct listeners *listeners)
{
	struct buffer lines = BUFFER_EMPTY;

	listeners_describe(listeners, &lines);
	for (char *rest = (char *)lines.bytes; rest != NULL && rest[0] != '\0';) {
		const char *line = strsep(&rest, "\n");

		log_warning("%s", line);
	}
	buffer_fini(&lines);
}

bool
listeners_open(struct listeners *listeners, char why[AGENT_WHY_SIZE])
{
	struct agent_settings *settings = listeners->settings;
	struct transport *plain = listeners->http->agent->loop.transport;
	const char *https = settings->options->https;

	if (are_all_absent(settings->http.address) && are_all_absent(https)) {
		snprintf(why, AGENT_WHY_SIZE,
		         "cannot listen for HTTP on %.900s: this host has no such address; correct "
		         "it, or add one on 127.0.0.1",
		         https != NULL ? https : settings->http.address);
		return false;
	}
	transport_epoll_allow_absent_addresses(plain);
	if (https != NULL && !open_https(listeners, plain, why))
		return false;
	while (!open_http(listeners, plain, settings->http.address, why))
		if (!settings_use_default_port(&settings->http, why))
			return false;
	while (!open_dns(listeners, settings->dns.address, why))
		if (!settings_use_default_port(&settings->dns, why))
			return false;
	log_warnings(listeners);
	return true;
}
