/* Interprets the settings of Consul's files.  A warning names a setting, and never its value. */
#include "server/agent/settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/record/json_access.h"
#include "server/agent/config/address_template.h"
#include "server/agent/forward/upstreams.h"
#include "server/base/interfaces.h"
#include "server/base/ip_network.h"
#include "server/base/log.h"
#include "server/gateway/consul_format/values.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/wildcard.h"

#define NEEDS_RESTART "it has changed, which needs a restart"
#define NEEDS_OPTIONS "only --http, --https and --dns choose where the agent listens"

/* These change answers under Consul, unless they are empty, false, below 1, or `usual`. */
static const struct {
	const char *name, *usual, *advice;
} unsupported[] = {
	{"dns_config.use_cache", "", "DNS fails while no member answers"},
	{"advertise_addr_ipv4", "", "set advertise_addr"},
	{"advertise_addr_ipv6", "", "set advertise_addr"},
	{"alt_domain", "", "the members serve one domain"},
	{"dns_config.node_ttl", "0s", "set dns_ttl on the members"},
	{"dns_config.service_ttl", "", "set dns_ttl on the members"},
	{"dns_config.a_record_limit", "", "set dns_addresses_max on the members"},
	{"watches", "", "run each as `consul watch`"},
	{"service.connect", "", "there is no service mesh"},
	{"services.connect", "", "there is no service mesh"},
};

struct reading {
	struct agent_settings *settings;
	const cJSON *others;
	bool is_reload;
};

/* Return the last setting that is NAME in any case, with or without underscores; or NULL. */
static const cJSON *
find(const struct reading *reading, const char *name)
{
	char bare[64], *end = bare;

	for (; *name != '\0'; name++)
		if (*name != '_')
			*end++ = *name;
	*end = '\0';
	return definition_field(reading->others, bare);
}

/* Return the value of NAME, or NULL if it is absent or an empty string. */
static const cJSON *
value_of(const struct reading *reading, const char *name)
{
	const cJSON *value = cJSON_GetObjectItem(find(reading, name), "Value");

	return cJSON_IsString(value) && value->valuestring[0] == '\0' ? NULL : value;
}

static void
warn(const struct reading *reading, const char *name, const char *why)
{
	const char *origin =
		cJSON_GetStringValue(cJSON_GetObjectItem(find(reading, name), "Origin"));
	struct buffer *text = &reading->settings->warnings;
	size_t begin = text->size;

	text_format(text, "%s%s%s is not in effect: %s", origin != NULL ? origin : "",
	            origin != NULL ? ": " : "", name, why);
	log_warning("%s", (const char *)text->bytes + begin);
	text_format(text, "\n");
}

static bool
is_set(const struct reading *reading, const char *name, const char *usual)
{
	const cJSON *value = value_of(reading, name);

	return cJSON_IsString(value)
	               ? strcmp(value->valuestring, usual) != 0
	               : value != NULL && (cJSON_IsTrue(value) || value->valuedouble >= 1 ||
	                                   value->child != NULL);
}

static bool
read_flag(const struct reading *reading, const char *name)
{
	const cJSON *value = value_of(reading, name);
	bool is_true = cJSON_IsTrue(value) || strcmp(json_as_text(value), "true") == 0;

	if (!is_true && value != NULL && !cJSON_IsFalse(value) &&
	    strcmp(json_as_text(value), "false") != 0)
		warn(reading, name, "expected true or false");
	return is_true;
}

/* ---- addresses ---- */

/* In the order of their precedence. */
enum {
	ADVERTISE_ADDR,
	BIND_ADDR,
	ADDRESS_SETTINGS
};

/* Return NULL, or why TEXT gives no address now.  Only an advertised one can be foreign, as behind
 * NAT. */
static const char *
evaluate_address(size_t setting, const char *text, char ip[HOST_IP_SIZE])
{
	const char *problem = address_template_evaluate(text, ip);
	struct ip_address address;

	if (problem == NULL &&
	    (address_is_wildcard(ip) || (setting == BIND_ADDR && ip_address_parse(ip, &address) &&
	                                 interfaces_index_of(&address) == 0)))
		return "it is not an address of this host";
	return problem;
}

