/* Backups: checking, sealing and describing a copy of the database. */
#include "server/storage/backup/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include "server/namespace/disk_quota.h"
#include "server/namespace/level.h"
#include "server/namespace/namespace.h"
#include "server/storage/backup/backup_open.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define FORMAT 1

/* Rows of a subtree that was deleted may still be there: see server/namespace/tree/cut.c. */
#define IS_THERE                                                                                   \
	"NOT EXISTS (SELECT 1 FROM cut WHERE node.era < cut.id AND (node.parent = cut.path"        \
	" OR substr(node.parent, 1, length(cut.path) + 1) = cut.path || '/'))"

static const char views[] =
	"CREATE VIEW nodes AS SELECT"
	" CASE parent WHEN '' THEN '/' WHEN '/' THEN '/' || name ELSE parent || '/' || name END AS "
	"path,"
	" iif(large, (SELECT data FROM large WHERE id = node.large), data) AS data,"
	" length(iif(large, (SELECT data FROM large WHERE id = node.large), data)) AS size,"
	" version, created, modified, children, children_version,"
	" children_modified, sequence,"
	" CASE kind WHEN 0 THEN 'persistent' WHEN 1 THEN 'ephemeral' WHEN 2 THEN 'leased'"
	" WHEN 3 THEN 'container' WHEN 4 THEN 'ttl' WHEN 5 THEN 'lock' WHEN 6 THEN 'contender'"
	" WHEN 7 THEN 'service' WHEN 8 THEN 'suspect' END AS kind,"
	" nullif(owner, 0) AS owner, nullif(ttl_ms, 0) AS ttl_ms, nullif(token, 0) AS token,"
	" datetime(created_ms / 1000, 'unixepoch') AS created_at,"
	" datetime(modified_ms / 1000, 'unixepoch') AS modified_at"
	" FROM node WHERE " IS_THERE " ORDER BY parent, name;"
	"CREATE VIEW owners AS SELECT id, CASE is_lease WHEN 0 THEN 'session' ELSE 'lease' END AS "
	"kind,"
	" timeout_ms, (SELECT count(*) FROM node WHERE node.owner = session.id AND node.owner != 0"
	" AND " IS_THERE ")"
	" AS nodes FROM session ORDER BY id;"
	"CREATE VIEW members AS SELECT id, name, peer_address, client_address FROM member"
	" WHERE id < 4294967296 ORDER BY id;"
	"CREATE TABLE backup (format INTEGER NOT NULL, revision INTEGER NOT NULL,"
	" nodes INTEGER NOT NULL, state_hash TEXT NOT NULL, seal TEXT NOT NULL) STRICT;";

/* ---- what SQLite says ---- */

int
backup_fault(sqlite3 *db, const char *path, int result, char *why)
{
	/* The write that failed may be one to a rollback journal, which is closed by now. */
	if ((result & 0xff) == SQLITE_IOERR &&
	    (quota_is_used_up(db) || (db && sqlite3_system_errno(db) == EDQUOT)))
		result = SQLITE_FULL;
	switch (result & 0xff) {
	case SQLITE_NOTADB:
		snprintf(why, BACKUP_WHY_SIZE,
		         "%s is not a backup: it is not a SQLite file. Use a file written by "
		         "`synod backup`",
		         path);
		return SYNOD_BAD_ARGUMENT;
	case SQLITE_CORRUPT:
		snprintf(why, BACKUP_WHY_SIZE,
		         "%s is damaged or truncated (%s). Use another copy or an older backup",
		         path, sqlite3_errmsg(db));
		return SYNOD_CORRUPT;
	case SQLITE_CANTOPEN:
	case SQLITE_PERM:
		snprintf(why, BACKUP_WHY_SIZE,
		         "%s cannot be opened. Check that it is a file and that this user can read "
		         "it",
		         path);
		return SYNOD_IO;
	case SQLITE_BUSY:
		snprintf(why, BACKUP_WHY_SIZE,
		         "%s is in use by another program. Wait until that program exits; a "
		         "member's own database is not a backup",
		         path);
		return SYNOD_LOCKED;
	case SQLITE_FULL:
		snprintf(why, BACKUP_WHY_SIZE,
		         "%s: no space left on the file system. Free some space, or use another "
		         "file system",
		         path);
		return SYNOD_NO_SPACE;
	default:
		snprintf(why, BACKUP_WHY_SIZE, "%s: %s", path,
		         db ? sqlite3_errmsg(db) : sqlite3_errstr(result));
		return SYNOD_IO;
	}
}

