/* The commands that open, close and expire sessions. */
#ifndef SERVER_NAMESPACE_SESSION_COMMAND_H
#define SERVER_NAMESPACE_SESSION_COMMAND_H

#include "server/namespace/namespace.h"

struct answer;
struct session;

/* Return the timeout that a session gets for a request of TIMEOUT_MS. */
uint64_t session_clamp_timeout(uint64_t timeout_ms);
/* Append [session, timeout_ms, SEQ]. */
void session_describe(struct buffer *out, const struct session *session, uint64_t seq);

int session_command_open(struct namespace *namespace, const struct command *command,
                         struct answer *answer, struct applied *applied);
/* End SESSION, which may be a lease, and delete its nodes.  *COUNT receives their number. */
int session_command_end(struct namespace *namespace, struct session *session,
                        enum change_cause cause, struct applied *applied, uint64_t *count);
int session_command_close(struct namespace *namespace, struct session *session,
                          struct answer *answer, struct applied *applied);
int session_command_expire(struct namespace *namespace, const struct command *command,
                           struct answer *answer, struct applied *applied);

#endif
