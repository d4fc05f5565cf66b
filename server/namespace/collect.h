/* Expiry of TTL nodes, empty containers, suspect instances and lock delays. */
#ifndef SERVER_NAMESPACE_COLLECT_H
#define SERVER_NAMESPACE_COLLECT_H

#include "server/namespace/namespace.h"
#include "shared/protocol/ensemble_settings.h"

struct answer;
struct node;

/*
 * A node's stat.expires_ms is its expiry time, in the ensemble's uptime:
 *   ttl        its last write plus its ttl; if it has children then, once they are deleted
 *   container, service, implicit node
 *              CONTAINER_LINGER_MS after its last child was deleted; not before it has had one.
 *              For a container, the setting container_linger_ms replaces that time
 *   suspect    stat.suspect_ms after its owner's end, or the end of its mass expiry: see brake.c
 *   lock       while its stat.delay_ms is not 0: the end of the delay after a holder expired,
 *              which lock.c sets together with it, and ends; with contenders: see lock_grant.c;
 *              else as a container
 * An automatic node with content has none: see lifetime.h.
 * Recompute it after every relevant change to NODE, before node_end_change().
 */
void node_set_due(struct namespace *namespace, struct node *node);
/* Return UPTIME_MS + TTL_MS, capped at the largest integer of SQLite. */
uint64_t due_after(uint64_t uptime_ms, uint64_t ttl_ms);
int collect_run(struct namespace *namespace, struct answer *answer);
/* Find the earliest expiry time when the database is opened. */
int collect_load(struct namespace *namespace);

#endif
