/* Entries of the log, applied to the namespace. */
#include "server/member/startup/replay.h"

#include "server/paxos/codec.h"
#include "shared/base/error.h"

int
replay_entry(struct namespace *namespace, uint64_t slot, const struct entry *entry,
             struct applied *applied, struct buffer *result)
{
	struct slice bytes = {entry->bytes, entry->size};
	struct ballot ballot;
	struct cursor cursor;

	switch (entry->kind) {
	case ENTRY_COMMAND: return namespace_apply(namespace, slot, bytes, applied, result);
	case ENTRY_LEADER_START:
		cursor_init(&cursor, bytes);
		ballot_decode(&cursor, &ballot);
		if (cursor_finish(&cursor) == SYNOD_OK)
			return namespace_apply_start(
				namespace, slot,
				(struct command_ballot){ballot.epoch, ballot.round, ballot.member});
		return namespace_skip(namespace, slot);
	case ENTRY_STOP: return namespace_apply_stop(namespace, slot, bytes);
	default: return namespace_skip(namespace, slot);
	}
}
