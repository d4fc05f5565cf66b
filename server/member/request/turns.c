/*
 * Turns: whose write is carried out next.
 *
 * What is under way goes before all that comes later, so it is bounded.  Each session may always
 * have its share of that: who asks for little waits for nobody.  What others leave of theirs goes
 * to those who want more: their writes wait here, each session's in their order, and the sessions
 * take turns by the bytes that they ask for (Shreedhar and Varghese, "Efficient Fair Queuing using
 * Deficit Round Robin").
 *
 * How many bytes may be under way is learnt: less when writes take longer than TAKES_MS, and than
 * twice what some of the last seconds took (the network may be long), more when they do not.
 *
 * While some ask for little and others for much, a leader has less under way: what it can do while
 * a write is on its way to the disks of a majority, and a little more.  So nothing stands idle, and
 * whoever asks for little waits about twice as long as if he were alone, rather than for all that
 * the others want.
 *
 * A leader does so with what other members forward, too, and each of them with what it forwards.
 *
 * Bytes that are travelling between distant members delay no other write, so both limits leave room
 * for them (shared/net/window.h).
 */
#include "server/member/request/turns.h"

#include <stdlib.h>

#include "server/member/leadership.h"
#include "server/member/request/pending.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/hash_map.h"
#include "shared/net/window.h"

/* A small write costs time as well: so many bytes besides its own. */
#define WRITE_COST 1024

/* So much a session may always have under way. */
#define LITTLE (8u << 10)
/* One that has more than this, and what waits counts, asks for much. */
#define MUCH (32u << 10)
/* Who asks for one write at a time is thought of for so long, and who asks for much. */
#define LITTLE_MS 5000
#define MUCH_MS   100

/* Under way meanwhile: so much, and so much for each microsecond until a write is chosen.  That is
 * about what a member can do. */
#define SHARED_BYTES        (32u << 10)
#define SHARED_BYTES_PER_US 128

/* What a session may take each time when all sessions in the ring have had their turns. */
#define QUANTUM   (16u << 10)

#define TAKES_MS  20
#define WINDOW_MS 5000 /* the quickest write of this one and the one before is remembered */

/* The writes of one session, or of a connection without one, as long as there are any. */
struct flow {
	struct hash_entry by_key;
	struct flow *next, *previous; /* in the ring, if it has writes that wait */
	struct pending *first, **end;
	size_t waiting_bytes;
	size_t under_way;
	bool has_had_more; /* than one write at a time */
	size_t credit;
};

struct turns {
	struct hash_map flows;
	struct flow *first; /* of the ring: whose turn is next; NULL: nobody waits */
	size_t under_way;
	size_t in_turn;       /* of that, what was beyond somebody's share */
	size_t limit;         /* of what is under way */
	uint64_t lowered_ms;  /* when it last was */
	uint64_t window_ms;   /* the beginning of this one */
	uint64_t quickest[2]; /* in ms: of this window, of the one before; UINT64_MAX: none */
	/* Until when there is somebody who asks for one at a time, and somebody who asks for much.
	 */
	uint64_t little_ms, much_ms;
	uint64_t choosing_us; /* a quarter of the small writes take less until they are chosen */
	uint64_t path_us;
	struct window window;
};

struct turns *
turns_new(void)
{
	struct turns *turns = check_calloc(1, sizeof *turns);

	turns->limit = TURNS_UNDER_WAY_MAX;
	turns->quickest[0] = turns->quickest[1] = UINT64_MAX;
	return turns;
}

size_t
turns_under_way(const struct member *member)
{
	return member->turns->under_way;
}

void
turns_set_distance(struct member *member, uint64_t path_us)
{
	member->turns->path_us = path_us;
}

/* ---- flows ---- */

static struct flow *
flow_of(struct turns *turns, const struct pending *pending)
{
	uint64_t key = pending->session ? pending->session : pending->connection->id;
	struct flow *flow =
		HASH_ITEM(hash_map_find(&turns->flows, hash_integer(key)), struct flow, by_key);

	if (!flow) {
		flow = check_calloc(1, sizeof *flow);
		flow->end = &flow->first;
		hash_map_insert(&turns->flows, &flow->by_key, hash_integer(key));
	}
	return flow;
}

static void
forget_if_idle(struct turns *turns, struct flow *flow)
{
	if (flow->under_way > 0 || flow->first)
		return;
	hash_map_remove(&turns->flows, &flow->by_key);
	free(flow);
}

