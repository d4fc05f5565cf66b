/*
 * The leader stores which member has each IP address that only a name lookup reveals, so that the
 * state machine can apply the drain of a member's host (server/namespace/discovery/host_drain.h).
 */
#ifndef SERVER_HEALTH_MEMBER_ADDRESSES_H
#define SERVER_HEALTH_MEMBER_ADDRESSES_H

#include <stdbool.h>
#include <stdint.h>

#include "client/synod.h"

/* Zero it.  It must outlive the handle's calls. */
struct stored_addresses {
	bool is_writing;
	bool is_current;  /* clear it when another leader may have written the node */
	unsigned version; /* of server/base/member_hosts.h */
	uint64_t retry_ms;
};

/* Write MEMBER_ADDRESSES_PATH if the addresses may have changed.  SYNOD acts as the ensemble. */
void stored_addresses_turn(struct stored_addresses *stored, struct synod *synod, uint64_t now_ms);

#endif
