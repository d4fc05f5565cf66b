/*
 * The file operations of the simulator's SQLite VFS, over a struct disk.
 *
 * They must behave as those of SQLite's unix VFS, or the simulator tests code paths that no real
 * disk takes: tests/unit/storage/vfs.c runs one suite against both.  Not modelled: locks between
 * processes, shared memory and temporary files.
 */
#ifndef TESTS_SUPPORT_VFS_MEMORY_H
#define TESTS_SUPPORT_VFS_MEMORY_H

#include <sqlite3.h>

#include "server/storage/disk.h"

#define MEMORY_VFS_PATH_SIZE 256
#define MEMORY_VFS_WRITE_MAX 0x1ffff /* the limit of the unix VFS */

struct memory_vfs {
	struct disk *(*disk)(void *context);
	/* Optional: called before each write and sync. */
	void (*before_change)(void *context);
	/* Optional: xFileControl of the file PATH. */
	int (*control)(void *context, const char *path, int op, void *argument);
	void *context;
};

/* Set the file operations and pAppData of VFS.  OWNER must outlive it. */
void memory_vfs_attach(sqlite3_vfs *vfs, struct memory_vfs *owner);

/* What xDeviceCharacteristics returns, with the SQLite that is loaded. */
int memory_vfs_characteristics(void);

#endif
