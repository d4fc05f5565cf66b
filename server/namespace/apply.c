/* Applying commands, each once and in order. */
#include "server/namespace/access/access.h"
#include "server/namespace/access/denial.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/acl/table.h"
#include "server/namespace/collect.h"
#include "server/namespace/discovery/discovery.h"
#include "server/namespace/history/change.h"
#include "server/namespace/lock/lock.h"
#include "server/namespace/membership/configure.h"
#include "server/namespace/membership/member.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/revision.h"
#include "server/namespace/safety.h"
#include "server/namespace/session/answers.h"
#include "server/namespace/session/client_record.h"
#include "server/namespace/session/error_messages.h"
#include "server/namespace/session/lease.h"
#include "server/namespace/session/resume.h"
#include "server/namespace/session/session.h"
#include "server/namespace/session/session_command.h"
#include "server/namespace/session/silence.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/acl.h"

/* ---- writes ---- */

static int
run_operation(struct namespace *namespace, const struct command *command, struct answer *answer)
{
	struct operation operation;
	const char *why = NULL;
	int error =
		operation_decode_at(namespace->level, command->op, command->body, &operation, &why);

	if (error != SYNOD_OK)
		return answer_error(answer, error, why);
	if (command->op == OP_KEEP || command->op == OP_FORGET) /* bounded, and never undone */
		return operation_run(namespace, &operation, answer);
	meter_allow_refusal(namespace);
	return quotas_run(namespace, &operation, answer);
}

/* The leader would not propose it, but its number has to be used up: the refusal is the answer. */
static int
run_refused(const struct command *command, struct answer *answer)
{
	struct cursor cursor;
	uint64_t error;

	cursor_init(&cursor, command->body);
	error = cursor_u64(&cursor);
	if (cursor_finish(&cursor) != SYNOD_OK || error == SYNOD_OK || error > INT32_MAX ||
	    !error_is_known((int)error))
		error = SYNOD_BAD_MESSAGE;
	return answer_error(answer, (int)error, NULL);
}

static int
run_write(struct namespace *namespace, const struct command *command, struct answer *answer,
          struct applied *applied)
{
	safety_begin(namespace, command->space);
	if (op_row(command->op)->right == RIGHT_ADMIN &&
	    !access_permits(namespace, ACCESS_ADMIN, slice_of("/")))
		return answer_error(answer, SYNOD_DENIED,
		                    denial_at(namespace, ACCESS_ADMIN, slice_of("/"),
		                              "only those who administer the ensemble may"));
	if (command->op == OP_MEMBER_ADD && !acl_require_key(namespace, answer))
		return SYNOD_OK;
	switch (command->op) {
	case OP_REFUSED: return run_refused(command, answer);
	case OP_TXN: return transaction_run(namespace, command->body, answer);
	case OP_LEASE_GRANT: return lease_command_grant(namespace, command, answer, applied);
	case OP_REVOKE: return lease_command_revoke(namespace, command, answer, applied);
	case OP_REVISION_RAISE: return revision_raise(namespace, command, answer);
	case OP_MEMBER_ADD:
	case OP_MEMBER_CHANGE: return configuration_run(namespace, command, answer);
	default: return run_operation(namespace, command, answer);
	}
}

static void
repeat_answer(const struct session *session, const struct command *command, struct answer *answer,
              struct applied *applied)
{
	struct kept_answer kept;

	if (command->seq <= session->acknowledged) {
		answer_error(answer, SYNOD_BAD_ARGUMENT,
		             "the client has already acknowledged the response to this write");
		return;
	}
	answers_find(session, command->seq, &kept);
	answer->error = kept.error;
	answer->is_repeated = true;
	applied->revision = kept.revision;
	pack_raw(answer->result, error_messages_find(session, command->seq, kept.result));
}

/* Run it and keep the answer, a definite error too: whoever asks again gets the same. */
static int
run_and_keep(struct namespace *namespace, struct session *session, const struct command *command,
             struct answer *answer, struct applied *applied)
{
	struct kept_answer kept;
	size_t start = answer->result->size;
	int error = run_write(namespace, command, answer, applied);

