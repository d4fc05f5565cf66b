/* The file operations of a SQLite VFS over a struct disk. */
#include "tests/support/vfs_memory.h"

#include <stdio.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"

struct vfs_file {
	sqlite3_file base; /* first */
	const struct memory_vfs *owner;
	struct disk_file *file;
	bool is_read_only;
	bool is_name_unsynced; /* the journal's or log's name is synced with its first sync */
	char path[MEMORY_VFS_PATH_SIZE];
};

static struct disk *
disk_of(const struct memory_vfs *owner)
{
	return owner->disk(owner->context);
}

static void
before_change(const struct memory_vfs *owner)
{
	if (owner->before_change)
		owner->before_change(owner->context);
}

static int
code_of(int error, int otherwise)
{
	switch (error) {
	case SYNOD_OK: return SQLITE_OK;
	case SYNOD_NO_SPACE: return SQLITE_FULL;
	default: return otherwise;
	}
}

static int
sync_parent(const struct memory_vfs *owner, const char *path)
{
	char parent[MEMORY_VFS_PATH_SIZE];

	snprintf(parent, sizeof parent, "%s", path);
	*strrchr(parent, '/') = '\0';
	return disk_of(owner)->ops->sync_directory(disk_of(owner), parent);
}

/* ---- files ---- */

static int
vfs_close(sqlite3_file *base)
{
	struct vfs_file *file = (struct vfs_file *)base;

	file->file->ops->close(file->file);
	return SQLITE_OK;
}

static int
vfs_read(sqlite3_file *base, void *bytes, int size, sqlite3_int64 offset)
{
	struct vfs_file *file = (struct vfs_file *)base;
	uint64_t end = 0;
	uint64_t at = (uint64_t)offset;
	size_t there = (size_t)size;

	if (file->file->ops->size(file->file, &end) != SYNOD_OK)
		return SQLITE_IOERR_READ;
	if (at >= end)
		there = 0;
	else if (end - at < there)
		there = (size_t)(end - at);
	if (there > 0 && file->file->ops->read(file->file, at, bytes, there) != SYNOD_OK)
		return SQLITE_IOERR_READ;
	if (there == (size_t)size)
		return SQLITE_OK;
	memset((char *)bytes + there, 0, (size_t)size - there);
	return SQLITE_IOERR_SHORT_READ;
}

static int
vfs_write(sqlite3_file *base, const void *bytes, int size, sqlite3_int64 offset)
{
	struct vfs_file *file = (struct vfs_file *)base;

	before_change(file->owner);
	if (file->is_read_only)
		return SQLITE_IOERR_WRITE;
	if (size > MEMORY_VFS_WRITE_MAX)
		return SQLITE_FULL;
	return code_of(file->file->ops->write(file->file, (uint64_t)offset, bytes, (size_t)size),
	               SQLITE_IOERR_WRITE);
}

static int
vfs_truncate(sqlite3_file *base, sqlite3_int64 size)
{
	struct vfs_file *file = (struct vfs_file *)base;

	if (file->is_read_only)
		return SQLITE_IOERR_TRUNCATE;
	return code_of(file->file->ops->truncate(file->file, (uint64_t)size),
	               SQLITE_IOERR_TRUNCATE);
}

static int
vfs_sync(sqlite3_file *base, int flags)
{
	struct vfs_file *file = (struct vfs_file *)base;

	before_change(file->owner);
	int error = file->file->ops->sync(file->file);
	(void)flags;
	if (error == SYNOD_OK && file->is_name_unsynced) {
		error = sync_parent(file->owner, file->path);
		file->is_name_unsynced = false;
	}
	return code_of(error, SQLITE_IOERR_FSYNC);
}

static int
vfs_file_size(sqlite3_file *base, sqlite3_int64 *size)
{
	struct vfs_file *file = (struct vfs_file *)base;
	uint64_t bytes = 0;
	int error = file->file->ops->size(file->file, &bytes);

	*size = (sqlite3_int64)bytes;
	return code_of(error, SQLITE_IOERR_FSTAT);
}

/* One process has the directory: its lock file sees to that. */
static int
vfs_lock(sqlite3_file *base, int level)
{
	(void)base;
	(void)level;
	return SQLITE_OK;
}

static int
vfs_check_reserved_lock(sqlite3_file *base, int *result)
{
	(void)base;
	*result = 0;
	return SQLITE_OK;
}

static int
vfs_file_control(sqlite3_file *base, int op, void *argument)
{
	struct vfs_file *file = (struct vfs_file *)base;
	const struct memory_vfs *owner = file->owner;

	return owner->control ? owner->control(owner->context, file->path, op, argument)
	                      : SQLITE_NOTFOUND;
}

static int
vfs_sector_size(sqlite3_file *base)
{
	(void)base;
	return 4096;
}

