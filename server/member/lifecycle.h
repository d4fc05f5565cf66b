/*
 * The parts of startup and shutdown that run on the member's strand.  member.h declares the rest.
 */
#ifndef SERVER_MEMBER_LIFECYCLE_H
#define SERVER_MEMBER_LIFECYCLE_H

struct member;

void lifecycle_on_start(struct member *member);
void lifecycle_on_stop(struct member *member);

/* Close the network once leadership has been handed over, or the deadline for that has passed. */
void lifecycle_close_if_stopping(struct member *member);

#endif
