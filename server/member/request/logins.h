/* What the executor finds out for logins.c, and what requests.c asks it about credentials. */
#ifndef SERVER_MEMBER_LOGINS_H
#define SERVER_MEMBER_LOGINS_H

#include "server/namespace/namespace.h"
#include "server/network/pending.h"

struct member;

/* BODY is that of a LOGIN: append [what is stored of the user's password, or the user whose token
 * it is; or nil] to RESULT, and to LOGIN what he would be let in by.  An error is one of the
 * database. */
int logins_look_up(struct namespace *namespace, struct slice body, struct buffer *result,
                   struct buffer *login);

/* Return the login (struct access_login) to record in the session that PENDING opens.  From feature
 * level 2 on it names the certificate, so that a revocation stops the session's writes in the same
 * slot on every member.  The result may point into TEXT. */
struct slice logins_for_session(const struct member *member, const struct pending *pending,
                                char text[ACCESS_LOGIN_MAX + 1]);

/* Return true if CLIENT has a certificate, a token or a password, and this member has not caught up
 * since it started.  A member that finds no leader stops waiting after a few seconds. */
bool logins_may_be_revoked(const struct member *member, const struct client *client);

/* Return the reason why REQUEST must be answered with SYNOD_RETRY for now, or NULL. */
const char *logins_defer(const struct member *member, const struct client *client,
                         const struct request *request);

#endif
