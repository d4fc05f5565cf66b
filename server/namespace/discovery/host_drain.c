/* Finds the drained host of an instance in the replicated state. */
#include "server/namespace/discovery/host_drain.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/namespace/discovery/record_scan.h"
#include "server/namespace/membership/member.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/json_span.h"
#include "shared/protocol/drained_record.h"
#include "shared/protocol/path.h"

#define NAME_SIZE (MEMBER_ADDRESS_MAX + 1)

/* Copy the content of a JSON string.  One that is too long or has an escape becomes "". */
static const char *
copy_name(struct slice text, char name[NAME_SIZE])
{
	name[0] = '\0';
	if (text.size > 0 && text.size < NAME_SIZE && memchr(text.bytes, '\\', text.size) == NULL)
		snprintf(name, NAME_SIZE, "%.*s", (int)text.size, (const char *)text.bytes);
	return name;
}

/* Return the node that the record TEXT names; absent unless it has a "consul" object. */
static struct slice
node_of(struct slice text)
{
	struct slice consul = json_span_member(text, "consul");
	struct slice node = json_span_string(consul, "node");

	if (!json_span_is_object(consul))
		return (struct slice){NULL, 0};
	return node.size > 0 ? node : json_span_string(text, "address");
}

/* ---- members ---- */

/* Store the host of ENDPOINT, which is HOST:PORT or [HOST]:PORT, in its usual spelling. */
static const char *
host_of_endpoint(const char *endpoint, char host[NAME_SIZE])
{
	const char *port = strrchr(endpoint, ':');
	int bracket = endpoint[0] == '[';
	int size = port != NULL ? (int)(port - endpoint) - (2 * bracket) : 0;
	char ip[HOST_IP_SIZE];

	snprintf(host, NAME_SIZE, "%.*s", size > 0 ? size : 0, endpoint + bracket);
	if (host_format_ip(host, ip) != NULL)
		snprintf(host, NAME_SIZE, "%s", ip);
	return host;
}

static bool
has_joined(const struct configured *member)
{
	return member != NULL && member->standing >= STANDING_LEARNER;
}

static const struct configured *
first_by_name(const struct configured *a, const struct configured *b)
{
	return a == NULL || strcasecmp(b->name, a->name) < 0 ? b : a;
}

static const struct configured *
find_by_peer_host(const struct configuration *configuration, const char *host)
{
	const struct configured *first = NULL;
	char other[NAME_SIZE];

	for (unsigned i = 0; i < configuration->count; i++) {
		const struct configured *member = &configuration->members[i];

		if (has_joined(member) &&
		    strcasecmp(host_of_endpoint(member->address, other), host) == 0)
			first = first_by_name(first, member);
	}
	return first;
}

struct client_search {
	struct configuration *configuration;
	const char *host;
	const struct configured *first;
};

static void
match_client_host(void *context, const struct command *record)
{
	struct client_search *search = context;
	const struct configured *member = configuration_find(search->configuration, record->member);
	char endpoint[NAME_SIZE], host[NAME_SIZE];

	if (has_joined(member) &&
	    naming_check_address(copy_name(record->client_address, endpoint)) == NULL &&
	    !naming_host_is_loopback(endpoint) && !naming_host_is_any(endpoint) &&
	    strcasecmp(host_of_endpoint(endpoint, host), search->host) == 0)
		search->first = first_by_name(search->first, member);
}

/* Store the NAME of the member's node that has ADDRESS, or "".  This follows
 * server/base/member_hosts.h, whose name lookups the leader has stored. */
static int
find_member(struct namespace *namespace, const char *address, char name[NAME_SIZE])
{
	char ip[HOST_IP_SIZE], host[NAME_SIZE];
	struct client_search search = {&namespace->configuration,
	                               host_format_ip(address, ip) != NULL ? ip : address, NULL};
	const struct configured *member = find_by_peer_host(search.configuration, search.host);
	struct node *resolved;
	int error = node_find(namespace, slice_of(MEMBER_ADDRESSES_PATH), &resolved);

	name[0] = '\0';
	if (resolved != NULL)
		copy_name(json_span_string(node_data(resolved), search.host), name);
	if (error != SYNOD_OK || name[0] != '\0')
		return error;
	if (member == NULL)
		error = records_each(namespace, match_client_host, &search);
	if (search.first != NULL)
		member = find_by_peer_host(search.configuration,
		                           host_of_endpoint(search.first->address, host));
	if (member != NULL)
		snprintf(name, NAME_SIZE, "%s", member->name);
	return error;
}

/* ---- node records ---- */

