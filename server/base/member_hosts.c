/* The table of the members' hosts. */
#include "server/base/member_hosts.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/base/ip_network.h"
#include "shared/base/error.h"
#include "shared/net/lookup.h"
#include "shared/net/naming.h"

#define ROWS_MAX   (2 * MEMBER_HOSTS_MAX) /* the others hold removed members */
#define REFRESH_MS 10000

enum {
	PEERS,
	CLIENTS,
	PORT_COUNT
};

struct endpoint {
	char text[MEMBER_ADDRESS_MAX + 1];
	struct address address; /* without a host if that is unknown or a wildcard */
	bool is_loopback;
	char numbers[LOOKUP_ADDRESSES_MAX][IP_ADDRESS_TEXT_SIZE]; /* canonical, IPv4 first */
	unsigned count;
	struct lookup *lookup;
	atomic_bool is_resolved;
	uint64_t refresh_ms;
};

struct row {
	char name[MEMBER_NAME_MAX + 1];
	struct endpoint endpoints[PORT_COUNT];
	bool is_member;
	uint64_t update; /* the last one that listed it */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct row rows[ROWS_MAX];
static uint64_t update_count;
static atomic_uint version;

/* ---- addresses ---- */

static bool
format_number(const char *host, char text[IP_ADDRESS_TEXT_SIZE])
{
	struct ip_address ip;

	if (!ip_address_parse(host, &ip))
		return false;
	ip_address_format(&ip, text);
	return true;
}

static bool
has_host(const struct endpoint *endpoint, const char *host)
{
	for (unsigned i = 0; i < endpoint->count; i++)
		if (strcmp(endpoint->numbers[i], host) == 0)
			return true;
	return host[0] != '\0' && strcasecmp(endpoint->address.host, host) == 0;
}

static void
on_resolved(void *endpoint)
{
	atomic_store(&((struct endpoint *)endpoint)->is_resolved, true);
}

/* A name that does not resolve keeps its last addresses. */
static void
end_lookup(struct endpoint *endpoint)
{
	char numbers[LOOKUP_ADDRESSES_MAX][IP_ADDRESS_TEXT_SIZE] = {""};
	struct address_number texts[LOOKUP_ADDRESSES_MAX];
	struct socket_addresses found = {0};
	unsigned count, known = 0;

	if (endpoint->lookup == NULL)
		return;
	lookup_end(endpoint->lookup, &found);
	endpoint->lookup = NULL;
	atomic_store(&endpoint->is_resolved, false);
	count = socket_addresses_format(&found, texts, LOOKUP_ADDRESSES_MAX);
	for (unsigned i = 0; i < count; i++) {
		struct address address;

		if (address_parse(texts[i].text, &address) != SYNOD_OK ||
		    !format_number(address.host, numbers[i]))
			return;
		known += has_host(endpoint, numbers[i]);
	}
	if (count == 0 || (known == count && count == endpoint->count))
		return;
	memcpy(endpoint->numbers, numbers, sizeof numbers);
	endpoint->count = count;
	atomic_fetch_add(&version, 1);
}

static void
set_endpoint(struct endpoint *endpoint, const char *text)
{
	end_lookup(endpoint);
	snprintf(endpoint->text, sizeof endpoint->text, "%s", text);
	if (address_parse(text, &endpoint->address) != SYNOD_OK || naming_host_is_any(text))
		endpoint->address = (struct address){0};
	endpoint->is_loopback = endpoint->address.host[0] != '\0' && naming_host_is_loopback(text);
	endpoint->count = format_number(endpoint->address.host, endpoint->numbers[0]);
	endpoint->refresh_ms = 0;
	atomic_fetch_add(&version, 1);
}

static void
update_endpoint(struct endpoint *endpoint, const char *text, uint64_t now_ms)
{
	if (strcmp(endpoint->text, text) != 0)
		set_endpoint(endpoint, text);
	if (atomic_load(&endpoint->is_resolved))
		end_lookup(endpoint);
	if (endpoint->address.is_number || endpoint->address.host[0] == '\0' ||
	    endpoint->lookup != NULL || now_ms < endpoint->refresh_ms)
		return;
	endpoint->refresh_ms = now_ms + REFRESH_MS;
	/* Nothing else in a member uses this purpose, so a name that hangs starves nothing. */
	if (lookup_start(&endpoint->address, LOOKUP_FOR_CHECK, on_resolved, endpoint,
	                 &endpoint->lookup) != SYNOD_OK)
		endpoint->lookup = NULL;
}

/* ---- members ---- */

static struct row *
find_row(const char *name)
{
	for (unsigned i = 0; i < ROWS_MAX && rows[i].update != 0; i++)
		if (strcasecmp(rows[i].name, name) == 0)
			return &rows[i];
	return NULL;
}

static struct row *
reuse_oldest_row(const char *name)
{
	struct row *oldest = rows;

	for (unsigned i = 1; i < ROWS_MAX; i++)
		if (rows[i].update < oldest->update)
			oldest = &rows[i];
	snprintf(oldest->name, sizeof oldest->name, "%s", name);
	return oldest;
}

void
member_hosts_update(const struct member_addresses *members, unsigned count, uint64_t now_ms)
{
	pthread_mutex_lock(&mutex);
	update_count++;
	for (unsigned i = 0; i < count; i++) {
		struct row *row = find_row(members[i].name);

		if (row == NULL)
			row = reuse_oldest_row(members[i].name);
		if (row->update == update_count) /* a member and its replacement */
			continue;
		row->update = update_count;
		update_endpoint(&row->endpoints[PEERS], members[i].peers, now_ms);
		update_endpoint(&row->endpoints[CLIENTS], members[i].clients, now_ms);
	}
	for (unsigned i = 0; i < ROWS_MAX; i++)
		if (rows[i].is_member != (rows[i].update == update_count)) {
			rows[i].is_member = !rows[i].is_member;
			atomic_fetch_add(&version, 1);
			for (unsigned port = 0; port < PORT_COUNT && !rows[i].is_member; port++)
				end_lookup(&rows[i].endpoints[port]);
		}
	pthread_mutex_unlock(&mutex);
}

unsigned
member_hosts_version(void)
{
	return atomic_load(&version);
}

/* ---- nodes ---- */

/* Return the first member by name whose PORT is on HOST (NULL: any loopback address), or NULL. */
static const struct row *
first_member_at(unsigned port, const char *host)
{
	const struct row *first = NULL;

	for (unsigned i = 0; i < ROWS_MAX && rows[i].update != 0; i++) {
		const struct endpoint *endpoint = &rows[i].endpoints[port];

		if (rows[i].is_member && (port == PEERS || !endpoint->is_loopback) &&
		    (host != NULL ? has_host(endpoint, host) : endpoint->is_loopback) &&
		    (first == NULL || strcasecmp(rows[i].name, first->name) < 0))
			first = &rows[i];
	}
	return first;
}

static const char *
number_or_name(const struct endpoint *endpoint)
{
	return endpoint->count > 0 ? endpoint->numbers[0] : endpoint->address.host;
}

static void
name_after_address(const char *address, struct host_node *node)
{
	snprintf(node->name, sizeof node->name, "%s", address);
	snprintf(node->address, sizeof node->address, "%s", address);
	node->is_member = false;
}

static void
describe_host_of(const struct row *row, bool by_loopback, struct host_node *node)
{
	const struct endpoint *peers = &row->endpoints[PEERS], *shown;
	const struct row *first = first_member_at(
		PEERS, by_loopback && peers->is_loopback ? NULL : number_or_name(peers));

	row = first != NULL ? first : row;
	shown = &row->endpoints[CLIENTS];
	if (shown->address.host[0] == '\0' || shown->is_loopback)
		shown = &row->endpoints[PEERS];
	if (!row->is_member) {
		name_after_address(number_or_name(shown), node);
		return;
	}
	snprintf(node->name, sizeof node->name, "%s", row->name);
	snprintf(node->address, sizeof node->address, "%s",
	         shown->address.host[0] != '\0' ? shown->address.host : "127.0.0.1");
	node->is_member = true;
}

/* Records can still have the host name of a removed member, while clients have only addresses. */
static const char *
last_number_of(const char *host)
{
	for (unsigned i = 0; i < ROWS_MAX && rows[i].update != 0; i++)
		for (unsigned port = 0; port < PORT_COUNT; port++)
			if (strcasecmp(rows[i].endpoints[port].address.host, host) == 0)
				return number_or_name(&rows[i].endpoints[port]);
	return host;
}

void
member_hosts_find(const char *host, struct host_node *node)
{
	char number[IP_ADDRESS_TEXT_SIZE];
	const struct row *row;

	if (format_number(host, number))
		host = number;
	pthread_mutex_lock(&mutex);
	row = first_member_at(PEERS, host);
	if (row == NULL)
		row = first_member_at(CLIENTS, host);
	if (row != NULL)
		describe_host_of(row, false, node);
	else
		name_after_address(last_number_of(host), node);
	pthread_mutex_unlock(&mutex);
}

bool
member_hosts_find_member(const char *name, bool by_loopback, struct host_node *node)
{
	const struct row *row;

	pthread_mutex_lock(&mutex);
	row = find_row(name);
	if (row != NULL)
		describe_host_of(row, by_loopback, node);
	pthread_mutex_unlock(&mutex);
	return row != NULL;
}
