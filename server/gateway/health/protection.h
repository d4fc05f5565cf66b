/*
 * Mass-expiry protection for checks.
 *
 * Instances fail together if each one fails within two intervals (or TTLs) of the latest.  When at
 * least BRAKE_MIN do, and more than the service's share of its usable instances, their checks are
 * protected until they recover or an hour has passed.
 *
 * A single failure is written at once, so protection may bring back the first instances of a mass
 * failure.  Several members write failures at the same time.  Each one also counts the failures
 * that are announced by a vote or a missing marker, so the last instance is never unprotected.  If
 * those failures do not follow, that provisional protection ends after the two intervals.
 */
#ifndef SERVER_GATEWAY_HEALTH_PROTECTION_H
#define SERVER_GATEWAY_HEALTH_PROTECTION_H

#include "server/gateway/health/check_table.h"

/* The check is new in the table, so its history is unknown. */
void protection_on_load(const struct check_table *table, struct tracked_check *check);
void protection_on_change(const struct check_table *table, struct tracked_check *check,
                          const struct synod_check_result *before);

/* A failure of CHECK may be about to be written. */
void protection_suspect(struct check_table *table, struct tracked_check *check);

void protection_invalidate(struct check_table *table, struct tracked_service *service);
/* Look for mass failures in the services that have changed. */
void protection_evaluate(struct check_table *table);

/* Return whether a failure of CHECK that is written now starts with protection. */
bool protection_covers(const struct check_table *table, const struct tracked_check *check);

/* Return the uptime at which the protection of a critical CHECK ends. */
uint64_t protection_end_ms(const struct tracked_check *check);

#endif
