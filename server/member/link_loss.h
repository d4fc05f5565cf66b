/* Tells the core when a link to another member has closed. */
#ifndef SERVER_MEMBER_LINK_LOSS_H
#define SERVER_MEMBER_LINK_LOSS_H

struct member;

/* Call at the end of each run.  A link can close during a Paxos step, so its own handler cannot
 * step the core. */
void link_loss_report(struct member *member);

#endif
