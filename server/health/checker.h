/*
 * The health checker: the part of every member that runs the ensemble's checks.
 *
 *   idle_scan.c      notices the first check; until then the checker has no watch and no session
 *   inputs.c         feeds records and check nodes into the table (check_table.h)
 *   presence.c       announces this member below /synod/checkers, and follows the others
 *   checker.c        starts the probes that are due (probe.h)
 *   status_writer.c  makes the writes that the table asks for (decision.h)
 *   host_copier.c    on the leader, copies the state of hosts into their instances
 */
#ifndef SERVER_HEALTH_CHECKER_H
#define SERVER_HEALTH_CHECKER_H

#include "server/base/ip_network.h"
#include "server/gateway/gateway.h"

/* The settings of the same names.  The pointers stay valid until the checker is closed. */
struct checker_settings {
	const struct ip_networks *networks;
	const char *ca_file; /* NULL: the system's CAs */
	uint64_t checks_max;
	uint64_t interval_min_ms;
	uint64_t rate;
	uint64_t connections;
	uint64_t output_bytes;
};

struct checker;

/* Start the checker's thread.  On failure, write the reason to WHY. */
int checker_open(const struct checker_settings *settings, const struct gateway_options *options,
                 struct checker **result, char *why, size_t size);

/* Hand this member's checks to the others, and stop without waiting for probes. */
void checker_close(struct checker *checker);

#endif
