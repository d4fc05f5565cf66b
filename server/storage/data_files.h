/*
 * Notices that the promise files or the database have lost their names.
 *
 * A file that was deleted, moved or replaced can still be written and synced through its
 * descriptor, but the next start does not find it.  The journal checks its own segments, with
 * journal_find_missing().  Any thread may call these functions.
 */
#ifndef SERVER_STORAGE_DATA_FILES_H
#define SERVER_STORAGE_DATA_FILES_H

#include "server/storage/disk.h"

#define DATA_FILE_PATH_SIZE 4096

struct data_files;

/* Track the files in DIRECTORY, which the caller has open.  DIRECTORY is not copied. */
struct data_files *data_files_new(struct disk *disk, const char *directory);
void data_files_free(struct data_files *files); /* accepts NULL */

/* Call with false before the database is closed, and with true once it is open again.  FILES may be
 * NULL. */
void data_files_track_database(struct data_files *files, bool is_open);

/* Return true if a tracked file is missing, and write its PATH.  FILES may be NULL. */
bool data_files_find_missing(struct data_files *files, char path[DATA_FILE_PATH_SIZE]);

/* Return true if PATH does not lead to the file *ID.  If *ID is 0, any file will do, and sets it.
 * An error that leaves the question open counts as false. */
bool data_file_is_missing(struct disk *disk, const char *path, uint64_t *id);

#endif
