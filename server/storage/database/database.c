/* Opening, committing and checkpointing the SQLite database. */
#include "server/storage/database/database.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/base/owner.h"
#include "server/namespace/command.h"
#include "server/namespace/disk_quota.h"
#include "server/storage/database/damage.h"
#include "server/storage/database/log_check.h"
#include "server/storage/database/pages.h"
#include "server/storage/database/shrink.h"
#include "server/storage/space.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* Earlier versions can corrupt a database when they roll back a savepoint with temp_store=MEMORY.
 */
#if SQLITE_VERSION_NUMBER < 3037002
#error "Synod needs SQLite 3.37.2 or later"
#endif

#define WHY_SIZE         256
#define PAGE_BYTES       PAGES_SIZE
#define WAL_FRAME_BYTES  (PAGE_BYTES + 24)
#define CACHE_KIB        16384
#define MINUTE_MS        60000
#define CHECKPOINT_PAGES 16000 /* 64 MiB of log; rarer is faster, but the pauses grow */
#define HELD_PAGES       (8 * CHECKPOINT_PAGES) /* while the database is copied */

/* A database is written anew in memory up to this size, above it in a file for temporary things. */
#define IN_MEMORY_PAGES 16384

/* While a member works, only a database of this size is written anew: nobody waits long for it. */
#define SMALL_PAGES 2048

/* The application_id of a large database that is being written anew: who finds it was ended
 * meanwhile. */
#define WRITTEN_ANEW    0x616e6577

#define HELD_FREE_BYTES ((uint64_t)HELD_PAGES * WAL_FRAME_BYTES)

/* A commit writes at most the dirty part of the cache.  Below this there is no point in trying: a
 * COMMIT that fails for lack of space rolls everything back. */
#define COMMIT_FREE_BYTES ((uint64_t)(CACHE_KIB + 8192) << 10)

/* The file of a log that has begun anew keeps so much, which need not be allocated again.  A small
 * file system has less to give. */
#define LOG_KEPT_BYTES (UINT64_C(128) << 20)

struct database {
	sqlite3 *handle;
	char *path;     /* as it was given */
	char *resolved; /* as SQLite has it */
	int descriptor; /* of the main file, to speak with the system's cache; -1: none */
	char *vfs;
	bool is_copied; /* by the caller, beside the work: see database_open_beside() */
	uint64_t checked_ms;
	uint64_t extra_cache_kib; /* beyond CACHE_KIB */
	bool is_protected;
	bool has_no_room; /* for making it so, or no time */
	unsigned holders;
	bool wants_checkpoint;
	struct shrink shrink;
	bool is_tight; /* the disk is nearly full */
	uint64_t era;
};

/* ---- errors ---- */

int
database_error(sqlite3 *handle, int result)
{
	if ((result & 0xff) == SQLITE_IOERR && result != SQLITE_IOERR_FSYNC &&
	    quota_is_used_up(handle))
		return SYNOD_NO_SPACE;
	switch (result & 0xff) {
	case SQLITE_OK: return SYNOD_OK;
	case SQLITE_FULL: return SYNOD_NO_SPACE;
	case SQLITE_CORRUPT:
	case SQLITE_NOTADB: return SYNOD_CORRUPT;
	case SQLITE_BUSY:
	case SQLITE_LOCKED: return SYNOD_LOCKED;
	default: return SYNOD_IO;
	}
}

static int
code_of(const struct database *database, int result)
{
	return database_error(database->handle, result);
}

static const char *
advice(const struct database *database, int error)
{
	int number = database->handle != NULL ? sqlite3_system_errno(database->handle) : 0;

	if (number == EMFILE || number == ENFILE)
		return ". Raise the limit of open files";
	switch (error) {
	case SYNOD_CORRUPT: return "";
	case SYNOD_NO_SPACE: return ". Free space on its file system";
	case SYNOD_LOCKED: return ". Another process has it open";
	default: return ". Check that the directory is writable";
	}
}

