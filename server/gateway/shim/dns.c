/* Temporary: linked only until dns/ defines dns_counters. */
#include "server/gateway/gateway.h"

const struct gateway_counters dns_counters = {.name = "dns"};