static bool
read_address(const struct reading *reading, size_t setting, char ip[HOST_IP_SIZE])
{
	const char *name = setting == BIND_ADDR ? "bind_addr" : "advertise_addr";
	const cJSON *value = value_of(reading, name);

	if (value == NULL)
		return false;
	ip[0] = '\0';
	const char *problem = evaluate_address(setting, json_as_text(value), ip);

	if (problem == NULL)
		return true;
	if (setting == BIND_ADDR && ip[0] != '\0' && address_is_wildcard(ip))
		return false;
	warn(reading, name, problem);
	if (!reading->is_reload)
		reading->settings->awaited[setting] = check_strdup(json_as_text(value));
	return false;
}

static void
read_advertise(const struct reading *reading)
{
	struct agent_settings *settings = reading->settings;
	const char *name = "advertise_addr";
	char ip[HOST_IP_SIZE];

	if (settings->options->advertise != NULL)
		host_format_ip(settings->options->advertise, ip);
	else if (!read_address(reading, ADVERTISE_ADDR, ip) &&
	         !read_address(reading, BIND_ADDR, ip))
		ip[0] = '\0';
	if (!reading->is_reload)
		snprintf(settings->advertise, HOST_IP_SIZE, "%s", ip);
	else if (strcmp(ip, settings->advertise) != 0)
		warn(reading, find(reading, name) == NULL && ip[0] != '\0' ? "bind_addr" : name,
		     NEEDS_RESTART);
}

/* A file chooses only the port, so that no upgrade exposes the agent. */
static void
read_port(const struct reading *reading, const char *option, const char *address_setting,
          struct agent_port *port)
{
	const cJSON *value = option == NULL ? value_of(reading, port->setting) : NULL;
	bool is_number =
		value != NULL && cJSON_IsNumber(value) && value->valuedouble == value->valueint;
	bool may_be_off =
		port == &reading->settings->dns || reading->settings->options->https != NULL;
	char wanted[sizeof port->wanted] = "";

	if (is_number && value->valueint > 0 && value->valueint <= UINT16_MAX)
		snprintf(wanted, sizeof wanted, "127.0.0.1:%hu", (uint16_t)value->valueint);
	else if (is_number && value->valueint <= 0 && may_be_off)
		snprintf(wanted, sizeof wanted, "off");
	else if (value != NULL)
		warn(reading, port->setting, "expected a port from 1 to 65535");
	if (strcmp(wanted, port->fallback) == 0)
		wanted[0] = '\0';
	if (!reading->is_reload) {
		memcpy(port->wanted, wanted, sizeof wanted);
		port->address = option != NULL      ? option
		                : wanted[0] != '\0' ? port->wanted
		                                    : port->fallback;
		port->address = strcmp(port->address, "off") != 0 ? port->address : NULL;
	} else if (strcmp(wanted, port->wanted) != 0) {
		warn(reading, port->setting, NEEDS_RESTART);
	}
	if (option != NULL && strcmp(option, "off") != 0 &&
	    cJSON_GetNumberValue(value_of(reading, port->setting)) <= 0)
		warn(reading, port->setting, "an option opens the port that it turns off");
	if (option == NULL && is_set(reading, address_setting, "127.0.0.1"))
		warn(reading, address_setting, NEEDS_OPTIONS);
}

bool
settings_use_default_port(struct agent_port *port, const char *why)
{
	if (port->address != port->wanted)
		return false;
	log_warning("%s; using %s instead of %s", why, port->fallback, port->setting);
	port->address = port->fallback;
	return true;
}

static bool
is_own_dns(const struct agent_settings *settings, const char *server)
{
	char own[ADDRESS_LIST_ITEM_SIZE];

	for (const char *list = settings->dns.address; address_list_next(&list, own);)
		if (strcmp(server, own) == 0 ||
		    (naming_host_is_any(own) && interfaces_have_endpoint(server) &&
		     strcmp(strrchr(own, ':'), strrchr(server, ':')) == 0))
			return true;
	return false;
}

