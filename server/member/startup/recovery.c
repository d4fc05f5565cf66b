/* A new ensemble of one from what is left of an old one.  The steps stand in recovery.h. */
#include "server/member/startup/recovery.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/member/pledges.h"
#include "server/member/startup/database.h"
#include "server/member/startup/recovery_replay.h"
#include "server/member/startup/startup.h"
#include "server/member/state.h"
#include "server/storage/backup/backup_open.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define ASIDE     RECOVERY_ASIDE
#define MOVING    ASIDE ".part"
#define SAVED     RECOVERY_SAVED
#define SAVING    SAVED ".part"
#define NAME_SIZE 256
#define PATH_SIZE (4096 + 2 * NAME_SIZE)

static const char *
path_in(const struct member_options *options, const char *name, char *path)
{
	snprintf(path, PATH_SIZE, "%s/%s", options->data, name);
	return path;
}

static int
fail(const struct member_options *options, int error, const char *what, char *why)
{
	snprintf(why, MEMBER_WHY_SIZE, "%.512s: %s: %s (%.256s)", options->data, what,
	         error_text(error), options->disk->ops->why(options->disk));
	return error;
}

/* ---- what is there ---- */

struct names {
	bool has_promise, has_saved, has_moving, has_aside;
	char other[NAME_SIZE]; /* another file of a member */
	char state[NAME_SIZE]; /* of that, something which a new member begins with */
};

static bool
begins_with(const char *name, const char *start)
{
	return strncmp(name, start, strlen(start)) == 0;
}

/* Certificates, settings and logs may be in the directory too, and must stay where they are. */
bool
recovery_is_member_file(const char *name)
{
	static const char *const starts[] = {"namespace.db", "promise.",  "pledges",
	                                     "snapshot.",    "snapshot-", "restore-vote"};
	static const char *const names[] = {"journal", "joining",         "ballast", "access.key",
	                                    SAVING,    CRASH_RECORD_NAME, "disputes"};

	for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++)
		if (begins_with(name, starts[i]))
			return true;
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (strcmp(name, names[i]) == 0)
			return true;
	return false;
}

static void
note_name(void *context, const char *name)
{
	struct names *names = context;

	if (strcmp(name, SAVED) == 0)
		names->has_saved = true;
	else if (strcmp(name, MOVING) == 0)
		names->has_moving = true;
	else if (strcmp(name, ASIDE) == 0)
		names->has_aside = true;
	else if (recovery_is_member_file(name) && strlen(name) < NAME_SIZE)
		memcpy(names->other, name, strlen(name) + 1);
	if (strcmp(name, "promise.a") == 0 || strcmp(name, "promise.b") == 0)
		names->has_promise = true;
	if (strcmp(name, "journal") == 0 || begins_with(name, "namespace.db"))
		memcpy(names->state, name, strlen(name) + 1);
}

static int
look_at_names(const struct member_options *options, struct names *names)
{
	*names = (struct names){0};
	return options->disk->ops->list(options->disk, options->data, note_name, names);
}

/* The old member's promise files are away, or the last step is missing. */
static bool
is_interrupted(const struct names *names)
{
	return names->has_saved && (names->has_aside || (names->has_moving && !names->has_promise));
}

bool
recovery_is_interrupted(const struct member_options *options)
{
	struct names names;

	return look_at_names(options, &names) == SYNOD_OK && is_interrupted(&names);
}

/* ---- opening the old member ---- */

/* LOCK is the caller's, or NULL. */
static void
close_member(struct member *member, struct opened *opened, const struct disk_file *lock)
{
	startup_undo(member, opened);
	if (opened->extraction != EXTRACTION_NONE)
		startup_remove_extracted(&member->options);
	if (member->lock && member->lock != lock)
		member->lock->ops->close(member->lock);
	free(member);
}

/* A start refuses a member that has forgotten something, because others count on it.  Here nobody
 * does any more, and what can be read is what is left. */
static bool
is_usable(int error, const struct opened *opened)
{
	return opened->namespace != NULL && (error == SYNOD_CORRUPT || error == SYNOD_WRONG_DISK);
}

