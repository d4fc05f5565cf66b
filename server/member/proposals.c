/* Proposals: commands gathered in one run and proposed together. */
#include "server/member/proposals.h"

#include <stdlib.h>

#include "server/member/leadership.h"
#include "server/member/request/pending.h"
#include "server/member/state.h"
#include "server/namespace/safety.h"
#include "server/namespace/screen.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"

/* The bytes of repeatable safety writes that a leader proposes while its disk is low. */
#define RESERVE_BYTES          (2U << 20)
#define RESERVE_SMALL_BYTES    4096
#define RESERVE_OVERHEAD_BYTES 256
/* Beyond the reserve: the Consul gateway sends a record of up to 64 KiB four times. */
#define UNRESERVED_BYTES_MAX (264U << 10)

struct proposals {
	/* Gathered in this run, proposed together. */
	struct entry **entries;
	struct pending **pendings;
	uint32_t count, entries_capacity, pendings_capacity;
	/* The request of each slot proposed here and not yet fed to the executor. */
	struct pending **slots;
	uint64_t slot_count;
	size_t reserve_used; /* since the disk became low */
};

struct proposals *
proposals_new(uint64_t slot_count)
{
	struct proposals *proposals = check_calloc(1, sizeof *proposals);

	proposals->slot_count = slot_count;
	proposals->slots = check_calloc(slot_count, sizeof(struct pending *));
	return proposals;
}

void
proposals_free(struct member *member)
{
	struct proposals *proposals = member->proposals;

	for (uint64_t i = 0; i < proposals->slot_count; i++) {
		if (proposals->slots[i])
			pending_free(member, proposals->slots[i]);
	}
	for (uint32_t i = 0; i < proposals->count; i++) {
		entry_release(proposals->entries[i]);
		if (proposals->pendings[i])
			pending_free(member, proposals->pendings[i]);
	}
	free(proposals->slots);
	free(proposals->entries);
	free(proposals->pendings);
	free(proposals);
}

uint32_t
proposals_count(const struct member *member)
{
	return member->proposals->count;
}

static void
propose(struct member *member, struct entry *entry, struct pending *pending)
{
	struct proposals *proposals = member->proposals;

	ARRAY_RESERVE(proposals->entries, proposals->entries_capacity, proposals->count + 1);
	ARRAY_RESERVE(proposals->pendings, proposals->pendings_capacity, proposals->count + 1);
	proposals->entries[proposals->count] = entry;
	proposals->pendings[proposals->count++] = pending;
}

static struct entry *
entry_of_command(struct member *member, const struct command *command)
{
	buffer_clear(&member->scratch);
	command_encode(&member->scratch, command);
	CHECK(!member->scratch.failed);
	return entry_new_copy(ENTRY_COMMAND, member->scratch.bytes, (uint32_t)member->scratch.size);
}

void
proposals_add_command(struct member *member, const struct command *command)
{
	struct command stamped = *command;

	stamped.uptime_ms = member_uptime_ms(member);
	stamped.wall_ms = clock_wall_ms(member->options.clock);
	propose(member, entry_of_command(member, &stamped), NULL);
}

/* Take SIZE bytes from the reserve.  Large writes get only its first half, so that they cannot
 * crowd out the small ones. */
static bool
take_reserve(struct proposals *proposals, size_t size)
{
	size_t limit = size > RESERVE_SMALL_BYTES ? RESERVE_BYTES / 2 : RESERVE_BYTES;

	if (proposals->reserve_used + size + RESERVE_OVERHEAD_BYTES > limit)
		return false;
	proposals->reserve_used += size + RESERVE_OVERHEAD_BYTES;
	return true;
}

/* A repeated idempotency key needs no space for its first result.  Propose COMMAND without its data
 * and conditions, in BODY, and marked, so that it can only return that result. */
static int
admit_key_lookup(struct command *command, struct buffer *body)
{
	struct operation operation;

	if (operation_decode(command->op, command->body, &operation, NULL) != SYNOD_OK)
		return SYNOD_NO_SPACE;
	operation.data = (struct slice){NULL, 0};
	operation.condition_count = 0;
	operation_encode(body, &operation, NULL);
	if (body->failed || body->size > RESERVE_SMALL_BYTES)
		return SYNOD_NO_SPACE;
	command->body = buffer_slice(body);
	command->space = COMMAND_SPACE_NO_RESERVE;
	return SYNOD_OK;
}

/* With the disk nearly full only safety writes are proposed (namespace/safety.h).  Returns SYNOD_OK
 * and perhaps marks COMMAND, or returns SYNOD_NO_SPACE. */
static int
admit_on_low_disk(struct member *member, struct command *command)
{
	enum safety_screening screening = safety_screen(command->op, command->body);

	if (screening == SAFETY_ADMIT)
		return SYNOD_OK;
	if (screening == SAFETY_REFUSE || member->level < 2)
		return SYNOD_NO_SPACE;
	if (take_reserve(member->proposals, command->body.size))
		command->space = COMMAND_SPACE_LOW;
	else if (screening == SAFETY_JUDGE && command->body.size <= UNRESERVED_BYTES_MAX)
		command->space = COMMAND_SPACE_NO_RESERVE;
	else
		return SYNOD_NO_SPACE;
	return SYNOD_OK;
}

