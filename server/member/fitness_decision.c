/* The transitions between the states of fitness_decision.h. */
#include "server/member/fitness_decision.h"

#include <sys/param.h>

#include "shared/protocol/slow_member.h"

static uint64_t
lateness_of(const struct fitness_facts *facts)
{
	return MAX(MAX(facts->storage, facts->pauses), facts->links);
}

static bool
is_slow(const struct fitness_facts *facts)
{
	/* Such a candidate has prompt links to a majority, whose own reports may not arrive. */
	if (facts->has_better_candidate && facts->links >= FITNESS_MOSTLY)
		return true;
	/* A handover that needs a slow disk or link takes seconds, and gains little. */
	return facts->has_candidate &&
	       (facts->has_better_majority ? lateness_of(facts) >= FITNESS_OFTEN
	                                   : facts->pauses >= FITNESS_MOSTLY);
}

static bool
is_retired(const struct fitness_decision *decision, const struct fitness_facts *facts)
{
	if (facts->is_leader || facts->now_ms >= decision->dispensable_until_ms)
		return false;
	if (decision->state == FITNESS_RETIRED)
		return facts->storage >= FITNESS_RARELY;
	return facts->has_better_majority && facts->storage >= FITNESS_MOSTLY;
}

/* A pause also makes the links look late, so it is the cause if it is enough by itself. */
static const char *
cause_of(enum fitness_state state, const struct fitness_facts *facts)
{
	if (state == FITNESS_RETIRED || facts->storage == lateness_of(facts))
		return SLOW_STORAGE;
	return facts->pauses >= MIN(lateness_of(facts) / 2, FITNESS_OFTEN) ? SLOW_PAUSES
	                                                                   : SLOW_LINKS;
}

static enum fitness_state
next_state(const struct fitness_decision *decision, const struct fitness_facts *facts)
{
	if (is_retired(decision, facts))
		return FITNESS_RETIRED;
	if (is_slow(facts))
		return FITNESS_SLOW;
	if (decision->state != FITNESS_NORMAL && decision->recovering_left_ms > 0 &&
	    lateness_of(facts) >= FITNESS_RARELY)
		return FITNESS_RECOVERING;
	return FITNESS_NORMAL;
}

struct fitness_decision
fitness_decide(struct fitness_decision before, const struct fitness_facts *facts)
{
	struct fitness_decision next = before;

	/* A moment in which another member is late too must not bring the clients back. */
	if (facts->has_better_majority && facts->has_better_neighbour)
		next.dispensable_until_ms = facts->now_ms + facts->hold_ms;
	next.recovering_left_ms -= MIN(next.recovering_left_ms, facts->step_ms);
	next.state = next_state(&next, facts);
	switch (next.state) {
	case FITNESS_NORMAL: next.problem = nullptr; break;
	case FITNESS_SLOW:
	case FITNESS_RETIRED:
		next.problem = cause_of(next.state, facts);
		next.recovering_left_ms = facts->hold_ms;
		break;
	case FITNESS_RECOVERING: break;
	}
	return next;
}