/* Return NULL, or why TEXT cannot be added. */
static const char *
add_recursor(struct agent_settings *settings, const char *text)
{
	struct address parsed = {.port = "53"};
	char ip[HOST_IP_SIZE];

	if (settings->relay.recursor_count == RECURSORS_MAX)
		return "only the first 8 are used";
	if (address_template_evaluate(text, ip) != NULL &&
	    (address_parse(text, &parsed) != SYNOD_OK || host_format_ip(parsed.host, ip) == NULL))
		return "one of them is not IP or IP:PORT";
	char *recursor = settings->relay.recursors[settings->relay.recursor_count];

	snprintf(recursor, sizeof settings->relay.recursors[0],
	         strchr(ip, ':') != NULL ? "[%s]:%.5s" : "%s:%.5s", ip, parsed.port);
	if (is_own_dns(settings, recursor))
		return "one of them is the agent itself";
	settings->relay.recursor_count++;
	return NULL;
}

static void
read_recursors(const struct reading *reading)
{
	const cJSON *value = value_of(reading, "recursors");
	const char *problem = NULL;

	reading->settings->relay.recursor_count = 0;
	for (const cJSON *item = cJSON_IsArray(value) ? value->child : value; item != NULL;
	     item = item != value ? item->next : NULL) {
		const char *own = add_recursor(reading->settings, json_as_text(item));

		problem = own != NULL ? own : problem;
	}
	if (problem != NULL)
		warn(reading, "recursors", problem);
}

/* ---- restrictions ---- */

/* A single value counts as a list of one. */
static void
read_list(const struct reading *reading, const char *name, cJSON **list)
{
	const cJSON *value = value_of(reading, name);
	const char *text = json_as_text(value);

	cJSON_Delete(*list);
	*list = nullptr;
	if (!is_set(reading, name, ""))
		return;
	*list = cJSON_IsArray(value) ? cJSON_Duplicate(value, true)
	                             : cJSON_CreateStringArray(&text, 1);
	CHECK(*list != nullptr);
}

static void
read_restrictions(const struct reading *reading)
{
	static const char writers[] = "http_config.allow_write_http_from";
	struct agent_restrictions *restrictions = &reading->settings->restrictions;
	struct ip_networks networks;
	bool are_valid = true;
	const cJSON *item;

	read_list(reading, "http_config.block_endpoints", &restrictions->blocked_endpoints);
	read_list(reading, writers, &restrictions->writers);
	cJSON_ArrayForEach(item, restrictions->writers)
	{
		are_valid &= ip_networks_parse(json_as_text(item), &networks) == nullptr;
	}
	if (!are_valid)
		warn(reading, writers, "one of them is not a network, and admits nobody");
}

/* ---- all settings ---- */

static void
warn_if_set(const struct reading *reading, const char *name, const char *why)
{
	if (is_set(reading, name, ""))
		warn(reading, name, why);
}

/* Only options turn these on, so that no upgrade widens access. */
static void
warn_about_missing_options(const struct reading *reading)
{
	static const char *const tokens[] = {"acl.tokens.default", "acl_token"};
	static const char *const verifications[] = {
		"tls.https.verify_incoming", "verify_incoming_https",
		"tls.defaults.verify_incoming", "verify_incoming"};
	const struct agent_options *options = reading->settings->options;

	for (size_t i = 0; i < 2 && options->default_token_file == NULL; i++)
		warn_if_set(reading, tokens[i],
		            "clients get only the token of --default-token-file");
	if (options->https == NULL) {
		warn_if_set(reading, "ports.https", "HTTPS needs --https and --cert");
		return;
	}
	/* The first one overrides the others, also when it is false. */
	size_t count = find(reading, verifications[0]) != NULL ? 1 : 4;

	for (size_t i = 0; i < count && options->client_ca == NULL; i++)
		warn_if_set(reading, verifications[i], "client certificates need --client-ca");
}

