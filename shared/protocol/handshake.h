/* The frames from which a client learns whether a member can serve it. */
#ifndef SHARED_PROTOCOL_HANDSHAKE_H
#define SHARED_PROTOCOL_HANDSHAKE_H

#include "shared/protocol/frame.h"
#include "shared/protocol/protocol.h"

#define HANDSHAKE_MISSING "the server did not send a Synod handshake"
#define HANDSHAKE_AWAY_MS 2000 /* clients avoid a member that has had no leader for this long */

struct pong {
	uint64_t number;
	uint64_t away_ms; /* time without a leader */
	uint64_t members_version;
};

/* Decode a member's HELLO.  Returns SYNOD_OK, SYNOD_WRONG_PROTOCOL or SYNOD_BAD_MESSAGE. */
int handshake_read_hello(const struct frame *frame, struct hello *hello);

/* Append a PING frame. */
void handshake_write_ping(struct buffer *out, uint64_t number);

/* Decode a PONG.  Returns SYNOD_OK or SYNOD_BAD_MESSAGE. */
int handshake_read_pong(const struct frame *frame, struct pong *pong);

#endif