int
memory_vfs_characteristics(void)
{
	const int subpage_read = 0x8000; /* SQLITE_IOCAP_SUBPAGE_READ, which older headers lack */

	return SQLITE_IOCAP_POWERSAFE_OVERWRITE |
	       (sqlite3_libversion_number() >= 3047001 ? subpage_read : 0);
}

static int
vfs_device_characteristics(sqlite3_file *base)
{
	(void)base;
	return memory_vfs_characteristics();
}

/* Version 1: no shared memory, so the log can be used in exclusive mode only. */
static const sqlite3_io_methods file_methods = {
	.iVersion = 1,
	.xClose = vfs_close,
	.xRead = vfs_read,
	.xWrite = vfs_write,
	.xTruncate = vfs_truncate,
	.xSync = vfs_sync,
	.xFileSize = vfs_file_size,
	.xLock = vfs_lock,
	.xUnlock = vfs_lock,
	.xCheckReservedLock = vfs_check_reserved_lock,
	.xFileControl = vfs_file_control,
	.xSectorSize = vfs_sector_size,
	.xDeviceCharacteristics = vfs_device_characteristics,
};

/* ---- the file system ---- */

static bool
find_file(const struct memory_vfs *owner, const char *path, uint64_t *size)
{
	struct disk_file *file;

	if (disk_of(owner)->ops->open(disk_of(owner), path, DISK_READ_ONLY, &file) != SYNOD_OK)
		return false;
	if (size && file->ops->size(file, size) != SYNOD_OK)
		*size = 0;
	file->ops->close(file);
	return true;
}

/* The unix VFS takes the permissions of a journal or WAL from the database file. */
static bool
has_database(const struct memory_vfs *owner, const char *journal)
{
	char path[MEMORY_VFS_PATH_SIZE];

	snprintf(path, sizeof path, "%s", journal);
	char *dash = strrchr(path, '-');

	if (!dash)
		return true;
	*dash = '\0';
	return find_file(owner, path, NULL);
}

static int
vfs_open(sqlite3_vfs *vfs, const char *path, sqlite3_file *base, int flags, int *out_flags)
{
	struct vfs_file *file = (struct vfs_file *)base;
	unsigned how = 0;
	bool is_journal = (flags & (SQLITE_OPEN_MAIN_JOURNAL | SQLITE_OPEN_WAL)) != 0;
	bool is_new;

	memset(file, 0, sizeof *file);
	CHECK(path != NULL);
	file->owner = vfs->pAppData;
	snprintf(file->path, sizeof file->path, "%s", path);
	if (is_journal && !has_database(file->owner, path))
		return SQLITE_IOERR_FSTAT;
	is_new = !find_file(file->owner, path, NULL);
	if (flags & SQLITE_OPEN_CREATE)
		how |= DISK_CREATE;
	if (flags & SQLITE_OPEN_READONLY)
		how |= DISK_READ_ONLY;
	if (disk_of(file->owner)->ops->open(disk_of(file->owner), path, how, &file->file) !=
	    SYNOD_OK)
		return SQLITE_CANTOPEN;
	file->is_name_unsynced = is_new && is_journal;
	file->is_read_only = (flags & SQLITE_OPEN_READONLY) != 0;
	base->pMethods = &file_methods;
	if (out_flags)
		*out_flags = flags;
	return SQLITE_OK;
}

static int
vfs_delete(sqlite3_vfs *vfs, const char *path, int must_sync)
{
	const struct memory_vfs *owner = vfs->pAppData;
	int error = disk_of(owner)->ops->remove(disk_of(owner), path);

	if (error == SYNOD_NOT_FOUND)
		return SQLITE_IOERR_DELETE_NOENT;
	if (error == SYNOD_OK && must_sync)
		error = sync_parent(owner, path);
	return code_of(error, SQLITE_IOERR_DELETE);
}

static int
vfs_access(sqlite3_vfs *vfs, const char *path, int flags, int *result)
{
	uint64_t size = 0;

	*result = find_file(vfs->pAppData, path, &size) &&
	          (size > 0 || flags != SQLITE_ACCESS_EXISTS);
	return SQLITE_OK;
}

static int
vfs_full_pathname(sqlite3_vfs *vfs, const char *path, int size, char *full)
{
	(void)vfs;
	snprintf(full, (size_t)size, "%s", path);
	return SQLITE_OK;
}

void
memory_vfs_attach(sqlite3_vfs *vfs, struct memory_vfs *owner)
{
	vfs->szOsFile = sizeof(struct vfs_file);
	vfs->mxPathname = MEMORY_VFS_PATH_SIZE;
	vfs->pAppData = owner;
	vfs->xOpen = vfs_open;
	vfs->xDelete = vfs_delete;
	vfs->xAccess = vfs_access;
	vfs->xFullPathname = vfs_full_pathname;
}
