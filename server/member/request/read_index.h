/* Holds reads until the leader has confirmed a read index. */
#ifndef SERVER_MEMBER_REQUEST_READ_INDEX_H
#define SERVER_MEMBER_REQUEST_READ_INDEX_H

#include "server/member/pending/pending.h"

struct member;
struct keepalive_batch;

struct read_index *read_index_new(void);
void read_index_free(struct member *member);

/* Hold PENDING until the index that read_index_ask() requests at the end of this run is known. */
void read_index_await(struct member *member, struct pending *pending);
void read_index_ask(struct member *member);

/*
 * How long a full disk has kept this member from storing chosen slots, and so from serving reads
 * that need them; 0 if it is keeping up.
 */
uint64_t read_index_stuck_ms(const struct member *member);

/* Hold KEEPALIVES until a read index is confirmed, then call keepalives_on_confirmed(). */
void read_index_ask_for(struct member *member, struct keepalive_batch *keepalives);

/* Request a read index at the end of this run, then call levels_on_confirmed(). */
void read_index_confirm_raise(struct member *member);

void read_index_on_answer(struct member *member);

#endif
