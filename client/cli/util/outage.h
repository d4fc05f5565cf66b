/* Warns when the results that a command shows are out of date, and when they are current again. */
#ifndef CLIENT_CLI_OUTAGE_H
#define CLIENT_CLI_OUTAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "client/cli/cli.h"

/* Shorter interruptions are part of every start and failover. */
#define OUTAGE_AFTER_MS 1500

struct outage {
	const struct cli *cli;
	const char *subject;
	uint64_t begun_ns;
	bool has_warned_waiting;
	bool is_stale;     /* as it was reported */
	uint64_t old_ms;   /* Unix time since when, if it is stale */
	uint64_t heard_ns; /* since when the ensemble responds again; 0: it does not */
};

void outage_init(struct outage *outage, const struct cli *cli, const char *subject);

/* Note that there are no results yet. */
void outage_note_waiting(struct outage *outage);

/* Note that the results have been stale for AGE_MS, because of ERROR if that is not SYNOD_OK, or
 * that they are current.  Both return whether they have changed is_stale. */
bool outage_note_stale(struct outage *outage, uint64_t age_ms, int error);
bool outage_note_current(struct outage *outage);

/* Warn if the results that --consistency local has just returned come from a member without a
 * quorum.  Blocks for at most OUTAGE_AFTER_MS. */
void outage_warn_if_local(const struct cli *cli, const char *subject);

#endif