/* The member that the directory belongs to, whatever the configuration says. */
static int
open_member(const struct member_options *options, const struct identity *identity,
            struct disk_file *lock, struct member **result, struct opened *opened, char *refusal,
            char *why)
{
	struct member *member = check_calloc(1, sizeof *member);

	member->lock = lock;
	for (unsigned i = 0; i < identity->member_count; i++)
		if (identity->members[i].id == identity->self)
			snprintf(member->name, sizeof member->name, "%s",
			         identity->members[i].name);
	member->options = *options;
	member->options.name = member->name;
	member->options.peers_are_default = true;
	member->options.restore = NULL;
	why[0] = '\0';
	refusal[0] = '\0';
	opened->is_recovery = true;
	int error = startup_open(member, opened, why);
	if (error && !is_usable(error, opened)) {
		close_member(member, opened, lock);
		return error;
	}
	if (error)
		snprintf(refusal, MEMBER_WHY_SIZE, "%s", why);
	*result = member;
	return SYNOD_OK;
}

/* When the newest command was proposed. */
static uint64_t
newest_ms(const struct journal_recovered *recovered)
{
	uint64_t count = recovered->tail ? recovered->length + 1 - recovered->tail_first : 0;

	while (count-- > 0) {
		const struct entry *entry = recovered->tail[count];
		struct command command;

		if (entry->kind == ENTRY_COMMAND &&
		    command_decode((struct slice){entry->bytes, entry->size}, &command) ==
		            SYNOD_OK &&
		    command.wall_ms > 0)
			return command.wall_ms;
	}
	return 0;
}

/* The journal can be applied behind the database: it is whole, and has no gap before it. */
static uint64_t
last_slot(const struct opened *opened)
{
	uint64_t applied = namespace_applied(opened->namespace);
	const struct journal_recovered *recovered = &opened->recovered;

	if (!opened->journal || recovered->length < applied ||
	    recovered->first_slot > applied + 1 ||
	    opened->extraction == EXTRACTION_WITHOUT_SESSIONS)
		return applied;
	return recovered->length;
}

/* Return true if this member or another may have had slots that cannot be kept.  Without a journal,
 * nothing shows how many there were. */
static bool
lacks_slots(struct member *member, const struct opened *opened)
{
	uint64_t last = last_slot(opened);
	bool is_lacking = last == 0 || !opened->journal || last < opened->recovered.length;

	for (unsigned i = 0; i < member->identity.member_count; i++)
		is_lacking |= last < pledges_of(member, 0)[i].length;
	return is_lacking;
}

/* Return true if DB certainly has no node outside /synod, which an ensemble fills by itself. */
static bool
is_empty(sqlite3 *db)
{
	static const char sql[] =
		"SELECT EXISTS (SELECT 1 FROM node WHERE parent = '/' AND name != 'synod') OR "
		"EXISTS (SELECT 1 FROM deferred_log)";
	int64_t has_nodes;

	return backup_number(db, sql, &has_nodes) == SQLITE_OK && !has_nodes;
}

static int
refuse_empty(const struct member_options *options, char *why)
{
	snprintf(why, MEMBER_WHY_SIZE,
	         "%.512s contains none of the ensemble's data: its member never received the "
	         "database or has lost it. Recover another member, or restore a backup",
	         options->data);
	return SYNOD_NOT_FOUND;
}

int
recovery_look(const struct member_options *options, struct recovery *recovery, char *why)
{
	struct opened opened = {0};
	struct member *member;
	struct names names;

	*recovery = (struct recovery){0};
	int error = look_at_names(options, &names);
	recovery->is_interrupted = !error && is_interrupted(&names);
	if (recovery->is_interrupted)
		return SYNOD_OK;
	error = error ? error
	              : identity_look(options->disk, options->data, &recovery->identity, why);
	if (error == SYNOD_NOT_FOUND)
		snprintf(why, MEMBER_WHY_SIZE,
		         "%.512s is not a member's data directory: use the --data of a surviving "
		         "member",
		         options->data);
	if (error)
		return error;
	error = open_member(options, &recovery->identity, NULL, &member, &opened, recovery->refusal,
	                    why);
	if (error)
		return error;
	recovery->held = (struct durable_state){
		.promised = member->identity.promised,
		.accepted = opened.recovered.accepted,
		.length = opened.recovered.length,
	};
	recovery->applied = namespace_applied(opened.namespace);
	recovery->last = last_slot(&opened);
	recovery->extraction = opened.extraction;
	recovery->wall_ms = newest_ms(&opened.recovered);
	recovery_find_crashes(options, &opened, recovery);
	memcpy(recovery->known, pledges_of(member, 0), sizeof recovery->known);
	if (recovery->last == 0 ||
	    (recovery->last == recovery->applied && lacks_slots(member, &opened) &&
	     is_empty(database_handle(opened.database))))
		error = refuse_empty(options, why);
	close_member(member, &opened, NULL);
	return error;
}

