/* Membership changes. */
#ifndef SERVER_MEMBER_CHANGES_H
#define SERVER_MEMBER_CHANGES_H

#include "server/namespace/namespace.h"
#include "server/network/peer/links.h"
#include "server/paxos/paxos.h"

struct member;

struct changes *changes_new(void);
void changes_free(struct member *member);
unsigned changes_voters(const struct member *member);

/* Return true if the namespace holds the membership.  In a new ensemble, it soon does. */
bool changes_are_recorded(const struct member *member);

/* The last applied configuration; its version is 0 if there is none. */
const struct configuration *changes_configuration(const struct member *member);

/* Return true if there is another voter or, with PART_LEARNER, any other member. */
bool changes_has_others(const struct member *member, enum part part);

/* Return true if this member is a learner that is to vote, or that does not know yet. */
bool changes_awaits_vote(const struct member *member);

struct paxos_configuration changes_of_core(const struct identity *identity);

/* Call when CONFIGURATION has been applied. */
void changes_on_configuration(struct member *member, const struct configuration *configuration);

/* Call when the membership in SAVED has been written to the promise files. */
void changes_on_saved(struct member *member, const struct identity *saved);

/*
 * Decide on a handshake from an unknown member.  Returns RETRY if it is about to be recorded, else
 * REMOVED or WRONG_MEMBER.  WHY has 256 bytes.
 */
int changes_admit(struct member *member, const struct hello *hello, char *why);

void changes_on_refused(struct member *member, uint64_t peer, int error);

/* On the leader: return NOT_READY if REQUEST would leave too few working voters, BAD_CONFIG if it
 * moves a member to an address that its settings forbid, else SYNOD_OK. */
int changes_check(const struct member *member, const struct request *request);

/* Return for how long this member has had no link with member ID; 0 if it does not know ID yet. */
uint64_t changes_absent_ms(const struct member *member, uint64_t id);

/* Observe a message from another member. */
void changes_note(struct member *member, uint64_t from, const struct paxos_message *message);

/* The leader, even of an epoch that this member has yet to enter; 0: none is known. */
uint64_t changes_newest_leader(const struct member *member);

void changes_tick(struct member *member);

/*
 * Reorder ROWS, which has SIZE bytes for each member in identity.members, to match NEXT.  The rows
 * of new members are zeroed.
 */
void changes_move_rows(const struct member *member, const struct identity *next, void *rows,
                       size_t size);

#endif
