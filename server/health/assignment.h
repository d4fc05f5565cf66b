/*
 * Which member probes a check, and when.
 *
 * The first member of a check's placement probes it.  The second one probes too while the first one
 * reports a failure that is not confirmed, and while the check is critical.  One member with a bad
 * network can therefore neither take an instance out of service nor keep it out.
 *
 * A loopback target that was registered on a member's host is placed on the members of that host.
 * While none of them is alive, the others probe that host's address instead.
 */
#ifndef SERVER_HEALTH_ASSIGNMENT_H
#define SERVER_HEALTH_ASSIGNMENT_H

#include "server/health/check_table.h"

/* Derive the role from the roster and the check's status, and schedule its probe and review. */
void assignment_update(struct check_table *table, struct tracked_check *check);

/* Update all checks after members have joined or left.  SESSION is this member's, or 0. */
void assignment_on_members(struct check_table *table, uint64_t session);

/* Record that a vote has appeared or gone, and update its check. */
void assignment_on_vote(struct check_table *table, uint64_t key, uint64_t session, bool exists);

/* Give up the role, because the definition is going away. */
void assignment_release(struct check_table *table, struct tracked_check *check);

/* Schedule the next probe, after one that began at STARTED_MS. */
void assignment_schedule(struct check_table *table, struct tracked_check *check,
                         uint64_t started_ms);

/* Cancel a probe in flight, whose result would be out of date. */
void assignment_discard_probe(struct check_table *table, struct tracked_check *check);

#endif
