/* The table of the members' hosts. */
#include "server/base/member_hosts.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/base/interfaces.h"
#include "shared/base/error.h"
#include "shared/net/lookup.h"
#include "shared/net/naming.h"
#include "shared/net/source_address.h"
#include "shared/protocol/hosts.h"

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
	char ips[MEMBER_IPS_SIZE];     /* as in struct member_ips */
	char ip[IP_ADDRESS_TEXT_SIZE]; /* the first of them */
	bool is_reported;              /* the member itself has supplied them */
	bool is_absent;                /* they are outdated: the last lookup found none */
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
has_ip(const char *ips, const char *ip)
{
	size_t length = strlen(ip);

	for (const char *end; (end = strchr(ips, ' ')) != NULL; ips = end + 1)
		if ((size_t)(end - ips) == length && memcmp(ips, ip, length) == 0)
			return true;
	return false;
}

static bool
has_host(const struct endpoint *endpoint, const char *host)
{
	return (!endpoint->is_absent && has_ip(endpoint->ips, host)) ||
	       (host[0] != '\0' && strcasecmp(endpoint->address.host, host) == 0);
}

static void
add_ip(char ips[MEMBER_IPS_SIZE], const char *ip)
{
	size_t length = strlen(ips);

	snprintf(ips + length, MEMBER_IPS_SIZE - length, "%s ", ip);
}

/* IPS may be endpoint->ips. */
static void
set_ips(struct endpoint *endpoint, const char *ips, bool is_reported, bool is_absent)
{
	if (strcmp(endpoint->ips, ips) != 0) {
		snprintf(endpoint->ips, sizeof endpoint->ips, "%s", ips);
		snprintf(endpoint->ip, sizeof endpoint->ip, "%.*s", (int)strcspn(ips, " "), ips);
	} else if (endpoint->is_reported == is_reported && endpoint->is_absent == is_absent) {
		return;
	}
	endpoint->is_reported = is_reported;
	endpoint->is_absent = is_absent;
	atomic_fetch_add(&version, 1);
}

/* ---- name lookups ---- */

static void
on_resolved(void *endpoint)
{
	atomic_store(&((struct endpoint *)endpoint)->is_resolved, true);
}

/* Store the result in IPS.  Loopback does not count: Debian maps a machine's own name to it. */
static void
end_lookup(struct endpoint *endpoint, char ips[MEMBER_IPS_SIZE])
{
	struct address_number texts[LOOKUP_ADDRESSES_MAX];
	struct socket_addresses found = {0};
	bool is_known = true;
	unsigned count;

	if (endpoint->lookup != NULL)
		lookup_end(endpoint->lookup, &found);
	endpoint->lookup = NULL;
	atomic_store(&endpoint->is_resolved, false);
	ips[0] = '\0';
	count = socket_addresses_format(&found, texts, LOOKUP_ADDRESSES_MAX);
	for (unsigned i = 0; i < count; i++) {
		char ip[IP_ADDRESS_TEXT_SIZE];
		struct address address;

		if (address_parse(texts[i].text, &address) == SYNOD_OK &&
		    format_number(address.host, ip) &&
		    (endpoint->is_loopback || !source_address_is_loopback(ip))) {
			add_ip(ips, ip);
			is_known &= has_ip(endpoint->ips, ip);
		}
	}
	/* Name servers rotate their answers. */
	if (is_known && strlen(ips) == strlen(endpoint->ips))
		memcpy(ips, endpoint->ips, MEMBER_IPS_SIZE);
}

static void
cancel_lookup(struct endpoint *endpoint)
{
	char unused[MEMBER_IPS_SIZE];

	end_lookup(endpoint, unused);
	endpoint->refresh_ms = 0;
}

