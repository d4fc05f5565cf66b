/*
 * The audit trail: who did what, from where, and what came of it.
 *
 * One JSON object a line.  Every one has "time", "member", "user", "from", "action" (an
 * operation of shared/protocol/ops.def, in small letters) and "result" (an error of
 * shared/base/errors.def, OK, or UNKNOWN where this member never heard it), and "traceparent" if
 * the request had one; the rest says what it was about.  There are lines for
 *
 *   login                       with whatever proves it, also refused
 *   all that is written in the places of rights, users, quotas and revocations
 *   member_add, member_change, join, transfer, backup, revoke
 *   set_acl, session_resume, revision_raise
 *   every write, where that is wished
 *
 * and never values or secrets.  The member that the client speaks to writes them, also of what
 * it forwards.  A request that it could not pass on at all leaves none: the client repeats it.
 *
 * All functions run in the member.
 */
#ifndef SERVER_MEMBER_AUDIT_H
#define SERVER_MEMBER_AUDIT_H

#include "server/auth/audit_line.h"
#include "server/member/pending/pending.h"

struct member;

/* What requests under way have to say is kept up to this size; what would go beyond is left out. */
#define AUDIT_KEPT_MAX (16u << 20)

/* A request of a client of this member has come; and it ends, answered or not. */
void audit_begin(struct member *member, struct pending *pending, const struct request *request);
void audit_end(struct member *member, struct pending *pending);

/* CLIENT is somebody now; or has tried, as NAME ("": that is not known), and got ERROR and WHY.
 * SOURCE: for whom it speaks, if that is not its own address; NULL or the same: for itself. */
void audit_login(struct member *member, const struct client *client, const char *name,
                 const char *source, int error, const char *why);

#endif
