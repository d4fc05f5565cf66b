/* Recovers from a full disk or a corrupt database, installs snapshots, and scrubs. */
#include <stdio.h>

#include "server/base/failed_sync.h"
#include "server/base/log.h"
#include "server/executor/internal.h"
#include "server/executor/lease_guard.h"
#include "server/namespace/revision.h"
#include "server/storage/database/damage.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* The minimum interval between two listings of corrupt nodes.  Each one reads all nodes. */
#define CORRUPTION_LOG_INTERVAL_MS 3600000

static void
stop_process(struct executor *executor, int error, const char *what)
{
	char why[512];

	if (executor->has_failed)
		return;
	executor->has_failed = true;
	/* A commit that fails with an error points to the disk, not to a command. */
	crash_record_end_commit(&executor->crash_loop.record, UINT64_MAX);
	snprintf(why, sizeof why,
	         "%s: %s (%s); all writes are safe in the journal: %s and restart the member", what,
	         error_text(error), executor->namespace ? namespace_why(executor->namespace) : "",
	         failed_sync_lacked_space() ? "free disk space"
	         : error == SYNOD_CORRUPT   ? "run `synodd --recover` (see DAMAGE in synodd(8))"
	                                    : "fix the cause");
	executor->options.fatal(executor->options.context, error, why);
}

/* Abandon the open transaction.  A later tick reopens the database. */
static void
go_down(struct executor *executor)
{
	/* Clients have already seen the slots applied in this run. */
	if (!executor->is_down && namespace_applied(executor->namespace) > executor->floor)
		executor->floor = namespace_applied(executor->namespace);
	executor->is_down = true;
	executor->generation++;
}

static enum repair_source
repair_source(const struct executor *executor)
{
	return executor->options.repair_source
	               ? executor->options.repair_source(executor->options.context)
	               : REPAIR_NONE;
}

static void
log_rebuild(const struct executor *executor, const char *what)
{
	sqlite3 *db = executor->is_down ? NULL : database_handle(executor->database);
	char text[DAMAGE_TEXT_SIZE] = "";

	if (db != NULL && !damage_describe(db, text))
		snprintf(text, sizeof text, "%s", namespace_why(executor->namespace));
	log_error("%s: the database is %s (%s): moving the database aside and rebuilding it "
	          "from the journal or from another member",
	          what, db != NULL ? damage_word(db) : "corrupt", text);
}

/*
 * After a full disk, the database rolls back to its last commit and the member feeds the rest
 * again.  A corrupt database is rebuilt if there is a repair source.
 */
void
recover_from_error(struct executor *executor, int error, const char *what)
{
	if (error == SYNOD_CORRUPT &&
	    (executor->must_set_aside || repair_source(executor) != REPAIR_NONE)) {
		if (!executor->must_set_aside)
			log_rebuild(executor, what);
		executor->must_set_aside = true;
		go_down(executor);
		return;
	}
	if (error != SYNOD_NO_SPACE) {
		stop_process(executor, error, what);
		return;
	}
	if (!executor->lacks_room)
		log_error("%s: disk full or disk quota exceeded; rolling back to the last commit, "
		          "later writes will be replayed from the journal",
		          what);
	executor->lacks_room = true;
	commit_back_off(executor);
	go_down(executor);
}

/* With no source to repair from, the member can only log which nodes are corrupt. */
static void
log_corrupt_nodes(struct executor *executor)
{
	uint64_t now_ms = clock_now_ms(executor->options.clock);

	if (executor->corruption_logged_ms != 0 &&
	    now_ms < executor->corruption_logged_ms + CORRUPTION_LOG_INTERVAL_MS)
		return;
	executor->corruption_logged_ms = now_ms;
	damage_log(database_handle(executor->database));
	go_down(executor);
}

/*
 * Handle corruption that a read has found.  Intact data can still be served.  Other members may
 * have corrupt pages too, so this database is kept until a verified snapshot has arrived.
 *
 * After a statement has hit corruption, SQLite refuses writes until the transaction is rolled back.
 * Every path that runs such a statement must therefore call go_down().
 */
static void
on_corruption(struct executor *executor, const char *what)
{
	char text[DAMAGE_TEXT_SIZE];

	if (repair_source(executor) == REPAIR_NONE) {
		log_corrupt_nodes(executor);
		return;
	}
	if (executor->is_corrupt)
		return;
	if (!damage_describe(database_handle(executor->database), text))
		snprintf(text, sizeof text, "a page cannot be read");
	log_error("%s: the database is %s (%s): using it until a snapshot arrives from "
	          "another member",
	          what, damage_word(database_handle(executor->database)), text);
	executor->is_corrupt = true;
	go_down(executor);
}

int
recover_from_read_error(struct executor *executor, int failure)
{
	if (failure != SYNOD_CORRUPT || repair_source(executor) == REPAIR_FROM_JOURNAL) {
		recover_from_error(executor, failure, "cannot read the namespace");
		return SYNOD_RETRY;
	}
	on_corruption(executor, "cannot read the namespace");
	if (!executor->is_down)
		go_down(executor);
	return repair_source(executor) == REPAIR_NONE ? SYNOD_CORRUPT : SYNOD_RETRY;
}

