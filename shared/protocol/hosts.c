/* Names the nodes that an instance is on. */
#include "shared/protocol/hosts.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#include "shared/base/json_span.h"

const char *
host_format_ip(const char *address, char ip[HOST_IP_SIZE])
{
	struct in6_addr bytes;

	if (inet_pton(AF_INET, address, &bytes) == 1)
		return inet_ntop(AF_INET, &bytes, ip, HOST_IP_SIZE);
	if (inet_pton(AF_INET6, address, &bytes) != 1)
		return NULL;
	if (IN6_IS_ADDR_V4MAPPED(&bytes))
		return inet_ntop(AF_INET, &bytes.s6_addr[12], ip, HOST_IP_SIZE);
	return inet_ntop(AF_INET6, &bytes, ip, HOST_IP_SIZE);
}

/* The "host" of any other client is an address, which has no space. */
bool
host_record_is_of_agent(struct slice text)
{
	struct slice host = json_span_string(json_span_member(text, "consul"), "host");

	return host.size > 0 && memchr(host.bytes, ' ', host.size) != NULL;
}

static void
add_name(struct host_names *hosts, const struct host_placement *placement, const char *name)
{
	if (name == NULL || name[0] == '\0')
		return;
	for (size_t i = 0; i < hosts->count; i++)
		if (strcasecmp(hosts->names[i], name) == 0)
			return;
	if (name == placement->node || placement->excludes == NULL ||
	    !placement->excludes(placement->context, name))
		hosts->names[hosts->count++] = name;
}

void
host_names_of(const struct host_placement *placement, struct host_names *hosts)
{
	hosts->count = 0;
	add_name(hosts, placement, placement->node);
	add_name(hosts, placement, placement->address);
	add_name(hosts, placement, host_format_ip(placement->address, hosts->ip));
	add_name(hosts, placement, placement->member);
	add_name(hosts, placement, placement->address_agent);
	add_name(hosts, placement, placement->node_agent);
	hosts->checked_count = placement->is_unlisted    ? 0
	                       : placement->node != NULL ? 1
	                                                 : hosts->count;
}