static int
explain(const struct database *database, int result, char *why)
{
	int error = code_of(database, result);
	bool is_told = database->handle && sqlite3_errcode(database->handle) != SQLITE_OK;
	const char *words = is_told ? sqlite3_errmsg(database->handle) : sqlite3_errstr(result);
	char damage[DAMAGE_TEXT_SIZE];

	if (error == SYNOD_CORRUPT && damage_describe(database->handle, damage))
		words = damage;
	if (database->handle &&
	    sqlite3_extended_errcode(database->handle) == SQLITE_CANTOPEN_SYMLINK)
		snprintf(why, WHY_SIZE,
		         "%s is a link, but the database must be a regular file. Link the whole "
		         "data directory instead",
		         database->path);
	else
		snprintf(why, WHY_SIZE, "%s: %s%s", database->path, words, advice(database, error));
	return error;
}

static uint64_t
read_number(const struct database *database, const char *sql)
{
	sqlite3_stmt *statement = NULL;
	uint64_t number = 0;

	if (sqlite3_prepare_v2(database->handle, sql, -1, &statement, NULL) == SQLITE_OK &&
	    sqlite3_step(statement) == SQLITE_ROW)
		number = (uint64_t)sqlite3_column_int64(statement, 0);
	sqlite3_finalize(statement);
	return number;
}

uint64_t
database_pages(const struct database *database)
{
	return read_number(database, "PRAGMA page_count");
}

uint64_t
database_bytes(const struct database *database)
{
	return database_pages(database) * PAGE_BYTES +
	       database_log(database).pages * WAL_FRAME_BYTES;
}

struct pages_log
database_log(const struct database *database)
{
	struct pages_log log = {0};

	sqlite3_file_control(database->handle, "main", PAGES_LOG, &log);
	return log;
}

/* ---- space and checkpoints ---- */

/* A VFS of its own knows its free space, or hides it; otherwise the file system is asked.  Unknown
 * counts as enough: then SQLite finds out.  *ALL (may be NULL): with what is used; 0: unknown. */
static uint64_t
free_bytes(const struct database *database, uint64_t *all)
{
	uint64_t bytes = 0;
	struct statvfs status;

	if (all)
		*all = 0;
	if (sqlite3_file_control(database->handle, "main", DATABASE_FREE_BYTES, &bytes) ==
	    SQLITE_OK)
		return bytes;
	if (statvfs(database->path, &status) != 0)
		return UINT64_MAX;
	if (all)
		*all = (uint64_t)status.f_blocks * status.f_frsize;
	return (uint64_t)status.f_bavail * status.f_frsize;
}

uint64_t
database_free_bytes(const struct database *database)
{
	return free_bytes(database, NULL);
}

/* A commit may have to write the whole cache, so that stays well below the free disk space. */
void
database_size_cache(struct database *database, uint64_t bytes)
{
	uint64_t kib = bytes >> 10;
	char sql[64];

	if (kib > CACHE_KIB)
		kib = MIN(kib, database_free_bytes(database) / 4 >> 10);
	kib = MAX(kib - kib % CACHE_KIB, CACHE_KIB);
	if (kib == CACHE_KIB + database->extra_cache_kib)
		return;
	snprintf(sql, sizeof sql, "PRAGMA cache_size=-%lu", (unsigned long)kib);
	if (sqlite3_exec(database->handle, sql, NULL, NULL, NULL) == SQLITE_OK)
		database->extra_cache_kib = kib - CACHE_KIB;
}

/* The log's file keeps its blocks when the log is reset, so it has room even on a full disk. */
static uint64_t
unused_log_bytes(const struct database *database)
{
	uint64_t used = (database_log(database).pages + 1) * WAL_FRAME_BYTES;
	sqlite3_file *file = NULL;
	sqlite3_int64 size = 0;

	sqlite3_file_control(database->handle, "main", SQLITE_FCNTL_JOURNAL_POINTER, &file);
	if (!file || !file->pMethods || file->pMethods->xFileSize(file, &size) != SQLITE_OK)
		return 0;
	return (uint64_t)size > used ? (uint64_t)size - used : 0;
}

