/*
 * Mass-expiry protection for checks.  It covers only silence, never a definite failure.
 *
 * shared/protocol/silence.h decides on the instances that have fallen silent within one window.  An
 * event holds them, and those whose silence was still undetected, until they answer, an hour has
 * passed, or the service's next event begins.
 *
 * A single failure is written at once, so an event brings back its first instances.  Several
 * members write failures at the same time.  Each one also counts the failures that are announced by
 * a vote or a missing marker, so the last instance is never unprotected.  If no event follows, that
 * provisional protection ends after the window.
 */
#ifndef SERVER_GATEWAY_HEALTH_PROTECTION_H
#define SERVER_GATEWAY_HEALTH_PROTECTION_H

#include "server/gateway/health/check_table.h"

/* Follow the record of INSTANCE.  With IS_NEW, its history is known only from that record. */
void protection_on_record(const struct check_table *table, struct tracked_instance *instance,
                          bool is_new);

/* INSTANCE is about to leave the table. */
void protection_on_removal(struct tracked_instance *instance);

/* A failure of CHECK may be about to be written. */
void protection_suspect(struct check_table *table, struct tracked_check *check);

/* Begin an event if enough instances of SERVICE are silent. */
void protection_evaluate(struct check_table *table, struct tracked_service *service);

/* Return whether silence of INSTANCE that is written now starts with protection. */
bool protection_covers(const struct check_table *table, const struct tracked_instance *instance);

/* Return the uptime at which the protection of a silent INSTANCE ends. */
uint64_t protection_end_ms(const struct tracked_instance *instance);

#endif
