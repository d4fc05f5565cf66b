/* Answers DNS queries from the service cache and the reverse index. */
#include <ctype.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/log.h"
#include "server/gateway/dns/server.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/protocol/login.h"

#define WARNING_MS   60000 /* the minimum interval between warnings about failed lookups */
#define REQUESTS_MAX 10000

struct request {
	struct dns *dns;
	struct dns_peer peer;
	struct dns_query query;
	uint64_t since_us;
	bool uses_query_case; /* the service is looked up in the letter case of the query */
	/* A reverse query looks up each service that has an instance at the address. */
	struct reverse_key key;
	struct buffer names;
	size_t pending;
	int error;
};

static unsigned
rcode_of(const struct dns *dns)
{
	return dns->out.size > 3 ? dns->out.bytes[3] & 15u : 0;
}

static void
record_metrics(const struct request *request)
{
	if (request->dns->out.size > 0)
		dns_count_response(request->query.type, rcode_of(request->dns),
		                   clock_now_us(clock_real()) - request->since_us);
}

static void
send_response(struct dns *dns, struct dns_peer *peer)
{
	struct slice response = buffer_slice(&dns->out);

	CHECK(!dns->out.failed);
	if (response.size == 0)
		return;
	if (peer->connection == NULL)
		dns_udp_send(dns, peer, response);
	else
		dns_tcp_send(peer->connection, response);
}

/* ---- service lookups ---- */

struct ranked {
	const struct synod_instance *instance;
	double key;
};

static int
compare_ranks(const void *a, const void *b)
{
	double first = ((const struct ranked *)a)->key, second = ((const struct ranked *)b)->key;

	return first < second ? 1 : first > second ? -1 : 0;
}

/* Shuffle so that an instance's chance to be first is proportional to its weight (Efraimidis and
 * Spirakis, "Weighted random sampling with a reservoir", 2006). */
static void
shuffle(const struct synod_instance **instances, size_t count)
{
	struct ranked *ranking;

	if (count < 2)
		return;
	ranking = check_calloc(count, sizeof *ranking);
	for (size_t i = 0; i < count; i++) {
		double uniform =
			((double)(clock_random(clock_real()) >> 11) + 1) / 9007199254740993.0;

		ranking[i] = (struct ranked){instances[i], log(uniform) / instances[i]->weight};
	}
	qsort(ranking, count, sizeof *ranking, compare_ranks);
	for (size_t i = 0; i < count; i++)
		instances[i] = ranking[i].instance;
	free(ranking);
}

/* DNS names are compared without regard to letter case (RFC 4343). */
static bool
has_id(const struct synod_instance *instance, const void *id)
{
	return strcasecmp(instance->id, id) == 0;
}

static bool
has_tag(const struct synod_instance *instance, const void *tag)
{
	for (size_t i = 0; i < instance->tag_count; i++)
		if (strcasecmp(instance->tags[i], tag) == 0)
			return true;
	return false;
}

/* Return true if an instance's name lies below LABELS, as that of 10.0.0.1-80 does below 0.1-80. */
static bool
has_names_below(const struct synod_instances *instances, const char *labels)
{
	size_t size = strlen(labels);

	for (size_t i = 0; i < instances->count; i++) {
		const char *id = instances->instances[i]->id;
		size_t id_size = strlen(id);

		if (id_size > size && id[id_size - size - 1] == '.' &&
		    strcasecmp(id + id_size - size, labels) == 0)
			return true;
	}
	return size == 0;
}

static void
answer_from(struct request *request, struct synod_resolver *resolver)
{
	static const struct synod_filter healthy;
	struct dns_query *query = &request->query;
	bool is_for_one = query->name_kind == DNS_INSTANCE;
	struct synod_instances *instances;
	size_t count;

	if (synod_resolver_list(resolver, is_for_one ? NULL : &healthy, &instances) != SYNOD_OK) {
		dns_query_fail(query, &request->dns->out);
		return;
	}
	count = instances->count;
	if (is_for_one) {
		count = instances_select(instances, count, has_id, query->instance);
		/* NXDOMAIN would deny the names below this one, too (RFC 8020). */
		if (count == 0 && has_names_below(instances, query->instance))
			query->name_kind = DNS_EMPTY_NON_TERMINAL;
	} else {
		if (query->tag[0] != '\0')
			count = instances_select(instances, count, has_tag, query->tag);
		count = instances_select_usable(resolver, instances, count);
		shuffle((const struct synod_instance **)instances->instances, count);
	}
	dns_query_answer(query, instances->instances, count, true, &request->dns->out);
	synod_instances_free(instances);
}

/* Send the response in dns->out and free the request. */
static void
finish_request(struct request *request)
{
	struct dns *dns = request->dns;
	struct dns_connection *connection = request->peer.connection;

	if (rcode_of(dns) != LDNS_RCODE_SERVFAIL &&
	    synod_problem(dns->client.synod, NULL, 0) != SYNOD_OK)
		atomic_fetch_add(&dns->client.options.tallies->stale_responses, 1);
	record_metrics(request);
	send_response(dns, &request->peer);
	dns_query_fini(&request->query);
	buffer_fini(&request->names);
	free(request);
	dns->request_count--;
	if (connection != NULL)
		dns_tcp_release(connection);
}

/* A response code cannot carry the reason, so the log does. */
static void
log_lookup_failure(struct dns *dns, int error, const char *reason, const char *service)
{
	if ((error != SYNOD_DENIED && error != SYNOD_LIMIT) ||
	    dns->loop.now_ms < dns->next_warning_ms)
		return;
	dns->next_warning_ms = dns->loop.now_ms + WARNING_MS;
	log_warning("DNS cannot answer for service %s: %s%s", service,
	            reason != NULL ? reason : error_text(error),
	            error == SYNOD_DENIED ? "; to allow it, run `synod access grant" LOGIN_USER_DNS
	                                    " read,watch /services`"
	                                  : "");
}

