/* Batches commands into proposals, and remembers which request each slot answers. */
#ifndef SERVER_MEMBER_PROPOSALS_H
#define SERVER_MEMBER_PROPOSALS_H

#include "server/member/pending/pending.h"
#include "server/namespace/command.h"

struct member;

struct proposals *proposals_new(uint64_t slot_count);
void proposals_free(struct member *member);

/* The number of commands in the current batch. */
uint32_t proposals_count(const struct member *member);

void proposals_on_leadership_lost(struct member *member);

/* Add the COMMAND of a client's write, with this leader's clocks, or fail PENDING with BUSY. */
void proposals_add_write(struct member *member, struct pending *pending,
                         const struct command *command);

/* Add a command that the member itself issues, such as a session expiry. */
void proposals_add_command(struct member *member, const struct command *command);

void proposals_send(struct member *member);

/* Record that the command in SLOT answers PENDING. */
void proposals_remember(struct member *member, struct pending *pending, uint64_t slot);

/* Remove and return the request that was proposed here for SLOT; NULL if there is none. */
struct pending *proposals_take(struct member *member, uint64_t slot);

#endif
