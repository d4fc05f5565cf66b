/* Parses and compares the identities of agents. */
#include "server/gateway/consul_format/agent_identity.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "shared/net/wildcard.h"

void
agent_id_of_key(struct slice key, char id[AGENT_ID_SIZE])
{
	uint8_t hash[16];
	char hex[(2 * sizeof hash) + 1];

	crypto_generichash(hash, sizeof hash, key.bytes, key.size, NULL, 0);
	sodium_bin2hex(hex, sizeof hex, hash, sizeof hash);
	snprintf(id, AGENT_ID_SIZE, "%.8s-%.4s-%.4s-%.4s-%.12s", hex, hex + 8, hex + 12, hex + 16,
	         hex + 20);
}

bool
agent_node_is_valid(const char *name)
{
	size_t size =
		strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");

	return size > 0 && size < AGENT_NODE_SIZE && name[size] == '\0';
}

bool
agent_identity_parse(struct slice text, struct agent_identity *identity)
{
	char copy[AGENT_IDENTITY_SIZE] = "", *node = copy + AGENT_ID_SIZE, *address;

	if (text.size == 0 || text.size >= sizeof copy)
		return false;
	memcpy(copy, text.bytes, text.size);
	address = host_is_agent(copy) ? strchr(node, ' ') : NULL;
	if (address == NULL)
		return false;
	*address++ = '\0';
	snprintf(identity->id, sizeof identity->id, "%.*s", AGENT_ID_SIZE - 1, copy);
	snprintf(identity->node, sizeof identity->node, "%.*s", AGENT_NODE_SIZE - 1, node);
	return agent_node_is_valid(node) && host_format_ip(address, identity->address) != NULL &&
	       !address_is_wildcard(identity->address);
}

void
agent_identity_format(const struct agent_identity *identity, char text[AGENT_IDENTITY_SIZE])
{
	snprintf(text, AGENT_IDENTITY_SIZE, "%s %s %s", identity->id, identity->node,
	         identity->address);
}

bool
host_is_agent(const char *host)
{
	return strspn(host, "0123456789abcdef-") == AGENT_ID_SIZE - 1 &&
	       host[AGENT_ID_SIZE - 1] == ' ';
}

bool
host_is_same_agent(const char *host, const char *other)
{
	return host_is_agent(host) && strncmp(host, other, AGENT_ID_SIZE) == 0;
}

uint64_t
agent_sequence_of(double number)
{
	return number > 0 && number < 1e15 ? (uint64_t)number : 0;
}