/* A record counts only at the path of the node that it names. */
static bool
is_drained_node(struct slice text, const char *name)
{
	char node[NAME_SIZE], expected[CONSUL_NAME_SIZE];

	if (!json_span_has(text, "state", "draining") || copy_name(node_of(text), node)[0] == '\0')
		return false;
	consul_node_record_name(node, expected);
	return strcmp(expected, name) == 0;
}

/* Store the NODE that the alias of ADDRESS names, or "". */
static int
find_agent(struct namespace *namespace, const char *address, char node[NAME_SIZE])
{
	char path[sizeof HOSTS_PATH + CONSUL_NAME_SIZE] = HOSTS_PATH "/";
	struct node *alias = NULL;
	int error = SYNOD_OK;

	node[0] = '\0';
	if (consul_alias_name(address, path + sizeof HOSTS_PATH))
		error = node_find(namespace, slice_of(path), &alias);
	if (error == SYNOD_OK && alias != NULL)
		copy_name(node_of(node_data(alias)), node);
	return error;
}

void
host_drain_pack(const struct namespace *namespace, struct buffer *packed, struct slice text)
{
	pack_binary(packed, json_span_string(text, "address"));
	pack_binary(packed, node_of(text));
	if (level_has(namespace->level, RULE_DRAINS_PER_AGENT))
		pack_bool(packed, host_record_is_of_agent(text));
	CHECK(!packed->failed);
}

int
host_drain_find(struct namespace *namespace, struct cursor *packed, char name[CONSUL_NAME_SIZE])
{
	char address[NAME_SIZE], node[NAME_SIZE], path[sizeof HOSTS_PATH + CONSUL_NAME_SIZE];
	char member[NAME_SIZE], address_agent[NAME_SIZE] = "", node_agent[NAME_SIZE] = "";
	struct host_placement placement = {.address = copy_name(cursor_binary(packed), address),
	                                   .member = member,
	                                   .address_agent = address_agent,
	                                   .node_agent = node_agent};
	struct host_names hosts;
	int error = find_member(namespace, address, member);
	bool is_of_agent;

	placement.node = copy_name(cursor_binary(packed), node);
	is_of_agent = level_has(namespace->level, RULE_DRAINS_PER_AGENT) && cursor_bool(packed);
	if (error == SYNOD_OK)
		error = find_agent(namespace, address, address_agent);
	if (error == SYNOD_OK)
		error = find_agent(namespace, node, node_agent);
	host_names_of(&placement, &hosts);
	for (size_t i = 0; i < hosts.count && error == SYNOD_OK; i++) {
		struct node *record;

		consul_node_record_name(hosts.names[i], name);
		snprintf(path, sizeof path, HOSTS_PATH "/%s", name);
		error = node_find(namespace, slice_of(path), &record);
		if (error == SYNOD_OK && record != NULL &&
		    is_drained_node(node_data(record), name) &&
		    (!is_of_agent || hosts.names[i] == node ||
		     !host_record_is_of_agent(node_data(record))))
			return SYNOD_OK;
	}
	name[0] = '\0';
	return error;
}

/* ---- writes ---- */

/* The leader leaves the records of release 0.2.0 alone, which have no "format". */
static bool
is_instance(struct slice text)
{
	struct slice consul = json_span_member(text, "consul");

	if (json_span_is_object(consul))
		return json_span_member(consul, "format").bytes != NULL;
	return json_span_string(text, "address").bytes != NULL &&
	       (json_span_member(text, "port").bytes != NULL ||
	        json_span_member(text, "serviceType").bytes != NULL);
}

int
host_drain_apply(struct namespace *namespace, struct slice path, struct slice *data,
                 struct buffer *drained)
{
	struct buffer packed = BUFFER_EMPTY;
	char name[CONSUL_NAME_SIZE];
	struct cursor cursor;
	struct node *hosts;
	int error;

	if (!level_has(namespace->level, RULE_ATOMIC_HOST_DRAINS) || !check_is_record_path(path) ||
	    slice_equal(path_parent(path), slice_of(HOSTS_PATH)) || !is_instance(*data))
		return SYNOD_OK;
	error = node_find(namespace, slice_of(HOSTS_PATH), &hosts);
	if (error != SYNOD_OK || hosts == NULL || hosts->stat.children == 0)
		return error;
	host_drain_pack(namespace, &packed, *data);
	cursor_init(&cursor, buffer_slice(&packed));
	error = host_drain_find(namespace, &cursor, name);
	buffer_fini(&packed);
	if (error == SYNOD_OK && name[0] != '\0' &&
	    drained_record_add_host(drained, *data, name, namespace->wall_ms))
		*data = buffer_slice(drained);
	CHECK(!drained->failed);
	return error;
}
