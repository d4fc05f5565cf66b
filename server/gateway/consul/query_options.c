/*
 * Validates the query parameters of Consul's API before a handler runs.
 *
 * A parameter that has a meaning on a route in Consul is listed in consul.def, and is honoured,
 * satisfied without any action, or refused.  Any other is ignored, as in Consul: its clients send
 * the same options to every route.
 */
#include "server/gateway/consul/query_options.h"

#include <stdio.h>
#include <string.h>

#include "server/gateway/http/parameters.h"

#define NEUTRAL_MAX 3

/* Parameters that select something that Synod does not have.  A neutral value selects nothing. */
static const struct unsupported {
	const char *name;
	const char *header; /* an equivalent request header; both then apply to every route */
	const char *neutral[NEUTRAL_MAX];
	const char *feature;
} unsupported[] = {
	{"ns", "x-consul-namespace", {"", "default", "*"}, "namespaces"},
	{"partition", "x-consul-partition", {"", "default"}, "admin partitions"},
	{"peer", NULL, {""}, "cluster peering"},
	{"sameness-group", NULL, {""}, "sameness groups"},
	{"segment", NULL, {"", "_all"}, "network segments"},
	{"index", NULL, {"", "0"}, "blocking queries on this endpoint"},
	{"filter", NULL, {""}, "filters on this endpoint"},
	{"ingress", NULL, {"false", "0"}, "ingress gateways"},
};

static const struct unsupported *
find_unsupported(const char *name)
{
	static const struct unsupported other = {.feature = "it on this endpoint"};

	for (size_t i = 0; i < sizeof unsupported / sizeof unsupported[0]; i++)
		if (strcmp(unsupported[i].name, name) == 0)
			return &unsupported[i];
	return &other;
}

static bool
is_neutral(const struct unsupported *row, struct slice value)
{
	for (size_t i = 0; i < NEUTRAL_MAX && row->neutral[i] != NULL; i++)
		if (slice_is_word(value, row->neutral[i]))
			return true;
	return false;
}

static bool
check_headers(struct exchange *exchange)
{
	for (size_t i = 0; i < sizeof unsupported / sizeof unsupported[0]; i++) {
		const struct unsupported *row = &unsupported[i];
		struct slice value = {NULL, 0};

		if (row->header != NULL)
			value = head_field(&exchange->head, row->header);
		if (value.size == 0 || is_neutral(row, value))
			continue;
		consul_respond_error(exchange, 400,
		                     "Invalid header: \"%s\" - Synod does not support %s",
		                     row->header, row->feature);
		return false;
	}
	return true;
}

static bool
check_support(struct exchange *exchange, const char *declared)
{
	for (unsigned i = 0; i < exchange->parameter_count; i++) {
		const struct parameter *parameter = &exchange->parameters[i];
		const struct unsupported *row = find_unsupported(parameter->name);
		char refused[64];

		snprintf(refused, sizeof refused, "!%s", parameter->name);
		if ((row->header == NULL && !is_listed(declared, refused)) ||
		    is_neutral(row, slice_of(parameter->value)))
			continue;
		consul_respond_error(exchange, 400,
		                     "Invalid query parameter: \"%s\" - Synod does not support %s",
		                     parameter->name, row->feature);
		return false;
	}
	return true;
}

/* Keep only the parameters that are (or, if ARE_KEPT is false, are not) among NAMES.  `pretty`
 * always stays, because blocking queries with equal parameters share a response. */
static void
select_parameters(struct exchange *exchange, const char *names, bool are_kept)
{
	unsigned count = 0;

	for (unsigned i = 0; i < exchange->parameter_count; i++) {
		const char *name = exchange->parameters[i].name;

		if (strcmp(name, "pretty") == 0 ||
		    (strpbrk(name, " !") == NULL && is_listed(names, name)) == are_kept)
			exchange->parameters[count++] = exchange->parameters[i];
	}
	exchange->parameter_count = count;
}

static bool
check_datacenter(struct exchange *exchange)
{
	const char *name = exchange_parameter(exchange, "dc");

	if (name == NULL || name[0] == '\0' || strcmp(name, consul_datacenter(exchange)) == 0)
		return true;
	consul_respond_error(exchange, 500, "No path to datacenter");
	return false;
}

static bool
check_consistency(struct exchange *exchange)
{
	const char *max_stale = exchange_parameter(exchange, "max_stale");
	uint64_t max_stale_ms = 0;
	bool is_stale;

	if (max_stale != NULL && max_stale[0] != '\0' &&
	    !consul_parse_duration(max_stale, &max_stale_ms)) {
		consul_respond_error(exchange, 400, "Invalid max_stale value \"%.40s\"", max_stale);
		return false;
	}
	is_stale = exchange_has(exchange, "stale") || max_stale_ms > 0;
	if (exchange_has(exchange, "consistent") &&
	    (is_stale || exchange_has(exchange, "cached"))) {
		consul_respond_error(exchange, 400,
		                     "Cannot specify ?%s with ?consistent, conflicting semantics.",
		                     is_stale ? "stale" : "cached");
		return false;
	}
	/* A member does not know how old its data is.  A linearizable read meets any bound. */
	if (max_stale_ms > 0)
		select_parameters(exchange, "stale", false);
	return true;
}

bool
query_options_check(struct exchange *exchange, const char *declared)
{
	if (!check_headers(exchange) || !check_support(exchange, declared))
		return false;
	exchange->indents_json = exchange_has(exchange, "pretty");
	select_parameters(exchange, declared, true);
	return check_consistency(exchange) && check_datacenter(exchange);
}
