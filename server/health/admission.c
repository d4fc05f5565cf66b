/* Applies the address rules and the limit on checks to a registration. */
#include "server/health/admission.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/base/checker_metrics.h"
#include "server/health/address_rules.h"
#include "server/health/target.h"

static struct {
	const struct ip_networks *networks;
	uint64_t checks_max;
} limits = {.checks_max = UINT64_MAX};

void
admission_configure(const struct ip_networks *networks, uint64_t checks_max)
{
	limits.networks = networks;
	limits.checks_max = checks_max;
}

int
admission_check_target(const struct synod_check_definition *definition, const char *caller,
                       char *why)
{
	const struct address_rules rules = {
		.allowed = limits.networks,
		.origin = caller,
		.is_origin_local = caller == NULL || address_rules_means_origin(caller),
	};
	struct http_url url;
	const char *reason;

	if (definition->target == NULL || definition->target[0] == '\0')
		return SYNOD_OK;
	reason = target_parse(definition, &url);
	if (reason == NULL)
		reason = address_rules_refuse_host(&rules, url.address.host);
	if (reason == NULL)
		return SYNOD_OK;
	snprintf(why, INSTANCE_WHY_SIZE, "the target of the check is refused: %s", reason);
	return SYNOD_BAD_ARGUMENT;
}

int
admission_check_agent_target(const struct synod_check_definition *definition, char *why)
{
	struct ip_address ip;
	struct http_url url;

	/* Only the agent knows whether a link-local address is its own. */
	if (definition->target != NULL && target_parse(definition, &url) == NULL &&
	    (address_rules_means_origin(url.address.host) ||
	     (ip_address_parse(url.address.host, &ip) && address_rules_is_link_local(&ip) &&
	      (limits.networks == NULL || ip_networks_contain(limits.networks, &ip)))))
		return SYNOD_OK;
	return admission_check_target(definition, NULL, why);
}

void
admission_format_networks(struct buffer *text)
{
	unsigned count = limits.networks != NULL ? limits.networks->count : 0;

	if (count == 0)
		buffer_append(text, "any", strlen("any"));
	for (unsigned i = 0; i < count; i++) {
		const struct ip_network *network = &limits.networks->all[i];
		char address[IP_ADDRESS_TEXT_SIZE], item[IP_ADDRESS_TEXT_SIZE + 16];

		ip_address_format(&network->address, address);
		snprintf(item, sizeof item, "%s%s/%u", i > 0 ? "," : "", address,
		         network->bits - (ip_address_is_v4(&network->address) ? 96 : 0));
		buffer_append(text, item, strlen(item));
	}
}

int
admission_check_count(size_t added, char *why)
{
	if (added == 0 || atomic_load(&checker_metrics.defined) + added <= limits.checks_max)
		return SYNOD_OK;
	snprintf(why, INSTANCE_WHY_SIZE,
	         "the ensemble runs at most %" PRIu64
	         " HTTP, TCP and gRPC checks: remove some, or raise checks_max",
	         limits.checks_max);
	return SYNOD_LIMIT;
}
