/* What the health checker parses: gRPC responses, addresses and lists of networks. */
/* test: subject=discovery */
#include <stdlib.h>
#include <string.h>

#include "server/health/address_rules.h"
#include "server/health/grpc_health.h"
#include "shared/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

/* A remote client never gets a member to connect to its loopback interface. */
static void
apply_rules(const char *text)
{
	const struct address_rules rules = {.origin = "10.0.0.1"};
	char formatted[IP_ADDRESS_TEXT_SIZE];
	struct ip_networks networks;
	struct ip_address address;

	if (ip_networks_parse(text, &networks) == NULL && networks.count > 0)
		CHECK(ip_network_contains(&networks.all[0], &networks.all[0].address));
	CHECK(!address_rules_means_origin(address_rules_host(&rules, text)));
	if (!ip_address_parse(text, &address) || address_rules_apply(&rules, &address) != NULL)
		return;
	ip_address_format(&address, formatted);
	CHECK(!address_rules_means_origin(formatted));
	CHECK(strncmp(formatted, "169.254.", 8) != 0);
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct slice input = {bytes, size};
	char *text = check_calloc(1, size + 1);
	const char *why = NULL;

	if (grpc_health_is_serving(0, input, &why))
		CHECK(size >= 7);
	CHECK(why != NULL);
	CHECK(!grpc_health_is_serving(-1, input, &why));
	CHECK(grpc_health_status_code(input) >= -1);
	if (size > 0)
		memcpy(text, bytes, size);
	apply_rules(text);
	free(text);
	return 0;
}
