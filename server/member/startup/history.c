/* Rebuilds the held part of the change history from the journal. */
#include "server/member/startup/history.h"

#include <stdio.h>

#include "server/base/log.h"
#include "server/namespace/history/holding.h"
#include "shared/base/error.h"

#define READ_ENTRIES 1024
#define READ_BYTES   (1u << 20)

/* Held history holds the journal back, so it must be well within what is kept anyway. */
#define JOURNAL_SHARE 4

struct reader {
	struct journal *journal;
	struct entry *entries[READ_ENTRIES];
	uint64_t first;
	uint32_t count;
};

/* A disk with a smaller reserve than usual may have no room to write it all at once. */
size_t
startup_hold_bytes(const struct member_options *options)
{
	uint64_t keep = options->journal_keep ? options->journal_keep : JOURNAL_KEEP_BYTES;
	uint64_t reserve = space_reserve_for(options->disk, options->data, options->space_reserve);
	uint64_t bytes = keep / JOURNAL_SHARE < reserve ? keep / JOURNAL_SHARE : reserve;

	return bytes < HOLD_BYTES_MAX ? (size_t)bytes : HOLD_BYTES_MAX;
}

static void
release_entries(struct reader *reader)
{
	for (uint32_t i = 0; i < reader->count; i++)
		entry_release(reader->entries[i]);
	reader->count = 0;
}

/* A slot in a segment that the start has skipped is not found until that segment has been read. */
static void
read_entries(struct reader *reader, uint64_t slot)
{
	struct journal *journal = reader->journal;
	int error = SYNOD_NOT_FOUND;

	release_entries(reader);
	reader->first = slot;
	while (error == SYNOD_NOT_FOUND && slot > journal_base(journal) &&
	       slot <= journal_length(journal))
		error = journal_read(journal, slot, READ_ENTRIES, READ_BYTES, reader->entries,
		                     &reader->count);
}

static struct slice
read_command(void *context, uint64_t slot)
{
	struct reader *reader = context;
	const struct entry *entry;

	if (slot < reader->first || slot - reader->first >= reader->count)
		read_entries(reader, slot);
	if (reader->count == 0)
		return (struct slice){NULL, 0};
	entry = reader->entries[slot - reader->first];
	return (struct slice){entry->bytes, entry->size};
}

int
startup_rebuild_history(struct opened *opened, char *why)
{
	struct reader reader = {.journal = opened->journal};
	bool has_lost;
	int error;

	if (!namespace_has_held(opened->namespace))
		return SYNOD_OK;
	error = namespace_rebuild_held(opened->namespace, read_command, &reader, &has_lost);
	release_entries(&reader);
	if (error)
		snprintf(why, MEMBER_WHY_SIZE, "cannot rebuild the change history: %s",
		         namespace_why(opened->namespace));
	else if (has_lost)
		log_warning(
			"the change history was shortened, because the journal lacks some of its "
			"values: it now starts at revision %lu",
			(unsigned long)namespace_history_from(opened->namespace));
	else
		log_info("rebuilt the recent change history from the journal");
	return error;
}