static int
corrupt(const char *path, const char *what, char *why)
{
	snprintf(why, BACKUP_WHY_SIZE,
	         "%s is damaged or was modified: %.200s. Use another copy or an older backup", path,
	         what);
	return SYNOD_CORRUPT;
}

int
backup_number(sqlite3 *db, const char *sql, int64_t *number)
{
	sqlite3_stmt *statement = NULL;
	int result = sqlite3_prepare_v2(db, sql, -1, &statement, NULL);

	if (result == SQLITE_OK)
		result = sqlite3_step(statement);
	*number = result == SQLITE_ROW ? sqlite3_column_int64(statement, 0) : 0;
	sqlite3_finalize(statement);
	return result == SQLITE_ROW || result == SQLITE_DONE ? SQLITE_OK : result;
}

/* ---- the seal ---- */

static void
seal_value(XXH3_state_t *state, sqlite3_stmt *statement, int column)
{
	int64_t number = sqlite3_column_int64(statement, column);
	int type = sqlite3_column_type(statement, column);
	int size = type == SQLITE_BLOB ? sqlite3_column_bytes(statement, column) : 0;

	XXH3_128bits_update(state, &type, sizeof type);
	if (type == SQLITE_INTEGER)
		XXH3_128bits_update(state, &number, sizeof number);
	XXH3_128bits_update(state, &size, sizeof size);
	if (size > 0)
		XXH3_128bits_update(state, sqlite3_column_blob(statement, column), (size_t)size);
}

/* The state hash covers nodes, sessions and members; this is where they stand, and the history. */
static int
make_seal(sqlite3 *db, char seal[BACKUP_HASH_SIZE])
{
	static const char *const tables[] = {"SELECT * FROM meta",
	                                     "SELECT * FROM change ORDER BY id"};
	XXH3_state_t *state = XXH3_createState();
	int result = SQLITE_DONE;

	CHECK(state && XXH3_128bits_reset(state) == XXH_OK);
	for (unsigned i = 0; i < 2 && result == SQLITE_DONE; i++) {
		sqlite3_stmt *statement = NULL;

		result = sqlite3_prepare_v2(db, tables[i], -1, &statement, NULL);
		if (result != SQLITE_OK)
			break;
		while ((result = sqlite3_step(statement)) == SQLITE_ROW)
			for (int k = 0; k < sqlite3_column_count(statement); k++)
				seal_value(state, statement, k);
		sqlite3_finalize(statement);
	}
	XXH128_hash_t hash = XXH3_128bits_digest(state);
	XXH3_freeState(state);
	snprintf(seal, BACKUP_HASH_SIZE, "%016llx%016llx", (unsigned long long)hash.high64,
	         (unsigned long long)hash.low64);
	return result == SQLITE_DONE ? SQLITE_OK : result;
}

/* ---- checking ---- */

/* *REASON is empty where SQLite has the words. */
static int
check_structure(sqlite3 *db, char *reason)
{
	sqlite3_stmt *statement = NULL;
	int result = sqlite3_prepare_v2(db, "PRAGMA integrity_check(1)", -1, &statement, NULL);
	int error = SYNOD_OK;

	if (result == SQLITE_OK)
		result = sqlite3_step(statement);
	if (result != SQLITE_ROW) {
		error = SYNOD_IO;
	} else if (strcmp((const char *)sqlite3_column_text(statement, 0), "ok") != 0) {
		snprintf(reason, BACKUP_WHY_SIZE, "%s", sqlite3_column_text(statement, 0));
		error = SYNOD_CORRUPT;
	}
	sqlite3_finalize(statement);
	return error;
}

