/* Keeps the record of each session's client, packed as [opened_ms, name, address]. */
#include "server/namespace/session/client_record.h"

#include <stdlib.h>
#include <string.h>

#include "server/namespace/op/operation.h"
#include "server/namespace/session/session.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/hash.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define RECORD_OVERHEAD 14 /* bytes of MessagePack besides the texts */

_Static_assert(RECORD_OVERHEAD + CLIENT_NAME_MAX + CLIENT_ADDRESS_MAX <= UINT8_MAX,
               "the size of a record fits into session.client_size");

static struct slice
bytes_of(const struct session *session)
{
	return (struct slice){session->client, session->client_size};
}

static bool
decode(struct slice bytes, struct client_record *record)
{
	struct cursor cursor;

	cursor_init(&cursor, bytes);
	cursor_array(&cursor);
	record->opened_ms = cursor_u64(&cursor);
	record->info.name = cursor_string(&cursor);
	record->info.address = cursor_string(&cursor);
	cursor_leave(&cursor);
	return cursor_finish(&cursor) == SYNOD_OK && bytes.size <= UINT8_MAX &&
	       record->info.name.size <= CLIENT_NAME_MAX &&
	       record->info.address.size <= CLIENT_ADDRESS_MAX;
}

struct client_record
client_record_of(const struct session *session)
{
	struct client_record record = {.info = {slice_of(""), slice_of("")}};

	if (session->client != NULL)
		CHECK(decode(bytes_of(session), &record));
	return record;
}

static struct state_hash
hash_of_record(uint64_t id, struct slice bytes)
{
	struct row row;

	row.size = 0;
	row_number(&row, id);
	row_bytes(&row, bytes);
	return hash_of_row(&row);
}

static void
keep(struct session *session, struct slice bytes)
{
	session->client = check_realloc(session->client, bytes.size);
	memcpy(session->client, bytes.bytes, bytes.size);
	session->client_size = (uint8_t)bytes.size;
}

static void
replace(struct namespace *namespace, struct session *session, struct slice bytes)
{
	if (session->client != NULL)
		hash_subtract(&namespace->hash, hash_of_record(session->id, bytes_of(session)));
	keep(session, bytes);
	hash_add(&namespace->hash, hash_of_record(session->id, bytes));
	session->is_client_dirty = true;
	session_mark_dirty(&namespace->sessions, session);
}

void
client_record_set(struct namespace *namespace, struct session *session, struct slice client)
{
	struct client_record record = client_record_of(session);
	struct client_info given = client_info_decode(client);
	struct buffer *packed = &namespace->items;

	if (!level_has(namespace->level, RULE_CLIENT_RECORDS) || client.bytes == NULL)
		return;
	if (session->id == namespace->slot)
		record.opened_ms = namespace->wall_ms;
	if (given.name.size > 0 && given.name.size <= CLIENT_NAME_MAX)
		record.info.name = given.name;
	if (given.address.size > 0)
		record.info.address = given.address;
	buffer_clear(packed);
	pack_array(packed, 3);
	pack_u64(packed, record.opened_ms);
	pack_string(packed, record.info.name);
	pack_string(packed, record.info.address);
	CHECK(!packed->failed);
	if (!slice_equal(buffer_slice(packed), bytes_of(session)))
		replace(namespace, session, buffer_slice(packed));
}

int
session_command_locate(struct namespace *namespace, const struct command *command,
                       struct answer *answer)
{
	struct session *session = session_find(namespace, command->session);
	struct operation locate;

	if (request_body_decode(OP_SESSION_LOCATE, command->body, &locate, NULL) != SYNOD_OK)
		return answer_error(answer, SYNOD_BAD_MESSAGE, NULL);
	if (session == NULL || session->is_lease)
		return answer_error(answer, SYNOD_SESSION_ENDED, NULL);
	client_record_set(namespace, session, locate.client);
	pack_array(answer->result, 0);
	return SYNOD_OK;
}

/* Sessions from before feature level 2 have no record and get none, so that an upgrade does not
 * cause a write for each of them. */
bool
namespace_session_has_moved(struct namespace *namespace, uint64_t id, struct slice address)
{
	const struct session *session = session_find(namespace, id);

	return session != NULL && session->client != NULL && address.size > 0 &&
	       !slice_equal(client_record_of(session).info.address, address);
}

/* ---- rows ---- */

int
client_record_write(struct namespace *namespace, struct session *session)
{
	sqlite3_stmt *statement;

	if (!session->is_client_dirty)
		return SYNOD_OK;
	statement = statement_of(namespace, STATEMENT_CLIENT_WRITE);
	bind_u64(statement, 1, session->id);
	bind_bytes(statement, 2, bytes_of(session));
	session->is_client_dirty = false;
	session->has_client_row = true;
	return statement_run(namespace, STATEMENT_CLIENT_WRITE);
}

int
client_record_delete(struct namespace *namespace, struct session *session)
{
	if (session->client != NULL)
		hash_subtract(&namespace->hash, hash_of_record(session->id, bytes_of(session)));
	if (!session->has_client_row)
		return SYNOD_OK;
	bind_u64(statement_of(namespace, STATEMENT_CLIENT_DELETE), 1, session->id);
	return statement_run(namespace, STATEMENT_CLIENT_DELETE);
}

/* Advance to the next row, if there is one. */
static int
next_row(struct namespace *namespace, bool *has_row, uint64_t *id, struct slice *bytes)
{
	sqlite3_stmt *statement;
	int error;

	*has_row = false;
	if (!namespace->sessions.has_client_table)
		return SYNOD_OK;
	statement = statement_of(namespace, STATEMENT_CLIENT_EACH);
	error = statement_step(namespace, STATEMENT_CLIENT_EACH, has_row);
	if (*has_row) {
		*id = column_u64(statement, 0);
		*bytes = column_bytes(statement, 1);
	}
	return error;
}

int
client_records_load(struct namespace *namespace)
{
	struct slice bytes = {NULL, 0};
	uint64_t id = 0;
	bool has_row;
	int error;

	while ((error = next_row(namespace, &has_row, &id, &bytes)) == SYNOD_OK && has_row) {
		struct session *session = session_find_owner(namespace, id);
		struct client_record record;

		if (session == NULL || !decode(bytes, &record)) {
			statement_reset(namespace, STATEMENT_CLIENT_EACH);
			return fault_corrupt(namespace, "the row of a session's client is damaged");
		}
		keep(session, bytes);
		session->has_client_row = true;
	}
	return error;
}

int
client_records_hash(struct namespace *namespace, struct state_hash *sum)
{
	struct slice bytes = {NULL, 0};
	uint64_t id = 0;
	bool has_row;
	int error;

	while ((error = next_row(namespace, &has_row, &id, &bytes)) == SYNOD_OK && has_row) {
		if (bytes.size > UINT8_MAX) {
			statement_reset(namespace, STATEMENT_CLIENT_EACH);
			return fault_corrupt(namespace, "the row of a session's client is damaged");
		}
		hash_add(sum, hash_of_record(id, bytes));
	}
	return error;
}