static void
read_all(struct agent_settings *settings)
{
	const struct agent_options *options = settings->options;
	const struct reading reading = {settings, settings->others, settings->http.setting != NULL};
	const char *domain = json_as_text(value_of(&reading, "domain"));

	buffer_clear(&settings->warnings);
	if (!reading.is_reload) {
		settings->http =
			(struct agent_port){.setting = "ports.http", .fallback = "127.0.0.1:8500"};
		settings->dns =
			(struct agent_port){.setting = "ports.dns", .fallback = "127.0.0.1:8600"};
	}
	read_advertise(&reading);
	read_port(&reading, options->http, "addresses.http", &settings->http);
	read_port(&reading, options->dns, "addresses.dns", &settings->dns);
	if (((options->http == NULL && settings->http.address != NULL) ||
	     (options->dns == NULL && settings->dns.address != NULL)) &&
	    is_set(&reading, "client_addr", "127.0.0.1"))
		warn(&reading, "client_addr", NEEDS_OPTIONS);
	read_recursors(&reading);
	read_restrictions(&reading);
	settings->relay.only_passing = read_flag(&reading, "dns_config.only_passing");
	settings->leaves_on_terminate = read_flag(&reading, "leave_on_terminate");
	settings->has_domain = domain[0] != '\0';
	snprintf(settings->relay.domain, sizeof settings->relay.domain, "%s",
	         settings->has_domain ? domain : "consul");
	snprintf(settings->datacenter, sizeof settings->datacenter, "%s",
	         json_as_text(value_of(&reading, "datacenter")));
	settings->denies_by_default =
		strcmp(json_as_text(value_of(&reading, "acl.default_policy")), "deny") == 0 ||
		strcmp(json_as_text(value_of(&reading, "acl_default_policy")), "deny") == 0;
	warn_about_missing_options(&reading);
	for (size_t i = 0; i < sizeof unsupported / sizeof unsupported[0]; i++)
		if (is_set(&reading, unsupported[i].name, unsupported[i].usual))
			warn(&reading, unsupported[i].name, unsupported[i].advice);
}

void
settings_read(struct agent_settings *settings, const struct agent_config *config)
{
	cJSON_Delete(settings->others);
	settings->others = cJSON_Duplicate(config->others, true);
	read_all(settings);
}

bool
settings_follow_address(struct agent_settings *settings)
{
	char ip[HOST_IP_SIZE];

	for (size_t i = 0; i < ADDRESS_SETTINGS; i++) {
		if (settings->awaited[i] == NULL ||
		    evaluate_address(i, settings->awaited[i], ip) != NULL)
			continue;
		for (size_t worse = i; worse < ADDRESS_SETTINGS; worse++) {
			free(settings->awaited[worse]);
			settings->awaited[worse] = NULL;
		}
		memcpy(settings->advertise, ip, HOST_IP_SIZE);
		read_all(settings); /* its warning ends */
		return true;
	}
	return false;
}

/* Return true if both names are known, and differ in more than their case and a final dot. */
static bool
differ(const char *a, const char *b)
{
	size_t size = strlen(a), other = strlen(b);

	if (size == 0 || other == 0)
		return false;
	size -= a[size - 1] == '.';
	return size != other - (b[other - 1] == '.') || strncasecmp(a, b, size) != 0;
}

void
settings_describe(const struct agent_settings *settings, const struct upstreams *members,
                  struct buffer *text)
{
	const struct agent_port *ports[] = {&settings->http, &settings->dns};

	for (size_t i = 0; i < 2; i++)
		if (ports[i]->address == ports[i]->fallback && ports[i]->wanted[0] != '\0')
			text_format(text, "%s is not in effect: the agent could not listen there\n",
			            ports[i]->setting);
	if (settings->has_domain && differ(settings->relay.domain, members->domain))
		text_format(text, "domain is not in effect: the members have dns_domain = %s\n",
		            members->domain);
	if (differ(settings->datacenter, members->datacenter))
		text_format(text, "datacenter is not in effect: the members have datacenter = %s\n",
		            members->datacenter);
	if (settings->denies_by_default && members->access >= UPSTREAM_ACCESS_OPEN)
		text_format(text, "acl.default_policy is not in effect: the members have no access "
		                  "control\n");
	text_add(text, buffer_slice(&settings->warnings));
}
