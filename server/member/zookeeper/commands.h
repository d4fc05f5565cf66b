/*
 * ZooKeeper's four-letter commands: which client may run which, and when.
 *
 * With access control enabled, an anonymous client may run only `ruok` and `isro`, which tell no
 * more than /livez and /readyz, and `srvr` if SASL names the users.  A user may run what `synod
 * status` would answer, and sees only that user's connections.  The rest is for administrators.
 *
 * All functions run in the member.
 */
#ifndef SERVER_MEMBER_ZOOKEEPER_COMMANDS_H
#define SERVER_MEMBER_ZOOKEEPER_COMMANDS_H

#include "server/executor/summary.h"

struct member;

/* Answer WORD on STREAM, the stream of a client: now, or when the executor has summarized. */
void zookeeper_command_start(struct member *member, struct stream *stream, const char *word);

/* Answer the command that requested SUMMARY, and free it. */
void zookeeper_command_finish(struct member *member, struct summary_item *summary);

#endif
