/*
 * What the leader proposes as time passes: the end of the sessions and leases that
 * fell silent, and of the nodes whose time has come.
 *
 * Both remove what is there, so they are proposed with the disk nearly full too,
 * and only wait while the journal can take nothing at all.
 */
#include "server/member/session/expiry.h"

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

struct expiry {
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

/* One at a time: what is left over is found once that one has been applied. */
static void
collect(struct member *member)
{
	struct command command = {.type = COMMAND_COLLECT};
	struct expiry *expiry = member->expiry;
	uint64_t uptime_ms = member_uptime_ms(member);

	if (expiry->next_due_ms == UINT64_MAX)
		return;
	if (uptime_ms < expiry->next_due_ms && uptime_ms < expiry->applied_ms + CLOCK_KEPT_MS)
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

void
expiry_tick(struct member *member)
{
	if (!member_leads(member) || member->disk.is_full)
		return;
	/* Keepalives may be here, or on their way, for as long as everything else is late. */
	sessions_expire(member->sessions,
	                member->now_ms - paxos_delay_ms(member->paxos, member->now_ms),
	                expire_limit(member), propose_expiry, member);
	collect(member);
}
