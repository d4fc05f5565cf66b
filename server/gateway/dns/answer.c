/* Chooses the records of a response, and follows CNAME records within the domain. */
#include "server/gateway/dns/answer.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "client/record/record.h"
#include "server/base/log.h"
#include "server/gateway/consul_format/record_format.h"
#include "server/gateway/dns/response.h"
#include "shared/base/check.h"
#include "shared/net/naming.h"
#include "shared/protocol/login.h"

#define WARNING_MS 60000 /* the minimum interval between warnings about denied lookups */
#define CNAMES_MAX 8

struct lookup {
	struct dns_answerer *answerer;
	struct dns_source source;
	struct dns_response response;
	uint64_t now_ms;
};

/* The query's own question, or one about the target of a record. */
struct question {
	struct dns_name name;
	ldns_rr_type type;
	const struct catalog_service *service;
	bool exists;
	const char *alias; /* the host name that stands in for missing addresses, or NULL */
};

static unsigned add_records(struct lookup *lookup, struct question *question);

/* ---- services and instances ---- */

static struct dns_pool *
get_pool(struct lookup *lookup, struct question *question, enum dns_pool_form form)
{
	struct dns_pool *pool = dns_pool_get(&lookup->answerer->pools, &lookup->source,
	                                     question->service, &question->name, form);

	question->exists = pool->exists;
	return pool;
}

static struct dns_target *
draw(struct lookup *lookup, struct dns_pool *pool)
{
	return lookup->response.is_full ? NULL : dns_pool_draw(&lookup->answerer->pools, pool);
}

static bool
has_addresses(struct lookup *lookup, struct question *question, enum dns_pool_form form)
{
	const struct dns_pool *pool = get_pool(lookup, question, form);

	return pool->count > 0 && pool->targets[0].ip.size > 0;
}

static void
add_addresses(struct lookup *lookup, struct question *question, enum dns_pool_form form)
{
	struct dns_pool *pool = get_pool(lookup, question, form);
	unsigned count = 0;
	const struct dns_target *target;

	while ((target = draw(lookup, pool)) != NULL && target->ip.size > 0 &&
	       question->type != LDNS_RR_TYPE_CNAME) {
		dns_add_address(&lookup->response, &target->ip, question->type);
		if (++count == lookup->source.zone->addresses_max)
			break;
	}
	/* A CNAME must be the only record of its name: caches apply it to all types. */
	if (target != NULL && target->ip.size == 0 && question->type != LDNS_RR_TYPE_ANY &&
	    !has_addresses(lookup, question, form == DNS_POOL_IPV4 ? DNS_POOL_IPV6 : DNS_POOL_IPV4))
		question->alias = target->host;
}

/* Add all addresses of an SRV target or none, because a resolver would cache a part as the whole.
 */
static void
add_target_addresses(struct lookup *lookup, const struct dns_target *target)
{
	const struct dns_response before = lookup->response;

	lookup->response.owner = target->offset;
	if (target->ip.size > 0) {
		dns_add_address(&lookup->response, &target->ip, LDNS_RR_TYPE_ANY);
	} else {
		struct question question = {.type = LDNS_RR_TYPE_A};

		dns_name_parse_text(lookup->source.zone, target->host, &question.name);
		add_records(lookup, &question);
		question.type = LDNS_RR_TYPE_AAAA;
		add_records(lookup, &question);
	}
	if (lookup->response.is_full) {
		lookup->response = before;
		lookup->response.is_full = true;
	}
}

/* Point to the instance's own name, which has its SRV and TXT records (RFC 6763). */
static void
add_ptr(struct lookup *lookup, const char *service, const struct catalog_instance *entry)
{
	dns_add_name(
		&lookup->response, LDNS_RR_TYPE_PTR,
		DNS_PARTS(entry->instance.id, service, "instance", lookup->source.zone->domain));
}

static void
add_instances(struct lookup *lookup, struct question *question)
{
	struct dns_pool *pool = get_pool(lookup, question, DNS_POOL_INSTANCES);
	bool wants_txt = dns_wants(question->type, LDNS_RR_TYPE_TXT);
	bool wants_ptr = question->type == LDNS_RR_TYPE_PTR && question->name.kind == DNS_SERVICE;
	const struct dns_target *target;

	while (wants_txt && (target = draw(lookup, pool)) != NULL)
		dns_add_instance_txt(&lookup->response, &target->entry->instance);
	while (wants_ptr && (target = draw(lookup, pool)) != NULL)
		add_ptr(lookup, question->name.service, target->entry);
}

