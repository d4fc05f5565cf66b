/* The responses that a session stores, so that a retried write is executed only once. */
#ifndef SERVER_NAMESPACE_ANSWERS_H
#define SERVER_NAMESPACE_ANSWERS_H

#include "server/namespace/namespace.h"

struct session;

struct kept_answer {
	int error;
	uint64_t revision;
	struct slice result;
};

/* Return true if no further response fits, even after dropping those up to ACKNOWLEDGED. */
bool answers_are_full(const struct session *session, uint64_t acknowledged);
void answers_drop(struct session *session, uint64_t acknowledged);
void answers_append(struct session *session, const struct kept_answer *answer);
/* Find the response to SEQ, which must be stored. */
void answers_find(const struct session *session, uint64_t seq, struct kept_answer *answer);
/* Load the blob of a row.  SYNOD_CORRUPT unless it has a response for each unacknowledged seq. */
int answers_load(struct session *session, struct slice blob);
struct slice answers_blob(const struct session *session);

#endif
