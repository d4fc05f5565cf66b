/* Sessions and leases: all of them in memory, found by id and sessions by the hash of their secret;
 * rows at commits. */
#include <stdlib.h>
#include <string.h>

#include "server/namespace/access/access.h"
#include "server/namespace/op/undo.h"
#include "server/namespace/session/answers.h"
#include "server/namespace/session/client_record.h"
#include "server/namespace/session/session.h"
#include "server/namespace/session/silence.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/hash.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

static void
session_free(struct session *session)
{
	buffer_fini(&session->answers);
	buffer_fini(&session->messages);
	free(session->client);
	free(session->user);
	free(session);
}

void
sessions_fini(struct session_table *sessions)
{
	HASH_MAP_EACH (entry, &sessions->by_id)
		session_free(HASH_ITEM(entry, struct session, by_id));
	hash_map_fini(&sessions->by_id);
	hash_map_fini(&sessions->by_secret);
	free(sessions->dirty);
	free(sessions->retired);
}

/* The first bytes of the secret's digest are already uniformly distributed. */
static uint64_t
key_of_secret(const uint8_t *secret_hash)
{
	uint64_t key;

	memcpy(&key, secret_hash, sizeof key);
	return key;
}

bool
session_is_retired(const struct session *session)
{
	return session->generation == 0;
}

enum change_cause
session_end_cause(const struct session *session)
{
	return (enum change_cause)session->seq;
}

static void
add_retired(struct session_table *sessions, struct session *session)
{
	size_t at = sessions->retired_count++;

	ARRAY_RESERVE(sessions->retired, sessions->retired_capacity, sessions->retired_count);
	for (; at > 0 && sessions->retired[at - 1]->id > session->id; at--)
		sessions->retired[at] = sessions->retired[at - 1];
	sessions->retired[at] = session;
}

static void
remove_retired(struct session_table *sessions, const struct session *session)
{
	CHECK(sessions->retired[0] == session);

	sessions->retired_count--;
	memmove(sessions->retired, sessions->retired + 1,
	        sessions->retired_count * sizeof *sessions->retired);
}

static void
unlink_session(struct session_table *sessions, struct session *session)
{
	hash_map_remove(&sessions->by_id, &session->by_id);
	if (session_is_retired(session))
		remove_retired(sessions, session);
	else if (!session->is_lease)
		hash_map_remove(&sessions->by_secret, &session->by_secret);
}

static void
insert(struct session_table *sessions, struct session *session)
{
	hash_map_insert(&sessions->by_id, &session->by_id, hash_integer(session->id));
	if (session_is_retired(session))
		add_retired(sessions, session);
	else if (!session->is_lease)
		hash_map_insert(&sessions->by_secret, &session->by_secret,
		                key_of_secret(session->secret_hash));
}

struct session *
session_find(struct namespace *namespace, uint64_t id)
{
	struct session *session = session_find_owner(namespace, id);

	return session != NULL && !session_is_retired(session) ? session : NULL;
}

struct session *
session_find_owner(struct namespace *namespace, uint64_t id)
{
	return HASH_ITEM(hash_map_find(&namespace->sessions.by_id, hash_integer(id)),
	                 struct session, by_id);
}

struct session *
session_find_by_secret(struct namespace *namespace, struct slice secret_hash)
{
	CHECK(secret_hash.size == SECRET_HASH_SIZE);

	HASH_MAP_EACH_MATCH (entry, &namespace->sessions.by_secret,
	                     key_of_secret(secret_hash.bytes)) {
		struct session *session = HASH_ITEM(entry, struct session, by_secret);

		if (memcmp(session->secret_hash, secret_hash.bytes, SECRET_HASH_SIZE) == 0)
			return session;
	}
	return NULL;
}

/* ---- changing ---- */

