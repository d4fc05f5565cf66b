/* Checkpoints: every CHECKPOINT_SLOTS slots members tell each other the hash of their state. */
#include "server/member/checkpoints.h"

#include <stdio.h>

#include "server/base/log.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"

/* The newest hash is repeated at this interval, for members that were down or cut off. */
#define SEND_MS 1000

struct peer_hash {
	struct checkpoint checkpoint;
	uint64_t from;
	bool is_from_leader;
};

struct checkpoints {
	struct checkpoint rows[CHECKPOINTS_KEPT];
	struct peer_hash early[CHECKPOINTS_KEPT][MEMBERS_MAX]; /* of slots not yet applied here */
	uint64_t logged[MEMBERS_MAX]; /* the slot of the last mismatch with each member */
	uint64_t newest;              /* slot */
	uint64_t sent_ms;
};

struct checkpoints *
checkpoints_new(void)
{
	return check_calloc(1, sizeof(struct checkpoints));
}

struct checkpoint *
checkpoints_at(const struct member *member, uint64_t slot)
{
	return &member->checkpoints->rows[slot / CHECKPOINT_SLOTS % CHECKPOINTS_KEPT];
}

static struct peer_hash *
early_hashes_at(const struct member *member, uint64_t slot)
{
	return member->checkpoints->early[slot / CHECKPOINT_SLOTS % CHECKPOINTS_KEPT];
}

static void
send_hash(struct member *member, uint64_t slot)
{
	buffer_clear(&member->scratch);
	pack_array(&member->scratch, 3);
	pack_u64(&member->scratch, slot);
	pack_u64(&member->scratch, checkpoints_at(member, slot)->hash.low);
	pack_u64(&member->scratch, checkpoints_at(member, slot)->hash.high);
	for (unsigned i = 0; i < member->identity.member_count; i++) {
		if (member->identity.members[i].id != member->identity.self)
			links_send(member->links, member->identity.members[i].id, FRAME_CHECKPOINT,
			           buffer_slice(&member->scratch));
	}
}

/* A member whose hash differs from the leader's has diverged: it keeps the evidence and stops. */
static void
compare(struct member *member, const struct peer_hash *other)
{
	const struct member_identity *peer = member_find(member, other->from);
	const struct checkpoint *theirs = &other->checkpoint;
	const struct checkpoint *own = checkpoints_at(member, theirs->slot);
	uint64_t *logged;
	char why[512];

	if (peer == NULL || theirs->slot == 0 || own->slot != theirs->slot ||
	    (own->hash.low == theirs->hash.low && own->hash.high == theirs->hash.high))
		return;
	snprintf(why, sizeof why,
	         "state hash mismatch between this member and %s at slot %lu; keep the data "
	         "directory for inspection and see synodd(8), DAMAGE",
	         peer->name, (unsigned long)own->slot);
	logged = &member->checkpoints->logged[member_index(member, other->from)];
	if (other->is_from_leader) {
		send_hash(member, own->slot); /* the leader may be the one that is wrong */
		links_flush(member->links);
		member_fatal(member, SYNOD_CORRUPT, why);
	} else if (*logged != own->slot) {
		*logged = own->slot;
		log_error("%s", why);
	}
}

void
checkpoints_on_progress(struct member *member, const struct progress_item *item)
{
	uint64_t slot = item->checkpoint_slot;

	if (slot == 0 || slot == member->checkpoints->newest)
		return;
	member->checkpoints->newest = slot;
	*checkpoints_at(member, slot) = (struct checkpoint){slot, item->checkpoint};
	for (unsigned i = 0; i < MEMBERS_MAX; i++)
		compare(member, &early_hashes_at(member, slot)[i]);
}

void
checkpoints_tick(struct member *member)
{
	struct checkpoints *checkpoints = member->checkpoints;

	if (checkpoints->newest == 0 || member->now_ms < checkpoints->sent_ms + SEND_MS)
		return;
	checkpoints->sent_ms = member->now_ms;
	send_hash(member, checkpoints->newest);
}

/* A hash stays until its slot is applied, or a member that lags far would never compare one. */
static void
keep_early(struct member *member, const struct peer_hash *other)
{
	uint64_t slot = other->checkpoint.slot;
	struct peer_hash *kept = &early_hashes_at(member, slot)[member_index(member, other->from)];

	if (kept->checkpoint.slot <= member->applied ||
	    (other->is_from_leader && !kept->is_from_leader))
		*kept = *other;
}

int
checkpoints_on_frame(struct member *member, uint64_t from, struct slice body)
{
	struct peer_hash other = {.from = from, .is_from_leader = from == member->view.leader};
	struct cursor cursor;

	cursor_init(&cursor, body);
	if (cursor_array(&cursor) < 3)
		return SYNOD_BAD_MESSAGE;
	other.checkpoint.slot = cursor_u64(&cursor);
	other.checkpoint.hash.low = cursor_u64(&cursor);
	other.checkpoint.hash.high = cursor_u64(&cursor);
	if (cursor.failed)
		return SYNOD_BAD_MESSAGE;
	compare(member, &other);
	if (other.checkpoint.slot > member->applied && !PLANTED(EARLY_HASH_DROPPED))
		keep_early(member, &other);
	return SYNOD_OK;
}