static void
on_service(void *context, int error, const char *reason, const char *name,
           struct synod_resolver *resolver)
{
	struct request *request = context;
	struct dns *dns = request->dns;

	/* Without permission to list the services, only the query says how one is spelled. */
	if (error == SYNOD_DENIED && !request->uses_query_case &&
	    strcmp(name, request->query.service) != 0) {
		request->uses_query_case = true;
		service_cache_lookup(dns->services, member_client_synod(&dns->client),
		                     request->query.service, dns->loop.now_ms, on_service, request);
		return;
	}
	log_lookup_failure(dns, error, reason, name);
	buffer_clear(&dns->out);
	if (error == SYNOD_OK)
		answer_from(request, resolver);
	else if (error == SYNOD_NOT_FOUND)
		dns_query_answer(&request->query, NULL, 0, false, &dns->out);
	else
		dns_query_fail(&request->query, &dns->out);
	finish_request(request);
}

/* ---- reverse lookups ---- */

static void
finish_reverse_step(struct request *request)
{
	struct buffer *out = &request->dns->out;

	if (--request->pending > 0)
		return;
	buffer_clear(out);
	CHECK(!request->names.failed);
	if (request->error != SYNOD_OK)
		dns_query_fail(&request->query, out);
	else
		dns_query_answer_reverse(&request->query, buffer_slice(&request->names), out);
	finish_request(request);
}

/* Add the usable instances of SERVICE that have the request's address. */
static int
add_instances_at_address(struct request *request, const char *service,
                         struct synod_resolver *resolver)
{
	const struct synod_filter filter = {0};
	struct synod_instances *instances = NULL;
	size_t count = 0;
	int error = instances_get_usable(resolver, &filter, &instances, &count);

	if (error != SYNOD_OK)
		return error;
	for (size_t i = 0; i < count; i++) {
		const struct synod_instance *instance = instances->instances[i];
		struct reverse_key key;

		if (request->names.size > UINT16_MAX || /* more than any response can hold */
		    !reverse_key_parse(instance->address, &key) ||
		    memcmp(&key, &request->key, sizeof key) != 0)
			continue;
		buffer_append(&request->names, service, strlen(service) + 1);
		buffer_append(&request->names, instance->id, strlen(instance->id) + 1);
	}
	synod_instances_free(instances);
	return SYNOD_OK;
}

static void
on_reverse_service(void *context, int error, const char *reason, const char *name,
                   struct synod_resolver *resolver)
{
	struct request *request = context;

	if (error == SYNOD_OK)
		error = add_instances_at_address(request, name, resolver);
	log_lookup_failure(request->dns, error, reason, name);
	/* A service that has just gone, or that DNS may not read, has no names here. */
	if (error != SYNOD_OK && error != SYNOD_NOT_FOUND && error != SYNOD_DENIED)
		request->error = error;
	finish_reverse_step(request);
}

static void
on_reverse_services(void *context, int error, const char *const *services, size_t count)
{
	struct request *request = context;
	struct dns *dns = request->dns;

	request->error = error;
	request->pending = 1; /* released at the end of this function */
	for (size_t i = 0; i < count; i++) {
		if (strchr(services[i], '.') != NULL) /* such a service has no DNS name */
			continue;
		request->pending++;
		service_cache_lookup(dns->services, member_client_synod(&dns->client), services[i],
		                     dns->loop.now_ms, on_reverse_service, request);
	}
	finish_reverse_step(request);
}

/* ---- queries ---- */

static void
start_lookup(struct dns *dns, struct request *request)
{
	dns->request_count++;
	if (request->peer.connection != NULL)
		dns_tcp_hold(request->peer.connection);
	if (request->query.name_kind != DNS_REVERSE) {
		char name[sizeof request->query.service];

		/* The answer must not depend on the letter case of the query. */
		for (size_t i = 0; i < sizeof name; i++)
			name[i] = (char)tolower((unsigned char)request->query.service[i]);
		service_cache_lookup(dns->services, member_client_synod(&dns->client), name,
		                     dns->loop.now_ms, on_service, request);
		return;
	}
	CHECK(reverse_key_parse(request->query.address, &request->key));
	reverse_lookup(dns->reverse, member_client_synod(&dns->index_client), &request->key,
	               dns->loop.now_ms, on_reverse_services, request);
}

/* The other members are making progress without this one, so its database is out of date.
 * SERVFAIL makes resolvers ask another member. */
static bool
is_shedding(const struct dns *dns)
{
	const struct readiness *readiness = dns->client.options.readiness;

	return readiness != NULL && atomic_load(&readiness->is_shedding);
}

void
dns_handle_query(struct dns *dns, struct slice message, const struct dns_peer *peer)
{
	struct request *request = check_calloc(1, sizeof *request);
	enum dns_action next;

	request->dns = dns;
	request->peer = *peer;
	request->since_us = clock_now_us(clock_real());
	buffer_clear(&dns->out);
	next = dns_query_parse(&dns->zone, message, peer->connection != NULL, &request->query,
	                       &dns->out);
	if (next == DNS_LOOK_UP && dns->request_count < REQUESTS_MAX && !is_shedding(dns)) {
		start_lookup(dns, request);
		return;
	}
	if (next == DNS_LOOK_UP)
		dns_query_fail(&request->query, &dns->out);
	record_metrics(request);
	send_response(dns, &request->peer);
	dns_query_fini(&request->query);
	free(request);
}
