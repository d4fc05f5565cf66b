/*
 * Pledges: what the disks of members have been said to hold, and whether one was put
 * back to an earlier state.
 *
 * A member on an older copy of its disk has forgotten promises and accepted values
 * that others count on; with a few more who lack them it could choose other values.
 * It cannot know that by itself, but whoever it has told can:
 *
 *   - everybody remembers the most that each disk has been said to hold, by its member
 *     (PREPARE, PROMISE, ACCEPTED, HELLO) or by others;
 *   - all of that is the first thing that a member tells when a link comes up, and what
 *     has grown is told again every NEWS_MS;
 *   - it is written to DATA/pledges every KEEP_MS, so that it outlives a restart;
 *   - who hears that its own disk held more than it ever had here stops, and does not
 *     start again on that disk, because it has written that down too.
 *
 * Promised: a member whose disk was put back does not vote for, follow or lead anybody
 * who knows what it had; and whoever is linked with one that knows, knows it NEWS_MS
 * later.  Not promised: anything where all who knew are away, have forgotten it (what
 * they heard within KEEP_MS of a power cut) or never heard it (what a
 * leader wrote in its last NEWS_MS).  With the others the member may then have accepted
 * newer values, and nothing shows any more that it lacked older ones but their logs, see
 * contradicts_chosen() in peers.c.
 *
 * A member on a sound disk is never stopped.  What a disk is said to hold was durable
 * before it was said, and was noted here before it left, so while the process lives it
 * is in the table.  After a restart it is on the disk, because two things never go back
 * there:
 *
 *   - the promised ballot;
 *   - the accepted ballot and, while that stays the same, the length of the log.  A log
 *     is only cut in one write with a higher ballot, or with values that reach as far.
 *
 * So nothing depends on when, how often and in which order things are heard, on clocks,
 * or on who remembers how much.  A new disk has a new id, of which nobody has heard
 * anything.
 */
#include "server/member/pledges.h"

#include <stdio.h>
#include <string.h>

#include "server/member/changes.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define NEWS_MS 100
#define KEEP_MS 1000

struct pledges {
	struct durable_state rows[MEMBERS_MAX]; /* as identity.members */
	uint64_t changes, changes_told, changes_kept;
	uint64_t told_ms, kept_ms;
};

struct pledges *
pledges_new(void)
{
	return check_calloc(1, sizeof(struct pledges));
}

struct durable_state *
pledges_of(const struct member *member, unsigned index)
{
	return &member->pledges->rows[index];
}

void
pledges_on_members(struct member *member, const struct identity *next)
{
	struct pledges *pledges = member->pledges;

	changes_move_rows(member, next, pledges->rows, sizeof pledges->rows[0]);
}

static int
compare_logs(const struct durable_state *a, const struct durable_state *b)
{
	int order = ballot_compare(a->accepted, b->accepted);

	if (order != 0)
		return order;
	return a->length < b->length ? -1 : a->length > b->length;
}

static bool
is_more(const struct durable_state *said, const struct durable_state *known)
{
	return ballot_compare(said->promised, known->promised) > 0 || compare_logs(said, known) > 0;
}

/* The disk of member INDEX holds, or held, what is SAID. */
static void
learn(struct member *member, unsigned index, const struct durable_state *said)
{
	struct durable_state *known = pledges_of(member, index);

	if (!is_more(said, known))
		return;
	if (ballot_compare(said->promised, known->promised) > 0)
		known->promised = said->promised;
	if (compare_logs(said, known) > 0) {
		known->accepted = said->accepted;
		known->length = said->length;
	}
	member->pledges->changes++;
}

void
pledges_note(struct member *member, uint64_t from, const struct paxos_message *message)
{
	struct durable_state said = {.promised = message->ballot};

	switch (message->type) {
	case MESSAGE_PREPARE: break;
	case MESSAGE_PROMISE:
		said.accepted = message->accepted;
		said.length = message->length;
		break;
	case MESSAGE_ACCEPTED:
		said.accepted = message->ballot;
		said.length = message->length;
		break;
	default: return;
	}
	learn(member, member_index(member, from), &said);
}

void
pledges_on_hello(struct member *member, const struct hello *hello)
{
	const struct hello_pledge *pledge = &hello->pledge;
	const struct durable_state said = {
		.promised = {pledge->promised[0], pledge->promised[1], pledge->promised[2]},
		.accepted = {pledge->accepted[0], pledge->accepted[1], pledge->accepted[2]},
		.length = pledge->length,
	};
	unsigned index = member_index(member, hello->member_id);

	if (pledge->is_known) /* a snapshot connection has none */
		learn(member, index, &said);
}

/* ---- telling and keeping ---- */

/* What a leader accepts from itself is in no message, so this member's own disk is looked at. */
static unsigned
gather(struct member *member, struct pledge *pledges)
{
	unsigned count = 0;

	learn(member, member_index(member, member->identity.self), paxos_durable(member->paxos));
	for (unsigned i = 0; i < member->identity.member_count; i++) {
		const struct member_identity *known = &member->identity.members[i];

		if (!known->has_disk_id)
			continue;
		memcpy(pledges[count].disk_id, known->disk_id, DISK_ID_SIZE);
		pledges[count++].held = *pledges_of(member, i);
	}
	return count;
}

