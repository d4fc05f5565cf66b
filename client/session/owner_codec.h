/* Decodes the description of a session or lease. */
#ifndef CLIENT_SESSION_OWNER_CODEC_H
#define CLIENT_SESSION_OWNER_CODEC_H

#include "client/base/arena.h"
#include "client/synod.h"
#include "shared/protocol/pack.h"

/* Read an `owner` (shared/protocol/protocol.h), and copy its texts to ARENA. */
void owner_codec_decode(struct arena *arena, struct cursor *cursor, struct synod_owner *owner);

#endif
