/* Handles the links to the other members. */
#ifndef SERVER_MEMBER_PEERS_H
#define SERVER_MEMBER_PEERS_H

#include "server/executor/executor.h"
#include "server/network/peer/links.h"
#include "server/worker/recorder.h"

struct member;

extern const struct links_handler peers_handler;
void peers_send_messages(struct member *member);

/* Report this member's addresses, and whether it is blocked, to all linked members. */
void peers_send_facts(struct member *member);

/*
 * Return true if member INDEX in identity.members is this member or linked to it, and is not
 * blocked.
 */
bool peers_is_working(const struct member *member, unsigned index);

void peers_on_identity(struct member *member, struct identity_item *item);
void peers_on_scan(struct member *member, struct scan_item *item);

#endif
