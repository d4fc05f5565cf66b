/* Why a member cannot listen at an address, in words that help. */
#ifndef SERVER_NETWORK_LISTENING_H
#define SERVER_NETWORK_LISTENING_H

#include <stddef.h>

/* Listening at ADDRESS has failed with ERROR.  The system is asked for its reason once more; for a
 * foreign address WHY also names those of this machine. */
void listening_explain(const char *address, int error, char *why, size_t size);

#endif
