/* Compares the leader's links with their state at the end of the previous run. */
#include "server/member/link_loss.h"

#include "server/member/state.h"

void
link_loss_report(struct member *member)
{
	if (member->view.role != ROLE_LEADER)
		return;
	for (unsigned i = 0; i < member->identity.member_count; i++) {
		uint64_t id = member->identity.members[i].id;
		bool was_linked = member->leadership.linked[i] == id;
		bool is_linked = links_is_up(member->links, id);

		member->leadership.linked[i] = is_linked ? id : 0;
		if (was_linked && !is_linked)
			member_step(member, &(struct paxos_event){.type = EVENT_LINK_DOWN,
			                                          .link_down = id});
	}
}