struct state_hash
session_hash_of(const struct session *session)
{
	struct row row;

	row.size = 0;
	row_number(&row, session->id);
	row_number(&row, session->generation);
	row_number(&row, session->timeout_ms);
	row_number(&row, session->seq);
	row_number(&row, session->acknowledged);
	row_number(&row, session->is_lease ? 1 : 0);
	row_hash(&row, session->answers_hash);
	row_bytes(&row, (struct slice){session->secret_hash, SECRET_HASH_SIZE});
	return hash_of_row(&row);
}

void
session_begin_change(struct namespace *namespace, struct session *session)
{
	hash_subtract(&namespace->hash, session->hash);
}

void
session_mark_dirty(struct session_table *sessions, struct session *session)
{
	if (session->dirty_index != SIZE_MAX)
		return;
	ARRAY_RESERVE(sessions->dirty, sessions->dirty_capacity, sessions->dirty_count + 1);
	session->dirty_index = sessions->dirty_count;
	sessions->dirty[sessions->dirty_count++] = session;
}

static void
unmark_dirty(struct session_table *sessions, struct session *session)
{
	struct session *last;

	if (session->dirty_index == SIZE_MAX)
		return;
	last = sessions->dirty[--sessions->dirty_count];
	sessions->dirty[session->dirty_index] = last;
	last->dirty_index = session->dirty_index;
	session->dirty_index = SIZE_MAX;
}

void
session_end_change(struct namespace *namespace, struct session *session)
{
	session->hash = session_hash_of(session);
	hash_add(&namespace->hash, session->hash);
	session_mark_dirty(&namespace->sessions, session);
}

struct slice
session_user(const struct session *session)
{
	return (struct slice){session->user, session->user_size};
}

bool
session_is_own(const struct namespace *namespace, const struct session *session)
{
	return slice_equal(session_user(session), namespace->user) ||
	       access_permits(namespace, ACCESS_ADMIN, slice_of("/"));
}

static void
set_user(struct session *session, struct slice text)
{
	struct access_login login;

	if (!access_login_read(text, &login) || login.user.size == 0)
		return;
	session->user = check_malloc(text.size);
	memcpy(session->user, text.bytes, text.size);
	session->user_size = (uint8_t)login.user.size;
	session->login_size = (uint8_t)text.size;
}

static struct session *
add(struct namespace *namespace, uint64_t id, uint64_t timeout_ms, bool is_lease,
    struct slice secret_hash, struct slice login)
{
	struct session *session = check_calloc(1, sizeof *session);

	session->is_lease = is_lease;
	session->id = id;
	session->generation = 1;
	session->timeout_ms = timeout_ms;
	session->dirty_index = SIZE_MAX;
	if (secret_hash.size > 0)
		memcpy(session->secret_hash, secret_hash.bytes, secret_hash.size);
	set_user(session, login);
	session_end_change(namespace, session);
	insert(&namespace->sessions, session);
	return session;
}

struct session *
session_open(struct namespace *namespace, uint64_t id, uint64_t timeout_ms,
             struct slice secret_hash, struct slice login)
{
	CHECK(secret_hash.size == SECRET_HASH_SIZE);

	return add(namespace, id, timeout_ms, false, secret_hash, login);
}

struct session *
lease_open(struct namespace *namespace, uint64_t id, uint64_t ttl_ms)
{
	return add(namespace, id, ttl_ms, true, (struct slice){NULL, 0}, namespace->user);
}

void
session_count_owned(struct namespace *namespace, const struct node_stat *stat, int step)
{
	struct session *session;

	if (stat->owner == 0)
		return;
	session = session_find_owner(namespace, stat->owner);
	CHECK(session != NULL);
	if (step > 0)
		session->has_owned = true;
	if (stat->kind != NODE_CONTENDER)
		return;
	if (step < 0)
		CHECK(session->contender_count > 0);
	session->contender_count += (uint32_t)step;
	undo_record_contender(namespace, session->id, step);
}

