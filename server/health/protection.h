/*
 * Keeps the instances whose checks are silent, by the rule in shared/protocol/outage.h.  A definite
 * failure is never kept.  The checks of a kept instance are marked as protected.
 *
 * Silence is written at once.  The instance then still counts for its grace period, which is the
 * time that its check needs to detect silence, so an outage brings back its first instances.
 *
 * Several members write failures at the same time.  Each one also counts the failures that are
 * announced by a vote or a missing marker, so the last instance is protected from the start.  If no
 * outage follows, that protection ends with the grace period.
 *
 * With an explicit brake, its threshold decides, and healthy instances do not drop the kept ones.
 */
#ifndef SERVER_HEALTH_PROTECTION_H
#define SERVER_HEALTH_PROTECTION_H

#include "server/health/check_table.h"

/* Follow the record of INSTANCE.  With IS_NEW, its history is known only from that record. */
void protection_on_record(const struct check_table *table, struct tracked_instance *instance,
                          bool is_new);

/* Checks have moved between members, or a new leader has restarted the TTLs.  Both delay the
 * detection of further silence, so the grace periods start again. */
void protection_on_failover(struct check_table *table);

/* A failure of CHECK may be about to be written. */
void protection_suspect(struct check_table *table, struct tracked_check *check);

/* Keep or drop the silent instances of SERVICE. */
void protection_evaluate(struct check_table *table, struct tracked_service *service);

/* Return whether silence of INSTANCE that is written now starts with protection. */
bool protection_covers(const struct check_table *table, const struct tracked_instance *instance);

/* Return the uptime at which the protection of a silent INSTANCE ends. */
uint64_t protection_end_ms(const struct tracked_instance *instance);

#endif
