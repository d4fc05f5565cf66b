/* Applies the address rules and the limit on checks to a registration. */
#include "server/gateway/health/admission.h"

#include <inttypes.h>
#include <stdio.h>

#include "server/base/checker_metrics.h"
#include "server/gateway/health/address_rules.h"
#include "server/gateway/health/target.h"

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
