/* Holds reads until the leader has confirmed a read index. */
#ifndef SERVER_MEMBER_REQUEST_READS_H
#define SERVER_MEMBER_REQUEST_READS_H

#include "server/network/pending.h"

struct member;
struct keepalive_batch;

struct reads *reads_new(void);
void reads_free(struct member *member);
void reads_add(struct member *member, struct pending *pending);
void reads_ask_index(struct member *member);

/*
 * How long a full disk has kept this member from storing chosen slots, and so from serving reads
 * that need them; 0 if it is keeping up.
 */
uint64_t reads_stuck_ms(const struct member *member);

/* Hold KEEPALIVES until a read index is confirmed, then call keepalives_on_confirmed(). */
void reads_ask_for(struct member *member, struct keepalive_batch *keepalives);

/* Request a read index at the end of this run, then call levels_on_confirmed(). */
void reads_confirm_raise(struct member *member);

void reads_on_answer(struct member *member);

#endif