/* This ends the answer section. */
static void
add_endpoints(struct lookup *lookup, struct question *question)
{
	struct dns_pool *pool = get_pool(lookup, question, DNS_POOL_ENDPOINTS);
	struct dns_response *response = &lookup->response;
	struct dns_target *target;

	while ((target = draw(lookup, pool)) != NULL)
		pool->targets[target->first].offset = (uint16_t)dns_add_srv(
			response, target->weight, target->entry->instance.port, &target->ip,
			target->host);
	response->section = DNS_ADDITIONAL;
	for (size_t i = 0; i < pool->shuffle.drawn_count; i++) {
		target = &pool->targets[pool->targets[pool->shuffle.drawn[i]].first];
		if (target->offset != 0 && !response->is_full)
			add_target_addresses(lookup, target);
		target->offset = 0;
	}
}

/* A response code cannot carry the reason, so the log does. */
static unsigned
deny(struct lookup *lookup, const char *service)
{
	char reason[400];

	if (lookup->now_ms >= lookup->answerer->next_warning_ms) {
		lookup->answerer->next_warning_ms = lookup->now_ms + WARNING_MS;
		catalog_explain_denial(lookup->source.grant, DNS_RIGHTS, service, reason,
		                       sizeof reason);
		log_warning(
			"DNS cannot answer for service %s: %s; to allow all services, run `synod "
			"role preset dns`",
			service, reason);
	}
	return LDNS_RCODE_SERVFAIL;
}

static unsigned
answer_missing_service(struct lookup *lookup, const struct dns_name *name, const char *directory)
{
	const struct catalog_grant *grant = lookup->source.grant;

	if (name->kind == DNS_SERVICE && name->service[0] == '_' && name->key[0] == '\0')
		return LDNS_RCODE_NOERROR; /* the parent of _NAME._tcp or _NAME._TAG */
	if (naming_check_name(name->service) != NULL ||
	    catalog_permits(grant, DNS_RIGHTS, NULL, NULL) ||
	    catalog_permits(grant, DNS_RIGHTS, directory, NULL) ||
	    catalog_permits(grant, DNS_RIGHTS, name->service, NULL))
		return LDNS_RCODE_NXDOMAIN;
	return deny(lookup, directory);
}

static unsigned
answer_service(struct lookup *lookup, struct question *question)
{
	const struct dns_source *source = &lookup->source;
	ldns_rr_type type = question->type;
	char directory[CONSUL_NAME_SIZE];

	consul_service_directory(question->name.service, directory);
	/* The answer must not depend on the letter case of the query. */
	for (char *at = directory; *at != '\0'; at++)
		*at = (char)tolower((unsigned char)*at);
	question->service =
		catalog_resolve_service(source->view, source->grant, DNS_RIGHTS, directory);
	if (question->service == NULL &&
	    (strcmp(directory, MEMBERS_SERVICE) != 0 ||
	     !catalog_permits(source->grant, DNS_RIGHTS, directory, NULL)))
		return answer_missing_service(lookup, &question->name, directory);
	if (dns_wants(type, LDNS_RR_TYPE_A) || type == LDNS_RR_TYPE_CNAME)
		add_addresses(lookup, question, DNS_POOL_IPV4);
	if (dns_wants(type, LDNS_RR_TYPE_AAAA))
		add_addresses(lookup, question, DNS_POOL_IPV6);
	if (type != LDNS_RR_TYPE_A && type != LDNS_RR_TYPE_AAAA && type != LDNS_RR_TYPE_CNAME &&
	    type != LDNS_RR_TYPE_SRV)
		add_instances(lookup, question);
	if (dns_wants(type, LDNS_RR_TYPE_SRV))
		add_endpoints(lookup, question);
	return question->exists ? LDNS_RCODE_NOERROR : LDNS_RCODE_NXDOMAIN;
}

/* ---- nodes ---- */

/* Nodes that are named after an IPv4 address lie below such a name (RFC 8020). */
static bool
is_end_of_address(const char *labels)
{
	size_t dots = 0;

	for (const char *at = labels; *at != '\0'; at++)
		dots += *at == '.';
	return dots < 3 && labels[strspn(labels, "0123456789.")] == '\0';
}

