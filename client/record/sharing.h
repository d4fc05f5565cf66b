/*
 * The "sharing" field of a record, through which the processes of one instance cooperate.
 *
 *   {"address": ..., "sharing": {"expected": true, "standby": true, "leaving": true}}
 *
 * Only true members are written, and resolvers ignore the field.  An operator's drain keeps it. The
 * owner then clears "standby" once, so that it means a standby that has seen the drain.
 *
 * One process owns the record.  Processes with the same address and port that were displaced, or
 * that joined later, stand by and watch it:
 *
 *   the record                                      a standby
 *   lacks "standby"                                 adds it, so that the owner knows
 *   has "leaving", or is suspect                    takes it
 *   has "expected", and is not usable               takes it, if it is usable itself
 *   is draining without "own_drain"                 is drained, until the record no longer is
 *   has a new owner that has ended the drain        is taken over for good, if it was drained
 *   is deleted by a request, without "leaving"      is removed for good
 *   is deleted in any other way                     creates it
 *
 * Every write of a standby requires the revision that it read, so one standby wins, and a drain is
 * never overwritten.  Each write makes its own rule false, so the writes end.
 */
#ifndef CLIENT_RECORD_SHARING_H
#define CLIENT_RECORD_SHARING_H

#include <stdbool.h>

#include "shared/base/buffer.h"

struct sharing {
	bool is_expected;  /* "expected": the owner does not mind being displaced */
	bool has_standby;  /* "standby": the instance has, or has had, several processes */
	bool is_leaving;   /* "leaving": the owner is deregistering, or about to drain */
	bool is_own_drain; /* "own_drain": the owner, and no operator, has set draining */
	bool has_failed;   /* "failed": it is deregistered because of a failure; never read */
};

/* Read the field of the record TEXT.  A missing or malformed field is all false. */
struct sharing sharing_read(struct slice text);

/* Add the field to TEXT, which comes from record_write().  Adds nothing if all members are false or
 * the record would exceed its size limit. */
void sharing_append(struct buffer *text, struct sharing sharing);

/* Append to CHANGED another process's record TEXT with "standby" set.  Returns SYNOD_OK,
 * BAD_MESSAGE, TOO_LARGE or NO_MEMORY. */
int sharing_announce(struct slice text, struct buffer *changed);

#endif
