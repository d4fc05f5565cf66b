/* The state of one instance_update(), shared by its steps. */
#ifndef CLIENT_DISCOVERY_INSTANCE_UPDATE_STATE_H
#define CLIENT_DISCOVERY_INSTANCE_UPDATE_STATE_H

#include "client/base/arena.h"
#include "client/base/cancel.h"
#include "client/discovery/instance/instance_update.h"

struct update;

/* The lease of the check with the same index. */
struct lease_step {
	struct update *update;
	uint64_t granted; /* by this attempt; 0: none */
};

/* The lease that a check had when the record was read. */
struct old_lease {
	struct update *update;
	const char *check_id;
	uint64_t id;
	bool is_revocable; /* it is no longer used, and it owns only the check's marker */
};

/* One read, edit and write. */
struct update_attempt {
	struct instance_record *record;
	bool has_node;
	bool had_check_nodes;
	bool may_write;
	bool creates_service;
	struct buffer before; /* the record as it was encoded before the edit */
	struct buffer after;
	struct lease_step leases[INSTANCE_CHECKS_MAX];
	struct old_lease old_leases[INSTANCE_CHECKS_MAX];
	unsigned pending; /* lease calls in flight */
	int lease_error;
};

struct update {
	struct synod *synod;
	struct instance_update_options options;
	const char *service_path, *path;
	/* The first is the condition on the record's revision. */
	struct synod_condition conditions[1 + INSTANCE_CONDITIONS_MAX];
	struct arena arena; /* the paths and the origin */
	struct cancel_link cancel;
	uint64_t deadline_ms; /* 0: each call has the handle's timeout */
	unsigned attempts;
	unsigned lost_leases; /* attempts that failed with SYNOD_NO_LEASE */
	bool had_conflict;    /* in the previous attempt */
	bool skips_grants;    /* there is no room for a lease, and only failures are reported */
	uint64_t revision;    /* of the last read */
	struct update_attempt attempt;
	char why[INSTANCE_WHY_SIZE];
};

/* ---- instance_update.c ---- */

/* Begin a callback: its calls carry the cancellation token of the update. */
void update_enter(struct update *update);

/* Return the options for the next call of the update, which ends with DONE(CONTEXT). */
struct synod_call update_call(struct update *update, synod_done *done, void *context);

/* Revoke the attempt's leases, and read again. */
void update_retry(struct update *update);

/* Deliver the outcome and free the update.  MESSAGE may be NULL. */
void update_finish(struct update *update, int error, const char *message);

/* ---- update_leases.c ---- */

/* Renew or grant the leases that the edit asked for, then call update_write(). */
void update_renew_leases(struct update *update);

bool update_has_grants(const struct update *update);
void update_revoke_grants(struct update *update);

/* After a successful write, revoke the leases that the record no longer uses. */
void update_revoke_unused(struct update *update);

/* Return true if the update should be repeated without new leases after ERROR. */
bool update_can_skip_grants(const struct update *update, int error);

/* ---- update_write.c ---- */

/* Write the edited record unless it is unchanged. */
void update_write(struct update *update);

#endif
