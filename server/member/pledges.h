/* High-water marks of the members' disks, which detect a disk that was rolled back. */
#ifndef SERVER_MEMBER_PLEDGES_H
#define SERVER_MEMBER_PLEDGES_H

#include "server/network/peer/links.h"
#include "server/paxos/durable.h"
#include "server/paxos/paxos.h"

struct member;

struct pledges *pledges_new(void);

/*
 * The high-water mark of member INDEX in identity.members, which may be this member.  Valid until
 * the membership changes.
 */
struct durable_state *pledges_of(const struct member *member, unsigned index);

void pledges_on_members(struct member *member, const struct identity *next);

/*
 * Compare FOUND, the state on this member's disk, with its high-water mark.  Returns SYNOD_OK, or
 * WRONG_DISK with WHY (MEMBER_WHY_SIZE bytes) if the disk once held more.
 */
int pledges_open(struct member *member, const struct durable_state *found, char *why);

void pledges_close(struct member *member);

/* Raise the high-water mark of FROM, this member or another, according to MESSAGE. */
void pledges_note(struct member *member, uint64_t from, const struct paxos_message *message);

void pledges_on_hello(struct member *member, const struct hello *hello);
void pledges_on_up(struct member *member, uint64_t peer);
int pledges_on_news(struct member *member, uint64_t from, struct slice body);
void pledges_tick(struct member *member);

#endif
