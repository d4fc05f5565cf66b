/*
 * Restarts the TTLs of an update's checks.
 *
 * A lease that cannot be renewed has ended or belongs to another user, and is replaced.  The new
 * lease changes the record, so a checker that saw the old one end fails its revision condition, or
 * its result is overwritten by the next attempt.
 */
#include <stdio.h>
#include <string.h>

#include "client/discovery/instance/update_state.h"
#include "client/internal/lease_grant.h"
#include "client/internal/lease_renew.h"
#include "client/record/instance_error.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"

static struct synod_check_result *
check_of(const struct lease_step *step)
{
	struct update_attempt *attempt = &step->update->attempt;

	return &attempt->record->checks[step - attempt->leases];
}

bool
update_has_grants(const struct update *update)
{
	for (size_t i = 0; i < INSTANCE_CHECKS_MAX; i++)
		if (update->attempt.leases[i].granted != 0)
			return true;
	return false;
}

static void
on_revoked(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result; /* a lease that stays expires after its TTL */
}

/* The revocation is sent even if the update was cancelled. */
static void
revoke_lease(struct update *update, uint64_t lease)
{
	const struct synod_call call = {.done = on_revoked};
	struct cancel *cancel = cancel_use(NULL);

	synod_lease_revoke(update->synod, lease, &call, NULL);
	cancel_use(cancel);
}

void
update_revoke_unused(struct update *update)
{
	for (size_t i = 0; i < INSTANCE_CHECKS_MAX; i++)
		if (update->attempt.old_leases[i].is_revocable)
			revoke_lease(update, update->attempt.old_leases[i].id);
}

void
update_revoke_grants(struct update *update)
{
	for (size_t i = 0; i < INSTANCE_CHECKS_MAX; i++) {
		struct lease_step *step = &update->attempt.leases[i];

		if (step->granted != 0)
			revoke_lease(update, step->granted);
		step->granted = 0;
	}
}

/* A full disk or quota must not keep a failed instance in service.  A critical check needs no
 * lease, because its expiry would not change its status. */
bool
update_can_skip_grants(const struct update *update, int error)
{
	const struct instance_record *record = update->attempt.record;
	bool needs_lease = false;

	if (update->skips_grants || record->has_new_checks ||
	    (error != SYNOD_NO_SPACE && error != SYNOD_QUOTA && error != SYNOD_LIMIT))
		return false;
	for (size_t i = 0; i < record->check_count; i++) {
		if (record->details[i].needs_lease && record->checks[i].status != SYNOD_CRITICAL)
			return false;
		needs_lease |= record->details[i].needs_lease;
	}
	return needs_lease;
}

static void
end_step(struct update *update, int error, const char *message)
{
	struct update_attempt *attempt = &update->attempt;

	if (error != SYNOD_OK && attempt->lease_error == SYNOD_OK)
		attempt->lease_error =
			instance_error(update->why, error, "%s", message != NULL ? message : "");
	if (--attempt->pending > 0)
		return;
	if (attempt->lease_error == SYNOD_OK) {
		update_write(update);
	} else if (update_can_skip_grants(update, attempt->lease_error)) {
		update->skips_grants = true;
		update_retry(update);
	} else {
		/* Only a grant is in doubt: the record is certainly unchanged. */
		error = attempt->lease_error == SYNOD_UNKNOWN ? SYNOD_TIMEOUT
		                                              : attempt->lease_error;
		update_finish(update, error, update->why);
	}
}

static void
on_granted(void *context, const struct synod_result *result)
{
	struct lease_step *step = context;

	update_enter(step->update);
	if (result->error == SYNOD_OK)
		check_of(step)->lease = step->granted = result->id;
	end_step(step->update, result->error, result->message);
}

static void
grant(struct lease_step *step)
{
	struct update *update = step->update;
	const struct synod_call call = update_call(update, on_granted, step);
	struct synod_check_result *check = check_of(step);
	int error;

	check->lease = 0;
	if (update->skips_grants && check->status == SYNOD_CRITICAL) {
		end_step(update, SYNOD_OK, NULL);
		return;
	}
	error = lease_grant_call(update->synod, check->ttl_ms, "TTL check", update->options.origin,
	                         &call, NULL);
	if (error != SYNOD_OK)
		end_step(update, error, NULL);
}

static void
on_renewed(void *context, const struct synod_result *result)
{
	struct lease_step *step = context;

	update_enter(step->update);
	if (result->error == SYNOD_NO_LEASE)
		grant(step);
	else
		end_step(step->update, result->error, result->message);
}

static void
renew(struct lease_step *step)
{
	const struct synod_call call = update_call(step->update, on_renewed, step);
	int error = lease_renew_call(step->update->synod, check_of(step)->lease, &call);

	if (error != SYNOD_OK)
		end_step(step->update, error, NULL);
}

/* Any writer of the record can forge a lease id in it, so the ensemble must confirm that the lease
 * is the marker's before the caller revokes it. */
static void
on_owned(void *context, const struct synod_result *result)
{
	struct old_lease *lease = context;
	char name[CHECK_NODE_NAME_SIZE], path[PATH_SIZE_MAX + 1];

	update_enter(lease->update);
	check_node_name(lease->check_id, name);
	snprintf(path, sizeof path, CHECK_NODES_PATH "%s/%s",
	         lease->update->path + strlen(SERVICES_PATH), name);
	lease->is_revocable = result->error == SYNOD_OK && result->child_count == 1 &&
	                      strcmp(result->children[0].path, path) == 0;
	end_step(lease->update, SYNOD_OK, NULL);
}

static void
inspect_if_unused(struct old_lease *lease)
{
	struct update *update = lease->update;
	const struct instance_record *record = update->attempt.record;
	const struct synod_check_result *check = instance_record_check(record, lease->check_id);
	const struct synod_read_options options = {.call = update_call(update, on_owned, lease),
	                                           .limit = 2};

	if (record->exists && check != NULL &&
	    (check->lease == lease->id || !record->has_new_checks))
		return;
	if (synod_owned(update->synod, lease->id, &options, NULL) == SYNOD_OK)
		update->attempt.pending++;
}

void
update_renew_leases(struct update *update)
{
	struct update_attempt *attempt = &update->attempt;
	const struct instance_record *record = attempt->record;
	/* Without the permission, the write goes ahead only to fetch the ensemble's refusal. */
	bool is_denied = attempt->has_node && !attempt->may_write;
	size_t count = record->exists && !is_denied ? record->check_count : 0;

	attempt->pending = 1;
	for (size_t i = 0; i < INSTANCE_CHECKS_MAX; i++)
		if (attempt->old_leases[i].id != 0)
			inspect_if_unused(&attempt->old_leases[i]);
	for (size_t i = 0; i < count; i++) {
		if (!record->details[i].needs_lease)
			continue;
		attempt->leases[i].update = update;
		attempt->pending++;
		if (record->checks[i].lease != 0)
			renew(&attempt->leases[i]);
		else
			grant(&attempt->leases[i]);
	}
	end_step(update, SYNOD_OK, NULL);
}
