/* Checkpoints: every CHECKPOINT_SLOTS slots members tell each other the hash of their state. */
#include "server/member/checkpoints.h"

#include <stdio.h>

#include "server/base/log.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* Told at most this often. */
#define TELL_MS 1000

struct checkpoints {
	struct checkpoint rows[CHECKPOINTS_KEPT];
	uint64_t newest, told; /* slots */
	uint64_t told_ms;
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

void
checkpoints_on_progress(struct member *member, const struct progress_item *item)
{
	uint64_t slot = item->checkpoint_slot;

	if (slot == 0 || slot == member->checkpoints->newest)
		return;
	member->checkpoints->newest = slot;
	*checkpoints_at(member, slot) = (struct checkpoint){slot, item->checkpoint};
}

void
checkpoints_tick(struct member *member)
{
	struct checkpoints *checkpoints = member->checkpoints;
	uint64_t slot = checkpoints->newest;

	if (slot == checkpoints->told || member->now_ms < checkpoints->told_ms + TELL_MS)
		return;
	checkpoints->told = slot;
	checkpoints->told_ms = member->now_ms;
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

/*
 * Another member's state hash.  If it is the leader's and ours at that slot is
 * different, this member has diverged: it keeps the evidence and stops.
 */
int
checkpoints_on_frame(struct member *member, uint64_t from, struct slice body)
{
	struct state_hash hash;
	struct cursor cursor;
	uint64_t slot;
	const struct checkpoint *own;
	char why[512];

	cursor_init(&cursor, body);
	if (cursor_array(&cursor) < 3)
		return SYNOD_BAD_MESSAGE;
	slot = cursor_u64(&cursor);
	hash.low = cursor_u64(&cursor);
	hash.high = cursor_u64(&cursor);
	if (cursor.failed)
		return SYNOD_BAD_MESSAGE;
	own = checkpoints_at(member, slot);
	if (slot == 0 || own->slot != slot ||
	    (own->hash.low == hash.low && own->hash.high == hash.high))
		return SYNOD_OK;
	snprintf(why, sizeof why,
	         "state hash mismatch between this member and %s at slot %lu; keep the data "
	         "directory for inspection and see synodd(8), DAMAGE",
	         member_find(member, from)->name, (unsigned long)slot);
	if (from == member->view.leader)
		member_fatal(member, SYNOD_CORRUPT, why);
	else
		log_error("%s", why);
	return SYNOD_OK;
}
