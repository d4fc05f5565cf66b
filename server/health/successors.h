/*
 * Finds out whether the address and port of a silent instance have been registered again.
 *
 * One process can register several services at one port, so only a later registration counts.  A
 * session that returns from a partition creates its record again, which is no new registration.
 * The checker therefore remembers the records of expired sessions.
 *
 * A member that starts later lacks that memory, so probed checks store what matters of it as
 * "port_sharers": a list of the sessions' records that have had the address and port.  A session is
 * added when it expires.  When the check fails or its host vanishes, all others are added, and
 * "sharers_endpoint" says that the list is complete.  That is a hash of the address and port,
 * because an instance can move.
 */
#ifndef SERVER_HEALTH_SUCCESSORS_H
#define SERVER_HEALTH_SUCCESSORS_H

#include "server/gateway/catalog/view.h"
#include "server/health/check_table.h"

/* All zero is empty. */
struct successors {
	struct hash_map expired, expired_by_endpoint;
	STAILQ_HEAD(, expired_record) oldest_first;
	uint64_t known_from; /* expiries before this revision may be missing */
};

void successors_fini(struct successors *successors);

/* ENTRY has been written, or has become suspect. */
void successors_on_record(struct successors *successors, const struct catalog_instance *entry);

/* Have the checks in TABLE store the expired sessions that they lack: those of ENTRY, and if it is
 * suspect, those of the instances that share its port. */
void successors_review_sharers(const struct successors *successors, struct check_table *table,
                               const struct catalog_view *view,
                               const struct catalog_instance *entry);

/* Add to SHARERS the sessions that have expired at the address and port of ENTRY. */
void successors_add_expired(const struct successors *successors,
                            const struct catalog_instance *entry, struct buffer *sharers);

/* Add the current sessions and those in the record of ENTRY, and return its "sharers_endpoint". */
uint64_t successors_add_others(const struct catalog_view *view,
                               const struct catalog_instance *entry, struct buffer *sharers);

/* Return whether another instance has registered at the address of INSTANCE after REVISION. */
bool successors_exist(const struct successors *successors, const struct catalog_view *view,
                      const struct tracked_instance *instance, uint64_t revision);

#endif