/* The rule by which a new leader chooses a log: server/paxos/proposer.c. */
int
recovery_compare(const struct durable_state *a, const struct durable_state *b)
{
	int order = ballot_compare(a->accepted, b->accepted);

	if (order != 0)
		return order;
	return a->length < b->length ? -1 : a->length > b->length;
}

/* ---- saving ---- */

static int
check_has_nodes(const struct member_options *options, const char *path, char *why)
{
	sqlite3 *db;
	int error = backup_open(path, options->vfs, SQLITE_OPEN_READONLY, &db, why);

	if (!error && is_empty(db))
		error = refuse_empty(options, why);
	sqlite3_close(db);
	return error;
}

static int
save_opened(struct member *member, struct opened *opened, char *why)
{
	const struct member_options *options = &member->options;
	char path[PATH_SIZE], saved[PATH_SIZE];
	struct backup_facts facts;

	int error = recovery_replay(options, opened, last_slot(opened),
	                            path_in(options, SAVING, path), &facts, why);
	if (!error && lacks_slots(member, opened))
		error = check_has_nodes(options, path, why);
	if (error) {
		options->disk->ops->remove(options->disk, path); /* the disk may be full of it */
		return error;
	}
	error = options->disk->ops->rename(options->disk, path, path_in(options, SAVED, saved));
	if (!error)
		error = options->disk->ops->sync_directory(options->disk, options->data);
	return error ? fail(options, error, "cannot save " SAVED, why) : SYNOD_OK;
}

/* All that is there, as a backup. */
static int
save(const struct member_options *options, struct disk_file *lock, char *why)
{
	char refusal[MEMBER_WHY_SIZE];
	struct opened opened = {0};
	struct identity identity;
	struct member *member;
	int error = identity_look(options->disk, options->data, &identity, why);

	if (!error)
		error = open_member(options, &identity, lock, &member, &opened, refusal, why);
	if (error)
		return error;
	error = save_opened(member, &opened, why);
	close_member(member, &opened, lock);
	return error;
}

/* ---- setting the old member aside ---- */

static int
move(const struct member_options *options, const char *name, const char *into)
{
	char from[PATH_SIZE], to[PATH_SIZE], place[2 * NAME_SIZE];

	snprintf(place, sizeof place, "%s/%s", into, name);
	return options->disk->ops->rename(options->disk, path_in(options, name, from),
	                                  path_in(options, place, to));
}

/* A name is in its new place before it is gone from the old one. */
static int
sync_moved(const struct member_options *options)
{
	char moving[PATH_SIZE];
	int error =
		options->disk->ops->sync_directory(options->disk, path_in(options, MOVING, moving));

	return error ? error : options->disk->ops->sync_directory(options->disk, options->data);
}

static int
move_promises(const struct member_options *options)
{
	int first = move(options, "promise.a", MOVING);
	int second = move(options, "promise.b", MOVING);

	if (first != SYNOD_OK && first != SYNOD_NOT_FOUND)
		return first;
	if (second != SYNOD_OK && second != SYNOD_NOT_FOUND)
		return second;
	return sync_moved(options);
}

static int
move_all(const struct member_options *options)
{
	struct names names;
	int error;

	while (!(error = look_at_names(options, &names)) && names.other[0])
		if ((error = move(options, names.other, MOVING)))
			return error;
	return error;
}

static int
set_aside(const struct member_options *options, char *why)
{
	struct disk *disk = options->disk;
	char moving[PATH_SIZE], aside[PATH_SIZE];
	int error = disk->ops->make_directory(disk, path_in(options, MOVING, moving));

	if (!error)
		error = move_promises(options);
	if (!error)
		error = move_all(options);
	if (!error)
		error = sync_moved(options);
	if (!error)
		error = disk->ops->rename(disk, moving, path_in(options, ASIDE, aside));
	if (!error)
		error = disk->ops->sync_directory(disk, options->data);
	return error ? fail(options, error, "cannot move the old member's files aside", why)
	             : SYNOD_OK;
}

/* ---- the new member ---- */

static void
note_any(void *context, const char *name)
{
	if (strlen(name) < NAME_SIZE)
		memcpy(context, name, strlen(name) + 1);
}

