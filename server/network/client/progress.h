/* PROGRESS tells a client that its request is still arriving, so that it does not start again. */
#ifndef SERVER_NETWORK_CLIENT_PROGRESS_H
#define SERVER_NETWORK_CLIENT_PROGRESS_H

#include "server/network/client/clients.h"

/* Return true for the SOFTWARE of a HELLO if that library needs padded frames. */
bool progress_needs_padding(struct slice software);

void progress_send(struct client *client, uint64_t now_ms);

#endif
