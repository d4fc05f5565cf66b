/*
 * The status of an instance, and every form in which commands, the REST API and the console show
 * it.
 *
 * instance_status_of() is the only code that interprets an instance's flags for display.  Lookups
 * (usable.h), the health checker and the state machine make their own decisions.
 */
#ifndef CLIENT_RECORD_INSTANCE_STATUS_H
#define CLIENT_RECORD_INSTANCE_STATUS_H

#include "client/discovery.h"

/* The signs of life that an instance can have, as bits. */
enum life_sign {
	SIGN_SESSION = 1, /* or lease */
	SIGN_CHECK = 2,
	SIGN_HEARTBEAT = 4, /* of the machine that has registered it */
	SIGN_HOST = 8,      /* a check of its host, which the leader has copied */
};

struct instance_status {
	/* Lookups use the stored health.  So that those of every release do the right thing, it is
	 * warning for a kept instance, and critical on a drained host. */
	enum synod_health stored;
	enum synod_health own; /* the same, but critical for a kept instance */
	bool is_drained;       /* by an operator or its own program */
	const struct synod_check_result *host_drain; /* the check that names its drained host */
	unsigned signs, silent_signs;                /* those it has, and those that have ceased */
	bool is_kept;                                /* despite a silent check */
	bool is_dormant;
	bool is_malformed; /* set by a caller that knows the record */
};

/* The result points into INSTANCE. */
struct instance_status instance_status_of(const struct synod_instance *instance);

/* Return the health that is shown. */
enum synod_health status_health(struct instance_status status);

/* A drained instance is expected to stop responding, so it is silent only once it has expired. */
bool status_is_silent(struct instance_status status);

/* Return true if the stored or the shown health is in HEALTHS, a set of bits. */
bool status_matches(struct instance_status status, unsigned healths);

/* The HEALTH column, such as "passing,silent", and its form in the lines of `resolve --watch`. */
#define STATUS_TEXT_SIZE 24
const char *status_text(char text[STATUS_TEXT_SIZE], struct instance_status status);
const char *status_event_text(char text[STATUS_TEXT_SIZE], struct instance_status status);

/* The STATUS column of one check. */
const char *status_check_text(char text[STATUS_TEXT_SIZE], const struct synod_check_result *check);

/* Every record has exactly one state.  The most urgent comes first. */
enum instance_state {
	INSTANCE_CRITICAL,
	INSTANCE_MALFORMED,
	INSTANCE_SUSPECT,
	INSTANCE_WARNING,
	INSTANCE_STARTING,
	INSTANCE_DRAINING,
	INSTANCE_PASSING,
	INSTANCE_STATES,
};

const char *instance_state_name(enum instance_state state);
enum instance_state instance_state_for(enum synod_health health);

/* Return the state in JSON, where only an expired instance is a suspect. */
enum instance_state status_state(struct instance_status status);

/* Return the state by which tables count and sort, where every silent instance is a suspect. */
enum instance_state status_column(struct instance_status status);

/* Records by status_state(), and how many of each are silent. */
struct instance_counts {
	size_t all[INSTANCE_STATES], silent[INSTANCE_STATES];
};

void instance_counts_add(struct instance_counts *counts, struct instance_status status);

/* Return the number of records for which status_column() is COLUMN. */
size_t instance_counts_column(const struct instance_counts *counts, enum instance_state column);

#endif
