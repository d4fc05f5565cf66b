/*
 * Whom to tell that a session or a lease has ended: the connections here that keep it alive.
 *
 * Every member applies the end, so each can tell its own clients at once, instead of
 * with the answer to their next keepalive.  A connection is noted when it is told that
 * the owner lives, and for as long as that holds without another keepalive.
 */
#ifndef SERVER_MEMBER_ENDINGS_H
#define SERVER_MEMBER_ENDINGS_H

#include <stdint.h>

struct endings;

struct endings *endings_new(void);
void endings_free(struct endings *endings);

/* CONNECTION keeps OWNER, which lives until UNTIL_MS if nobody is heard of again. */
void endings_note(struct endings *endings, uint64_t owner, uint64_t connection, uint64_t until_ms,
                  uint64_t now_ms);

/* OWNER has ended, and is forgotten: EACH with every connection that kept it. */
void endings_tell(struct endings *endings, uint64_t owner,
                  void (*each)(void *context, uint64_t owner, uint64_t connection), void *context);

#endif
