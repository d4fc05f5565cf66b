/* Compares state hashes, and stops a member that the majority contradicts: see checkpoints.h. */
#include "server/member/checkpoints.h"

#include <stdio.h>
#include <string.h>

#include "server/base/log.h"
#include "server/member/changes.h"
#include "server/member/levels.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"

#define SEND_MS 1000

/* A member that does not support this level stops on any mismatch with its leader. */
#define MAJORITY_RULE_LEVEL 4

struct checkpoint {
	uint64_t slot; /* 0: none */
	struct state_hash hash;
};

/* What one member has reported, and how that compares with this member's state. */
struct reporter {
	uint64_t id;
	struct checkpoint hashes[CHECKPOINTS_KEPT];
	uint64_t compared_slot; /* the highest */
	uint64_t mismatch_slot; /* the first of the current mismatch; 0: the states agree */
};

struct checkpoints {
	uint64_t slots[CHECKPOINTS_KEPT];       /* a round collects the hashes of one slot */
	struct reporter reporters[MEMBERS_MAX]; /* including this member */
	struct checkpoint applied;
	struct checkpoint newest;           /* that the executor has taken */
	struct checkpoint newest_confirmed; /* by a majority, at a multiple of CHECKPOINT_SLOTS */
	uint64_t confirmed_slot;            /* the highest at which a majority had this state */
	uint64_t sent_ms;
	bool has_diverged;
};

struct checkpoints *
checkpoints_new(void)
{
	return check_calloc(1, sizeof(struct checkpoints));
}

/* Return the entry of the known member ID.  A new member reuses the entry of one that has left. */
static struct reporter *
reporter_of(const struct member *member, uint64_t id)
{
	struct reporter *reporters = member->checkpoints->reporters;
	unsigned unused = 0;

	for (unsigned i = 0; i < MEMBERS_MAX; i++)
		if (reporters[i].id == id)
			return &reporters[i];
	while (unused < MEMBERS_MAX - 1 && member_find(member, reporters[unused].id) != NULL)
		unused++;
	reporters[unused] = (struct reporter){.id = id};
	return &reporters[unused];
}

static bool
is_equal(const struct checkpoint *a, const struct checkpoint *b)
{
	return a->slot == b->slot && a->hash.low == b->hash.low && a->hash.high == b->hash.high;
}

/* ---- sending ---- */

static void
send_hash(struct member *member, const struct checkpoint *own, bool is_for_older)
{
	if (own->slot == 0)
		return;
	buffer_clear(&member->scratch);
	pack_array(&member->scratch, 3);
	pack_u64(&member->scratch, own->slot);
	pack_u64(&member->scratch, own->hash.low);
	pack_u64(&member->scratch, own->hash.high);
	for (unsigned i = 0; i < member->identity.member_count; i++) {
		uint64_t id = member->identity.members[i].id;
		bool is_older = levels_of(member, i) < MAJORITY_RULE_LEVEL;

		if (id != member->identity.self && is_older == is_for_older)
			links_send(member->links, id, FRAME_CHECKPOINT,
			           buffer_slice(&member->scratch));
	}
}

/* ---- comparing ---- */

static bool
has_majority(const struct member *member, unsigned round, const struct checkpoint *candidate)
{
	unsigned votes = 0;

	for (unsigned i = 0; i < member->identity.member_count; i++) {
		const struct member_identity *known = &member->identity.members[i];

		if (!is_equal(&reporter_of(member, known->id)->hashes[round], candidate))
			continue;
		if (PLANTED(LEADER_HASH_DECIDES) && known->id == member->view.leader)
			return true;
		votes += known->part == PART_VOTER || PLANTED(LEARNER_HASH_COUNTS);
	}
	return votes + PLANTED(HALF_OF_HASHES_DECIDES) > changes_voters(member) / 2;
}

/* The executor keeps its open files until the process ends, which is then like any crash. */
static void
stop_diverged(struct member *member, const struct checkpoint *own)
{
	const struct member_options *options = &member->options;
	char why[MEMBER_WHY_SIZE];
	int error = SYNOD_OK;

	member->checkpoints->has_diverged = true;
	send_hash(member, own, false); /* for the logs of the others */
	links_flush(member->links);
	if (!PLANTED(DIVERGED_DATABASE_KEPT))
		error = snapshot_set_aside_diverged(options->disk, options->data);
	snprintf(why, sizeof why,
	         "state hash mismatch with a majority of the voters at slot %lu; %s; see "
	         "synodd(8), DAMAGE",
	         (unsigned long)own->slot,
	         error ? "cannot rename the database: move namespace.db and namespace.db-wal away "
	                 "before the next start"
	               : "the database was renamed to namespace.db.diverged: check this host's "
	                 "memory, then start the member to rebuild it");
	member_fatal(member, SYNOD_CORRUPT, why);
}

static void
note_comparison(struct reporter *other, const char *name, uint64_t slot, bool is_same)
{
	if (slot < other->compared_slot)
		return;
	other->compared_slot = slot;
	if (is_same && other->mismatch_slot != 0) {
		other->mismatch_slot = 0;
		log_info("the state hash agrees with member %s again at slot %lu", name,
		         (unsigned long)slot);
	} else if (!is_same && other->mismatch_slot == 0) {
		other->mismatch_slot = slot;
		log_error("state hash mismatch with member %s at slot %lu; a member stops only if "
		          "a majority of the voters contradicts it: see synodd(8), DAMAGE",
		          name, (unsigned long)slot);
	}
}

