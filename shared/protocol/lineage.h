/*
 * Lineage: the part of an ensemble's id that a restore keeps.
 *
 * A restored ensemble has a new id, because its sessions and history are gone.  The last
 * LINEAGE_SIZE bytes are those of the ensemble that the backup came from.  Ensembles of one lineage
 * never give the same id to two leases (server/storage/backup/restore.h), so a client may go on
 * renewing its leases in any of them.  In an unrelated ensemble the same id is another client's
 * lease.
 */
#ifndef SHARED_LINEAGE_H
#define SHARED_LINEAGE_H

#include <string.h>

#include "shared/protocol/protocol.h"

#define LINEAGE_SIZE   8
#define LINEAGE_OFFSET (CLUSTER_ID_SIZE - LINEAGE_SIZE)

/* Do the ensembles with these two ids descend from the same one? */
static inline bool
lineage_is_shared(const uint8_t *id, const uint8_t *other_id)
{
	return memcmp(id + LINEAGE_OFFSET, other_id + LINEAGE_OFFSET, LINEAGE_SIZE) == 0;
}

#endif
