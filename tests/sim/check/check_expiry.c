/*
 * Overload ends no session early, and keeps none for ever.
 *
 * The linker routes the leader's calls of its session table through this file, which keeps its own
 * deadlines and compares each expiry with them.  All times are those of the member's clock.
 */
#include <stdlib.h>

#include "server/member/session/expiry.h"
#include "server/member/session/keepalives.h"
#include "server/member/state.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "tests/sim/oracle.h"
#include "tests/sim/run.h"

typedef void expire_function(void *context, uint64_t session, uint64_t generation);

struct expected_deadline {
	uint64_t session;
	uint64_t ms;
	bool is_proposed;
	bool is_counted; /* in the statistics */
};

struct leader {
	struct host *host;
	uint64_t incarnation;      /* of the host: its clock may begin again with the next one */
	uint64_t late_ms;          /* of the last late renewal; 0: none */
	uint64_t serving_since_ms; /* identifies the leadership in which that happened */
	struct expected_deadline *deadlines;
	size_t count, capacity;
	/* During sessions_expire(). */
	expire_function *propose;
	void *context;
	unsigned proposed_count;
};

struct check_expiry {
	struct leader leaders[MEMBERS_LIMIT];
};

struct check_expiry *
check_expiry_new(void)
{
	return check_calloc(1, sizeof(struct check_expiry));
}

void
check_expiry_free(struct check_expiry *check)
{
	for (unsigned i = 0; i < MEMBERS_LIMIT; i++)
		free(check->leaders[i].deadlines);
	free(check);
}

/* Return the record of the member that is running, or NULL. */
static struct leader *
running_leader(void)
{
	struct world *world = run_world();
	struct leader *leader;

	if (world == NULL || world->running == NULL || world->running->member == NULL)
		return NULL;
	leader = &oracle_expiry(world->oracle)->leaders[world->running->index];
	leader->host = world->running;
	if (leader->incarnation != leader->host->incarnation) {
		leader->incarnation = leader->host->incarnation;
		leader->late_ms = 0;
		leader->count = 0;
	}
	return leader;
}

static struct expected_deadline *
find(struct leader *leader, uint64_t session)
{
	for (size_t i = 0; i < leader->count; i++)
		if (leader->deadlines[i].session == session)
			return &leader->deadlines[i];
	return NULL;
}

/* Record the deadline that SESSION has been given, unless it is already expiring. */
static void
note_deadline(struct leader *leader, uint64_t session, uint64_t now_ms)
{
	struct expected_deadline *deadline = find(leader, session);
	uint64_t remaining_ms = 0;

	sessions_remaining(leader->host->member->sessions, session, now_ms, &remaining_ms);
	if (remaining_ms == 0)
		return;
	if (deadline == NULL) {
		ARRAY_RESERVE(leader->deadlines, leader->capacity, leader->count + 1);
		deadline = &leader->deadlines[leader->count++];
	}
	*deadline = (struct expected_deadline){.session = session, .ms = now_ms + remaining_ms};
}

static void
note_late_renewal(struct leader *leader)
{
	const struct member *member = leader->host->member;

	if (leader->host->world->options.expiry_grace_ms == 0) /* then one is not enough */
		return;
	leader->late_ms = member->now_ms;
	leader->serving_since_ms = member->leadership.serving_since_ms;
	leader->host->world->statistics.late_renewals++;
}

static bool
must_postpone(const struct leader *leader)
{
	const struct member *member = leader->host->member;

	return leader->late_ms != 0 &&
	       leader->serving_since_ms == member->leadership.serving_since_ms &&
	       member->now_ms < leader->late_ms + EXPIRY_POSTPONED_FOR_MS;
}

static void
on_expiry(void *context, uint64_t session, uint64_t generation)
{
	struct leader *leader = context;
	struct world *world = leader->host->world;
	struct expected_deadline *deadline = find(leader, session);
	uint64_t now_ms = leader->host->member->now_ms;

	CHECK(deadline != NULL);
	if (!deadline->is_proposed && must_postpone(leader) &&
	    now_ms < deadline->ms + world->options.expiry_grace_ms)
		world_fail(world, "expiry", "%s expires session %lu %lu ms after a late renewal",
		           leader->host->name, (unsigned long)session,
		           (unsigned long)(now_ms - leader->late_ms));
	deadline->is_proposed = true;
	leader->proposed_count++;
	leader->propose(leader->context, session, generation);
}