/*
 * Propose a client's write: a command with this leader's clocks.  A write that is
 * refused here still becomes a command, which uses up its number with the refusal
 * as its answer: otherwise every later write of the session would be out of order
 * for ever, and an earlier copy of it might still be executed.
 */
void
proposals_add_write(struct member *member, struct pending *pending, const struct request *request,
                    int refusal)
{
	struct buffer shortened = BUFFER_EMPTY;
	uint8_t packed_refusal[1];
	struct command command = {
		.type = COMMAND_CLIENT,
		.uptime_ms = member_uptime_ms(member),
		.wall_ms = clock_wall_ms(member->options.clock),
		.session = pending->session,
		.seq = request->seq,
		.acknowledged = request->acknowledged,
		.op = request->op,
		.body = request->body,
	};

	/* The level of the journal: a new leader may not have applied the record yet. */
	if (member->identity.level >= 2 && op_class(request->op) == OP_CLASS_WRITE)
		command.identities = pending->identities;
	if (!refusal && member->level < 3)
		refusal = screen_write(command.op, command.body);
	/* While somebody else is to lead who has room, what this disk held back will do. */
	if (!member->disk.is_low)
		member->proposals->reserve_used = 0;
	else if (!refusal && !paxos_has_roomier_voter(member->paxos))
		refusal = command.op == OP_CREATE_ONCE ? admit_key_lookup(&command, &shortened)
		                                       : admit_on_low_disk(member, &command);
	if (refusal) {
		CHECK(refusal < 128); /* one byte of MessagePack */
		packed_refusal[0] = (uint8_t)refusal;
		command.op = OP_REFUSED;
		command.body = (struct slice){packed_refusal, sizeof packed_refusal};
	}
	if (member->view.length - member->applied + member->proposals->count >=
	    member->options.in_flight_max)
		pending_fail(member, pending, SYNOD_BUSY, "too many writes in progress");
	else
		propose(member, entry_of_command(member, &command), pending);
	buffer_fini(&shortened);
}

/*
 * Writes are refused long before the table is full, but the member's own commands
 * are not counted: while the executor makes no progress they may carry the log
 * around the table.  Who asks again gets the answer that is kept.
 */
void
proposals_remember(struct member *member, struct pending *pending, uint64_t slot)
{
	struct proposals *proposals = member->proposals;
	struct pending **place = &proposals->slots[slot & (proposals->slot_count - 1)];

	if (*place)
		pending_fail(member, *place, SYNOD_RETRY,
		             "too many writes are waiting to be applied");
	*place = pending;
	pending->slot = slot;
	pending->proposed_us = member->now_us;
}

void
proposals_send(struct member *member)
{
	struct paxos_event event = {.type = EVENT_PROPOSE};
	struct proposals *proposals = member->proposals;
	uint32_t count = proposals->count, taken;
	uint64_t first;
	int error;

	if (count == 0)
		return;
	event.propose.entries = proposals->entries;
	event.propose.count = count;
	proposals->count = 0;
	member_step(member, &event);
	taken = member->update.proposed_count;
	first = member->update.proposed_first;
	error = member->update.propose_error;
	CHECK(taken <= count);
	for (uint32_t i = 0; i < taken; i++) {
		if (proposals->pendings[i])
			proposals_remember(member, proposals->pendings[i], first + i);
	}
	for (uint32_t i = taken; i < count; i++) {
		entry_release(proposals->entries[i]);
		if (proposals->pendings[i])
			pending_fail(member, proposals->pendings[i], error ? error : SYNOD_RETRY,
			             member->disk.has_missing_files
			                     ? readiness_text(READINESS_MISSING_FILES)
			                     : NULL);
	}
}

/*
 * The place of a slot may hold the request of a later one: when the executor goes
 * back to its last commit, it is fed again from farther back than the table reaches.
 */
struct pending *
proposals_take(struct member *member, uint64_t slot)
{
	struct proposals *proposals = member->proposals;
	struct pending **place = &proposals->slots[slot & (proposals->slot_count - 1)];
	struct pending *pending = *place;

	if (!pending || (pending->slot != slot && !PLANTED(ANSWER_OF_OTHER_SLOT)))
		return NULL;
	*place = NULL;
	return pending;
}

/* Writes that were proposed and not chosen may or may not be chosen later: the clients send them
 * again under the same numbers, and are answered once. */
void
proposals_on_leadership_lost(struct member *member)
{
	struct proposals *proposals = member->proposals;

	for (uint64_t i = 0; i < proposals->slot_count; i++) {
		struct pending *pending = proposals->slots[i];

		if (!pending)
			continue;
		proposals->slots[i] = NULL;
		pending_fail(member, pending, SYNOD_RETRY, "the leader changed");
	}
}
