/* Applies the end of the journal during a recovery, without the slots that the operator skips. */
#include "server/member/startup/recovery_replay.h"

#include <stdio.h>

#include "server/member/startup/replay.h"
#include "server/storage/backup/salvage.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define READ_ENTRIES 1024
#define READ_BYTES   (4u << 20)

struct replay {
	const struct member_options *options;
	struct journal *journal;
	uint64_t last;
	struct crash_record record;
	struct buffer result;
};

bool
recovery_skips(const struct member_options *options, uint64_t slot)
{
	for (unsigned i = 0; i < options->skip_count; i++)
		if (options->skip_slots[i] == slot)
			return true;
	return false;
}

/* Without the file, a recovery still works but can skip nothing. */
static void
open_record(const struct member_options *options, struct crash_record *record)
{
	*record = (struct crash_record){0};
	if (options->program_id != 0)
		(void)crash_record_open(record, options->disk, options->data, options->program_id);
}

void
recovery_find_crashes(const struct member_options *options, struct opened *opened,
                      struct recovery *recovery)
{
	struct crash_record record;

	open_record(options, &record);
	for (uint64_t i = 0; i < record.table.count; i++) {
		struct recovery_crash *crash = &recovery->crashes[recovery->crash_count];
		uint64_t slot = record.table.crashes[i].slot;
		struct entry *entry;
		uint32_t count;

		if (slot <= recovery->applied || slot > recovery->last ||
		    journal_read(opened->journal, slot, 1, READ_BYTES, &entry, &count) !=
		            SYNOD_OK ||
		    count == 0)
			continue;
		crash->slot = slot;
		crash->was_applied = slot <= record.table.highest_applied;
		crash_loop_describe(opened->namespace, entry, crash->command);
		entry_release(entry);
		recovery->crash_count++;
	}
	crash_record_close(&record);
}

/*
 * A client's write becomes a refusal, which uses up its sequence number: a resent copy is then not
 * executed, and the session's later writes are.
 */
static int
skip_entry(struct namespace *namespace, uint64_t slot, const struct entry *entry,
           struct buffer *result)
{
	static const uint8_t refusal[] = {SYNOD_CANCELLED};
	struct buffer value = BUFFER_EMPTY;
	struct command command;
	struct applied applied;
	int error;

	if (entry->kind != ENTRY_COMMAND ||
	    command_decode((struct slice){entry->bytes, entry->size}, &command) != SYNOD_OK ||
	    command.type != COMMAND_CLIENT || op_class(command.op) != OP_CLASS_WRITE)
		return namespace_skip(namespace, slot);
	command.op = OP_REFUSED;
	command.body = (struct slice){refusal, sizeof refusal};
	command_encode(&value, &command);
	CHECK(!value.failed);
	error = namespace_apply(namespace, slot, buffer_slice(&value), &applied, result);
	buffer_fini(&value);
	return error;
}

/* An error is recorded like a crash, because it would also end every later attempt. */
static int
add_entry(struct replay *replay, struct namespace *namespace, uint64_t slot,
          const struct entry *entry)
{
	struct applied applied;
	int error;

	buffer_clear(&replay->result);
	crash_record_set_running(&replay->record, slot);
	error = recovery_skips(replay->options, slot)
	                ? skip_entry(namespace, slot, entry, &replay->result)
	                : replay_entry(namespace, slot, entry, &applied, &replay->result);
	if (error == SYNOD_OK || error == SYNOD_NO_SPACE)
		crash_record_set_running(&replay->record, 0);
	return error;
}

static int
add_entries(void *context, struct namespace *namespace, bool *is_done)
{
	struct replay *replay = context;
	uint64_t next = namespace_applied(namespace) + 1;
	struct entry *entries[READ_ENTRIES];
	uint32_t count;
	int error;

	*is_done = next > replay->last;
	if (*is_done)
		return SYNOD_OK;
	error = journal_read(replay->journal, next, READ_ENTRIES, READ_BYTES, entries, &count);
	if (error)
		return error;
	for (uint32_t i = 0; i < count; i++) {
		if (!error)
			error = add_entry(replay, namespace, next + i, entries[i]);
		entry_release(entries[i]);
	}
	return count > 0 ? error : SYNOD_CORRUPT;
}

int
recovery_replay(const struct member_options *options, struct opened *opened, uint64_t last,
                const char *path, struct backup_facts *facts, char *why)
{
	struct replay replay = {.options = options, .journal = opened->journal, .last = last};
	int error;

	open_record(options, &replay.record);
	error = salvage(options->disk, opened->database, options->vfs, path, add_entries, &replay,
	                facts, why);
	crash_record_close(&replay.record);
	buffer_fini(&replay.result);
	return error;
}
