/*
 * From feature level 4 on, a stored response (answers.h) has no error message, so its wording
 * affects neither the state hash nor any limit.
 *
 * Each member keeps its own messages in memory for retries, at most one per stored response.  If
 * it has restarted or installed a snapshot since, a retry gets the response without the message,
 * and clients show the standard text of the error code.
 */
#ifndef SERVER_NAMESPACE_ERROR_MESSAGES_H
#define SERVER_NAMESPACE_ERROR_MESSAGES_H

#include "server/namespace/session/answers.h"

/* Like answers_append() for the failed write OP, but keep its message apart. */
void error_messages_append(struct session *session, uint8_t op, const struct kept_answer *answer);

/* Return the result of SEQ with its message, or else STORED. */
struct slice error_messages_find(const struct session *session, uint64_t seq, struct slice stored);

/* Drop the messages of acknowledged responses. */
void error_messages_trim(struct session *session);

#endif