/* Return true if a lookup has ended, and store its result in IPS. */
static bool
poll_lookup(struct endpoint *endpoint, uint64_t now_ms, char ips[MEMBER_IPS_SIZE])
{
	if (atomic_load(&endpoint->is_resolved)) {
		end_lookup(endpoint, ips);
		return true;
	}
	if (endpoint->lookup != NULL || now_ms < endpoint->refresh_ms)
		return false;
	endpoint->refresh_ms = now_ms + REFRESH_MS;
	/* Nothing else in a member uses this purpose, so a name that hangs starves nothing. */
	if (lookup_start(&endpoint->address, LOOKUP_FOR_CHECK, on_resolved, endpoint,
	                 &endpoint->lookup) != SYNOD_OK)
		endpoint->lookup = NULL;
	return false;
}

/* ---- endpoints ---- */

/* Return true if TEXT has a host name. */
static bool
set_endpoint(struct endpoint *endpoint, const char *text)
{
	if (strcmp(endpoint->text, text) != 0) {
		cancel_lookup(endpoint);
		*endpoint = (struct endpoint){0};
		snprintf(endpoint->text, sizeof endpoint->text, "%s", text);
		if (address_parse(text, &endpoint->address) != SYNOD_OK || naming_host_is_any(text))
			endpoint->address = (struct address){0};
		endpoint->is_loopback =
			endpoint->address.host[0] != '\0' && naming_host_is_loopback(text);
		if (format_number(endpoint->address.host, endpoint->ip))
			add_ip(endpoint->ips, endpoint->ip);
		atomic_fetch_add(&version, 1);
	}
	return endpoint->address.host[0] != '\0' && !endpoint->address.is_number;
}

/* REPORT may be NULL. */
static void
update_other(struct endpoint *endpoint, const char *text, const char *report, uint64_t now_ms)
{
	char ips[MEMBER_IPS_SIZE];

	if (!set_endpoint(endpoint, text))
		return;
	if (report != NULL) {
		cancel_lookup(endpoint);
		set_ips(endpoint, report, true, false);
	} else if (poll_lookup(endpoint, now_ms, ips)) {
		set_ips(endpoint, ips[0] != '\0' ? ips : endpoint->ips, false, ips[0] == '\0');
	}
}

/* Store the address that the other members see, unless none of them is connected. */
static void
find_own_ip(const struct member_addresses *members, unsigned count, char ips[MEMBER_IPS_SIZE])
{
	char ip[IP_ADDRESS_TEXT_SIZE];
	bool is_alone = count == 1; /* on its machine, at least */
	struct address link;

	for (unsigned i = 0; i < count; i++) {
		if (members[i].link == NULL || address_parse(members[i].link, &link) != SYNOD_OK)
			continue;
		if (interfaces_address_towards(link.host, ip) && !source_address_is_loopback(ip)) {
			add_ip(ips, ip);
			return;
		}
		is_alone = true;
	}
	if (is_alone) {
		interfaces_first_address(ip);
		add_ip(ips, ip);
	}
}

