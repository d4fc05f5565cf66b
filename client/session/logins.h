/*
 * Chooses the login of each connection while the credentials change.
 *
 * A connection uses the newest login.  If that is rejected, the next one uses the last login that
 * was accepted, because the file may be half written or have a typing error.  The client is locked
 * out only when both are rejected.  Each login is a frame of login_write(), or empty for none.
 */
#ifndef CLIENT_SESSION_LOGINS_H
#define CLIENT_SESSION_LOGINS_H

#include <stdbool.h>

#include "shared/base/buffer.h"

struct logins {
	struct buffer newest;
	struct buffer accepted; /* empty once it has been rejected */
	struct buffer sent;     /* on the current connection */
	bool is_newest_rejected;
};

/* LOGINS is zeroed.  Returns false if memory ran out. */
bool logins_init(struct logins *logins, struct slice login);
void logins_fini(struct logins *logins);

/* Take ownership of LOGIN, and return true if it differs from the newest one. */
bool logins_update(struct logins *logins, struct buffer *login);

/* Set `sent` for a new connection.  It has `failed` if memory ran out. */
void logins_choose(struct logins *logins);

/* Record the member's response to `sent`. */
void logins_on_accepted(struct logins *logins);
void logins_on_rejected(struct logins *logins);

/* Return true if there is a login that has not been rejected. */
bool logins_have_another(const struct logins *logins);

/* Return true if `sent` is not the newest login. */
bool logins_have_fallen_back(const struct logins *logins);

#endif
