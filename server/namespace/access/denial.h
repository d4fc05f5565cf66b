/* The texts that explain a denied request. */
#ifndef SERVER_NAMESPACE_DENIAL_H
#define SERVER_NAMESPACE_DENIAL_H

#include "server/namespace/namespace.h"

/*
 * Explain a refusal: namespace->user lacks some of RIGHTS at PATH, or below it.  The
 * text is valid until the next refusal.  Answers to writes are replicated state, so below feature
 * level 2 these return OLD_TEXT, which may be NULL.
 */
const char *denial_at(struct namespace *namespace, unsigned rights, struct slice path,
                      const char *old_text);
const char *denial_below(struct namespace *namespace, unsigned rights, struct slice path,
                         const char *old_text);
/* The same for a key of Consul's KV store, whose permissions are those at PATH or below it. */
const char *denial_of_key(struct namespace *namespace, unsigned missing, struct slice path,
                          bool is_below);
const char *denial_of_session(struct namespace *namespace);
/* The same for NO_LEASE: another user's lease looks like one that has ended. */
const char *denial_of_lease(struct namespace *namespace, const char *old_text);
const char *denial_of_grant(struct namespace *namespace);
/* The text that one of them returned last, or NULL. */
const char *denial_last(const struct namespace *namespace);

#endif
