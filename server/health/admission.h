/*
 * Early refusal of health checks that this member would not run.
 *
 * The checker applies the same rules at every probe, and reports a check that breaks them as
 * critical.  Gateways call this first, so that their client gets an error instead.
 */
#ifndef SERVER_HEALTH_ADMISSION_H
#define SERVER_HEALTH_ADMISSION_H

#include "client/record/check_definition.h"
#include "server/base/ip_network.h"

/* Set the limits, before any gateway serves requests.  NETWORKS must stay valid. */
void admission_configure(const struct ip_networks *networks, uint64_t checks_max);

/*
 * Apply the address rules to a valid DEFINITION from the client at the IP address CALLER (NULL:
 * this host).  Returns SYNOD_OK, or SYNOD_BAD_ARGUMENT with the reason in WHY (INSTANCE_WHY_SIZE).
 */
int admission_check_target(const struct synod_check_definition *definition, const char *caller,
                           char *why);

/* The same for a check that an agent runs, which may always reach its own host. */
int admission_check_agent_target(const struct synod_check_definition *definition, char *why);

/* Append the allowed networks to TEXT, as ip_networks_parse() reads them. */
void admission_format_networks(struct buffer *text);

/* Return SYNOD_LIMIT and WHY if ADDED more HTTP, TCP or gRPC checks would exceed checks_max. */
int admission_check_count(size_t added, char *why);

#endif