static void
fill_facts(struct namespace *namespace, sqlite3 *db, struct backup_facts *facts)
{
	struct state_hash hash = namespace_hash(namespace);
	int64_t leases;

	backup_number(db, "SELECT count(*) FROM session WHERE is_lease != 0", &leases);
	*facts = (struct backup_facts){
		.applied = namespace_applied(namespace),
		.revision = namespace_revision(namespace),
		.nodes = namespace_nodes(namespace),
		.sessions = namespace_sessions(namespace),
		.leases = (uint64_t)leases,
	};
	snprintf(facts->state_hash, sizeof facts->state_hash, "%016llx%016llx",
	         (unsigned long long)hash.high, (unsigned long long)hash.low);
}

/* Do the rows add up to the state hash that stands beside them? */
static int
check_rows(sqlite3 *db, struct backup_facts *facts, char *reason)
{
	struct namespace *namespace;
	struct state_hash hash, kept;
	int error = namespace_open(&namespace, db, NULL, reason);

	if (error)
		return error;
	fill_facts(namespace, db, facts);
	kept = namespace_hash(namespace);
	error = namespace_hash_rows(namespace, &hash);
	if (error) {
		snprintf(reason, BACKUP_WHY_SIZE, "%s", namespace_why(namespace));
		error = SYNOD_CORRUPT;
	} else if (hash.low != kept.low || hash.high != kept.high) {
		snprintf(reason, BACKUP_WHY_SIZE, "its rows do not match its state hash");
		error = SYNOD_CORRUPT;
	}
	namespace_close(namespace);
	return error;
}

int
backup_check(sqlite3 *db, struct backup_facts *facts, char *reason)
{
	reason[0] = '\0';
	int error = check_structure(db, reason);

	return error ? error : check_rows(db, facts, reason);
}

/* Fill FACTS from the totals in DB if it has an unknown feature level; else return false. */
static bool
read_newer_facts(sqlite3 *db, struct backup_facts *facts)
{
	static const char sql[] =
		"SELECT applied, revision, nodes, (SELECT count(*) FROM session WHERE NOT "
		"is_lease),"
		" (SELECT count(*) FROM session WHERE is_lease), hash_high, hash_low"
		" FROM meta, member WHERE id IN (?1, ?2) AND disk_id > ?3";
	static const uint8_t newest = LEVEL_NEWEST;
	sqlite3_stmt *row = NULL;

	facts->is_newer = sqlite3_prepare_v2(db, sql, -1, &row, NULL) == SQLITE_OK &&
	                  sqlite3_bind_int64(row, 1, (int64_t)RECORD_LEVEL) == SQLITE_OK &&
	                  sqlite3_bind_int64(row, 2, (int64_t)RECORD_LATER_LEVEL) == SQLITE_OK &&
	                  sqlite3_bind_blob(row, 3, &newest, 1, SQLITE_STATIC) == SQLITE_OK &&
	                  sqlite3_step(row) == SQLITE_ROW;
	if (facts->is_newer) {
		facts->applied = (uint64_t)sqlite3_column_int64(row, 0);
		facts->revision = (uint64_t)sqlite3_column_int64(row, 1);
		facts->nodes = (uint64_t)sqlite3_column_int64(row, 2);
		facts->sessions = (uint64_t)sqlite3_column_int64(row, 3);
		facts->leases = (uint64_t)sqlite3_column_int64(row, 4);
		snprintf(facts->state_hash, sizeof facts->state_hash, "%016llx%016llx",
		         (unsigned long long)sqlite3_column_int64(row, 5),
		         (unsigned long long)sqlite3_column_int64(row, 6));
	}
	sqlite3_finalize(row);
	return facts->is_newer;
}

