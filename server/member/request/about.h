/* Administrative requests: STATUS, MEMBERS, TRANSFER, SESSIONS and BACKUP. */
#ifndef SERVER_MEMBER_REQUEST_ABOUT_H
#define SERVER_MEMBER_REQUEST_ABOUT_H

#include "server/member/pending/pending.h"

struct member;

void about_take(struct member *member, struct pending *pending, const struct request *request);

/* Answer MEMBERS without the executor, and free PENDING. */
void about_members_without_database(struct member *member, struct pending *pending);

/* An address at which other hosts can reach this member, or NULL. */
const char *about_outside(const struct member *member);

/* Record how long a quorum or a leader was missing.  CHOSEN is the value before the Paxos step. */
void about_note_waits(struct member *member, uint64_t chosen);

/* Start an authorized TRANSFER, unless its response is an error.  Frees PENDING. */
void about_transfer(struct member *member, struct pending *pending);

/* Answer SESSIONS from the rows of sessions_encode(), and free PENDING. */
void about_complete_sessions(struct member *member, struct pending *pending);

#endif