void
session_retire(struct namespace *namespace, struct session *session, enum change_cause cause)
{
	unlink_session(&namespace->sessions, session);
	session_begin_change(namespace, session);
	answers_drop(session, session->seq);
	session->generation = 0;
	session->seq = session->acknowledged = cause;
	session_end_change(namespace, session);
	insert(&namespace->sessions, session);
}

int
session_end(struct namespace *namespace, struct session *session)
{
	struct session_table *sessions = &namespace->sessions;
	int error = SYNOD_OK;

	/* What cuts hide counts until it is purged. */
	if (namespace->cuts.count == 0)
		CHECK(session->contender_count == 0);

	if (session->has_user_row) {
		bind_u64(statement_of(namespace, STATEMENT_USER_DELETE), 1, session->id);
		error = statement_run(namespace, STATEMENT_USER_DELETE);
	}
	if (error == SYNOD_OK)
		error = client_record_delete(namespace, session);
	session->silent_since_ms = 0;
	if (error == SYNOD_OK)
		error = silence_write(namespace, session);
	if (error != SYNOD_OK)
		return error;
	bind_u64(statement_of(namespace, STATEMENT_SESSION_DELETE), 1, session->id);
	hash_subtract(&namespace->hash, session->hash);
	unmark_dirty(sessions, session);
	unlink_session(sessions, session);
	session_free(session);
	return statement_run(namespace, STATEMENT_SESSION_DELETE);
}

/* ---- rows ---- */

static int
compare_ids(const void *a, const void *b)
{
	const struct session *const *left = a;
	const struct session *const *right = b;

	return ((*left)->id > (*right)->id) - ((*left)->id < (*right)->id);
}

static int
write_row(struct namespace *namespace, const struct session *session)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_SESSION_WRITE);

	bind_u64(statement, 1, session->id);
	bind_u64(statement, 2, session->generation);
	bind_u64(statement, 3, session->timeout_ms);
	bind_u64(statement, 4, session->seq);
	bind_u64(statement, 5, session->acknowledged);
	bind_bytes(statement, 6,
	           (struct slice){session->secret_hash, session->is_lease ? 0 : SECRET_HASH_SIZE});
	bind_bytes(statement, 7, answers_blob(session));
	bind_u64(statement, 8, session->is_lease ? 1 : 0);
	return statement_run(namespace, STATEMENT_SESSION_WRITE);
}

static int
write_user(struct namespace *namespace, struct session *session)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_USER_WRITE);

	if (session->user_size == 0 || session->has_user_row)
		return SYNOD_OK;
	bind_u64(statement, 1, session->id);
	bind_text(statement, 2, (struct slice){session->user, session->login_size});
	session->has_user_row = true;
	return statement_run(namespace, STATEMENT_USER_WRITE);
}

int
sessions_write_back(struct namespace *namespace)
{
	struct session_table *sessions = &namespace->sessions;

	if (sessions->dirty_count > 1)
		qsort(sessions->dirty, sessions->dirty_count, sizeof *sessions->dirty, compare_ids);
	for (size_t i = 0; i < sessions->dirty_count; i++) {
		int error = write_row(namespace, sessions->dirty[i]);

		if (error == SYNOD_OK)
			error = write_user(namespace, sessions->dirty[i]);
		if (error == SYNOD_OK)
			error = client_record_write(namespace, sessions->dirty[i]);
		if (error == SYNOD_OK)
			error = silence_write(namespace, sessions->dirty[i]);
		if (error != SYNOD_OK)
			return error;
	}
	for (size_t i = 0; i < sessions->dirty_count; i++)
		sessions->dirty[i]->dirty_index = SIZE_MAX;
	sessions->dirty_count = 0;
	return SYNOD_OK;
}