bool
database_is_log_oversized(const struct database *database)
{
	return database_log(database).pages * WAL_FRAME_BYTES >
	       read_number(database, "PRAGMA journal_size_limit");
}

/* Return how much a commit can write once FREED more bytes are free, or 0 if that is too little to
 * try one. */
static uint64_t
room_for_commit(const struct database *database, uint64_t freed)
{
	uint64_t all, room = free_bytes(database, &all);

	if (room < COMMIT_FREE_BYTES)
		room += unused_log_bytes(database) + freed;
	if (room >= COMMIT_FREE_BYTES || (all > 0 && room >= all / SPACE_SMALL_SHARE / 2))
		return room;
	return 0;
}

/*
 * Allocate the space by which a checkpoint will extend the main file.  If the log or the journal
 * took that space, no checkpoint could finish, and only a checkpoint frees those two.
 */
static bool
reserve_checkpoint_space(const struct database *database)
{
	off_t size = (off_t)(database_pages(database) * PAGE_BYTES);
	struct stat file;

	if (database->descriptor < 0 || fstat(database->descriptor, &file) != 0 ||
	    size <= file.st_size)
		return true;
	off_t missing = size - MAX(file.st_size, file.st_blocks * S_BLKSIZE);

	/* A refused allocation may keep what it got, which would leave nothing for the journal. */
	if (missing > 0 && (uint64_t)missing > free_bytes(database, NULL))
		return false;
	return fallocate(database->descriptor, FALLOC_FL_KEEP_SIZE, file.st_size,
	                 size - file.st_size) == 0 ||
	       !quota_is_errno(errno);
}

bool
database_reopening_makes_room(const struct database *database)
{
	uint64_t log_bytes = database_log(database).pages * WAL_FRAME_BYTES;

	return log_bytes > 0 && database_is_settled(database) &&
	       room_for_commit(database, log_bytes) > 0;
}

/*
 * Copy the log into the database file.  RESTART and not TRUNCATE: the log keeps its
 * blocks, so that writing it again costs no allocation.  A checkpoint that
 * cannot finish leaves the log as it is, and nothing is lost.
 */
static int
checkpoint(struct database *database)
{
	database->era++;
	int result = sqlite3_wal_checkpoint_v2(database->handle, NULL, SQLITE_CHECKPOINT_RESTART,
	                                       NULL, NULL);
	int error = code_of(database, result);

	if (error == SYNOD_OK)
		database->wants_checkpoint = false;
	return error == SYNOD_NO_SPACE || error == SYNOD_LOCKED ? SYNOD_OK : error;
}

/* A log that has grown is not cut before there is room for a commit: nobody's copy may use up the
 * disk. */
bool
database_may_copy(const struct database *database)
{
	return database->holders == 0 || database_log(database).pages >= HELD_PAGES ||
	       free_bytes(database, NULL) < HELD_FREE_BYTES;
}

bool
database_may_checkpoint_early(const struct database *database)
{
	return database->wants_checkpoint && database->holders == 0;
}

static bool
is_checkpoint_due(const struct database *database)
{
	struct pages_log log = database_log(database);

	if (log.pages - log.copied < CHECKPOINT_PAGES && !database_may_checkpoint_early(database))
		return false;
	return database_may_copy(database);
}

/* SQLite has a number in the header of a database for whoever owns it. */
static int
write_checked(struct database *database)
{
	char sql[64];

	snprintf(sql, sizeof sql, "PRAGMA user_version=%lu",
	         (unsigned long)(database->checked_ms / MINUTE_MS));
	return sqlite3_exec(database->handle, sql, NULL, NULL, NULL);
}

static bool
is_in_transaction(const struct database *database)
{
	return !sqlite3_get_autocommit(database->handle);
}

/* ---- checksums ---- */

bool
database_is_protected(const struct database *database)
{
	return database->is_protected;
}