static void
update_own(struct row *row, const struct member_addresses *self,
           const struct member_addresses *members, unsigned count, uint64_t now_ms)
{
	struct endpoint *peers = &row->endpoints[PEERS], *clients = &row->endpoints[CLIENTS];
	char ips[MEMBER_IPS_SIZE] = "";

	/* Without a usable answer and without a link, every update tries again. */
	if (set_endpoint(peers, self->peers) &&
	    (poll_lookup(peers, now_ms, ips) || peers->is_absent)) {
		if (ips[0] == '\0')
			find_own_ip(members, count, ips);
		if (ips[0] != '\0' || !peers->is_reported)
			set_ips(peers, ips, ips[0] != '\0', ips[0] == '\0');
	}
	if (set_endpoint(clients, self->clients) && poll_lookup(clients, now_ms, ips))
		set_ips(clients, ips, true, false);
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

/* A report has both parts, so it waits for the first lookup of each name. */
static bool
is_settled(const struct endpoint *endpoint)
{
	return endpoint->is_reported || endpoint->address.is_number ||
	       endpoint->address.host[0] == '\0';
}

static bool
write_report(const struct row *row, struct member_ips *own)
{
	const struct endpoint *peers = &row->endpoints[PEERS], *clients = &row->endpoints[CLIENTS];

	if (!is_settled(peers) || !is_settled(clients) ||
	    (strcmp(own->peers, peers->ips) == 0 && strcmp(own->clients, clients->ips) == 0))
		return false;
	memcpy(own->peers, peers->ips, sizeof own->peers);
	memcpy(own->clients, clients->ips, sizeof own->clients);
	return true;
}

bool
member_hosts_update(const struct member_addresses *members, unsigned count, uint64_t now_ms,
                    struct member_ips *own)
{
	bool has_changed = false;

	pthread_mutex_lock(&mutex);
	update_count++;
	for (unsigned i = 0; i < count; i++) {
		const struct member_addresses *member = &members[i];
		bool has_report = member->report != NULL && member->report->peers[0] != '\0';
		struct row *row = find_row(member->name);

		if (row == NULL)
			row = reuse_oldest_row(member->name);
		if (row->update == update_count) /* a member and its replacement */
			continue;
		row->update = update_count;
		if (member->is_self) {
			update_own(row, member, members, count, now_ms);
			has_changed = write_report(row, own);
			continue;
		}
		update_other(&row->endpoints[PEERS], member->peers,
		             has_report ? member->report->peers : NULL, now_ms);
		update_other(&row->endpoints[CLIENTS], member->clients,
		             has_report ? member->report->clients : NULL, now_ms);
	}
	for (unsigned i = 0; i < ROWS_MAX; i++)
		if (rows[i].is_member != (rows[i].update == update_count)) {
			rows[i].is_member = !rows[i].is_member;
			atomic_fetch_add(&version, 1);
			for (unsigned port = 0; port < PORT_COUNT && !rows[i].is_member; port++)
				cancel_lookup(&rows[i].endpoints[port]);
		}
	pthread_mutex_unlock(&mutex);
	return has_changed;
}

unsigned
member_hosts_version(void)
{
	return atomic_load(&version);
}

/* ---- nodes ---- */

/* A client address on loopback exists on every host. */
static bool
is_of_host(const struct row *row, unsigned port)
{
	return port == PEERS || !row->endpoints[port].is_loopback;
}

/* Return the first member by name whose PORT is on HOST (NULL: any loopback address), or NULL. */
static const struct row *
first_member_at(unsigned port, const char *host)
{
	const struct row *first = NULL;

	for (unsigned i = 0; i < ROWS_MAX && rows[i].update != 0; i++) {
		const struct endpoint *endpoint = &rows[i].endpoints[port];

		if (rows[i].is_member && is_of_host(&rows[i], port) &&
		    (host != NULL ? has_host(endpoint, host) : endpoint->is_loopback) &&
		    (first == NULL || strcasecmp(rows[i].name, first->name) < 0))
			first = &rows[i];
	}
	return first;
}

static const char *
number_or_name(const struct endpoint *endpoint)
{
	return endpoint->ip[0] != '\0' ? endpoint->ip : endpoint->address.host;
}

static void
name_after_address(const char *address, struct host_node *node)
{
	node->ip[0] = '\0';
	node->is_member = node->is_reported = false;
	snprintf(node->name, sizeof node->name, "%s", address);
	snprintf(node->address, sizeof node->address, "%s", address);
}

static void
describe_host_of(const struct row *row, bool by_loopback, struct host_node *node)
{
	const struct endpoint *peers = &row->endpoints[PEERS], *shown;
	const struct row *first = first_member_at(
		PEERS, by_loopback && peers->is_loopback ? NULL : number_or_name(peers));

	row = first != NULL ? first : row;
	shown = &row->endpoints[CLIENTS];
	if (shown->address.host[0] == '\0' || shown->is_loopback ||
	    (shown->is_reported && shown->ip[0] == '\0'))
		shown = &row->endpoints[PEERS];
	if (!row->is_member) {
		name_after_address(number_or_name(shown), node);
		return;
	}
	snprintf(node->name, sizeof node->name, "%s", row->name);
	snprintf(node->address, sizeof node->address, "%s",
	         shown->is_reported               ? shown->ip
	         : shown->address.host[0] != '\0' ? shown->address.host
	                                          : "127.0.0.1");
	memcpy(node->ip, shown->ip, sizeof node->ip);
	node->is_member = true;
	node->is_reported = shown->is_reported;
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

	member_hosts_find_strictly(format_number(host, number) ? number : host, node);
}

void
member_hosts_find_strictly(const char *host, struct host_node *node)
{
	char number[HOST_IP_SIZE];
	const struct row *row;

	if (host_format_ip(host, number) != NULL)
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

bool
member_hosts_find_removed(const char *host, char name[ADDRESS_HOST_MAX + 1])
{
	char number[HOST_IP_SIZE];

	if (host_format_ip(host, number) != NULL)
		host = number;
	name[0] = '\0';
	pthread_mutex_lock(&mutex);
	for (const struct row *row = rows; row < rows + ROWS_MAX && row->update != 0; row++)
		for (unsigned port = 0; port < PORT_COUNT && !row->is_member; port++)
			if (is_of_host(row, port) && has_host(&row->endpoints[port], host))
				memcpy(name, row->name, sizeof row->name);
	pthread_mutex_unlock(&mutex);
	return name[0] != '\0';
}

void
member_hosts_resolve(char host[ADDRESS_HOST_MAX + 1])
{
	const struct row *row;

	pthread_mutex_lock(&mutex);
	row = first_member_at(PEERS, host);
	if (row != NULL && !row->endpoints[PEERS].address.is_number)
		snprintf(host, ADDRESS_HOST_MAX + 1, "%s", number_or_name(&row->endpoints[PEERS]));
	pthread_mutex_unlock(&mutex);
}

static void
list_ips(const struct endpoint *endpoint, char *ips, size_t size)
{
	const char *end;

	for (const char *at = endpoint->ips; (end = strchr(at, ' ')) != NULL; at = end + 1) {
		char ip[IP_ADDRESS_TEXT_SIZE];
		size_t length = strlen(ips);

		snprintf(ip, sizeof ip, "%.*s", (int)(end - at), at);
		if (!has_ip(ips, ip))
			snprintf(ips + length, size - length, "%s ", ip);
	}
}

void
member_hosts_list_resolved(char *ips, size_t size)
{
	ips[0] = '\0';
	pthread_mutex_lock(&mutex);
	for (unsigned i = 0; i < ROWS_MAX && rows[i].update != 0; i++)
		for (unsigned port = 0; port < PORT_COUNT && rows[i].is_member; port++)
			if (!rows[i].endpoints[port].address.is_number)
				list_ips(&rows[i].endpoints[port], ips, size);
	pthread_mutex_unlock(&mutex);
}

void
member_hosts_list_node(const char *name, char *hosts, size_t size)
{
	hosts[0] = '\0';
	pthread_mutex_lock(&mutex);
	for (const struct row *row = rows; row < rows + ROWS_MAX && row->update != 0; row++) {
		struct host_node node;

		describe_host_of(row, false, &node);
		if (strcasecmp(node.name, name) != 0 && strcasecmp(row->name, name) != 0)
			continue;
		for (unsigned port = 0; port < PORT_COUNT && is_of_host(row, port); port++) {
			const struct endpoint *endpoint = &row->endpoints[port];

			list_ips(endpoint, hosts, size);
			if (!endpoint->address.is_number)
				snprintf(hosts + strlen(hosts), size - strlen(hosts), "%s ",
				         endpoint->address.host);
		}
	}
	pthread_mutex_unlock(&mutex);
}

bool
member_hosts_is_local(const char *ip)
{
	return strcmp(ip, "127.0.0.1") == 0 || strcmp(ip, "::1") == 0;
}

bool
member_hosts_is_container(const char *ip)
{
	char own[IP_ADDRESS_TEXT_SIZE];
	struct host_node node;

	/* The route decides the usual case, and is much cheaper than the list of interfaces. */
	if (!interfaces_address_towards(ip, own) || source_address_is_loopback(own))
		return false;
	member_hosts_find(own, &node);
	return !node.is_member && interfaces_is_container_bridge(own);
}
