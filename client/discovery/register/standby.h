/* Applies the rules of sharing.h to the record of a peer.  OWN is this process's record. */
#ifndef CLIENT_DISCOVERY_REGISTER_STANDBY_H
#define CLIENT_DISCOVERY_REGISTER_STANDBY_H

#include "client/discovery/register/own_record.h"

struct standby {
	struct peer_record {
		struct record *record; /* NULL: no peer is known to have the record */
		uint64_t owner;        /* 0: it is suspect */
		uint64_t revision;
		struct sharing sharing;
	} peer;
	uint64_t announced_revision; /* each revision is tried once */
	uint64_t deferred_revision;
};

/* NODE has another owner.  If that is a peer, keep its record and return true. */
bool standby_follow(struct standby *standby, const struct own_record *own,
                    const struct synod_node *node);
void standby_forget(struct standby *standby);

/* Return true if the record must be read, to create it, take it or announce this standby. */
bool standby_has_work(const struct standby *standby, const struct own_record *own, bool has_owned);

/* Return true if DELETION is an operator's removal of the peer's record. */
bool standby_is_removal(const struct standby *standby, const struct synod_change *deletion);

/* The following functions require a peer. */

/* Return its record if an operator has drained it, and otherwise NULL. */
const struct record *standby_drained_record(const struct standby *standby);

/* Return true if a new process with `shared` should leave the record to the peer. */
bool standby_should_join(const struct standby *standby, const struct own_record *own);
bool standby_should_take(const struct standby *standby, const struct own_record *own,
                         bool has_owned);
bool standby_should_announce(const struct standby *standby);

/* Return true, once per revision, if a healthier standby should get time to take the record. */
bool standby_defer(struct standby *standby, const struct own_record *own);

#endif
