/* Pauses the executor before a slot at which the process keeps dying: see crash_loop.h. */
#include "server/executor/crash_loop.h"

#include <stdio.h>
#include <string.h>

#include "server/base/log.h"
#include "server/executor/internal.h"
#include "server/namespace/session/resume.h"
#include "shared/base/error.h"

#define CRASHES_TO_PAUSE 2
#define QUADRUPLINGS_MAX 7

static struct slice
user_of(struct namespace *namespace, const struct command *command)
{
	struct session_position position;
	struct operation open;
	const uint8_t *slash;

	if (namespace_session_position(namespace, command->session, &position))
		return namespace_owner(namespace, command->session);
	if ((command->op != OP_SESSION_OPEN && command->op != OP_SESSION_RESUME) ||
	    request_body_decode(command->op, command->body, &open, NULL) != SYNOD_OK)
		return slice_of("(unknown)");
	/* The rest of a login names the credentials. */
	slash = open.user.size > 0 ? memchr(open.user.bytes, '/', open.user.size) : NULL;
	if (slash != NULL)
		open.user.size = (size_t)(slash - open.user.bytes);
	return open.user;
}

void
crash_loop_describe(struct namespace *namespace, const struct entry *entry,
                    char text[CRASH_COMMAND_SIZE])
{
	const char *operation = entry->kind == ENTRY_STOP ? "membership" : "internal";
	struct slice user = slice_of("(server)");
	struct command command;

	if (entry->kind != ENTRY_COMMAND ||
	    command_decode((struct slice){entry->bytes, entry->size}, &command) != SYNOD_OK)
		command = (struct command){0};
	if (command.type == COMMAND_CLIENT) {
		operation = op_name(command.op);
		user = user_of(namespace, &command);
	} else if (command.type == COMMAND_EXPIRE) {
		operation = "EXPIRE";
	} else if (command.type == COMMAND_COLLECT) {
		operation = "COLLECT";
	}
	if (user.size == 0)
		user = slice_of(ACCESS_ANONYMOUS);
	snprintf(text, CRASH_COMMAND_SIZE, "operation=%s user=%.*s", operation, (int)user.size,
	         (const char *)user.bytes);
}

void
crash_loop_open(struct executor *executor)
{
	const struct executor_options *options = &executor->options;
	struct crash_record *record = &executor->crash_loop.record;

	if (options->crash_loop.program_id == 0)
		return;
	if (crash_record_open(record, options->disk, options->directory,
	                      options->crash_loop.program_id) != SYNOD_OK)
		log_warning("crashes are not recorded until the next start: %s",
		            options->disk->ops->why(options->disk));
	crash_loop_note_progress(executor);
	for (uint64_t i = 0; i < record->table.count; i++)
		log_info("an earlier process ended while it was applying slot %lu: crashes=%u",
		         (unsigned long)record->table.crashes[i].slot,
		         record->table.crashes[i].count);
}

static uint64_t
retry_delay_ms(const struct executor *executor, const struct crash *crash)
{
	uint64_t first_ms = executor->options.crash_loop.retry_ms;
	uint32_t retries = crash->count > CRASHES_TO_PAUSE ? crash->count - CRASHES_TO_PAUSE : 0;

	return (first_ms != 0 ? first_ms : CRASH_RETRY_MS)
	       << (2 * (retries < QUADRUPLINGS_MAX ? retries : QUADRUPLINGS_MAX));
}

static void
pause_at(struct executor *executor, const struct crash *crash, const struct entry *entry)
{
	struct crash_loop *loop = &executor->crash_loop;
	uint64_t delay_ms = retry_delay_ms(executor, crash);
	char command[CRASH_COMMAND_SIZE];

	crash_loop_describe(executor->namespace, entry, command);
	snprintf(loop->problem, sizeof loop->problem, "crash loop at slot %lu: %s crashes=%u%s",
	         (unsigned long)crash->slot, command, crash->count,
	         loop->record.table.highest_applied >= crash->slot ? " applied_before=yes" : "");
	crash_record_allow_retry(&loop->record, crash->slot);
	loop->retry_at_ms = clock_now_ms(executor->options.clock) + delay_ms;
	loop->slot = crash->slot;
	log_error("%s; refusing clients until another member sends a snapshot; trying again in "
	          "%lu s, or at the next start; see synodd(8), CRASH LOOPS",
	          loop->problem, (unsigned long)(delay_ms / 1000));
}

bool
crash_loop_pauses(struct executor *executor, uint64_t slot, const struct entry *entry)
{
	struct crash_loop *loop = &executor->crash_loop;
	const struct crash *crash = crash_table_find(&loop->record.table, slot);

	if (crash == NULL)
		return false;
	if (loop->slot != slot) { /* else a reopened database has reached the slot again */
		if ((crash->count < CRASHES_TO_PAUSE || crash->may_retry) &&
		    !executor->options.crash_loop.never_retries)
			return false;
		pause_at(executor, crash, entry);
	}
	executor->generation++;
	return true;
}

void
crash_loop_note_progress(struct executor *executor)
{
	struct crash_loop *loop = &executor->crash_loop;
	uint64_t applied = executor->is_down ? 0 : namespace_applied(executor->namespace);

	crash_record_set_applied(&loop->record, applied);
	if (loop->slot == 0 || applied < loop->slot)
		return;
	log_warning("the crash loop has ended: the snapshot includes slot %lu",
	            (unsigned long)loop->slot);
	loop->slot = 0;
}

void
crash_loop_tick(struct executor *executor)
{
	struct crash_loop *loop = &executor->crash_loop;

	if (loop->slot == 0 || executor->is_down ||
	    clock_now_ms(executor->options.clock) < loop->retry_at_ms)
		return;
	log_warning("trying slot %lu again", (unsigned long)loop->slot);
	loop->slot = 0;
	executor->generation++;
	report_progress(executor);
	report_rewound(executor);
}

uint64_t
executor_paused_slot(const struct executor *executor)
{
	return executor->crash_loop.slot;
}

uint64_t
executor_applied_before(const struct executor *executor)
{
	return executor->crash_loop.record.table.highest_applied;
}
