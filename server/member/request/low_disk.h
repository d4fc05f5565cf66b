/* Writes on a leader whose disk is nearly full. */
#ifndef SERVER_MEMBER_REQUEST_LOW_DISK_H
#define SERVER_MEMBER_REQUEST_LOW_DISK_H

#include "server/namespace/command.h"

struct member;

/* Return SYNOD_OK or SYNOD_NO_SPACE.  May mark COMMAND, and give it a shorter body in BODY. */
int low_disk_admit(struct member *member, struct command *command, struct buffer *body);

#endif
