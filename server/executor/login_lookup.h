/* Looks up the stored credentials for a LOGIN request. */
#ifndef SERVER_EXECUTOR_LOGIN_LOOKUP_H
#define SERVER_EXECUTOR_LOGIN_LOOKUP_H

#include "server/namespace/namespace.h"

/* Gateways also log in for anonymous callers.  With a secret, the login is for the token's user;
 * if access control is disabled, an unknown token means the anonymous user, as in Consul. */
bool login_is_anonymous(const struct operation *login);

/* Return true if the secret of LOGIN is a token, false if it is a password. */
bool login_is_token(const struct operation *login);

/*
 * Look up the LOGIN request BODY.  Append [the user's password hash, the token's user, or nil] to
 * RESULT, and the struct access_login that a successful login would have to LOGIN.  *EXPIRES_MS is
 * the Unix time at which that login ends, or 0; it may be before WALL_MS.  Returns an error only if
 * the database fails.
 */
int login_look_up(struct namespace *namespace, struct slice body, uint64_t wall_ms,
                  struct buffer *result, struct buffer *login, uint64_t *expires_ms);

#endif
