/* Notices that the promise files or the database have lost their names. */
#include "server/storage/data_files.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "shared/base/check.h"
#include "shared/base/error.h"

#define FILE_COUNT     4
#define FIRST_DATABASE 2

static const char *const names[FILE_COUNT] = {"promise.a", "promise.b", "namespace.db",
                                              "namespace.db-wal"};

struct data_files {
	struct disk *disk;
	const char *directory;
	pthread_mutex_t mutex;
	uint64_t ids[FILE_COUNT]; /* 0: not tracked */
};

bool
data_file_is_missing(struct disk *disk, const char *path, uint64_t *id)
{
	uint64_t found;
	int error = disk->ops->identify(disk, path, &found);

	if (error == SYNOD_OK && *id == 0)
		*id = found;
	return error == SYNOD_OK ? found != *id : error == SYNOD_NOT_FOUND;
}

static bool
is_missing(struct data_files *files, unsigned index, char *path)
{
	snprintf(path, DATA_FILE_PATH_SIZE, "%s/%s", files->directory, names[index]);
	return data_file_is_missing(files->disk, path, &files->ids[index]);
}

static void
track_from(struct data_files *files, unsigned first, bool is_open)
{
	char path[DATA_FILE_PATH_SIZE];

	pthread_mutex_lock(&files->mutex);
	for (unsigned i = first; i < FILE_COUNT; i++) {
		files->ids[i] = 0;
		if (is_open)
			is_missing(files, i, path);
	}
	pthread_mutex_unlock(&files->mutex);
}

struct data_files *
data_files_new(struct disk *disk, const char *directory)
{
	struct data_files *files = check_calloc(1, sizeof *files);

	files->disk = disk;
	files->directory = directory;
	pthread_mutex_init(&files->mutex, NULL);
	track_from(files, 0, true);
	return files;
}

void
data_files_free(struct data_files *files)
{
	if (files != NULL)
		pthread_mutex_destroy(&files->mutex);
	free(files);
}

void
data_files_track_database(struct data_files *files, bool is_open)
{
	if (files != NULL)
		track_from(files, FIRST_DATABASE, is_open);
}

bool
data_files_find_missing(struct data_files *files, char path[DATA_FILE_PATH_SIZE])
{
	bool is_found = false;

	if (files == NULL)
		return false;
	pthread_mutex_lock(&files->mutex);
	for (unsigned i = 0; i < FILE_COUNT && !is_found; i++)
		is_found = files->ids[i] != 0 && is_missing(files, i, path);
	pthread_mutex_unlock(&files->mutex);
	return is_found;
}
