/* Parses the command line, and prints the help. */
#include "server/agent/options.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/synod.h"
#include "server/agent/forward/address_list.h"
#include "shared/net/wildcard.h"

#define FIELD(name) offsetof(struct agent_options, name)
#define NEEDS_HTTPS "this option needs --https"

static const struct {
	const char *name, *argument;
	size_t offset;
	const char *help;
} rows[] = {
	{"join", "HOST:PORT,...", FIELD(join), "HTTP addresses of members"},
	{"data", "DIR", FIELD(data), "directory for the identity and the registrations"},
	{"config-dir", "DIR", FIELD(config_dir), "directory of Consul's service and check files"},
	{"node", "NAME", FIELD(node), "name of the node; default: the host name"},
	{"advertise", "IP", FIELD(advertise),
         "address of the node; default: that towards the members"},
	{"http", "HOST:PORT,...", FIELD(http),
         "where to serve HTTP, or off; default: 127.0.0.1:8500"},
	{"https", "HOST:PORT,...", FIELD(https), "where to serve HTTPS; default: nowhere"},
	{"dns", "HOST:PORT,...", FIELD(dns), "where to serve DNS, or off; default: 127.0.0.1:8600"},
	{"cert", "FILE", FIELD(cert), "certificate for HTTPS"},
	{"key", "FILE", FIELD(key), "its private key; default: in the file of --cert"},
	{"client-ca", "FILE", FIELD(client_ca), "HTTPS clients need a certificate from these CAs"},
	{"ca", "FILE", FIELD(ca), "use TLS to the members, with their CA (members.crt)"},
	{"token-file", "FILE", FIELD(token_file),
         "the agent's own token, which registers the node"},
	{"default-token-file", "FILE", FIELD(default_token_file),
         "token for clients' requests without credentials"},
	{"log-level", "LEVEL", FIELD(log_level), "error, warning, info or debug; default: info"},
};

enum {
	ROW_COUNT = sizeof rows / sizeof rows[0]
};

static void
print_help(void)
{
	puts("usage: synod-agent --join HOST:PORT,... --data DIR [OPTION]...\n"
	     "       synod-agent --validate --config-dir DIR\n\n"
	     "Forward this host's HTTP and DNS requests to a Synod ensemble, register its\n"
	     "services, and run their health checks.  See synod-agent(8).\n");
	for (size_t i = 0; i < ROW_COUNT; i++)
		printf("  --%s %-*s %s\n", rows[i].name, 22 - (int)strlen(rows[i].name),
		       rows[i].argument, rows[i].help);
	puts("  --validate                check the options and their files, and exit\n"
	     "  -h, --help                print this help\n"
	     "  -V, --version             print the version");
}

/* Exit if PROBLEM is not NULL. */
static void
check(const char *subject, const char *problem)
{
	char text[256];

	if (problem == NULL)
		return;
	snprintf(text, sizeof text, "%.255s", subject);
	log_defuse(text);
	fprintf(stderr, "synod-agent: %s: %s; see synod-agent --help\n", text, problem);
	exit(EXIT_USAGE);
}

static bool
is_off(const char *list)
{
	return list != NULL && strcmp(list, "off") == 0;
}

/* All three options listen on TCP, so no two of their addresses may be the same. */
static void
validate_addresses(const struct agent_options *options)
{
	const char *const names[] = {"--http", "--https", "--dns"};
	const char *lists[] = {options->http, options->https, options->dns};
	char address[ADDRESS_LIST_ITEM_SIZE];

	for (size_t i = 0; i < 3; i++) {
		if (is_off(lists[i]))
			lists[i] = NULL;
		check(names[i], address_list_check(lists[i]));
	}
	for (size_t i = 0; i < 3; i++)
		while (address_list_next(&lists[i], address))
			for (size_t other = i; other < 3 && !naming_port_is_free(address); other++)
				if (address_list_has(lists[other], address))
					check(address, "this address is given twice");
}

static void
validate_https(const struct agent_options *options)
{
	if (options->https != NULL) {
		check("--https", options->cert == NULL ? "this option needs --cert" : NULL);
		return;
	}
	check("--cert", options->cert != NULL ? NEEDS_HTTPS : NULL);
	check("--key", options->key != NULL ? NEEDS_HTTPS : NULL);
	check("--client-ca", options->client_ca != NULL ? NEEDS_HTTPS : NULL);
	check("--http off", is_off(options->http) ? NEEDS_HTTPS : NULL);
}

static void
validate(struct agent_options *options)
{
	char ip[HOST_IP_SIZE];

	if (!options->only_validates || options->join != NULL)
		check("--join", options->join == NULL ? "this option is required"
		                                      : address_list_check(options->join));
	if (options->only_validates ? options->config_dir == NULL : options->data == NULL)
		check(options->only_validates ? "--config-dir" : "--data",
		      "this option is required");
	if (is_off(options->https))
		options->https = NULL;
	validate_addresses(options);
	validate_https(options);
	if (options->advertise != NULL &&
	    (host_format_ip(options->advertise, ip) == NULL || address_is_wildcard(ip)))
		check("--advertise", "expected the IP address of this host, without a port");
	if (log_level_from_name(options->log_level, &options->level) != SYNOD_OK)
		check("--log-level", "expected error, warning, info or debug");
}

void
agent_options_read(struct agent_options *options, int argc, char **argv)
{
	struct option table[ROW_COUNT + 4] = {[ROW_COUNT] = {"help", no_argument, NULL, 'h'},
	                                      {"validate", no_argument, NULL, 'v'},
	                                      {"version", no_argument, NULL, 'V'}};
	unsigned given = 0;

	*options = (struct agent_options){.log_level = "info"};
	for (int i = 0; i < ROW_COUNT; i++)
		table[i] = (struct option){rows[i].name, required_argument, NULL, i};
	for (int row, at = optind; (row = getopt_long_only(argc, argv, "+:hV", table, NULL)) != -1;
	     at = optind) {
		options->only_validates |= row == 'v';
		if (row == 'v')
			continue;
		if (row == 'h')
			print_help();
		else if (row == 'V')
			puts("synod-agent " SYNOD_VERSION);
		if (row == 'h' || row == 'V')
			exit(fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE);
		check(argv[at], row == '?' ? "unknown option" : NULL);
		check(argv[at],
		      row == ':' || optarg[0] == '\0' ? "this option needs a value" : NULL);
		/* Consul's agent adds up repeated values, so none may be dropped silently. */
		check(argv[at], (given & 1U << row) != 0 ? "this option is given twice" : NULL);
		given |= 1U << row;
		memcpy((char *)options + rows[row].offset, (const void *)&optarg, sizeof optarg);
	}
	check(argv[optind], optind < argc ? "unexpected argument" : NULL);
	validate(options);
}