/* A file, or a directory of files. */
static int
remove_whole(struct disk *disk, const char *path)
{
	char name[NAME_SIZE] = "", inside[PATH_SIZE + NAME_SIZE + 1];

	while (disk->ops->list(disk, path, note_any, name) == SYNOD_OK && name[0]) {
		snprintf(inside, sizeof inside, "%s/%s", path, name);
		int error = disk->ops->remove(disk, inside);

		if (error)
			return error;
		name[0] = '\0';
	}
	return disk->ops->remove(disk, path);
}

/* What an interrupted recovery had made of it. */
static int
remove_unfinished(const struct member_options *options, char *why)
{
	struct names names;
	char path[PATH_SIZE];
	int error;

	while (!(error = look_at_names(options, &names)) && names.state[0])
		if ((error = remove_whole(options->disk, path_in(options, names.state, path))))
			break;
	return error ? fail(options, error, "cannot remove the files of an earlier attempt", why)
	             : SYNOD_OK;
}

/* The old member as the only one, where others will find it: at its old address, unless the
 * configuration names it alone, with another. */
static int
describe(const struct member_options *options, struct member *member, char *why)
{
	struct identity old;
	char aside[PATH_SIZE];
	int error = identity_look(options->disk, path_in(options, ASIDE, aside), &old, why);

	if (error)
		return error;
	for (unsigned i = 0; i < old.member_count; i++)
		if (old.members[i].id == old.self)
			member->options.peers[0] = old.members[i];
	if (!options->peers_are_default && options->peer_count == 1 &&
	    strcmp(options->peers[0].name, member->options.peers[0].name) == 0)
		member->options.peers[0] = options->peers[0];
	member->options.peers[0].part = PART_VOTER; /* it may have been a learner, or removed */
	member->options.peer_count = 1;
	member->options.peers_are_default = false;
	snprintf(member->name, sizeof member->name, "%s", member->options.peers[0].name);
	member->options.name = member->name;
	return SYNOD_OK;
}

/* Who has promised something keeps its peers: the configuration may still name the old ones. */
static int
promise(struct member *member, struct opened *opened)
{
	struct identity *identity = &member->identity;

	if (!ballot_is_none(identity->promised))
		return SYNOD_OK;
	identity->promised = (struct ballot){identity->epoch, 1, identity->self};
	return identity_save(opened->identity_store, identity);
}

static int
make_member(const struct member_options *options, struct disk_file *lock, bool is_made,
            struct identity *alone, char *why)
{
	struct member *member = check_calloc(1, sizeof *member);
	struct opened opened = {0};
	char saved[PATH_SIZE];

	member->lock = lock;
	member->options = *options;
	member->options.restore = is_made ? NULL : path_in(options, SAVED, saved);
	int error = describe(options, member, why);
	if (!error)
		error = startup_open(member, &opened, why);
	if (!error && (error = promise(member, &opened)))
		fail(options, error, "cannot write the new member's files", why);
	*alone = member->identity;
	close_member(member, &opened, lock);
	return error;
}

static int
refuse_second(const struct member_options *options, char *why)
{
	snprintf(why, MEMBER_WHY_SIZE,
	         "%.512s/" ASIDE
	         " contains the files that an earlier recovery moved aside: move it elsewhere, or "
	         "remove it if it is no longer needed, and try again",
	         options->data);
	return SYNOD_EXISTS;
}

static int
run_locked(const struct member_options *options, struct disk_file *lock, struct identity *alone,
           char *why)
{
	struct names names;
	int error = look_at_names(options, &names);

	if (error)
		return fail(options, error, "cannot list the directory", why);
	if (!is_interrupted(&names)) {
		if (names.has_aside)
			return refuse_second(options, why);
		error = save(options, lock, why);
	}
	if (!error && !names.has_aside)
		error = set_aside(options, why);
	else if (!error && !names.has_promise)
		error = remove_unfinished(options, why);
	if (!error)
		error = make_member(options, lock, names.has_aside && names.has_promise, alone,
		                    why);
	if (error)
		return error;
	error = move(options, SAVED, ASIDE);
	if (!error)
		error = options->disk->ops->sync_directory(options->disk, options->data);
	return error ? fail(options, error, "cannot move " SAVED " next to the old files", why)
	             : SYNOD_OK;
}

/* Locked from beginning to end: somebody may start the old member at any moment. */
int
recovery_run(const struct member_options *options, struct identity *alone, char *why)
{
	struct disk_file *lock = NULL;
	int error = startup_lock(options, &lock, why);

	if (error)
		return error;
	error = run_locked(options, lock, alone, why);
	lock->ops->close(lock);
	return error;
}