/* Fail if a session has outlived its deadline by more than it may.  Forget those that are gone. */
static void
check_survivors(struct leader *leader)
{
	struct world *world = leader->host->world;
	const struct member *member = leader->host->member;
	uint64_t delay_ms = paxos_delay_ms(member->paxos, member->now_ms);
	uint64_t grace_ms = world->options.expiry_grace_ms != 0 ? world->options.expiry_grace_ms
	                                                        : EXPIRY_GRACE_MAX_MS;

	for (size_t i = leader->count; i-- > 0;) {
		struct expected_deadline *deadline = &leader->deadlines[i];
		uint64_t remaining_ms;

		if (member->now_ms <= deadline->ms + delay_ms)
			continue;
		if (!sessions_remaining(member->sessions, deadline->session, 0, &remaining_ms)) {
			*deadline = leader->deadlines[--leader->count];
			continue;
		}
		if (deadline->is_proposed)
			continue;
		world->statistics.expiries_postponed += !deadline->is_counted;
		deadline->is_counted = true;
		if (member->now_ms > deadline->ms + grace_ms)
			world_fail(world, "expiry",
			           "%s keeps session %lu %lu ms after its deadline",
			           leader->host->name, (unsigned long)deadline->session,
			           (unsigned long)(member->now_ms - deadline->ms));
	}
}

__typeof__(sessions_add) __real_sessions_add, __wrap_sessions_add;
__typeof__(sessions_renew) __real_sessions_renew, __wrap_sessions_renew;
__typeof__(sessions_expire) __real_sessions_expire, __wrap_sessions_expire;
__typeof__(sessions_on_pause) __real_sessions_on_pause, __wrap_sessions_on_pause;
__typeof__(sessions_inherit) __real_sessions_inherit, __wrap_sessions_inherit;
__typeof__(keepalives_on_client) __real_keepalives_on_client, __wrap_keepalives_on_client;

void
__wrap_sessions_add(struct sessions *sessions, uint64_t session, bool is_lease, uint64_t generation,
                    uint64_t timeout_ms, uint64_t now_ms)
{
	struct leader *leader = running_leader();

	__real_sessions_add(sessions, session, is_lease, generation, timeout_ms, now_ms);
	if (leader != NULL)
		note_deadline(leader, session, now_ms);
}

bool
__wrap_sessions_renew(struct sessions *sessions, uint64_t session, bool is_lease, uint64_t now_ms,
                      uint64_t *timeout_ms)
{
	struct leader *leader = running_leader();
	bool is_renewed = __real_sessions_renew(sessions, session, is_lease, now_ms, timeout_ms);
	const struct expected_deadline *before;

	if (leader == NULL || !is_renewed)
		return is_renewed;
	before = find(leader, session);
	if (before != NULL && !is_lease && before->ms < now_ms + *timeout_ms / 3)
		note_late_renewal(leader);
	note_deadline(leader, session, now_ms);
	return true;
}

void
__wrap_sessions_on_pause(struct sessions *sessions, uint64_t pause_ms)
{
	struct leader *leader = running_leader();

	__real_sessions_on_pause(sessions, pause_ms);
	for (size_t i = 0; leader != NULL && i < leader->count; i++)
		leader->deadlines[i].ms += pause_ms;
}

void
__wrap_sessions_inherit(struct sessions *sessions, uint64_t session, uint64_t silent_ms)
{
	struct leader *leader = running_leader();
	struct expected_deadline *deadline = leader != NULL ? find(leader, session) : NULL;

	__real_sessions_inherit(sessions, session, silent_ms);
	if (deadline == NULL)
		return;
	deadline->ms -= silent_ms < deadline->ms ? silent_ms : deadline->ms - 1;
	leader->host->world->statistics.marks_inherited++;
}

void
__wrap_sessions_expire(struct sessions *sessions, uint64_t now_ms, unsigned limit,
                       expire_function *each, void *context)
{
	struct leader *leader = running_leader();

	if (leader == NULL) {
		__real_sessions_expire(sessions, now_ms, limit, each, context);
		return;
	}
	leader->propose = each;
	leader->context = context;
	leader->proposed_count = 0;
	__real_sessions_expire(sessions, now_ms, limit, on_expiry, leader);
	if (leader->proposed_count < limit)
		check_survivors(leader);
}

void
__wrap_keepalives_on_client(void *owner, struct client *client, uint64_t number,
                            const uint64_t *leases, unsigned lease_count)
{
	struct leader *leader = running_leader();
	unsigned held = client->keepalives.held;

	__real_keepalives_on_client(owner, client, number, leases, lease_count);
	if (leader == NULL || client->session == 0 || client->keepalives.held > held)
		return;
	leader->host->world->statistics.keepalives_dropped++;
	if (held == 0 && lease_count == 0)
		world_fail(leader->host->world, "expiry",
		           "%s drops the only keepalive of session %lu", leader->host->name,
		           (unsigned long)client->session);
}