/* Its turn comes after all others'. */
static void
enter_ring(struct turns *turns, struct flow *flow)
{
	struct flow *first = turns->first ? turns->first : flow;

	flow->previous = turns->first ? first->previous : flow;
	flow->next = first;
	flow->previous->next = flow;
	first->previous = flow;
	turns->first = first;
}

static void
leave_ring(struct turns *turns, struct flow *flow)
{
	flow->previous->next = flow->next;
	flow->next->previous = flow->previous;
	if (turns->first == flow)
		turns->first = flow->next != flow ? flow->next : NULL;
}

/* ---- waiting ---- */

static void
wait_for_turn(struct member *member, struct flow *flow, struct pending *pending)
{
	if (!flow->first) {
		flow->credit = 0;
		enter_ring(member->turns, flow);
	}
	pending->next = NULL;
	*flow->end = pending;
	flow->end = &pending->next;
	flow->waiting_bytes += pending->write.turn.cost;
}

/* The first write of those whose turn it is. */
static struct pending *
take_first(struct turns *turns)
{
	struct flow *flow = turns->first;
	struct pending *pending = flow->first;

	flow->credit -=
		flow->credit < pending->write.turn.cost ? flow->credit : pending->write.turn.cost;
	flow->waiting_bytes -= pending->write.turn.cost;
	flow->first = pending->next;
	if (!flow->first) {
		flow->end = &flow->first;
		leave_ring(turns, flow);
	}
	return pending;
}

/* Whoever cannot afford its next write yet is passed over this time. */
static void
find_next(struct turns *turns)
{
	while (turns->first->credit < turns->first->first->write.turn.cost) {
		turns->first->credit += QUANTUM;
		turns->first = turns->first->next;
	}
}

/* ---- shares ---- */

static bool
is_shared(const struct member *member)
{
	const struct turns *turns = member->turns;

	return member->now_ms < turns->little_ms && member->now_ms < turns->much_ms &&
	       member_leads(member);
}

size_t
turns_limit(const struct member *member)
{
	const struct turns *turns = member->turns;
	size_t distant = window_bytes(&turns->window, member->now_us, TURNS_DISTANT_MAX);
	size_t limit = distant > turns->limit ? distant : turns->limit;
	size_t shared = SHARED_BYTES + turns->choosing_us * SHARED_BYTES_PER_US + distant;

	return is_shared(member) && shared < limit ? shared : limit;
}

/* FLOW has not used up its share, even with COST more. */
static bool
has_share(const struct member *member, const struct flow *flow, size_t cost)
{
	return flow->under_way + cost <= turns_limit(member) / member->turns->flows.count ||
	       (flow->under_way == 0 && cost <= LITTLE);
}

/* Others leave something of theirs.  However many there are that ask for little, those who ask for
 * more have one write under way among them. */
static bool
has_room(const struct member *member)
{
	const struct turns *turns = member->turns;

	return turns->under_way < turns_limit(member) || turns->in_turn == 0;
}

/* ---- carrying out ---- */

static void
begin(struct member *member, struct pending *pending)
{
	struct turns *turns = member->turns;

	pending->write.turn.exceeds_share =
		!has_share(member, pending->write.turn.flow, pending->write.turn.cost);
	if (pending->write.turn.exceeds_share)
		turns->in_turn += pending->write.turn.cost;

	pending->write.turn.begun_us = member->now_us;
	pending->write.turn.is_in_flight = true;
	pending->write.turn.flow->has_had_more |= pending->write.turn.flow->under_way > 0;
	pending->write.turn.flow->under_way += pending->write.turn.cost;
	turns->under_way += pending->write.turn.cost;
}

static bool
may_begin(const struct member *member, const struct flow *flow, size_t cost)
{
	if (flow->first)
		return false;
	return has_share(member, flow, cost) || (!member->turns->first && has_room(member));
}

enum turn
turns_take(struct member *member, struct pending *pending, size_t size)
{
	struct flow *flow = flow_of(member->turns, pending);

	pending->write.turn.flow = flow;
	pending->write.turn.cost = size + WRITE_COST;
	if (flow->under_way + flow->waiting_bytes + pending->write.turn.cost > MUCH)
		member->turns->much_ms = member->now_ms + MUCH_MS;
	if (may_begin(member, flow, pending->write.turn.cost)) {
		begin(member, pending);
		return TURN_NOW;
	}
	if (flow->waiting_bytes + pending->write.turn.cost > TURNS_WAITING_MAX)
		return TURN_REFUSED;
	wait_for_turn(member, flow, pending);
	return TURN_QUEUED;
}

