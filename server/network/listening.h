/* Why a member cannot listen at an address, in words that help. */
#ifndef SERVER_NETWORK_LISTENING_H
#define SERVER_NETWORK_LISTENING_H

#include <stdbool.h>
#include <stddef.h>

struct address;

/* Find the numeric address that a listener on TEXT binds.  May block. */
bool listening_resolve(const char *text, struct address *numeric);

/* Return true if other hosts could reach a listener on TEXT; false also if it does not resolve. */
bool listening_is_beyond_loopback(const char *text);

/* Listening at ADDRESS has failed with ERROR.  The system is asked for its reason once more; for a
 * foreign address WHY also names those of this machine. */
void listening_explain(const char *address, int error, char *why, size_t size);

#endif
