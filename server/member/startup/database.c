/* Opens the database at startup, and again for the executor after a failure. */
#include "server/member/startup/database.h"

#include <stdio.h>
#include <string.h>

#include "server/base/log.h"
#include "server/member/startup/history.h"
#include "server/member/startup/journal.h"
#include "server/member/state.h"
#include "server/storage/database/damage.h"
#include "shared/base/error.h"

#define DATABASE  "namespace.db"
#define EXTRACTED "namespace.db.extracted"

static int
install_snapshot(struct member *member, char *why)
{
	const struct member_options *options = &member->options;
	bool is_new;
	int error = snapshot_install(options->disk, options->data, &is_new);

	if (error)
		snprintf(why, MEMBER_WHY_SIZE,
		         "%.512s: cannot install the snapshot received from another member (%s)",
		         options->data, options->disk->ops->why(options->disk));
	else if (is_new)
		log_info("installed the snapshot received from another member");
	return error;
}

/* The database can be rebuilt from another member, or from a journal that was never trimmed. */
static bool
can_rebuild(struct member *member)
{
	if (member->has_others)
		return true;
	if (member->recorder != NULL) /* the executor reopens the database */
		return recorder_keep_whole(member->recorder, executor_generation(member->executor));
	return !startup_is_journal_trimmed(member);
}

void
startup_remove_extracted(const struct member_options *options)
{
	char path[STARTUP_PATH_SIZE];

	startup_path(options, EXTRACTED "-synced", path);
	options->disk->ops->remove(options->disk, path);
	startup_path(options, EXTRACTED "-wal", path);
	options->disk->ops->remove(options->disk, path);
	startup_path(options, EXTRACTED, path);
	options->disk->ops->remove(options->disk, path);
}

static int
open_namespace(struct member *member, struct opened *opened, char *why)
{
	struct namespace_options options = member->options.namespace;
	sqlite3 *db = database_handle(opened->database);
	char damage[DAMAGE_TEXT_SIZE];
	int error;

	if (options.hold_bytes == 0)
		options.hold_bytes = startup_hold_bytes(&member->options);
	error = namespace_open(&opened->namespace, db, &options, why);
	if (error == SYNOD_CORRUPT && damage_describe(db, damage))
		snprintf(why, MEMBER_WHY_SIZE, "%.512s: %s", database_path(opened->database),
		         damage);
	return error;
}

static int
open_file(const struct member_options *options, const char *name, struct database **database,
          char *why)
{
	char path[STARTUP_PATH_SIZE];

	startup_path(options, name, path);
	return database_open(path, options->vfs, database, why);
}

static int
open_state(struct member *member, const char *name, struct opened *opened, char *why)
{
	int error = open_file(&member->options, name, &opened->database, why);

	return error ? error : open_namespace(member, opened, why);
}

static void
close_state(struct opened *opened)
{
	if (opened->namespace)
		namespace_close(opened->namespace);
	database_close(opened->database);
	opened->namespace = NULL;
	opened->database = NULL;
}

/* Log the damage, and append to WHY that it cannot be repaired, and the ADVICE. */
static int
refuse_damage(const struct opened *opened, const char *advice, char *why)
{
	size_t used = strlen(why);

	if (opened->database)
		damage_log(database_handle(opened->database));
	snprintf(why + used, MEMBER_WHY_SIZE - used, "; %s, see synodd(8), DAMAGE", advice);
	return SYNOD_CORRUPT;
}

/* ---- for a recovery ---- */

/* Continue with a copy of the intact rows.  The damaged database stays as it is. */
static int
open_extracted(const struct member_options *options, struct opened *opened, char *why)
{
	struct database *copy;
	int error;

	startup_remove_extracted(options);
	opened->extraction = EXTRACTION_COMPLETE; /* so that the copy is removed in any case */
	error = open_file(options, EXTRACTED, &copy, why);
	if (!error)
		error = extract_rows(opened->database, copy, &opened->extraction, why);
	database_close(error ? copy : opened->database);
	if (!error)
		opened->database = copy;
	return error;
}

static int
open_intact_rows(struct member *member, const char *name, struct opened *opened, char *why)
{
	int error = open_file(&member->options, name, &opened->database, why);

	if (!error && extract_is_needed(opened->database))
		error = open_extracted(&member->options, opened, why);
	return error ? error : open_namespace(member, opened, why);
}

