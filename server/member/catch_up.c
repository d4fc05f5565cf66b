/* Tracks whether the member is replaying the log, and up to which slot. */
#include "server/member/catch_up.h"

#include <string.h>

#include "server/member/startup/startup.h"
#include "server/member/state.h"
#include "shared/base/error.h"
#include "shared/protocol/revocation.h"

/* A journal writer that is silent for this long is considered hung. */
#define JOURNAL_SILENT_MS 1000

static bool
mentions(struct slice body, const char *path)
{
	return memmem(body.bytes, body.size, path, strlen(path)) != NULL;
}

static bool
sets_acl(struct cursor operations, uint32_t count)
{
	struct operation operation = {0};

	for (uint32_t i = 0; i < count && operation.op != OP_SET_ACL; i++)
		operation_next(&operations, &operation);
	return operation.op == OP_SET_ACL;
}

static bool
may_change_permissions(const struct entry *entry)
{
	struct transaction transaction;
	struct command command;

	if (entry->kind != ENTRY_COMMAND ||
	    command_decode((struct slice){entry->bytes, entry->size}, &command) != SYNOD_OK ||
	    command.type != COMMAND_CLIENT)
		return false;
	if (command.op == OP_SET_ACL || mentions(command.body, ACCESS_PATH) ||
	    mentions(command.body, REVOCATIONS_PATH))
		return true;
	return command.op == OP_TXN &&
	       transaction_decode(command.body, &transaction, NULL) == SYNOD_OK &&
	       (sets_acl(transaction.then_operations, transaction.then_count) ||
	        sets_acl(transaction.else_operations, transaction.else_count));
}

/* Only a leader can tell whether the unapplied entries were chosen.  Those before the journal's
 * tail are not in memory, and could contain anything. */
void
catch_up_init(struct member *member, const struct opened *opened)
{
	const struct journal_recovered *journal = &opened->recovered;
	bool is_obsolete =
		namespace_configuration(opened->namespace)->version < member->identity.version;

	for (uint64_t slot = namespace_applied(opened->namespace) + 1;
	     slot <= journal->length && !is_obsolete; slot++)
		is_obsolete = slot < journal->tail_first ||
		              may_change_permissions(journal->tail[slot - journal->tail_first]);
	member->catch_up = (struct catch_up){.began_obsolete = is_obsolete};
}

/* It was ahead of its journal, and the lost slots could contain anything. */
void
catch_up_on_restart(struct member *member, uint64_t applied_before)
{
	member->catch_up.began_obsolete |= applied_before > member->view.length;
}

static bool
must_catch_up(const struct member *member)
{
	uint64_t stale_ms = paxos_stale_ms(member->paxos, member->now_ms);

	if (!member->catch_up.is_confirmed)
		return true;
	if (member->disk.is_full || member->disk.cannot_commit ||
	    member->watchdog.journal_silent_ms >= JOURNAL_SILENT_MS)
		return false;
	return paxos_away_ms(member->paxos, member->now_ms) > 0 || stale_ms >= WATCHDOG_LIMIT_MS ||
	       stale_ms > member->now_ms - member->catch_up.resumed_ms;
}

static void
note_chosen(struct member *member, uint64_t slot)
{
	if (slot <= member->applied || slot <= member->catch_up.slot || !must_catch_up(member))
		return;
	member->catch_up.slot = slot;
	if (member->options.readiness != NULL)
		atomic_store(&member->options.readiness->catch_up_slot, slot);
}

/* Messages of an election do not count: without a quorum, their slots would never arrive. */
void
catch_up_before_step(struct member *member, const struct paxos_event *event)
{
	const struct paxos_message *message = event->type == EVENT_MESSAGE ? event->message : NULL;

	if (message == NULL ||
	    (message->type != MESSAGE_HEARTBEAT && message->type != MESSAGE_ACCEPT &&
	     message->type != MESSAGE_ACCEPT_SYNC))
		return;
	/* Paxos extends its timeouts after a pause, so paxos_away_ms() can miss one. */
	if (member->now_ms > member->catch_up.heard_ms + paxos_patience_usual_ms(member->paxos))
		member->catch_up.resumed_ms = member->now_ms;
	member->catch_up.heard_ms = member->now_ms;
	note_chosen(member, message->chosen);
}

void
catch_up_after_step(struct member *member)
{
	if (member->view.is_serving)
		member->catch_up.heard_ms = member->now_ms;
	else
		note_chosen(member, member->view.chosen);
	if (member->view.is_serving ||
	    paxos_stale_ms(member->paxos, member->now_ms) != PAXOS_UNKNOWN_MS)
		member->catch_up.is_confirmed = true;
}

bool
catch_up_awaits_leader(const struct member *member)
{
	if (member->catch_up.is_confirmed)
		return false;
	return member->catch_up.began_obsolete ||
	       member->now_ms < member->startup.time_ms + LEADER_WAIT_MS;
}

bool
catch_up_is_replaying(const struct member *member)
{
	return member->applied < member->catch_up.slot ||
	       member->applied < member->highest_applied ||
	       (member->catch_up.began_obsolete && !member->catch_up.is_confirmed);
}

bool
catch_up_requires_login(const struct member *member)
{
	if (member->access.is_enabled || !catch_up_is_replaying(member))
		return member->access.is_enabled;
	for (unsigned i = 0; i < member->identity.member_count; i++)
		if (member->membership.peer_facts[i].has_access_control)
			return true;
	return false;
}
