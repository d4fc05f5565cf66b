/* Opens the data directory: lock, identity, database and journal, in this order. */
#include "server/member/startup/startup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/member/changes.h"
#include "server/member/pledges.h"
#include "server/member/startup/database.h"
#include "server/member/startup/history.h"
#include "server/member/startup/identity.h"
#include "server/member/startup/joining.h"
#include "server/member/startup/journal.h"
#include "server/member/startup/rejoining.h"
#include "server/member/state.h"
#include "server/storage/database/damage.h"
#include "shared/base/error.h"

void
startup_path(const struct member_options *options, const char *name, char path[STARTUP_PATH_SIZE])
{
	snprintf(path, STARTUP_PATH_SIZE, "%s/%s", options->data, name);
}

int
startup_sync_parent(struct disk *disk, const char *path)
{
	char parent[STARTUP_PATH_SIZE];
	char *slash;

	snprintf(parent, sizeof parent, "%s", path);
	slash = strrchr(parent, '/');
	if (!slash)
		return disk->ops->sync_directory(disk, ".");
	slash[slash == parent] = '\0';
	return disk->ops->sync_directory(disk, parent);
}

static void
ignore_name(void *context, const char *name)
{
	(void)context;
	(void)name;
}

/* A new directory is durable only after its parent has been synced. */
static int
make_directory(struct disk *disk, const char *path)
{
	int error;

	if (disk->ops->list(disk, path, ignore_name, NULL) != SYNOD_NOT_FOUND)
		return disk->ops->make_directory(disk, path);
	error = disk->ops->make_directory(disk, path);
	return error ? error : startup_sync_parent(disk, path);
}

/* Create PATH and its missing parents. */
static int
make_directories(struct disk *disk, const char *path)
{
	char prefix[STARTUP_PATH_SIZE];
	size_t size = strlen(path);

	if (size >= sizeof prefix)
		return SYNOD_BAD_ARGUMENT;
	for (size_t i = 1; i < size; i++) {
		int error;

		if (path[i] != '/')
			continue;
		memcpy(prefix, path, i);
		prefix[i] = '\0';
		error = make_directory(disk, prefix);
		if (error)
			return error;
	}
	return make_directory(disk, path);
}

int
startup_lock(const struct member_options *options, struct disk_file **lock, char *why)
{
	struct disk *disk = options->disk;
	char path[STARTUP_PATH_SIZE];

	startup_path(options, "lock", path);
	int error = disk->ops->lock(disk, path, lock);
	if (error == SYNOD_LOCKED)
		snprintf(why, MEMBER_WHY_SIZE, "%s: the data directory is in use by another synodd",
		         options->data);
	else if (error)
		snprintf(why, MEMBER_WHY_SIZE, "%s: cannot write to the directory (%s)",
		         options->data, disk->ops->why(disk));
	return error;
}

/*
 * Check the invariants between the promise files, the journal and the database.  A violation means
 * that one of them was lost or replaced.
 */
static int
check_consistency(struct member *member, struct opened *opened, char *why)
{
	const struct journal_recovered *recovered = &opened->recovered;

	if (ballot_compare(recovered->accepted, member->identity.promised) > 0) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "%s: the promise files are older than the journal: a Paxos promise was "
		         "lost, so this member must not vote; " REPLACE_MEMBER,
		         member->options.data);
		return SYNOD_CORRUPT;
	}
	/* Slots from a backup or a snapshot are not in the journal, but other members have them. */
	if (recovered->first_slot > namespace_applied(opened->namespace) + 1 &&
	    !member->has_others) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "%s: the journal starts after slot %lu, but the database ends at slot "
		         "%lu: put the current namespace.db back, or restore a backup",
		         member->options.data, (unsigned long)recovered->first_slot - 1,
		         (unsigned long)namespace_applied(opened->namespace));
		return SYNOD_CORRUPT;
	}
	if (recovered->length < namespace_applied(opened->namespace)) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "%s: the database has applied slot %lu, but the journal ends at %lu: "
		         "accepted "
		         "values were lost, so this member must not vote; " REPLACE_MEMBER,
		         member->options.data, (unsigned long)namespace_applied(opened->namespace),
		         (unsigned long)recovered->length);
		return SYNOD_CORRUPT;
	}
	return SYNOD_OK;
}

/* An old copy of a disk is consistent in itself.  Only the high-water mark reveals it. */
static int
open_pledges(struct member *member, const struct opened *opened, char *why)
{
	const struct durable_state found = {
		.promised = member->identity.promised,
		.accepted = opened->recovered.accepted,
		.length = opened->recovered.length,
	};

	return pledges_open(member, &found, why);
}

static int
forget_joining(const struct member_options *options, char *why)
{
	int error = joining_forget(options->disk, options->data);

	if (!error)
		error = rejoining_forget(options);
	if (error)
		snprintf(why, MEMBER_WHY_SIZE, "%s: cannot write to the directory (%s)",
		         options->data, options->disk->ops->why(options->disk));
	return error;
}

int
startup_open(struct member *member, struct opened *opened, char *why)
{
	const struct member_options *options = &member->options;
	struct disk *disk = options->disk;
	int error;

	member->pledges = pledges_new();
	error = make_directories(disk, options->data);
	if (error) {
		snprintf(why, MEMBER_WHY_SIZE, "%s: cannot create the data directory (%s)",
		         options->data, disk->ops->why(disk));
		return error;
	}
	if (!member->lock)
		error = startup_lock(options, &member->lock, why);
	if (!error)
		error = startup_open_identity(member, opened, why);
	if (!error)
		member->has_others = changes_has_others(member, PART_LEARNER);
	if (!error && (options->journal_keep == 0 || options->journal_keep == JOURNAL_KEEP_BYTES))
		member->options.journal_keep =
			space_limit_extras(disk, options->data, JOURNAL_KEEP_BYTES);
	if (!error)
		error = forget_joining(options, why);
	if (!error)
		error = restoring_resume(member, why);
	if (!error)
		error = startup_resume_snapshot(member, opened, why);
	if (!error)
		error = startup_open_database(member, opened, why);
	if (!error)
		error = restoring_load(member, opened, why);
	if (!error)
		error = startup_open_journal(member, opened, why);
	if (!error)
		error = check_consistency(member, opened, why);
	if (!error && opened->takes_part)
		error = startup_rebuild_history(opened, why);
	if (!error)
		error = startup_reconcile_peers(member, opened, why);
	if (!error)
		error = startup_follow_configuration(member, opened, why);
	if (!error) {
		member->has_others = changes_has_others(member, PART_LEARNER);
		catch_up_init(member, opened);
		error = open_pledges(member, opened, why);
	}
	if (!error)
		error = space_open(disk, options->data,
		                   space_reserve_for(disk, options->data, options->space_reserve),
		                   &opened->space, why);
	return error;
}

void
startup_undo(struct member *member, struct opened *opened)
{
	free(member->pledges);
	member->pledges = NULL;
	if (opened->journal)
		journal_recovered_fini(&opened->recovered);
	space_close(opened->space);
	if (opened->namespace)
		namespace_close(opened->namespace);
	if (opened->database)
		database_close(opened->database);
	if (opened->journal)
		journal_close(opened->journal);
	if (opened->identity_store)
		identity_close(opened->identity_store);
}
