/*
 * Applies the drain of a host within each write of an instance's record, from feature level 5.
 *
 * No watcher thus sees an instance as usable that registers on a drained host, or whose program
 * rewrites its record there.  The leader copies a new drain into the records that exist, and
 * removes it again (server/health/host_copier.h).  Both find the hosts of an instance with
 * shared/protocol/hosts.h.  Wherever this module finds a drain, the leader must find it too, or it
 * would try to remove the check for ever.
 */
#ifndef SERVER_NAMESPACE_DISCOVERY_HOST_DRAIN_H
#define SERVER_NAMESPACE_DISCOVERY_HOST_DRAIN_H

#include "server/namespace/namespace.h"
#include "shared/consul/names.h"

/* Append what host_drain_find() needs of the record TEXT to PACKED. */
void host_drain_pack(const struct namespace *namespace, struct buffer *packed, struct slice text);

/* Read such an entry from PACKED, and store the NAME of the drained node record of its instance, or
 * "" if there is none. */
int host_drain_find(struct namespace *namespace, struct cursor *packed,
                    char name[CONSUL_NAME_SIZE]);

/* *DATA is about to be stored at PATH.  If it is an instance on a drained host, point it to the
 * content of DRAINED, which starts empty and which the caller frees. */
int host_drain_apply(struct namespace *namespace, struct slice path, struct slice *data,
                     struct buffer *drained);

#endif
