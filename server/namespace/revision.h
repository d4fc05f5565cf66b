/*
 * Revisions and slots.
 *
 * The revision of a command is its slot plus a replicated offset.  The offset is 0 until
 * REVISION_RAISE increases it, and it never decreases within an ensemble.
 *
 *   revisions   stats, changes, the history, fencing tokens, responses, at_least, watch positions
 *   slots       Paxos, the journal, read indexes, snapshots, and the ids of sessions, leases and
 *               subtree tombstones
 *
 * The offset is the record RECORD_REVISION_OFFSET, whose name is the number in decimal.  The record
 * does not exist while the offset is 0, so the state hash is then that of earlier releases.
 */
#ifndef SERVER_NAMESPACE_REVISION_H
#define SERVER_NAMESPACE_REVISION_H

#include "server/namespace/namespace.h"
#include "shared/protocol/revision_limit.h"

struct answer;

uint64_t namespace_revision_offset(const struct namespace *namespace);

/* Return the revision of the last applied slot.  It is at least namespace_revision(). */
uint64_t namespace_applied_revision(const struct namespace *namespace);

/* Apply REVISION_RAISE: the revision of its response, and all later ones, exceed its argument. */
int revision_raise(struct namespace *namespace, const struct command *command,
                   struct answer *answer);

/* Adopt a RECORD_REVISION_OFFSET that was just written or loaded. */
int revision_take_offset(struct namespace *namespace, const struct command *record);

#endif