int
session_of_row(struct namespace *namespace, struct session *session)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_SESSION_EACH);
	struct slice secret_hash = column_bytes(statement, 5);
	int error = SYNOD_CORRUPT;

	session->is_lease = column_u64(statement, 7) != 0;
	session->id = column_u64(statement, 0);
	session->generation = column_u64(statement, 1);
	session->timeout_ms = column_u64(statement, 2);
	session->seq = column_u64(statement, 3);
	session->acknowledged = column_u64(statement, 4);
	session->dirty_index = SIZE_MAX;
	if (secret_hash.size == (session->is_lease ? 0 : SECRET_HASH_SIZE)) {
		memcpy(session->secret_hash, secret_hash.bytes, secret_hash.size);
		error = answers_load(session, column_bytes(statement, 6));
	}
	if (error != SYNOD_OK)
		return fault_corrupt(namespace, "a session's row is damaged");
	session->hash = session_hash_of(session);
	return SYNOD_OK;
}

static int
load_rows(struct namespace *namespace)
{
	bool has_row;
	int error;

	while ((error = statement_step(namespace, STATEMENT_SESSION_EACH, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct session *session = check_calloc(1, sizeof *session);

		error = session_of_row(namespace, session);
		if (error != SYNOD_OK) {
			session_free(session);
			break;
		}
		insert(&namespace->sessions, session);
	}
	statement_reset(namespace, STATEMENT_SESSION_EACH);
	return error;
}

/* Those of sessions that ended under an older version are left over. */
static int
load_users(struct namespace *namespace)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_USER_EACH);
	bool has_row;
	int error;

	while ((error = statement_step(namespace, STATEMENT_USER_EACH, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct session *session = session_find_owner(namespace, column_u64(statement, 0));

		if (session == NULL)
			continue;
		set_user(session, column_text(statement, 1));
		session->has_user_row = true;
	}
	return error;
}

/* Who owns nodes, for how many locks it contends, and how many of them it holds. */
static int
load_owners(struct namespace *namespace)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_OWNERS);
	bool has_row;
	int error;

	while ((error = statement_step(namespace, STATEMENT_OWNERS, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct session *session = session_find_owner(namespace, column_u64(statement, 0));

		namespace->counts.lock_holders += column_u64(statement, 2);
		namespace->counts.lock_waiters +=
			column_u64(statement, 1) - column_u64(statement, 2);
		if (session == NULL && namespace->cuts.count > 0)
			continue;
		if (session == NULL) {
			error = fault_corrupt(
				namespace,
				"a node is owned by a session or lease that does not exist");
			break;
		}
		session->has_owned = true;
		session->contender_count = (uint32_t)column_u64(statement, 1);
	}
	statement_reset(namespace, STATEMENT_OWNERS);
	return error;
}

int
sessions_load(struct namespace *namespace)
{
	int error = load_rows(namespace);

	if (error == SYNOD_OK)
		error = load_users(namespace);
	if (error == SYNOD_OK)
		error = client_records_load(namespace);
	if (error == SYNOD_OK)
		error = silence_load(namespace);
	return error == SYNOD_OK ? load_owners(namespace) : error;
}

static struct session **
sorted(const struct session_table *sessions)
{
	struct session **all = check_malloc((sessions->by_id.count + 1) * sizeof *all);
	size_t count = 0;

	HASH_MAP_EACH (entry, &sessions->by_id)
		all[count++] = HASH_ITEM(entry, struct session, by_id);
	CHECK(count == sessions->by_id.count);
	qsort(all, count, sizeof *all, compare_ids);
	return all;
}

int
namespace_each_session(struct namespace *namespace,
                       void (*each)(void *context, uint64_t session, uint64_t generation,
                                    uint64_t timeout_ms),
                       void *context)
{
	struct session **all = sorted(&namespace->sessions);

	for (size_t i = 0; i < namespace->sessions.by_id.count; i++)
		if (!session_is_retired(all[i]))
			each(context, all[i]->id, all[i]->generation, all[i]->timeout_ms);
	free(all);
	return SYNOD_OK;
}

bool
namespace_is_lease(const struct namespace *namespace, uint64_t id)
{
	const struct session *session = session_find((struct namespace *)namespace, id);

	return session != NULL && session->is_lease;
}
