/*
 * The audit trail's destination: a file, or the system's log.
 *
 * audit_line.h describes the format.  A thread of its own writes it from a queue
 * of bounded size, so that the member never waits; what finds no room, or cannot be written, is
 * counted, and a line says how many are missing there as soon as one can be written:
 *
 *     {"time":..., "member":"a", "action":"left_out", "count":12, "reason":"..."}
 *
 * Lines with the actions "begin" and "end" say from when until when this process wrote.
 */
#ifndef SERVER_AUTH_TRAIL_H
#define SERVER_AUTH_TRAIL_H

#include <stddef.h>

struct trail;

#define TRAIL_SYSLOG   "/dev/log"
#define TRAIL_WHY_SIZE 512

/*
 * Append to FILE, which only its owner may read if it is made here; or send each line as a
 * datagram to the socket at SYSLOG.  One of both is NULL.  MEMBER names this member.
 * SYNOD_OK, SYNOD_IO with words in WHY (TRAIL_WHY_SIZE bytes), or SYNOD_NO_MEMORY.
 */
int trail_open(const char *file, const char *syslog, const char *member, struct trail **trail,
               char *why);

/* Return what trail_open() would for the socket SYSLOG, without sending anything. */
int trail_check_syslog(const char *syslog, char *why);

/* Any thread.  A line with its line feed; NULL: one was left out by whoever calls.  CONTEXT is the
 * trail. */
void trail_put(void *context, const char *line, size_t size);

/* After a rotation.  The log tells if that fails: then the old file goes on.  Accepts NULL, as
 * all that follow. */
void trail_reopen(struct trail *trail);

/* Before a process ends in a hurry: wait a moment until all is written. */
void trail_flush(struct trail *trail);

/* Write what is left, but do not wait long for it. */
void trail_close(struct trail *trail);

#endif