static void
report_installed(struct executor *executor, int error)
{
	struct installed_item *item = check_calloc(1, sizeof *item);

	item->item.kind = EXECUTOR_ITEM_INSTALLED;
	item->error = error;
	executor->is_installing = false;
	actor_post(executor->options.member, &item->item);
}

void
recover_close_database(struct executor *executor)
{
	backups_end_all(&executor->backups);
	backups_end_all(&executor->snapshots);
	if (executor->namespace)
		namespace_close(executor->namespace);
	copying_close(&executor->copying);
	if (executor->database)
		database_close(executor->database);
	executor->namespace = NULL;
	executor->database = NULL;
}

void
recover_reopen(struct executor *executor)
{
	char path[DATA_FILE_PATH_SIZE];
	int error;

	/* The path would lead to an empty database, or to another one. */
	if (data_files_find_missing(executor->options.files, path) ||
	    !copying_pause(&executor->copying))
		return;
	held_history_detach(executor);
	data_files_track_database(executor->options.files, false);
	recover_close_database(executor);
	executor->scrub = (struct scrub){.interval_ms = executor->options.scrub_interval_ms};
	executor->checkpointed = 0; /* it may be a different database */
	executor->checkpoint_slot = 0;
	if (executor->must_set_aside) {
		executor->is_corrupt = false;
		executor->corruption_logged_ms = 0;
	}
	error = executor->must_set_aside ? executor->options.set_aside(executor->options.context)
	                                 : SYNOD_OK;
	if (!error) {
		executor->must_set_aside = false;
		error = executor->options.reopen(executor->options.context, &executor->namespace,
		                                 &executor->database);
	}
	if (!error)
		error = held_history_adopt(executor);
	if (error == SYNOD_NO_SPACE)
		return;
	if (error) {
		executor->has_failed = true;
		executor->options.fatal(
			executor->options.context, error,
			"cannot reopen the database; all writes are safe in the journal");
		return;
	}
	data_files_track_database(executor->options.files, true);
	commit_open_checkpointer(executor);
	executor->is_down = false;
	executor->reported = namespace_applied(executor->namespace);
	crash_loop_note_progress(executor);
	apply_check_logins(executor);
	apply_publish_access_mode(executor);
	lease_guard_invalidate(executor->lease_guard);
	apply_update_lease_guard(executor, 0, 0);
	watches_skip(executor->watches, namespace_applied_revision(executor->namespace));
	report_rewound(executor);
	if (executor->is_installing)
		report_installed(executor, SYNOD_OK);
	log_debug("reopened the database; applying from slot %lu",
	          (unsigned long)executor->reported + 1);
}

void
recover_announce_snapshot(struct executor *executor, const struct snapshot_facts *facts)
{
	struct announced_item *item = check_calloc(1, sizeof *item);

	item->item.kind = EXECUTOR_ITEM_ANNOUNCED;
	item->facts = *facts;
	item->error = executor->options.announce(executor->options.context, facts);
	actor_post(executor->options.member, &item->item);
}

void
recover_install_snapshot(struct executor *executor, const struct snapshot_facts *facts)
{
	bool is_ahead = executor->is_down || executor->is_corrupt ||
	                namespace_applied(executor->namespace) < facts->applied;
	int error;

	if (executor->has_failed)
		return;
	error = executor->options.decide(executor->options.context, is_ahead ? facts : NULL);
	if (error || !is_ahead) {
		report_installed(executor, error);
		return;
	}
	executor->is_installing = true;
	if (ballot_compare(facts->promised, executor->promised) > 0)
		executor->promised = facts->promised;
	executor->must_set_aside = false;
	executor->is_corrupt = false;
	executor->corruption_logged_ms = 0;
	go_down(executor);
	recover_reopen(executor);
}

void
recover_scrub(struct executor *executor)
{
	bool wants_commit;
	uint64_t applied;
	int error;

	/* Pages that are being checkpointed may look corrupt.  The end of a pass is committed,
	 * which on a full disk would roll back the applied slots. */
	if (executor->is_down || executor->has_failed || executor->lacks_room ||
	    copying_is_copying(&executor->copying))
		return;
	applied = namespace_applied(executor->namespace);
	error = scrub_step(&executor->scrub, executor->database,
	                   clock_wall_ms(executor->options.clock), applied == executor->scrubbed_at,
	                   &wants_commit);
	executor->scrubbed_at = applied;
	if (error == SYNOD_CORRUPT && repair_source(executor) != REPAIR_FROM_JOURNAL)
		on_corruption(executor, "background scrub failed");
	else if (error)
		recover_from_error(executor, error, "background scrub failed");
	if (wants_commit && !executor->is_down && !executor->has_failed)
		commit_now(executor);
}