/* Return true if a start has replaced the database with an empty one, and got no snapshot. */
static bool
was_set_aside(struct member *member, const struct opened *opened)
{
	struct disk *disk = member->options.disk;
	char path[STARTUP_PATH_SIZE];
	uint64_t id;

	startup_path(&member->options, SNAPSHOT_DAMAGED, path);
	return namespace_applied(opened->namespace) == 0 &&
	       disk->ops->identify(disk, path, &id) == SYNOD_OK &&
	       startup_is_journal_trimmed(member);
}

/* No other member will repair the database, so it is never moved aside. */
static int
open_for_recovery(struct member *member, struct opened *opened, char *why)
{
	int error = open_intact_rows(member, DATABASE, opened, why);

	if (!error && was_set_aside(member, opened)) {
		close_state(opened);
		error = open_intact_rows(member, SNAPSHOT_DAMAGED, opened, why);
		if (opened->extraction == EXTRACTION_NONE)
			opened->extraction = EXTRACTION_COMPLETE;
	}
	bool has_losses = opened->extraction == EXTRACTION_WITHOUT_SESSIONS ||
	                  opened->extraction == EXTRACTION_WITHOUT_VERSIONS;

	if (error ? error != SYNOD_CORRUPT : !has_losses)
		return error;
	if (startup_is_journal_trimmed(member))
		return error ? refuse_damage(
				       opened,
				       "the journal has been trimmed: recover another member, "
				       "or restore the newest backup",
				       why)
		             : SYNOD_OK;
	close_state(opened);
	startup_remove_extracted(&member->options);
	opened->extraction = EXTRACTION_FROM_JOURNAL;
	return open_state(member, EXTRACTED, opened, why);
}

/* ---- for a start ---- */

int
startup_open_database(struct member *member, struct opened *opened, char *why)
{
	int error = install_snapshot(member, why);

	if (error)
		return error;
	if (opened->is_recovery)
		return open_for_recovery(member, opened, why);
	error = open_state(member, DATABASE, opened, why);
	if (error != SYNOD_CORRUPT)
		return error;
	if (!can_rebuild(member))
		return refuse_damage(opened,
		                     "no other member has a copy and the journal has been trimmed: "
		                     "run `synodd --recover`, or restore the newest backup",
		                     why);
	log_error("%s: moving the database aside and rebuilding it from the journal or from "
	          "another member",
	          why);
	close_state(opened);
	error = startup_set_aside(member);
	return error ? error : open_state(member, DATABASE, opened, why);
}

int
startup_reopen(void *context, struct namespace **namespace, struct database **database)
{
	struct opened opened = {0};
	char why[MEMBER_WHY_SIZE] = "";
	int error = startup_open_database(context, &opened, why);

	*namespace = opened.namespace;
	*database = opened.database;
	if (error)
		log_error("cannot reopen the database: %s", why);
	return error;
}

int
startup_set_aside(void *context)
{
	const struct member_options *options = &((struct member *)context)->options;

	return snapshot_set_aside(options->disk, options->data);
}

int
startup_announce(void *context, const struct snapshot_facts *facts)
{
	const struct member_options *options = &((struct member *)context)->options;

	return snapshot_announce(options->disk, options->data, facts);
}

int
startup_decide(void *context, const struct snapshot_facts *facts)
{
	const struct member_options *options = &((struct member *)context)->options;

	return facts ? snapshot_decide(options->disk, options->data)
	             : snapshot_withdraw(options->disk, options->data);
}

/* The order matters: first the promise, then the journal, then the database. */
int
startup_resume_snapshot(struct member *member, struct opened *opened, char *why)
{
	const struct member_options *options = &member->options;
	struct identity *identity = &member->identity;
	struct snapshot_facts facts;
	int error = snapshot_announced(options->disk, options->data, &facts);

	if (!error && facts.applied == 0)
		return SYNOD_OK;
	if (!error && ballot_compare(facts.promised, identity->promised) > 0)
		identity->promised = facts.promised;
	if (!error && facts.level > identity->level) {
		identity->level = facts.level;
		snprintf(identity->release, sizeof identity->release, "%s",
		         level_release(facts.level));
	}
	if (!error)
		error = identity_save(opened->identity_store, identity);
	if (error) {
		snprintf(why, MEMBER_WHY_SIZE, "%.512s: cannot write to the directory (%s)",
		         options->data, options->disk->ops->why(options->disk));
		return error;
	}
	error = startup_make_journal(member, facts.applied, why);
	if (!error)
		error = snapshot_decide(options->disk, options->data);
	return error;
}
