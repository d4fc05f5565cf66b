/*
 * Writes that a leader does not propose below feature level 3, because they stop or split members
 * that apply them as 0.3.0 does.  The leader logs the refusal in their place, so this may be a
 * heuristic, and may change between releases.
 */
#ifndef SERVER_NAMESPACE_SCREEN_H
#define SERVER_NAMESPACE_SCREEN_H

#include "shared/base/buffer.h"

/* Return SYNOD_OK, or the error with which to refuse the request OP with BODY. */
int screen_write(uint8_t op, struct slice body);

#endif
