/*
 * Marks of silent sessions and leases, which carry their timeouts from one leader to the next.
 *
 * A mark holds the uptime at which it was set, and guarantees that no later renewal has been
 * confirmed to a client: see docs/internals/sessions.md.  No command's result depends on marks.
 * They are not in the state hash.
 */
#ifndef SERVER_NAMESPACE_SESSION_SILENCE_H
#define SERVER_NAMESPACE_SESSION_SILENCE_H

#include "server/namespace/namespace.h"

struct answer;
struct session;

/* Apply COMMAND_SILENCE. */
int silence_apply(struct namespace *namespace, const struct command *command,
                  struct answer *answer);

/* Clear the mark of a session that the current command renews. */
void silence_clear(struct namespace *namespace, struct session *session);

/* Bring the row of SESSION up to date. */
int silence_write(struct namespace *namespace, struct session *session);
int silence_load(struct namespace *namespace);

/* Return the uptime at which the session or lease ID was marked; 0: it has no mark. */
uint64_t namespace_silent_since_ms(struct namespace *namespace, uint64_t id);

#endif
