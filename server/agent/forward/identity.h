/* The agent's data directory, key and address, and the headers that report them. */
#ifndef SERVER_AGENT_FORWARD_IDENTITY_H
#define SERVER_AGENT_FORWARD_IDENTITY_H

#include "server/agent/forward/agent.h"

/* Create the data directory and the key if necessary, and lock the directory until the exit. */
bool agent_identity_load(struct agent *agent, char why[AGENT_WHY_SIZE]);

/* The agent has connected to MEMBER, a numeric HOST:PORT.  If the node has no address of this host,
 * take that of the route there. */
void agent_identity_on_connected(struct agent *agent, const char *member);

/* Give the node ADDRESS, and keep it whichever route leads to the members. */
void agent_identity_fix_address(struct agent *agent, const char *address);

#endif
