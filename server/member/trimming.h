/* Decides how much of the journal can be removed. */
#ifndef SERVER_MEMBER_TRIMMING_H
#define SERVER_MEMBER_TRIMMING_H

#include "server/worker/recorder.h"

struct member;

void trimming_tick(struct member *member);
void trimming_on_trimmed(struct member *member, struct trimmed_item *item);

#endif
