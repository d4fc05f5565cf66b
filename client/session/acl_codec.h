/* Converts between struct synod_acl and the packed form of the protocol. */
#ifndef CLIENT_SESSION_ACL_CODEC_H
#define CLIENT_SESSION_ACL_CODEC_H

#include "client/base/arena.h"
#include "client/synod.h"

/* Append ACL to OUT.  Returns SYNOD_OK, SYNOD_NO_MEMORY, or SYNOD_BAD_ACL with a static *WHY.  The
 * member validates schemes and ids. */
int acl_codec_encode(struct buffer *out, const struct synod_acl *acl, const char **why);

/* Return PACKED as an ACL in ARENA, or NULL if it is malformed or the arena has failed. */
const struct synod_acl *acl_codec_decode(struct arena *arena, struct slice packed);

#endif
