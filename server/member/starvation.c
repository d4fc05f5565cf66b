/* Measures this member's pauses, and ends a starved leadership: see starvation.h. */
#include "server/member/starvation.h"

#include <sys/param.h>

#include "server/base/log.h"
#include "server/member/state.h"

/* In multiples of election_timeout_max_ms.  One pause adds at most one to the deficit. */
#define STARVED_TIMEOUTS     3
#define DEFICIT_MAX_TIMEOUTS 4
/* If leading is what starves a member, this limits how often leadership moves on. */
#define UNFIT_TIMEOUTS 120

#define PAUSE_FRACTION 8 /* a timer that is late by this part of a timeout shows a pause */
#define RUNNING_WEIGHT 3

void
starvation_on_gap(struct member *member, uint64_t gap_ms)
{
	uint64_t *deficit_ms = &member->starvation.deficit_ms, timeout_ms;

	if (!member->startup.is_done)
		return;
	timeout_ms = paxos_patience_usual_ms(member->paxos);
	if (gap_ms > HOUSEKEEPING_MS + (timeout_ms / PAUSE_FRACTION))
		*deficit_ms += MIN(gap_ms, timeout_ms);
	else
		*deficit_ms -= MIN(*deficit_ms, RUNNING_WEIGHT * gap_ms);
	*deficit_ms = MIN(*deficit_ms, DEFICIT_MAX_TIMEOUTS * timeout_ms);
}

static bool
is_starved(const struct member *member)
{
	return member->starvation.deficit_ms >=
	       STARVED_TIMEOUTS * paxos_patience_usual_ms(member->paxos);
}

bool
starvation_is_recent(const struct member *member)
{
	return is_starved(member) || member->now_ms < member->starvation.unfit_until_ms;
}

bool
starvation_can_take_over(const struct member *member)
{
	return member->starvation.deficit_ms == 0 && !starvation_is_recent(member) &&
	       member->shutdown.deadline_ms == 0 && !member->disk.is_low && !member->disk.is_full &&
	       watchdog_blocked_ms(member) == 0;
}

/* Writes wait during a transfer, so its target must not have to catch up first. */
static bool
is_current_voter(const struct member *member, uint64_t id)
{
	struct paxos_voter voters[PAXOS_MEMBERS_MAX];
	unsigned count = paxos_voters(member->paxos, voters);

	for (unsigned i = 0; i < count; i++)
		if (voters[i].member == id)
			return !voters[i].is_learner && voters[i].matched >= member->view.chosen;
	return false;
}

void
starvation_on_offer(struct member *member, uint64_t id)
{
	struct paxos_event event = {.type = EVENT_TRANSFER, .transfer = id};
	uint64_t unfit_ms = UNFIT_TIMEOUTS * paxos_patience_usual_ms(member->paxos);

	if (member->view.role != ROLE_LEADER || !is_starved(member) ||
	    !is_current_voter(member, id))
		return;
	log_warning("transferring leadership: this member gets too little CPU time; check its "
	            "CPU limit and the load of its host");
	member->starvation = (struct starvation){.unfit_until_ms = member->now_ms + unfit_ms};
	member_step(member, &event);
}
