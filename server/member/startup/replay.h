/* What an entry of the log does to the namespace. */
#ifndef SERVER_MEMBER_REPLAY_H
#define SERVER_MEMBER_REPLAY_H

#include "server/namespace/namespace.h"
#include "server/paxos/entry.h"

/* Apply ENTRY, which stands in SLOT: namespace_apply() for whatever kind it has. */
int replay_entry(struct namespace *namespace, uint64_t slot, const struct entry *entry,
                 struct applied *applied, struct buffer *result);

#endif
