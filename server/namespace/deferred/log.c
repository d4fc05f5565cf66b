/*
 * Writes, trims and replays the log of deferred rows.  A chunk is a sequence of packed records:
 *
 *     RECORD_NEW or RECORD_CHANGED, size of the key, bytes of the entry
 *     RECORD_REMOVED, key
 */
#include "server/namespace/deferred/log.h"

#include <stdlib.h>
#include <string.h>

#include "server/namespace/sql/statement.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/pack.h"

#define CHUNK_BYTES (64u << 10)

enum record {
	RECORD_NEW,     /* the table `node` has no row with this key */
	RECORD_CHANGED, /* it has an older one */
	RECORD_REMOVED,
};

void
deferred_log_fini(struct deferred_log *log)
{
	free(log->chunks);
	buffer_fini(&log->open);
	*log = (struct deferred_log){0};
}

static void
retain(struct deferred_log *log, struct deferred_entry *entry)
{
	entry->chunk = log->first + log->count;
	log->open_entries++;
}

void
deferred_log_release(struct deferred_log *log, const struct deferred_entry *entry)
{
	uint64_t index = entry->chunk - log->first;
	uint32_t *entries = index < log->count ? &log->chunks[index].entries : &log->open_entries;

	CHECK(*entries > 0);
	--*entries;
}

void
deferred_log_add(struct deferred_log *log, struct deferred_entry *entry)
{
	pack_u64(&log->open, entry->has_row ? RECORD_CHANGED : RECORD_NEW);
	pack_u64(&log->open, entry->key_size);
	pack_binary(&log->open, (struct slice){entry->bytes, entry->size});
	retain(log, entry);
}

void
deferred_log_remove(struct deferred_log *log, const struct deferred_entry *entry)
{
	pack_u64(&log->open, RECORD_REMOVED);
	pack_binary(&log->open, deferred_entry_key(entry));
}

static void
close_chunk(struct deferred_log *log, size_t bytes)
{
	ARRAY_RESERVE(log->chunks, log->capacity, log->count + 1);
	log->chunks[log->count++] = (struct deferred_chunk){log->open_entries, (uint32_t)bytes};
	log->bytes += bytes;
	log->open_entries = 0;
}

int
deferred_log_write(struct namespace *namespace, struct deferred_log *log)
{
	sqlite3_stmt *statement;
	int error;

	CHECK(!log->open.failed);

	if (log->open.size == 0)
		return SYNOD_OK;
	statement = statement_of(namespace, STATEMENT_DEFERRED_WRITE);
	bind_u64(statement, 1, log->first + log->count);
	bind_bytes(statement, 2, buffer_slice(&log->open));
	error = statement_run(namespace, STATEMENT_DEFERRED_WRITE);
	if (error != SYNOD_OK)
		return error;
	close_chunk(log, log->open.size);
	buffer_clear(&log->open);
	return SYNOD_OK;
}

int
deferred_log_write_if_full(struct namespace *namespace, struct deferred_log *log)
{
	return log->open.size >= CHUNK_BYTES ? deferred_log_write(namespace, log) : SYNOD_OK;
}

int
deferred_log_trim(struct namespace *namespace, struct deferred_log *log, uint64_t bytes)
{
	uint64_t freed = 0;
	size_t count = 0;
	int error;

	while (count < log->count && log->chunks[count].entries == 0 && freed < bytes)
		freed += log->chunks[count++].bytes;
	if (count == 0)
		return SYNOD_OK;
	bind_u64(statement_of(namespace, STATEMENT_DEFERRED_TRIM), 1, log->first + count);
	error = statement_run(namespace, STATEMENT_DEFERRED_TRIM);
	if (error != SYNOD_OK)
		return error;
	log->first += count;
	log->count -= count;
	log->bytes -= freed;
	memmove(log->chunks, log->chunks + count, log->count * sizeof *log->chunks);
	return SYNOD_OK;
}

/* ---- replaying ---- */

/* The record that added KEY may have been trimmed. */
static void
replay_removal(struct deferred_log *log, struct entry_set *set, struct slice key)
{
	struct deferred_entry *entry = entry_set_find(set, key);

	if (entry == NULL)
		return;
	entry_set_remove(set, entry);
	deferred_log_release(log, entry);
	free(entry);
}

static bool
replay_record(struct deferred_log *log, struct entry_set *set, struct cursor *cursor)
{
	uint64_t record = cursor_u64(cursor);
	uint64_t key_size = record != RECORD_REMOVED ? cursor_u64(cursor) : 0;
	struct slice bytes = cursor_binary(cursor);
	struct deferred_entry *entry;
	struct node_row row;

	if (cursor->failed || record > RECORD_REMOVED || bytes.size == 0)
		return false;
	if (record == RECORD_REMOVED) {
		replay_removal(log, set, bytes);
		return true;
	}
	entry = deferred_entry_new(bytes, (size_t)key_size, record == RECORD_CHANGED);
	if (entry == NULL || !deferred_entry_decode(entry, &row)) {
		free(entry);
		return false;
	}
	replay_removal(log, set, deferred_entry_key(entry));
	retain(log, entry);
	entry_set_add(set, entry);
	return true;
}

static bool
replay_chunk(struct deferred_log *log, struct entry_set *set, uint64_t id, struct slice records)
{
	struct cursor cursor;

	if (log->count == 0)
		log->first = id;
	if (id != log->first + log->count)
		return false;
	cursor_init(&cursor, records);
	while (cursor.at != cursor.end)
		if (!replay_record(log, set, &cursor))
			return false;
	close_chunk(log, records.size);
	return true;
}

int
deferred_log_load(struct namespace *namespace, struct deferred_log *log, struct entry_set *set)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_DEFERRED_EACH);
	bool has_row;
	int error;

	while ((error = statement_step(namespace, STATEMENT_DEFERRED_EACH, &has_row)) == SYNOD_OK &&
	       has_row) {
		if (!replay_chunk(log, set, column_u64(statement, 0), column_bytes(statement, 1))) {
			statement_reset(namespace, STATEMENT_DEFERRED_EACH);
			return fault_corrupt(namespace,
			                     "the database table \"deferred_log\" is malformed");
		}
	}
	return error;
}
