/*
 * What the leader proposes as time passes: the end of the sessions and leases that
 * fell silent, and of the nodes whose time has come.
 *
 * Both remove what is there, so they are proposed with the disk nearly full too,
 * and only wait while the journal can take nothing at all.
 *
 * Clients renew their sessions after a third of the timeout.  When many renewals arrive only in the
 * last third, clients are alive but slow to get through, as when thousands reconnect at once, and
 * others are probably still on their way.  Expiry is then postponed, by a bounded time.
 */
#include "server/member/session/expiry.h"

#include <sys/param.h>

#include "server/base/log.h"
#include "server/member/leadership.h"
#include "server/member/proposals.h"
#include "server/member/state.h"
#include "shared/base/check.h"

/* Expiries proposed in one look, every HOUSEKEEPING_MS.  When thousands run out at once, as after a
 * network's failure, everybody else's requests come in between. */
#define EXPIRE_LIMIT 100

/* A proposed COLLECT may not be taken, the window being full. */
#define COLLECT_AGAIN_MS 1000

/* Cluster time goes on from the last command when leaders change.  So that nodes do not wait much
 * longer than they should where nothing is written, there is a command at least this often. */
#define CLOCK_KEPT_MS 60000

/* This many late renewals within LATE_WINDOW_MS, plus one for every LATE_SHARE sessions, postpone
 * expiry. */
#define LATE_MIN       16
#define LATE_SHARE     1000
#define LATE_WINDOW_MS 1000

struct expiry {
	uint64_t late_count, late_since_ms; /* the current window */
	uint64_t postponed_until_ms;
	/* Cluster time: when the next node is due, and of the last command. */
	uint64_t next_due_ms, applied_ms;
	uint64_t collect_slot;     /* of the COLLECT proposed last */
	uint64_t collect_again_ms; /* when to propose another if that was not taken */
};

struct expiry *
expiry_new(void)
{
	struct expiry *expiry = check_calloc(1, sizeof *expiry);

	expiry->next_due_ms = UINT64_MAX;
	return expiry;
}

void
expiry_on_progress(struct member *member, const struct progress_item *item)
{
	member->expiry->next_due_ms = item->next_due_ms;
	member->expiry->applied_ms = item->uptime_ms;
}

uint64_t
expiry_collects(const struct member *member)
{
	return member->expiry->collect_slot;
}

static void
propose_expiry(void *context, uint64_t session, uint64_t generation)
{
	struct member *member = context;
	struct command command = {
		.type = COMMAND_EXPIRE,
		.session = session,
		.generation = generation,
		.ballot = {member->view.ballot.epoch, member->view.ballot.round,
	                   member->view.ballot.member},
	};

	proposals_add_command(member, &command);
}

/* While elections repeat, the next one shall lose at most a quarter of this leader's time. */
static uint64_t
clock_interval_ms(const struct member *member)
{
	uint64_t serving_ms = member->now_ms - member->leadership.serving_since_ms;

	if (!marks_is_unstable(member, CLOCK_KEPT_MS))
		return CLOCK_KEPT_MS;
	return MIN(MAX(serving_ms / 4, MARK_AFTER_MS), CLOCK_KEPT_MS);
}

/* One at a time: what is left over is found once that one has been applied. */
static void
collect(struct member *member)
{
	struct command command = {.type = COMMAND_COLLECT};
	struct expiry *expiry = member->expiry;
	uint64_t uptime_ms = member_uptime_ms(member);

	if (expiry->next_due_ms == UINT64_MAX && !sessions_have_marks(member->sessions))
		return;
	if (uptime_ms < expiry->next_due_ms &&
	    uptime_ms < expiry->applied_ms + clock_interval_ms(member))
		return;
	if (member->applied < expiry->collect_slot && member->now_ms < expiry->collect_again_ms)
		return;
	proposals_add_command(member, &command);
	expiry->collect_slot = member->view.length + proposals_count(member);
	expiry->collect_again_ms = member->now_ms + COLLECT_AGAIN_MS;
}

/* What the core would not take now would be proposed again only after a while. */
static unsigned
expire_limit(const struct member *member)
{
	uint64_t window = member->options.window_entries;
	uint64_t used = member->view.length - member->view.chosen + proposals_count(member);

	if (window == 0 || window > used + EXPIRE_LIMIT)
		return EXPIRE_LIMIT;
	return window > used ? (unsigned)(window - used) : 0;
}

static void
count_late_renewals(struct member *member)
{
	struct expiry *expiry = member->expiry;
	uint64_t count = sessions_take_late(member->sessions);
	uint64_t least =
		member->options.late_renewals != 0 ? member->options.late_renewals : LATE_MIN;

	if (count == 0)
		return;
	if (member->now_ms >= expiry->late_since_ms + LATE_WINDOW_MS) {
		expiry->late_since_ms = member->now_ms;
		expiry->late_count = 0;
	}
	expiry->late_count += count;
	if (expiry->late_count < least + sessions_count(member->sessions) / LATE_SHARE)
		return;
	if (member->now_ms >= expiry->postponed_until_ms)
		log_warning("postponing the expiry of sessions and leases: many keepalives are "
		            "arriving late, so members or clients are overloaded or reconnecting "
		            "late=%lu",
		            (unsigned long)expiry->late_count);
	expiry->postponed_until_ms = member->now_ms + EXPIRY_POSTPONED_FOR_MS;
}

/* How long after its deadline a session expires at present. */
static uint64_t
grace_ms(const struct member *member)
{
	/* Keepalives may be here, or on their way, for as long as everything else is late. */
	uint64_t delay_ms = paxos_delay_ms(member->paxos, member->now_ms);
	uint64_t most_ms = member->options.expiry_grace_ms != 0 ? member->options.expiry_grace_ms
	                                                        : EXPIRY_GRACE_MAX_MS;

	if (member->now_ms >= member->expiry->postponed_until_ms)
		return delay_ms;
	return most_ms > delay_ms ? most_ms : delay_ms;
}

uint64_t
expiry_remaining_ms(const struct member *member, uint64_t id)
{
	uint64_t now_ms = member->now_ms, remaining_ms = 0;

	sessions_remaining(member->sessions, id, now_ms - MIN(grace_ms(member), now_ms),
	                   &remaining_ms);
	return remaining_ms;
}

void
expiry_tick(struct member *member)
{
	uint64_t grace;

	marks_tick(member);
	if (!member_leads(member))
		return;
	count_late_renewals(member);
	if (member->disk.is_full)
		return;
	grace = grace_ms(member);
	sessions_expire(member->sessions, member->now_ms > grace ? member->now_ms - grace : 0,
	                expire_limit(member), propose_expiry, member);
	collect(member);
}
