/* How a member reports that it serves no clients until access control is enabled. */
#ifndef SHARED_PROTOCOL_ACCESS_PENDING_H
#define SHARED_PROTOCOL_ACCESS_PENDING_H

/* Clients recognize the state by this text, so it must not change. */
#define ACCESS_PENDING "owner is set, and access control is not enabled yet: not serving clients"

#endif