static void
compare(struct member *member, unsigned round)
{
	struct checkpoints *checkpoints = member->checkpoints;
	const struct checkpoint *own = &reporter_of(member, member->identity.self)->hashes[round];

	if (own->slot != checkpoints->slots[round] || checkpoints->has_diverged)
		return;
	for (unsigned i = 0; i < member->identity.member_count; i++) {
		const struct member_identity *known = &member->identity.members[i];
		struct reporter *other = reporter_of(member, known->id);
		const struct checkpoint *theirs = &other->hashes[round];

		if (theirs->slot != own->slot)
			continue;
		note_comparison(other, known->name, own->slot, is_equal(own, theirs));
		if (!is_equal(own, theirs) && has_majority(member, round, theirs)) {
			stop_diverged(member, own);
			return;
		}
	}
	if (!has_majority(member, round, own))
		return;
	if (own->slot > checkpoints->confirmed_slot)
		checkpoints->confirmed_slot = own->slot;
	if (own->slot % CHECKPOINT_SLOTS == 0 && own->slot > checkpoints->newest_confirmed.slot)
		checkpoints->newest_confirmed = *own;
}

/* A round keeps its slot until that is applied, or a member that lags far would never compare. */
static void
add_checkpoint(struct member *member, uint64_t from, const struct checkpoint *reported)
{
	unsigned round = reported->slot % CHECKPOINTS_KEPT;
	uint64_t *slot = &member->checkpoints->slots[round];

	if (PLANTED(EARLY_HASH_DROPPED) && reported->slot > member->checkpoints->applied.slot &&
	    from != member->identity.self)
		return;
	if (reported->slot > *slot && *slot <= member->applied)
		*slot = reported->slot;
	if (reported->slot != *slot)
		return;
	reporter_of(member, from)->hashes[round] = *reported;
	compare(member, round);
}

void
checkpoints_set_applied(struct member *member, uint64_t slot, struct state_hash hash)
{
	member->checkpoints->applied = (struct checkpoint){slot, hash};
}

void
checkpoints_on_progress(struct member *member, const struct progress_item *item)
{
	struct checkpoint *newest = &member->checkpoints->newest;

	checkpoints_set_applied(member, item->applied, item->hash);
	if (item->checkpoint_slot <= newest->slot)
		return;
	*newest = (struct checkpoint){item->checkpoint_slot, item->checkpoint};
	send_hash(member, newest, false);
	add_checkpoint(member, member->identity.self, newest);
}

int
checkpoints_on_frame(struct member *member, uint64_t from, struct slice body)
{
	struct checkpoint reported;
	struct cursor cursor;

	cursor_init(&cursor, body);
	if (cursor_array(&cursor) < 3)
		return SYNOD_BAD_MESSAGE;
	reported.slot = cursor_u64(&cursor);
	reported.hash.low = cursor_u64(&cursor);
	reported.hash.high = cursor_u64(&cursor);
	if (cursor.failed)
		return SYNOD_BAD_MESSAGE;
	/* The end of a restore changes the state without applying a slot. */
	if (reported.slot == 0 || restoring_is_pending(member))
		return SYNOD_OK;
	if (reported.slot == member->checkpoints->applied.slot)
		add_checkpoint(member, member->identity.self, &member->checkpoints->applied);
	add_checkpoint(member, from, &reported);
	return SYNOD_OK;
}

void
checkpoints_forget(struct member *member, uint64_t id)
{
	struct checkpoints *checkpoints = member->checkpoints;

	if (id == member->identity.self)
		memset(checkpoints, 0, sizeof *checkpoints);
	else
		*reporter_of(member, id) = (struct reporter){.id = id};
}

/* ---- reporting ---- */

/* Return the slot since which the connected member at INDEX has had another state, or 0. */
static uint64_t
mismatch_slot(const struct member *member, unsigned index)
{
	const struct member_identity *known = &member->identity.members[index];
	uint64_t slot = reporter_of(member, known->id)->mismatch_slot;

	if (slot == 0 || known->part == PART_OUTSIDER || !links_is_up(member->links, known->id))
		return 0;
	return slot;
}

bool
checkpoints_is_disputed(const struct member *member)
{
	for (unsigned i = 0; i < member->identity.member_count; i++)
		if (mismatch_slot(member, i) > member->checkpoints->confirmed_slot)
			return true;
	return false;
}

bool
checkpoints_describe(const struct member *member, char *text, size_t size)
{
	char names[MEMBERS_MAX * (MEMBER_NAME_MAX + sizeof ", ")];
	size_t used = 0;

	for (unsigned i = 0; i < member->identity.member_count; i++)
		if (mismatch_slot(member, i) != 0)
			used += (size_t)snprintf(names + used, sizeof names - used, "%s%s",
			                         used > 0 ? ", " : "",
			                         member->identity.members[i].name);
	if (used > 0)
		snprintf(text, size, "state hash mismatch with %.150s: %s", names,
		         checkpoints_is_disputed(member)
		                 ? "no majority of the voters has confirmed either state"
		                 : "a majority of the voters has this member's state");
	return used > 0;
}

void
checkpoints_tick(struct member *member)
{
	struct checkpoints *checkpoints = member->checkpoints;
	unsigned mismatches = 0;

	if (member->now_ms < checkpoints->sent_ms + SEND_MS || restoring_is_pending(member))
		return;
	checkpoints->sent_ms = member->now_ms;
	send_hash(member, &checkpoints->newest, false);
	send_hash(member, &checkpoints->applied, false);
	send_hash(member, &checkpoints->newest_confirmed, true);
	for (unsigned i = 0; i < member->identity.member_count; i++)
		mismatches += mismatch_slot(member, i) != 0;
	if (member->options.tallies != NULL)
		member->options.tallies->hash_mismatches = mismatches;
}
