/* Decides whether a member is much slower than the others: a pure function.  See fitness.h. */
#ifndef SERVER_MEMBER_FITNESS_DECISION_H
#define SERVER_MEMBER_FITNESS_DECISION_H

#include <stdint.h>

/* Shares of the time in which a member was late. */
#define FITNESS_ALWAYS 1000000
#define FITNESS_MOSTLY (FITNESS_ALWAYS / 2)
#define FITNESS_OFTEN  (FITNESS_ALWAYS * 2 / 5)
#define FITNESS_RARELY (FITNESS_OFTEN / FITNESS_RATIO)

/* A member is much better than another if its share is this many times smaller. */
#define FITNESS_RATIO 3

enum fitness_state {
	FITNESS_NORMAL,
	/* Others are much better.  It reports that, gets no new clients, and gives up leadership.
	 */
	FITNESS_SLOW,
	/* It is also not ready, and moves its clients.  Only for the storage of a follower. */
	FITNESS_RETIRED,
	/* It was slow a moment ago, and still reports that: a member that keeps pausing has no
	 * reports from the others for short times. */
	FITNESS_RECOVERING,
};

struct fitness_facts {
	uint64_t now_ms;
	uint64_t step_ms; /* since the last decision, without long pauses */
	uint64_t hold_ms; /* how long a finding lasts unless it is confirmed */
	uint64_t storage, pauses, links;
	bool is_leader;
	bool has_better_majority;  /* of the voters */
	bool has_better_neighbour; /* a member of this site */
	bool has_candidate;        /* a voter could take over */
	bool has_better_candidate; /* a much better one, by a current report */
};

/* All zeros is the initial value. */
struct fitness_decision {
	enum fitness_state state;
	const char *problem; /* one of slow_member.h; nullptr in FITNESS_NORMAL */
	uint64_t recovering_left_ms;
	uint64_t dispensable_until_ms; /* better members can take its clients */
};

struct fitness_decision fitness_decide(struct fitness_decision before,
                                       const struct fitness_facts *facts);

#endif