/* Signals are blocked, and taken only once the member runs. */
static int
is_to_stop(void *context)
{
	sigset_t pending;

	(void)context;
	return sigpending(&pending) == 0 &&
	       (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

/* The pages go to the log first, all of them and in one transaction: whatever interrupts this
 * leaves the old database or the new one. */
static int
write_anew(struct database *database)
{
	int reserved = PAGES_RESERVED;
	bool is_small = database_pages(database) <= IN_MEMORY_PAGES;
	int result = sqlite3_exec(database->handle, "COMMIT", NULL, NULL, NULL);

	if (result == SQLITE_OK && !is_small)
		result = sqlite3_exec(database->handle, "PRAGMA temp_store=FILE", NULL, NULL, NULL);
	if (result == SQLITE_OK)
		result = sqlite3_file_control(database->handle, "main", SQLITE_FCNTL_RESERVE_BYTES,
		                              &reserved);
	sqlite3_progress_handler(database->handle, 100, is_to_stop, NULL);
	if (result == SQLITE_OK)
		result = sqlite3_exec(database->handle, "PRAGMA auto_vacuum=INCREMENTAL; VACUUM",
		                      NULL, NULL, NULL);
	sqlite3_progress_handler(database->handle, 0, NULL, NULL);
	if (!is_small)
		sqlite3_exec(database->handle, "PRAGMA temp_store=MEMORY", NULL, NULL, NULL);
	return code_of(database, result);
}

/* From feature level 1 on no version that knows no checksums writes to this file. */
static bool
is_beyond_first_release(const struct database *database)
{
	sqlite3_stmt *statement = NULL;
	bool is_found = false;

	if (sqlite3_prepare_v2(database->handle, "SELECT 1 FROM member WHERE id = ?", -1,
	                       &statement, NULL) == SQLITE_OK) {
		sqlite3_bind_int64(statement, 1, (int64_t)RECORD_LEVEL);
		is_found = sqlite3_step(statement) == SQLITE_ROW;
	}
	sqlite3_finalize(statement);
	return is_found;
}

int
database_protect(struct database *database)
{
	CHECK(is_in_transaction(database));

	if (database->is_protected)
		return SYNOD_OK;
	int error = write_anew(database);
	database->is_protected = error == SYNOD_OK;
	if (error == SYNOD_OK)
		error = checkpoint(database);
	int result = is_in_transaction(database)
	                     ? SQLITE_OK
	                     : sqlite3_exec(database->handle, "BEGIN IMMEDIATE", NULL, NULL, NULL);
	return result == SQLITE_OK ? error : code_of(database, result);
}

static void
set_application(struct database *database, int application)
{
	char sql[64];

	snprintf(sql, sizeof sql, "PRAGMA application_id=%d", application);
	sqlite3_exec(database->handle, sql, NULL, NULL, NULL);
}

/*
 * A large database is written anew before the member serves.  Whoever has no patience for that,
 * and ends the member, would end it at each start: so after such a one comes one without.
 */
static bool
is_put_off(struct database *database)
{
	if (read_number(database, "PRAGMA application_id") != WRITTEN_ANEW)
		return false;
	set_application(database, 0);
	sqlite3_exec(database->handle, "COMMIT; BEGIN IMMEDIATE", NULL, NULL, NULL);
	log_warning("%s has no checksums yet, so damage may go undetected: the previous start was "
	            "interrupted while adding them. The next start tries again and takes longer",
	            database->path);
	return true;
}

static int
protect_large(struct database *database)
{
	log_info(
		"adding checksums to %s: rewriting %lu MiB once, before this member serves clients",
		database->path, (unsigned long)(database_pages(database) * PAGE_BYTES >> 20));
	set_application(database, WRITTEN_ANEW);
	int error = database_protect(database);
	if (is_in_transaction(database) && (error == SYNOD_OK || !is_to_stop(NULL)))
		set_application(database, 0);
	return error;
}

/* Without room for it, or time, the database goes on as it was. */
static int
protect_if_due(struct database *database, uint64_t pages_max)
{
	uint64_t pages = database_pages(database);

	if (database->is_protected || database->has_no_room || database->holders > 0 ||
	    pages > pages_max || !is_beyond_first_release(database))
		return SYNOD_OK;
	if (pages > SMALL_PAGES && is_put_off(database)) {
		database->has_no_room = true;
		return SYNOD_OK;
	}
	int error = pages > SMALL_PAGES ? protect_large(database) : database_protect(database);
	if (error == SYNOD_OK || error == SYNOD_CORRUPT || !is_in_transaction(database))
		return error;
	database->has_no_room = true;
	if (!is_to_stop(NULL))
		log_warning("%s has no checksums yet, so damage may go undetected: rewriting it "
		            "failed (%s). Free as much space as the file takes, both on its file "
		            "system and in /var/tmp, and restart",
		            database->path, error_text(error));
	return SYNOD_OK;
}

/* ---- opening ---- */

static int
harden(sqlite3 *handle)
{
	static const struct {
		int option;
		int value;
	} settings[] = {
		{SQLITE_DBCONFIG_DEFENSIVE, 1},
		{SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0},
		{SQLITE_DBCONFIG_ENABLE_LOAD_EXTENSION, 0},
		{SQLITE_DBCONFIG_ENABLE_FKEY, 0},
		{SQLITE_DBCONFIG_DQS_DML, 0},
		{SQLITE_DBCONFIG_DQS_DDL, 0},
	};
	int result = SQLITE_OK;

	for (size_t i = 0; result == SQLITE_OK && i < sizeof settings / sizeof *settings; i++)
		result = sqlite3_db_config(handle, settings[i].option, settings[i].value, NULL);
	return result;
}

static int
configure(struct database *database)
{
	static const char settings[] = "PRAGMA page_size=4096;"
				       "PRAGMA cell_size_check=ON;"
				       "PRAGMA mmap_size=0;"
				       /* Debian's SQLite would write what is deleted once more. */
				       "PRAGMA secure_delete=FAST;"
				       "PRAGMA journal_mode=WAL;"
				       "PRAGMA synchronous=NORMAL;"
				       "PRAGMA temp_store=MEMORY;"
				       "PRAGMA cache_size=-16384;";
	uint64_t all, kept = LOG_KEPT_BYTES;
	char limit[64];

	free_bytes(database, &all);
	if (all > 0 && all / SPACE_SMALL_SHARE < kept)
		kept = all / SPACE_SMALL_SHARE;
	snprintf(limit, sizeof limit, "PRAGMA journal_size_limit=%lu", (unsigned long)kept);

	int result = harden(database->handle);
	if (result == SQLITE_OK)
		result = sqlite3_exec(database->handle, settings, NULL, NULL, NULL);
	if (result == SQLITE_OK)
		result = sqlite3_exec(database->handle, limit, NULL, NULL, NULL);
	if (result == SQLITE_OK)
		result = sqlite3_wal_autocheckpoint(database->handle, 0);
	/* Reading the schema finds a file that is no database now and not later. */
	if (result == SQLITE_OK)
		result = sqlite3_exec(database->handle,
		                      "BEGIN IMMEDIATE; SELECT count(*) FROM sqlite_schema;", NULL,
		                      NULL, NULL);
	return result;
}

static bool
reserves_checksums(const struct database *database)
{
	int reserved = -1; /* asks, and changes nothing */

	return sqlite3_file_control(database->handle, "main", SQLITE_FCNTL_RESERVE_BYTES,
	                            &reserved) == SQLITE_OK &&
	       reserved == PAGES_RESERVED;
}

/*
 * SQLite's NOFOLLOW refuses a link anywhere in the path.  Only one in the place of the file is
 * wrong: the data directory, or one above it, may well be a link to another disk.  Returns PATH
 * with its directory resolved, for free().
 */
static char *
resolve_directory(const char *path)
{
	const char *name = strrchr(path, '/') + 1;
	char *directory = check_strdup(path);

	directory[name - path] = '\0';
	char *real = realpath(directory, NULL);

	free(directory);
	if (!real)
		return check_strdup(path);
	size_t size = strlen(real) + 1 + strlen(name) + 1;
	char *resolved = check_malloc(size);

	snprintf(resolved, size, "%s/%s", real, name);
	free(real);
	return resolved;
}

/* SQLite gives its log the owner of the database, but takes a new database for its own user.  A
 * file that is there is left alone: closing it would end the locks of this process. */
static bool
make_file(const char *path)
{
	int file = owner_open(path, O_RDWR | O_EXCL | O_CLOEXEC, 0600);

	if (file >= 0)
		close(file);
	return file >= 0;
}

/* SQLite does not say why it cannot create a file, so try to create one in the same directory. */
static bool
lacks_room_for_file(const char *beside)
{
	char path[PATH_MAX];

	snprintf(path, sizeof path, "%s-probe", beside);
	if (!make_file(path) && quota_is_errno(errno))
		return true;
	unlink(path);
	return false;
}

int
database_open(const char *path, const char *vfs, struct database **database, char *why)
{
	struct database *opened = check_calloc(1, sizeof *opened);
	int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX |
	            SQLITE_OPEN_NOFOLLOW;

	*database = NULL;
	why[0] = '\0';
	opened->path = check_strdup(path);
	/* Paths of another VFS are its own, and names like ":memory:" are no paths. */
	char *resolved = vfs || !strchr(path, '/') ? check_strdup(path) : resolve_directory(path);
	if (!vfs && strchr(path, '/'))
		make_file(resolved);
	int result = pages_open(resolved, vfs, flags, NULL, &opened->handle);

	opened->vfs = vfs ? check_strdup(vfs) : NULL;
	opened->descriptor = vfs ? -1 : open(resolved, O_RDWR | O_CLOEXEC);
	opened->resolved = resolved;
	if (result == SQLITE_OK)
		result = configure(opened);
	if (result == SQLITE_CANTOPEN && !vfs && lacks_room_for_file(resolved))
		result = SQLITE_FULL;
	if (result == SQLITE_OK && log_has_lost_frames(opened->handle)) {
		/* Closing would write the rest of the log to the main file, and all looked well. */
		sqlite3_db_config(opened->handle, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
		result = SQLITE_CORRUPT;
	}
	if (result != SQLITE_OK) {
		int error = explain(opened, result, why);
		database_close(opened);
		return error;
	}
	opened->is_protected = reserves_checksums(opened);
	opened->checked_ms = read_number(opened, "PRAGMA user_version") * MINUTE_MS;
	int error = protect_if_due(opened, UINT64_MAX);
	if (error != SYNOD_OK) {
		explain(opened, SQLITE_CORRUPT, why);
		database_close(opened);
		return error;
	}
	*database = opened;
	return SYNOD_OK;
}

void
database_close(struct database *database)
{
	if (!database)
		return;
	if (database->handle && !sqlite3_get_autocommit(database->handle))
		sqlite3_exec(database->handle, "ROLLBACK", NULL, NULL, NULL);
	/* The caller's statements may outlive us in a failure; v2 waits for them. */
	sqlite3_close_v2(database->handle);
	/* Not before: a process loses its locks of a file with any descriptor of it. */
	if (database->descriptor >= 0)
		close(database->descriptor);
	free(database->path);
	free(database->resolved);
	free(database->vfs);
	free(database);
}

sqlite3 *
database_handle(struct database *database)
{
	return database->handle;
}

/* ---- committing ---- */

int
database_commit(struct database *database)
{
	/* Even a read rolls back, if it has to spill the cache to a full disk. */
	if (!is_in_transaction(database))
		return SYNOD_CLOSED;
	uint64_t room = room_for_commit(database, 0);
	if (room == 0)
		return SYNOD_NO_SPACE;
	int result = SQLITE_OK;
	if (database->is_tight)
		shrink_hurry(&database->shrink);
	if (database->holders == 0)
		result = shrink_step(&database->shrink, database->handle, room,
		                     &database->wants_checkpoint);
	if (result == SQLITE_OK && !reserve_checkpoint_space(database)) {
		sqlite3_exec(database->handle, "ROLLBACK", NULL, NULL, NULL);
		return SYNOD_CLOSED;
	}
	if (result == SQLITE_OK)
		result = sqlite3_exec(database->handle, "COMMIT", NULL, NULL, NULL);
	if (result != SQLITE_OK) {
		/* Where SQLite has rolled back, the rest has to come from the journal again. */
		int error = code_of(database, result);
		return error == SYNOD_NO_SPACE && !is_in_transaction(database) ? SYNOD_CLOSED
		                                                               : error;
	}
	int error = SYNOD_OK;
	if (!database->is_copied && is_checkpoint_due(database))
		error = checkpoint(database);
	if (error != SYNOD_OK)
		return error;
	result = sqlite3_exec(database->handle, "BEGIN IMMEDIATE", NULL, NULL, NULL);
	return result == SQLITE_OK ? protect_if_due(database, SMALL_PAGES)
	                           : code_of(database, result);
}

bool
database_is_settled(const struct database *database)
{
	struct pages_log log = database_log(database);

	return log.copied == log.pages;
}

/* ---- copying the log beside the work ---- */

int
database_open_beside(struct database *database, sqlite3 **handle)
{
	static const char settings[] = "PRAGMA mmap_size=0; PRAGMA synchronous=NORMAL;"
				       "PRAGMA cache_size=-64; SELECT count(*) FROM sqlite_schema;";
	int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_NOFOLLOW;
	int result = pages_open(database->resolved, database->vfs, flags, database->handle, handle);

	if (result == SQLITE_OK)
		result = harden(*handle);
	if (result == SQLITE_OK)
		result = sqlite3_db_config(*handle, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	if (result == SQLITE_OK)
		result = sqlite3_exec(*handle, settings, NULL, NULL, NULL);
	if (result == SQLITE_OK)
		result = sqlite3_wal_autocheckpoint(*handle, 0);
	database->is_copied = result == SQLITE_OK;
	if (result == SQLITE_OK)
		return SYNOD_OK;
	sqlite3_close(*handle);
	*handle = NULL;
	return code_of(database, result);
}

void
database_begin_copying(struct database *database)
{
	database->era++;
	database->wants_checkpoint = false;
}

int
database_begin_log_anew(struct database *database)
{
	if (!is_in_transaction(database))
		return SYNOD_OK; /* the next statement or commit reports the rollback */
	int result = sqlite3_exec(database->handle, "COMMIT; BEGIN IMMEDIATE", NULL, NULL, NULL);
	return code_of(database, result);
}

uint64_t
database_rows_written(const struct database *database)
{
	return (uint64_t)sqlite3_total_changes64(database->handle);
}

int
database_descriptor(const struct database *database)
{
	return database->descriptor;
}

const char *
database_path(const struct database *database)
{
	return database->resolved;
}

bool
database_is_shrinking(const struct database *database)
{
	return database->shrink.is_on;
}

bool
database_is_tight(const struct database *database)
{
	return database->is_tight;
}

void
database_save_room(struct database *database, bool is_tight)
{
	database->shrink.is_on |= is_tight && !database->is_tight;
	database->is_tight = is_tight;
}

/* ---- for scrubbing ---- */

void
database_forget_cached(const struct database *database, uint64_t offset, uint64_t size)
{
	if (database->descriptor >= 0)
		posix_fadvise(database->descriptor, (off_t)offset, (off_t)size,
		              POSIX_FADV_DONTNEED);
}

void
database_want_checkpoint(struct database *database)
{
	database->wants_checkpoint = true;
}

bool
database_wants_checkpoint(const struct database *database)
{
	return database->wants_checkpoint;
}

uint64_t
database_checked_ms(const struct database *database)
{
	return database->checked_ms;
}

int
database_note_checked(struct database *database, uint64_t wall_ms)
{
	database->checked_ms = wall_ms;
	return code_of(database, write_checked(database));
}

/* ---- for copies ---- */

void
database_hold(struct database *database)
{
	database->holders++;
}

void
database_let_go(struct database *database)
{
	CHECK(database->holders > 0);
	database->holders--;
}

uint64_t
database_era(const struct database *database)
{
	return database->era;
}
