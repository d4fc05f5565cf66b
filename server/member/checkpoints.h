/*
 * Compares state hashes with the other members.
 *
 * A member reports its hash at the checkpoints (server/executor/executor.h), where even busy and
 * lagging members can compare it.  Once a second it repeats the newest of those, and reports the
 * hash at its applied slot, which the others can compare whenever writes pause.
 *
 * If a majority of the voters report one hash for a slot, a member with another hash has diverged.
 * It moves its database aside and stops, so its next start rebuilds the state.  Any other mismatch
 * with a connected member is only reported.
 */
#ifndef SERVER_MEMBER_CHECKPOINTS_H
#define SERVER_MEMBER_CHECKPOINTS_H

#include "server/executor/executor.h"

struct member;

#define CHECKPOINTS_KEPT 127 /* a prime, so that regularly spaced slots use all rounds */

struct checkpoints *checkpoints_new(void);

/* Record the hash of the state at SLOT, the applied slot. */
void checkpoints_set_applied(struct member *member, uint64_t slot, struct state_hash hash);
void checkpoints_on_progress(struct member *member, const struct progress_item *item);
int checkpoints_on_frame(struct member *member, uint64_t from, struct slice body);
void checkpoints_tick(struct member *member);

/* Forget the hashes of member ID, which may be this one: its state may have been replaced. */
void checkpoints_forget(struct member *member, uint64_t id);

/*
 * Return true if a connected member has another state, and no majority has confirmed this one's.
 * A snapshot would then give a state that may be wrong a second vote.
 */
bool checkpoints_is_disputed(const struct member *member);

/* Describe the mismatches for the status.  Returns false if there is none. */
bool checkpoints_describe(const struct member *member, char *text, size_t size);

#endif