static unsigned
answer_node(struct lookup *lookup, struct question *question)
{
	const char *name = question->name.key;
	const struct catalog_instance *node = dns_find_node(&lookup->source, name);
	struct dns_ip first, second;

	if (node == NULL && !catalog_permits_some(lookup->source.grant, DNS_RIGHTS))
		return deny(lookup, CONSUL_NODES_DIRECTORY);
	if (node == NULL)
		return is_end_of_address(name) || dns_has_node_below(&lookup->source, name)
		               ? LDNS_RCODE_NOERROR
		               : LDNS_RCODE_NXDOMAIN;
	first = node->is_node ? dns_ip_of(node, node->node_address, 4)
	                      : dns_ip_parse(node->node_address);
	second = node->is_node ? dns_ip_of(node, node->node_address, 16) : (struct dns_ip){0};
	if (first.size == 0 && second.size == 0 && question->type != LDNS_RR_TYPE_TXT) {
		question->alias =
			record_address_is_valid(node->node_address) ? node->node_address : NULL;
		return LDNS_RCODE_NOERROR;
	}
	dns_add_address(&lookup->response, &first, question->type);
	dns_add_address(&lookup->response, &second, question->type);
	if (dns_wants(question->type, LDNS_RR_TYPE_TXT) && node->is_node &&
	    dns_is_visible(&lookup->source, node))
		dns_add_node_txt(&lookup->response, &node->instance);
	return LDNS_RCODE_NOERROR;
}

/* ---- reverse lookups ---- */

static bool
is_usable(const struct catalog_view *view, const struct catalog_instance *entry)
{
	static const struct synod_filter usable;
	const struct catalog_service *service = catalog_get_service(view, entry->service);
	const struct instance_query query = dns_query_of(view, service, &usable);

	return catalog_returns(view, service, &query, entry);
}

static bool
add_instance_name(void *context, const struct catalog_instance *entry)
{
	struct lookup *lookup = context;
	const struct catalog_view *view = lookup->source.view;

	/* A service with a dot has no DNS name. */
	if (!entry->is_node && strchr(entry->service, '.') == NULL &&
	    naming_check_name(entry->service) == NULL && dns_is_visible(&lookup->source, entry) &&
	    is_usable(view, entry))
		add_ptr(lookup, entry->service, entry);
	return !lookup->response.is_full;
}

static unsigned
answer_reverse(struct lookup *lookup, const struct dns_query *query)
{
	const struct dns_response empty = lookup->response;
	struct catalog_address address;

	CHECK(catalog_address_parse(query->name.key, &address));
	catalog_each_at_address(lookup->source.view, &address, add_instance_name, lookup);
	if (!lookup->response.has_data) {
		const char *node = dns_find_node_at(&lookup->source, &address);

		/* Another server may know this address, and REFUSED makes the resolver ask it. */
		if (node == NULL)
			return LDNS_RCODE_REFUSED;
		dns_add_name(&lookup->response, LDNS_RR_TYPE_PTR,
		             DNS_PARTS(node, "node", query->zone->datacenter, query->zone->domain));
	}
	if (!dns_wants(query->type, LDNS_RR_TYPE_PTR))
		lookup->response = empty;
	return LDNS_RCODE_NOERROR;
}

/* ---- queries ---- */

static unsigned
add_records(struct lookup *lookup, struct question *question)
{
	question->alias = NULL;
	switch (question->name.kind) {
	case DNS_SERVICE:
	case DNS_INSTANCE: return answer_service(lookup, question);
	case DNS_NODE: return answer_node(lookup, question);
	default: return dns_add_zone_records(&lookup->response, &question->name, question->type);
	}
}

/* The response code is that of the last name of a chain (RFC 6604, 3). */
static unsigned
answer_forward(struct lookup *lookup, const struct dns_query *query)
{
	struct question question = {.name = query->name, .type = query->type};
	struct dns_response *response = &lookup->response;

	for (unsigned cnames = 0; cnames <= CNAMES_MAX; cnames++) {
		unsigned code = add_records(lookup, &question);

		if (question.alias == NULL)
			return code;
		response->owner =
			dns_add_name(response, LDNS_RR_TYPE_CNAME, DNS_PARTS(question.alias));
		dns_name_parse_text(query->zone, question.alias, &question.name);
		if (response->owner == 0 || dns_wants(query->type, LDNS_RR_TYPE_CNAME) ||
		    question.name.kind == DNS_OUT_OF_ZONE || question.name.kind == DNS_REVERSE)
			return code;
		response->has_data = false;
	}
	return LDNS_RCODE_SERVFAIL;
}

void
dns_answer(struct dns_answerer *answerer, const struct dns_query *query,
           const struct catalog_view *view, uint64_t now_ms, struct buffer *out)
{
	struct lookup lookup = {
		.answerer = answerer,
		.source = {query->zone, view, catalog_grant_of(view, LOGIN_USER_DNS),
	                   query->only_passing},
		.response = dns_response_begin(query, out),
		.now_ms = now_ms,
	};
	unsigned code = query->name.kind == DNS_REVERSE ? answer_reverse(&lookup, query)
	                                                : answer_forward(&lookup, query);

	dns_response_end(&lookup.response, code);
	dns_pools_end_query(&answerer->pools);
}