static int
check_database(sqlite3 *db, const char *path, struct backup_facts *facts, char *why)
{
	char reason[BACKUP_WHY_SIZE] = "";
	int error = read_newer_facts(db, facts) ? check_structure(db, reason)
	                                        : backup_check(db, facts, reason);

	if (error == SYNOD_CORRUPT)
		return corrupt(path, reason, why);
	if (error && !reason[0])
		return backup_fault(db, path, sqlite3_errcode(db), why);
	if (error)
		snprintf(why, BACKUP_WHY_SIZE, "%s: %.300s", path, reason);
	return error;
}

/* ---- opening ---- */

int
backup_open(const char *path, const char *vfs, int flags, sqlite3 **db, char *why)
{
	int result = sqlite3_open_v2(path, db, flags | SQLITE_OPEN_NOMUTEX, vfs);

	/* A recovery completes a file that still has a WAL, which then needs no shared memory. */
	if (result == SQLITE_OK && (flags & SQLITE_OPEN_READWRITE) != 0)
		result = sqlite3_exec(*db, "PRAGMA locking_mode=EXCLUSIVE", NULL, NULL, NULL);
	if (result == SQLITE_OK)
		result = sqlite3_exec(*db, BACKUP_SETTINGS, NULL, NULL, NULL);
	return result == SQLITE_OK ? SYNOD_OK : backup_fault(*db, path, result, why);
}

/* ---- making one ---- */

static int
describe(sqlite3 *db, const struct backup_facts *facts)
{
	char seal[BACKUP_HASH_SIZE];
	char sql[512];
	int result = make_seal(db, seal);

	if (result == SQLITE_OK)
		result = sqlite3_exec(db, views, NULL, NULL, NULL);
	snprintf(sql, sizeof sql,
	         "INSERT INTO backup VALUES (%d, %lld, %lld, '%s', '%s');"
	         "PRAGMA application_id=%d; COMMIT",
	         FORMAT, (long long)facts->revision, (long long)facts->nodes, facts->state_hash,
	         seal, BACKUP_APPLICATION);
	return result == SQLITE_OK ? sqlite3_exec(db, sql, NULL, NULL, NULL) : result;
}

/* The views of a backup read only the table `node`. */
static int
flush_deferred(sqlite3 *db, const char *path, char *why)
{
	char reason[BACKUP_WHY_SIZE] = "";
	struct namespace *namespace;
	int64_t has_chunks;
	int result = backup_number(db, "SELECT EXISTS (SELECT 1 FROM deferred_log)", &has_chunks);

	if (result != SQLITE_OK || !has_chunks)
		return result == SQLITE_OK ? SYNOD_OK : backup_fault(db, path, result, why);
	int error = namespace_open(&namespace, db, NULL, reason);

	if (!error)
		error = namespace_flush_deferred(namespace);
	if (error)
		snprintf(why, BACKUP_WHY_SIZE, "%s: %.300s", path,
		         namespace ? namespace_why(namespace) : reason);
	namespace_close(namespace);
	return error;
}

/* Free pages still have deleted and forgotten values.  The commit of a full auto-vacuum removes
 * them in linear time, which an incremental one does not. */
static int
remove_free_pages(const char *path, char *why)
{
	static const char sql[] = "COMMIT; PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF;"
				  "PRAGMA auto_vacuum=FULL; PRAGMA auto_vacuum=INCREMENTAL";
	sqlite3 *db = NULL;
	int error = backup_open(path, NULL, SQLITE_OPEN_READWRITE, &db, why);

	if (!error && sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK)
		error = backup_fault(db, path, sqlite3_errcode(db), why);
	sqlite3_close(db);
	return error;
}

int
backup_complete(const char *path, struct backup_facts *facts, char *why)
{
	int error = backup_complete_in(path, NULL, facts, why);

	return error ? error : remove_free_pages(path, why);
}