static void
tell(struct member *member, const struct pledge *pledges, unsigned count, uint64_t peer)
{
	buffer_clear(&member->scratch);
	pledges_encode(&member->scratch, pledges, count);
	links_send(member->links, peer, FRAME_PLEDGES, buffer_slice(&member->scratch));
}

void
pledges_on_up(struct member *member, uint64_t peer)
{
	struct pledge pledges[MEMBERS_MAX];

	tell(member, pledges, gather(member, pledges), peer);
}

static void
tell_news(struct member *member)
{
	struct pledge pledges[MEMBERS_MAX];
	unsigned count;

	if (member->pledges->changes == member->pledges->changes_told ||
	    member->now_ms < member->pledges->told_ms + NEWS_MS)
		return;
	count = gather(member, pledges);
	for (unsigned i = 0; i < member->identity.member_count; i++)
		tell(member, pledges, count, member->identity.members[i].id);
	member->pledges->changes_told = member->pledges->changes;
	member->pledges->told_ms = member->now_ms;
}

static void
keep(struct member *member)
{
	struct pledge pledges[MEMBERS_MAX];

	if ((member->pledges->changes == member->pledges->changes_kept &&
	     !keeper_has_failed(member->keeper)) ||
	    member->now_ms < member->pledges->kept_ms + KEEP_MS || member->disk.has_missing_files ||
	    !keeper_write(member->keeper, pledges, gather(member, pledges)))
		return;
	member->pledges->changes_kept = member->pledges->changes;
	member->pledges->kept_ms = member->now_ms;
}

/* Nobody else counts on the disk of a member that is alone. */
static bool
is_alone(const struct member *member)
{
	return member->identity.member_count == 1;
}

void
pledges_tick(struct member *member)
{
	if (is_alone(member))
		return;
	learn(member, member_index(member, member->identity.self), paxos_durable(member->paxos));
	tell_news(member);
	keep(member);
}

/* ---- an older disk ---- */

/* The first sentences are what fits into a refusal. */
static void
explain(const struct member *member, const struct durable_state *said, char *why)
{
	const struct durable_state *found =
		pledges_of(member, member_index(member, member->identity.self));
	char said_text[BALLOT_TEXT_SIZE], found_text[BALLOT_TEXT_SIZE];

	snprintf(why, MEMBER_WHY_SIZE,
	         "the disk of member %s was rolled back to an earlier state and has lost its Paxos "
	         "promises or accepted entries; restore an up-to-date copy or keep the member "
	         "stopped, see synodd(8), DAMAGE; promised: %s, now %s; slots: %lu, now %lu",
	         member->name, ballot_format(said->promised, said_text),
	         ballot_format(found->promised, found_text), (unsigned long)said->length,
	         (unsigned long)found->length);
}

/* The others are told why, and what proves it is written down, so that this member does not start
 * again on this disk and meet somebody who knows nothing. */
static void
stop_for_older_disk(struct member *member, const struct pledge *pledge)
{
	char why[MEMBER_WHY_SIZE];

	explain(member, &pledge->held, why);
	for (unsigned i = 0; i < member->identity.member_count; i++)
		links_refuse(member->links, member->identity.members[i].id, SYNOD_WRONG_DISK, why);
	pledges_write(member->options.disk, member->options.data, PLEDGE_PLACE_LAST, pledge, 1);
	member_fatal(member, SYNOD_WRONG_DISK, why);
}

/* What somebody knows of a disk.  False if it is this member's own, which has held more than it
 * does. */
static bool
is_borne_out(struct member *member, const struct pledge *pledge)
{
	const struct identity *identity = &member->identity;

	for (unsigned i = 0; i < identity->member_count; i++) {
		const struct member_identity *known = &identity->members[i];

		if (!known->has_disk_id || memcmp(known->disk_id, pledge->disk_id, DISK_ID_SIZE))
			continue;
		if (known->id == identity->self)
			return !is_more(&pledge->held, pledges_of(member, i));
		learn(member, i, &pledge->held);
	}
	return true; /* of a disk that this member has not met */
}

int
pledges_on_news(struct member *member, uint64_t from, struct slice body)
{
	struct pledge pledges[MEMBERS_MAX];
	unsigned count;

	(void)from;
	if (pledges_decode(body, pledges, &count))
		return SYNOD_BAD_MESSAGE;
	for (unsigned i = 0; i < count; i++) {
		if (is_borne_out(member, &pledges[i]))
			continue;
		stop_for_older_disk(member, &pledges[i]);
		return SYNOD_WRONG_DISK;
	}
	return SYNOD_OK;
}

/* ---- starting and stopping ---- */

int
pledges_open(struct member *member, const struct durable_state *found, char *why)
{
	struct pledge pledges[PLEDGE_PLACES * MEMBERS_MAX];
	unsigned count = pledges_read(member->options.disk, member->options.data, pledges);

	learn(member, member_index(member, member->identity.self), found);
	for (unsigned i = 0; i < count; i++) {
		if (is_borne_out(member, &pledges[i]))
			continue;
		explain(member, &pledges[i].held, why);
		return SYNOD_WRONG_DISK;
	}
	return SYNOD_OK;
}

void
pledges_close(struct member *member)
{
	struct pledge pledges[MEMBERS_MAX];

	keeper_stop(member->keeper);
	if (member->pledges->changes != member->pledges->changes_kept && !is_alone(member) &&
	    !member->disk.has_missing_files)
		pledges_write(member->options.disk, member->options.data, PLEDGE_PLACE_A, pledges,
		              gather(member, pledges));
}
