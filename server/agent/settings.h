/* The settings of Consul's files that the agent obeys, and what it says about the others. */
#ifndef SERVER_AGENT_SETTINGS_H
#define SERVER_AGENT_SETTINGS_H

#include "server/agent/config/config.h"
#include "server/agent/forward/dns_relay.h"
#include "server/agent/options.h"

struct agent_port {
	const char *address;                   /* a list of where to listen; NULL: nowhere */
	const char *setting;                   /* its name in the files */
	const char *fallback;                  /* the default address */
	char wanted[sizeof "127.0.0.1:65535"]; /* by the files at the start; "" or "off" */
};

/* Set the first field, and zero the rest. */
struct agent_settings {
	const struct agent_options *options;
	/* These follow the files at the start. */
	char advertise[HOST_IP_SIZE]; /* "": none is set */
	char *awaited[2]; /* advertise_addr and bind_addr, while each would replace that; or NULL */
	struct agent_port http, dns;
	/* These follow the files at each reload. */
	cJSON *others; /* as in struct agent_config */
	struct dns_relay_settings relay;
	struct agent_restrictions restrictions;
	bool denies_by_default; /* acl.default_policy */
	bool leaves_on_terminate;
	char datacenter[256];
	bool has_domain;
	struct buffer warnings; /* lines */
};

/* Combine the options with CONFIG, at the start or at a reload.  A setting that cannot be used
 * counts as absent, and gets a warning. */
void settings_read(struct agent_settings *settings, const struct agent_config *config);

/* If the host now has an address that a setting named in vain at the start, store it in
 * settings->advertise and return true. */
bool settings_follow_address(struct agent_settings *settings);

/* The agent cannot listen at PORT, for the reason WHY.  If a file has chosen it, change to the
 * default and return true. */
bool settings_use_default_port(struct agent_port *port, const char *why);

/* Append a line for each setting that changes answers, but is not in effect with these MEMBERS. */
void settings_describe(const struct agent_settings *settings, const struct upstreams *members,
                       struct buffer *text);

#endif