	error = meter_conclude(namespace, error, answer, start);
	if (error != SYNOD_OK)
		return error;
	answer_finish(namespace, answer, start);
	kept = (struct kept_answer){
		.error = answer->error,
		.revision = namespace->revision,
		.result = {answer->result->bytes + start, answer->result->size - start},
	};
	session_begin_change(namespace, session);
	if (command->acknowledged > session->acknowledged)
		answers_drop(session, command->acknowledged);
	if (kept.error != SYNOD_OK && level_has(namespace->level, RULE_LOCAL_ERROR_TEXTS))
		error_messages_append(session, command->op, &kept);
	else
		answers_append(session, &kept);
	session_end_change(namespace, session);
	return SYNOD_OK;
}

static int
execute_write(struct namespace *namespace, struct session *session, const struct command *command,
              struct answer *answer, struct applied *applied)
{
	if (command->op == OP_SESSION_CLOSE)
		return session_command_close(namespace, session, answer, applied);
	if (answers_are_full(session, command->acknowledged))
		return answer_error(answer, SYNOD_BUSY,
		                    "the session has too many unacknowledged responses");
	return run_and_keep(namespace, session, command, answer, applied);
}

/* A SASL login follows the opening of its session, so the command names its user. */
static struct slice
writer_of(const struct namespace *namespace, const struct session *session,
          const struct command *command)
{
	struct slice user;

	if (level_has(namespace->level, RULE_SASL) &&
	    acl_identities_find(command->identities, ACL_USER, &user) &&
	    access_name_is_good(user, NULL))
		return user;
	return session_user(session);
}

/* Each number of a session is executed once, and in order. */
static int
apply_write(struct namespace *namespace, const struct command *command, struct answer *answer,
            struct applied *applied)
{
	struct session *session = session_find(namespace, command->session);
	const char *why;
	int error, refusal;

	if (session == NULL || session->is_lease)
		return answer_error(answer, SYNOD_SESSION_ENDED, NULL);
	/* Each member remembers its own verdicts, so the lookups are not charged. */
	namespace->meter.mode = METER_OFF;
	error = session_judge_write(namespace, session, command->login, &refusal, &why);
	namespace->meter.mode = METER_COUNTING;
	if (error != SYNOD_OK)
		return error;
	/* A session that cannot continue can still be closed. */
	if (refusal == SYNOD_RETRY || (refusal != SYNOD_OK && command->op != OP_SESSION_CLOSE))
		return answer_error(answer, refusal, why);
	namespace->user = writer_of(namespace, session, command);
	namespace->identities = command->identities;
	if (command->seq == 0 || command->acknowledged >= command->seq)
		return answer_error(answer, SYNOD_BAD_ARGUMENT, "seq must be above acknowledged");
	if (session_fences(session, command->seq))
		return answer_error(answer, SYNOD_SESSION_MOVED, NULL);
	if (command->seq <= session->seq) {
		repeat_answer(session, command, answer, applied);
		return SYNOD_OK;
	}
	if (command->seq != session->seq + 1)
		return answer_error(answer, SYNOD_OUT_OF_ORDER, NULL);
	return execute_write(namespace, session, command, answer, applied);
}

/* ---- commands ---- */

static int
apply_client(struct namespace *namespace, const struct command *command, struct answer *answer,
             struct applied *applied)
{
	if (command->op == OP_SESSION_OPEN)
		return session_command_open(namespace, command, answer, applied);
	if (command->op == OP_SESSION_RESUME && level_has_op(namespace->level, OP_SESSION_RESUME))
		return session_command_resume(namespace, command, answer, applied);
	if (command->op == OP_SESSION_LOCATE && level_has_op(namespace->level, OP_SESSION_LOCATE))
		return session_command_locate(namespace, command, answer);
	if (command->op == OP_JOIN ||
	    (command->op == OP_REJOIN && level_has_op(namespace->level, OP_REJOIN)))
		return configuration_run(namespace, command, answer);
	/* From ADD on, the releases before an operation do not know that it is a write. */
	if ((op_class(command->op) != OP_CLASS_WRITE && command->op != OP_REFUSED) ||
	    (op_row(command->op)->level >= op_row(OP_ADD)->level &&
	     !level_has_op(namespace->level, command->op)))
		return answer_error(answer, SYNOD_UNSUPPORTED, "not a write");
	return apply_write(namespace, command, answer, applied);
}

static void
take_ballot(struct command_ballot *latest, const struct command_ballot *ballot)
{
	*latest = *ballot;
}

