/* Compares state hashes with the other members. */
#ifndef SERVER_MEMBER_CHECKPOINTS_H
#define SERVER_MEMBER_CHECKPOINTS_H

#include "server/executor/executor.h"

struct member;

#define CHECKPOINTS_KEPT 64
struct checkpoint {
	uint64_t slot;
	struct state_hash hash;
};
struct checkpoints *checkpoints_new(void);
void checkpoints_on_progress(struct member *member, const struct progress_item *item);
int checkpoints_on_frame(struct member *member, uint64_t from, struct slice body);
void checkpoints_tick(struct member *member);

/* For tests: the entry that holds the hash at SLOT. */
struct checkpoint *checkpoints_at(const struct member *member, uint64_t slot);

#endif
