/* Applies Consul's rules for the addresses and weights of instances and nodes. */
#include "server/gateway/dns/target.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/record/record.h"
#include "server/gateway/consul_format/typed_objects.h"
#include "shared/net/wildcard.h"

bool
dns_is_visible(const struct dns_source *source, const struct catalog_instance *entry)
{
	return entry->is_listed && catalog_permits_instance(source->grant, DNS_RIGHTS, entry);
}

/* ---- nodes ---- */

struct node_search {
	const struct dns_source *source;
	const struct catalog_instance *found;
};

static const struct catalog_instance *
record_of_node(const struct dns_source *source, const char *name)
{
	const struct catalog_node *node = catalog_get_node(source->view, name);

	return node != NULL && node->record != NULL &&
	                       !catalog_acl_hides(source->grant, node->record)
	               ? node->record
	               : NULL;
}

/* A later registration must not change a node's address: the name decides, or else the oldest. */
static bool
consider_instance(void *context, const struct catalog_instance *entry)
{
	struct node_search *search = context;
	bool is_final = strcasecmp(entry->node, entry->node_address) == 0;

	if (!dns_is_visible(search->source, entry))
		return true;
	if (is_final || search->found == NULL ||
	    entry->instance.created < search->found->instance.created)
		search->found = entry;
	return !is_final;
}

const struct catalog_instance *
dns_find_node(const struct dns_source *source, const char *name)
{
	const struct catalog_member *member = catalog_get_member(source->view, name);
	const struct catalog_instance *record = record_of_node(source, name);
	struct node_search search = {source, NULL};

	if (record != NULL && dns_is_visible(source, record))
		return record;
	if (member != NULL && dns_is_visible(source, member->service))
		search.found = member->service;
	else
		catalog_each_on_node(source->view, name, NULL, consider_instance, &search);
	if (search.found == NULL)
		return NULL;
	return record != NULL ? record : member != NULL ? member->node : search.found;
}

struct descendant_search {
	const struct dns_source *source;
	bool is_found;
};

static bool
consider_descendant(void *context, const struct catalog_node *node)
{
	struct descendant_search *search = context;

	search->is_found = dns_find_node(search->source, node->name) != NULL;
	return !search->is_found;
}

bool
dns_has_node_below(const struct dns_source *source, const char *labels)
{
	struct descendant_search search = {source, false};
	char suffix[DNS_NAME_MAX + 2];

	snprintf(suffix, sizeof suffix, ".%s", labels);
	catalog_each_node_with_suffix(source->view, suffix, consider_descendant, &search);
	return search.is_found;
}

static bool
consider_node_record(void *context, const struct catalog_instance *entry)
{
	struct node_search *search = context;

	if (entry->is_node && dns_find_node(search->source, entry->node) == entry)
		search->found = entry;
	return search->found == NULL;
}

static bool
is_at(const struct catalog_instance *node, const struct catalog_address *address)
{
	struct catalog_address own;

	return node != NULL && node->is_consul && catalog_address_parse(node->node_address, &own) &&
	       memcmp(&own, address, sizeof own) == 0;
}

/* The node of a client's host need not have a record, and is named after its address. */
static const struct catalog_instance *
find_host(const struct dns_source *source, const struct catalog_address *address)
{
	char name[INET6_ADDRSTRLEN];
	struct in6_addr ip;

	memcpy(&ip, address->bytes, sizeof ip);
	if (IN6_IS_ADDR_V4MAPPED(&ip))
		inet_ntop(AF_INET, address->bytes + 12, name, sizeof name);
	else
		inet_ntop(AF_INET6, &ip, name, sizeof name);
	return dns_find_node(source, name);
}

const char *
dns_find_node_at(const struct dns_source *source, const struct catalog_address *address)
{
	const struct catalog_members *members = catalog_view_members(source->view);
	struct node_search search = {source, NULL};

	for (size_t i = 0; i < members->count; i++)
		if (is_at(dns_find_node(source, members->rows[i].name), address))
			return members->rows[i].name;
	catalog_each_at_address(source->view, address, consider_node_record, &search);
	if (search.found == NULL)
		search.found = find_host(source, address);
	return is_at(search.found, address) ? search.found->node : NULL;
}

/* ---- instances ---- */

static bool
is_same_name(const struct dns_zone *zone, const char *host, const struct dns_name *name)
{
	struct dns_name other;

	dns_name_parse_text(zone, host, &other);
	return other.kind == DNS_SERVICE && name->kind == DNS_SERVICE &&
	       strcasecmp(other.service, name->service) == 0 &&
	       strcasecmp(other.key, name->key) == 0;
}

/* An instance whose address is the queried name is at its node. */
const char *
dns_host_of(const struct dns_source *source, const struct dns_name *name,
            const struct catalog_instance *entry)
{
	const struct catalog_instance *record;

	if (entry->has_ip || !is_same_name(source->zone, entry->instance.address, name))
		return entry->instance.address;
	record = entry->is_consul ? record_of_node(source, entry->node) : NULL;
	return (record != NULL && record->has_ip ? record : entry)->node_address;
}

bool
dns_can_use(const struct catalog_instance *entry)
{
	return entry->is_listed &&
	       (entry->has_ip || record_address_is_valid(entry->instance.address));
}

struct tally_of_service {
	const struct catalog_view *view;
	struct service_counts counts;
};

static bool
count_instance(void *context, const struct catalog_instance *entry)
{
	struct tally_of_service *tally = context;

	service_counts_add(&tally->counts,
	                   dns_can_use(entry) ? catalog_liveness(entry, catalog_node_record_of(
										tally->view, entry))
	                                      : LIVENESS_FAILED,
	                   entry->instance.is_suspect, 1);
	return true;
}

struct instance_query
dns_query_of(const struct catalog_view *view, const struct catalog_service *service,
             const struct synod_filter *filter)
{
	struct instance_query query = catalog_listed_query(service, filter);
	struct tally_of_service tally = {.view = view};

	/* DNS can use all instances that resolvers can, and none that Consul's API does not list.
	 */
	if (query.uses_kept || !service->valid_uses_kept || service->counts.kept == 0)
		return query;
	catalog_each_instance(view, service->name, count_instance, &tally);
	query.uses_kept =
		service_uses_kept(tally.counts, (struct brake_setting){service->brake_percent,
	                                                               service->is_brake_set});
	return query;
}

struct dns_ip
dns_ip_of(const struct catalog_instance *entry, const char *host, size_t size)
{
	struct dns_ip ip = dns_ip_parse(host);
	char lan[HOST_IP_SIZE];

	if (ip.size != size &&
	    strstr(entry->tagged_addresses, size == 4 ? "lan_ipv4" : "lan_ipv6") != NULL)
		ip = dns_ip_parse(consul_lan_address(entry->tagged_addresses, size != 4, lan));
	return ip.size == size ? ip : (struct dns_ip){0};
}

unsigned
dns_weight_of(const struct dns_source *source, const struct catalog_instance *entry,
              bool is_beside_native)
{
	const struct catalog_instance *node;

	if (is_beside_native && entry->passing_weight != entry->instance.weight)
		return entry->instance.weight;
	if (entry->liveness == LIVENESS_KEPT) /* its silent checks are shown as passing */
		return entry->passing_weight;
	if (entry->instance.health == SYNOD_WARNING ||
	    entry->warning_weight == entry->passing_weight)
		return entry->warning_weight;
	node = catalog_node_record_of(source->view, entry);
	return node != NULL && node->instance.health == SYNOD_WARNING ? entry->warning_weight
	                                                              : entry->passing_weight;
}