static int
apply_command(struct namespace *namespace, const struct command *command, struct answer *answer,
              struct applied *applied)
{
	switch (command->type) {
	case COMMAND_CLIENT: return apply_client(namespace, command, answer, applied);
	case COMMAND_EXPIRE: return session_command_expire(namespace, command, answer, applied);
	case COMMAND_MEMBER: return member_record(namespace, command, answer);
	case COMMAND_COLLECT: return collect_run(namespace, answer);
	case COMMAND_SILENCE: return silence_apply(namespace, command, answer);
	case COMMAND_START:
		take_ballot(&namespace->ballot, &command->ballot);
		discovery_on_new_leader(namespace);
		pack_array(answer->result, 0);
		return SYNOD_OK;
	default: CHECK(!"a known type of command"); return SYNOD_BAD_MESSAGE;
	}
}

static void
begin(struct namespace *namespace, uint64_t slot)
{
	CHECK(slot == namespace->applied + 1);

	namespace->slot = slot;
	namespace->session = 0;
	namespace->user = (struct slice){NULL, 0};
	namespace->identities = (struct slice){NULL, 0};
	namespace->cause = CAUSE_REQUEST;
	namespace->operations++;
	history_begin_command(namespace);
}

static int
end(struct namespace *namespace)
{
	int error;

	meter_begin_slice(namespace, METER_SLICE_SMALL);
	error = locks_settle(namespace);
	if (error == SYNOD_OK)
		error = discovery_settle_deletions(namespace);
	if (error == SYNOD_OK)
		error = quotas_settle(namespace);
	if (error == SYNOD_OK)
		error = settings_settle(namespace);
	if (error == SYNOD_OK)
		error = access_refresh(namespace);
	error = meter_end(namespace, error);
	if (error == SYNOD_OK)
		error = discovery_settle_writes(namespace);
	if (error == SYNOD_OK)
		error = versions_settle(namespace);
	if (error == SYNOD_OK)
		error = history_end_command(namespace);
	if (error == SYNOD_OK)
		error = acls_settle(namespace);
	if (error == SYNOD_OK) {
		namespace->applied = namespace->slot;
	}
	return error;
}

/* The cluster's time never goes back, whatever a new leader believes. */
static void
set_clocks(struct namespace *namespace, const struct command *command)
{
	namespace->wall_ms = command->wall_ms;
	if (command->uptime_ms > namespace->uptime_ms) {
		namespace->uptime_ms = command->uptime_ms;
	}
}

int
namespace_apply(struct namespace *namespace, uint64_t slot, struct slice value,
                struct applied *applied, struct buffer *result)
{
	struct answer answer = {.result = result};
	struct command command;
	size_t start = result->size;
	int error = meter_begin(namespace, level_has(namespace->level, RULE_METERED_WRITES));

	if (error != SYNOD_OK)
		return meter_end(namespace, error);
	begin(namespace, slot);
	history_note_command(namespace, value);
	*applied = (struct applied){0};
	if (command_decode(value, &command) != SYNOD_OK) {
		answer_error(&answer, SYNOD_BAD_MESSAGE, NULL);
	} else {
		set_clocks(namespace, &command);
		namespace->session = command.type == COMMAND_CLIENT ? command.session : 0;
		error = apply_command(namespace, &command, &answer, applied);
	}
	error = error == SYNOD_OK ? end(namespace) : meter_end(namespace, error);
	if (error != SYNOD_OK)
		return error;
	answer_finish(namespace, &answer, start);
	applied->error = answer.error;
	if (!answer.is_repeated)
		applied->revision = namespace->revision;
	return SYNOD_OK;
}

int
namespace_apply_start(struct namespace *namespace, uint64_t slot, struct command_ballot ballot)
{
	begin(namespace, slot);
	namespace->ballot = ballot;
	discovery_on_new_leader(namespace);
	return end(namespace);
}

int
namespace_apply_stop(struct namespace *namespace, uint64_t slot, struct slice next)
{
	int error;

	begin(namespace, slot);
	error = configuration_follow(namespace, next);
	return error == SYNOD_OK ? end(namespace) : error;
}

int
namespace_skip(struct namespace *namespace, uint64_t slot)
{
	begin(namespace, slot);
	return end(namespace);
}
