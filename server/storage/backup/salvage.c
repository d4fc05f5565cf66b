/* Making a backup from the database of a member that is no more. */
#include "server/storage/backup/salvage.h"

#include <stdio.h>

#include "server/storage/database/copy.h"
#include "shared/base/error.h"

/* ---- copying ---- */

static int
write_pieces(struct disk_file *file, const struct copy *copy)
{
	uint64_t position = 0;
	int error;

	do {
		struct copy_piece piece;

		error = copy_read(copy, position, &piece);
		if (error == SYNOD_OK)
			error = file->ops->write(file, piece.offset, piece.bytes, piece.size);
		position = piece.next;
		copy_piece_fini(&piece);
	} while (error == SYNOD_OK && position != 0);
	return error == SYNOD_OK ? file->ops->truncate(file, copy->file_pages * COPY_PAGE_BYTES)
	                         : error;
}

static int
copy_to(struct disk *disk, struct database *database, const char *path)
{
	struct disk_file *file = NULL;
	struct copy copy;
	int error = database_commit(database);

	if (error == SYNOD_OK)
		error = copy_begin(&copy, database);
	if (error != SYNOD_OK)
		return error;
	error = disk->ops->open(disk, path, DISK_CREATE, &file);
	if (error == SYNOD_OK)
		error = file->ops->truncate(file, 0);
	if (error == SYNOD_OK)
		error = write_pieces(file, &copy);
	copy_end(&copy);
	if (file)
		file->ops->close(file);
	return error;
}

/* ---- adding ---- */

static int
commit(struct database *database, struct namespace *namespace)
{
	int error = namespace_write_back(namespace);

	if (error == SYNOD_OK)
		error = database_commit(database);
	if (error == SYNOD_OK)
		namespace_committed(namespace);
	return error;
}

static int
add_all(struct database *database, salvage_add *add, void *context, char *why)
{
	struct namespace *namespace;
	bool is_done = false;
	int error = namespace_open(&namespace, database_handle(database), NULL, why);

	if (error)
		return error;
	while (!is_done && error == SYNOD_OK) {
		error = add(context, namespace, &is_done);
		if (error == SYNOD_OK)
			error = commit(database, namespace);
	}
	if (error && !why[0])
		snprintf(why, BACKUP_WHY_SIZE, "%s", namespace_why(namespace));
	namespace_close(namespace);
	return error;
}

static int
add_to(const char *path, const char *vfs, salvage_add *add, void *context, char *why)
{
	struct database *database = NULL;
	int error = database_open(path, vfs, &database, why);

	if (error == SYNOD_OK)
		error = add_all(database, add, context, why);
	database_close(database);
	return error;
}

static int
sync_file(struct disk *disk, const char *path)
{
	struct disk_file *file;
	int error = disk->ops->open(disk, path, 0, &file);

	if (error != SYNOD_OK)
		return error;
	error = file->ops->sync(file);
	file->ops->close(file);
	return error;
}

int
salvage(struct disk *disk, struct database *database, const char *vfs, const char *path,
        salvage_add *add, void *context, struct backup_facts *facts, char *why)
{
	int error = copy_to(disk, database, path);

	why[0] = '\0';
	if (error) {
		snprintf(why, BACKUP_WHY_SIZE, "%s: cannot copy the database to this path: %s (%s)",
		         path, error_text(error), disk->ops->why(disk));
		return error;
	}
	error = add_to(path, vfs, add, context, why);
	if (error == SYNOD_OK)
		error = backup_complete_in(path, vfs, facts, why);
	if (error == SYNOD_OK)
		error = sync_file(disk, path);
	if (error && !why[0])
		snprintf(why, BACKUP_WHY_SIZE, "%s: %s", path, error_text(error));
	return error;
}
