/*
 * Keeps a member with the setting `owner` from serving clients until access control is on.
 *
 * The wait ends when the member's own database shows that access control is on, or that it was
 * enabled once and an administrator has disabled it since.  server/gateway/auth_bootstrap.h enables
 * it.
 */
#ifndef SERVER_AUTH_ACCESS_SETUP_H
#define SERVER_AUTH_ACCESS_SETUP_H

#include <stdatomic.h>

#include "server/namespace/namespace.h"

/* Clear *IS_PENDING if NAMESPACE shows that the wait is over.  IS_PENDING may be NULL. */
void access_setup_look(atomic_bool *is_pending, struct namespace *namespace);

static inline bool
access_setup_is_pending(const atomic_bool *is_pending)
{
	return is_pending != NULL && atomic_load(is_pending);
}

#endif