int
backup_complete_in(const char *path, const char *vfs, struct backup_facts *facts, char *why)
{
	sqlite3 *db = NULL;
	int error = backup_open(path, vfs, SQLITE_OPEN_READWRITE, &db, why);

	if (!error)
		error = check_database(db, path, facts, why);
	/* Whatever interrupts this leaves a file that is thrown away: no journal beside it. */
	if (!error &&
	    sqlite3_exec(db, "COMMIT; PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF; BEGIN", NULL,
	                 NULL, NULL) != SQLITE_OK)
		error = backup_fault(db, path, sqlite3_errcode(db), why);
	if (!error && !facts->is_newer)
		error = flush_deferred(db, path, why);
	if (!error) {
		int result = describe(db, facts);

		error = result == SQLITE_OK ? SYNOD_OK : backup_fault(db, path, result, why);
	}
	sqlite3_close(db);
	return error;
}

/* ---- verifying one ---- */

static int
refuse_newer(const char *path, char *why)
{
	snprintf(why, BACKUP_WHY_SIZE,
	         "%s comes from a newer version of synod. Use that version or a later one", path);
	return SYNOD_WRONG_PROTOCOL;
}

static int
check_format(sqlite3 *db, const char *path, char *why)
{
	int64_t application, format;
	int result = backup_number(db, "PRAGMA application_id", &application);

	if (result != SQLITE_OK)
		return backup_fault(db, path, result, why);
	if (application != BACKUP_APPLICATION) {
		snprintf(why, BACKUP_WHY_SIZE,
		         "%s is not a backup: it is another kind of SQLite file. Use a file "
		         "written by `synod backup`, not a member's own database",
		         path);
		return SYNOD_BAD_ARGUMENT;
	}
	result = backup_number(db, "SELECT format FROM backup", &format);
	if (result != SQLITE_OK)
		return backup_fault(db, path, SQLITE_CORRUPT, why);
	return format > FORMAT ? refuse_newer(path, why) : SYNOD_OK;
}

static int
check_seal(sqlite3 *db, const char *path, const struct backup_facts *facts, char *why)
{
	char seal[BACKUP_HASH_SIZE];
	char sql[256];
	int64_t count;
	int result = make_seal(db, seal);

	snprintf(sql, sizeof sql,
	         "SELECT count(*) FROM backup WHERE revision=%lld AND nodes=%lld AND "
	         "state_hash='%s' AND seal='%s'",
	         (long long)facts->revision, (long long)facts->nodes, facts->state_hash, seal);
	if (result == SQLITE_OK)
		result = backup_number(db, sql, &count);
	if (result != SQLITE_OK)
		return backup_fault(db, path, result, why);
	return count == 1 ? SYNOD_OK
	                  : corrupt(path, "its checksum does not match its contents", why);
}

static bool
is_readable_file(const char *path, char *why)
{
	struct stat status = {0};
	int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

	if (file < 0 && errno == ENOENT)
		snprintf(why, BACKUP_WHY_SIZE, "%s: no such file. Check the name", path);
	else if (file < 0 || fstat(file, &status) != 0)
		snprintf(why, BACKUP_WHY_SIZE,
		         "%s cannot be read by user %u (%s). Copy it to a place where that user "
		         "can read it",
		         path, (unsigned)geteuid(), strerror(errno));
	else if (!S_ISREG(status.st_mode))
		snprintf(why, BACKUP_WHY_SIZE,
		         "%s is not a regular file. Use a file written by `synod backup`", path);
	if (file >= 0)
		close(file);
	return S_ISREG(status.st_mode);
}

int
backup_verify(const char *path, struct backup_facts *facts, char *why)
{
	return backup_verify_in(path, NULL, facts, why);
}

int
backup_verify_in(const char *path, const char *vfs, struct backup_facts *facts, char *why)
{
	sqlite3 *db = NULL;
	int error;

	if (!vfs && !is_readable_file(path, why))
		return SYNOD_NOT_FOUND;
	error = backup_open(path, vfs, SQLITE_OPEN_READONLY, &db, why);
	if (!error)
		error = check_format(db, path, why);
	if (!error)
		error = check_database(db, path, facts, why);
	if (!error)
		error = facts->is_newer ? refuse_newer(path, why)
		                        : check_seal(db, path, facts, why);
	sqlite3_close(db);
	return error;
}
