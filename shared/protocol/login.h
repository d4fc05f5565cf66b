/* Logging in: what a client sends behind its greeting to become somebody, and the answer. */
#ifndef SHARED_LOGIN_H
#define SHARED_LOGIN_H

#include "shared/protocol/frame.h"

/* The user as which a member's DNS gateway logs in, with the member's key. */
#define LOGIN_USER_DNS "dns"

/* The key that gateways send.  It is no secret: a member ignores the key of an in-process
 * connection or of another member, and compares every other with its own. */
#define LOGIN_KEY_GATEWAY "gateway"

/* Each text may be NULL or empty. */
struct login {
	const char *user;
	const char *secret; /* his password; without USER a token */
	const char *key;    /* of the member */
	const char *source; /* with KEY: where the secret came from */
};

/* The number of this request on its connection; no other has it. */
#define LOGIN_XID 0

/* Append the whole frame; nothing, if LOGIN says nothing. */
void login_write(struct buffer *out, const struct login *login);

/* Decode the RESPONSE to it.  Returns SYNOD_OK, or an error and its message in TEXT. */
int login_read(const struct frame *frame, char *text, size_t size);

/* Return the Unix time in ms at which the token of a successful login expires, or 0.  Only gateways
 * are told. */
uint64_t login_read_expiry(const struct frame *frame);

#endif