struct pending *
turns_next(struct member *member)
{
	struct turns *turns = member->turns;
	struct pending *pending;

	if (!turns->first)
		return NULL;
	if (!has_share(member, turns->first, turns->first->first->write.turn.cost)) {
		if (!has_room(member))
			return NULL;
		find_next(turns);
	}
	pending = take_first(turns);
	begin(member, pending);
	return pending;
}

/* The quickest of the last seconds has waited for little. */
static uint64_t
usual_ms(struct turns *turns, uint64_t now_ms, uint64_t took_ms)
{
	if (now_ms >= turns->window_ms + WINDOW_MS) {
		turns->window_ms = now_ms;
		turns->quickest[1] = turns->quickest[0];
		turns->quickest[0] = UINT64_MAX;
	}
	if (took_ms < turns->quickest[0])
		turns->quickest[0] = took_ms;
	return turns->quickest[0] < turns->quickest[1] ? turns->quickest[0] : turns->quickest[1];
}

static void
learn_limit(struct turns *turns, uint64_t now_ms, const struct pending *pending)
{
	uint64_t took_ms = now_ms - pending->write.turn.begun_us / 1000;
	uint64_t usual = usual_ms(turns, now_ms, took_ms);

	if (took_ms <= TAKES_MS || took_ms <= 2 * usual) {
		turns->limit += pending->write.turn.cost / 8;
		if (turns->limit > TURNS_UNDER_WAY_MAX)
			turns->limit = TURNS_UNDER_WAY_MAX;
	} else if (pending->write.turn.begun_us / 1000 >=
	           turns->lowered_ms) { /* it knows of the last time */
		turns->limit /= 2;
		if (turns->limit < TURNS_UNDER_WAY_MIN)
			turns->limit = TURNS_UNDER_WAY_MIN;
		turns->lowered_ms = now_ms;
	}
}

/* In steps, three times as large down as up. */
static void
learn_choosing(struct turns *turns, const struct pending *pending)
{
	uint64_t step_us = turns->choosing_us / 64 + 1;

	if (pending->log.proposed_us == 0 || pending->log.chosen_us < pending->log.proposed_us ||
	    pending->write.turn.cost > LITTLE)
		return;
	if (pending->log.chosen_us - pending->log.proposed_us >= turns->choosing_us)
		turns->choosing_us += step_us;
	else
		turns->choosing_us -=
			3 * step_us < turns->choosing_us ? 3 * step_us : turns->choosing_us;
}

static void
end(struct member *member, struct pending *pending)
{
	struct turns *turns = member->turns;
	struct flow *flow = pending->write.turn.flow;

	learn_limit(turns, member->now_ms, pending);
	learn_choosing(turns, pending);
	window_note(&turns->window, pending->write.turn.cost, pending->write.turn.begun_us,
	            member->now_us, turns->path_us);
	flow->under_way -= pending->write.turn.cost;
	turns->under_way -= pending->write.turn.cost;
	if (pending->write.turn.exceeds_share)
		turns->in_turn -= pending->write.turn.cost;
	if (flow->under_way == 0 && !flow->first && !flow->has_had_more &&
	    op_class(pending->op) == OP_CLASS_WRITE)
		turns->little_ms = member->now_ms + LITTLE_MS;
}

void
turns_done(struct member *member, struct pending *pending)
{
	struct turns *turns = member->turns;
	struct flow *flow = pending->write.turn.flow;

	if (!flow)
		return;
	if (pending->write.turn.is_in_flight)
		end(member, pending);
	/* It has its share again, whoever's turn it is. */
	if (flow->first && has_share(member, flow, flow->first->write.turn.cost)) {
		leave_ring(turns, flow);
		enter_ring(turns, flow);
		turns->first = flow;
	}
	forget_if_idle(turns, flow);
}

void
turns_free(struct member *member)
{
	struct turns *turns = member->turns;

	while (turns->first)
		pending_free(member, take_first(turns));
	hash_map_fini(&turns->flows);
	free(turns);
}
