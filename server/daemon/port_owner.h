/* Tells whether a port that cannot be bound now belongs to the member that a restart would stop. */
#ifndef SERVER_DAEMON_PORT_OWNER_H
#define SERVER_DAEMON_PORT_OWNER_H

#include <stdbool.h>

enum port_owner {
	PORT_OF_MEMBER, /* the synodd that runs in the data directory */
	PORT_NOT_OF_MEMBER,
	PORT_OF_UNKNOWN, /* perhaps the member: it cannot be inspected, or has another directory */
};

/* Look PORT of the numeric address HOST up in /proc.  PROTOCOL is "tcp" or "udp". */
enum port_owner port_owner_of(const char *data, const char *protocol, const char *host,
                              unsigned port);

/* Return true if a member holds the lock of the directory DATA, or if the lock is unreadable. */
bool port_owner_may_run(const char *data);

#endif
