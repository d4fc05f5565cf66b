/* Recovers a single member whose database has a damaged page. */
#include "tests/sim/check/check_recovery.h"

#include <stdio.h>

#include "server/member/startup/recovery.h"
#include "server/member/state.h"
#include "server/storage/backup/backup.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/disk.h"

/* A nearly full disk trims the journal even in seeds without `journal_keep`. */
bool
check_recovery_is_needed(struct host *host)
{
	return host->world->options.members == 1 && host->base > 0 &&
	       sim_disk_has_corrupt_page(host->disk);
}

bool
check_recovery_takes_over(struct host *host)
{
	if (!check_recovery_is_needed(host))
		return false;
	host_crash(host, false);
	sim_disk_heal(host->disk);
	host->is_quarantined = host->needs_recovery = true;
	return true;
}

/* Is the damage in a table that has nodes, or that is needed to interpret them? */
static bool
has_lost_nodes(const struct member_options *options)
{
	static const char sql[] =
		"SELECT * FROM meta; SELECT * FROM member; SELECT * FROM node NOT INDEXED;"
		"SELECT data FROM large WHERE id IN (SELECT large FROM node NOT INDEXED WHERE "
		"large != 0);"
		"SELECT list FROM acl WHERE id IN (SELECT acl FROM node NOT INDEXED WHERE acl != "
		"0)";
	static const char sql_if_used[] =
		"SELECT * FROM deferred_log; SELECT * FROM cut; SELECT * FROM quota";
	char path[256], why[MEMBER_WHY_SIZE];
	struct database *database;

	snprintf(path, sizeof path, "%s/namespace.db", options->data);
	if (database_open(path, options->vfs, &database, why) != SYNOD_OK)
		return true;
	bool has_lost =
		sqlite3_exec(database_handle(database), sql, NULL, NULL, NULL) != SQLITE_OK ||
		sqlite3_exec(database_handle(database), sql_if_used, NULL, NULL, NULL) != SQLITE_OK;

	database_close(database);
	return has_lost;
}

static void
recover(struct host *host, const struct member_options *options)
{
	static struct recovery recovery;
	struct world *world = host->world;
	char path[256], why[MEMBER_WHY_SIZE] = "";
	struct backup_facts facts;
	struct identity alone;
	bool may_fail = has_lost_nodes(options);
	int error = recovery_look(options, &recovery, why);

	snprintf(path, sizeof path, "%s/" RECOVERY_ASIDE "/" RECOVERY_SAVED, options->data);
	if (error == SYNOD_OK)
		error = recovery_run(options, &alone, why);
	if (error == SYNOD_OK)
		error = backup_verify_in(path, options->vfs, &facts, why);
	if (error != SYNOD_OK) {
		world_trace(world, host, "cannot be recovered: %s: %s", error_text(error), why);
		if (!may_fail)
			world_fail(world, "recovery", "the intact nodes of %s cannot be saved: %s",
			           host->name, why);
		return;
	}
	world->statistics.sole_recoveries++;
	world_trace(world, host, "is recovered with %lu nodes at slot %lu",
	            (unsigned long)facts.nodes, (unsigned long)facts.applied);
	if (recovery.extraction != EXTRACTION_WITHOUT_SESSIONS &&
	    facts.applied != recovery.held.length)
		world_fail(world, "recovery", "%s has saved %lu of %lu slots", host->name,
		           (unsigned long)facts.applied, (unsigned long)recovery.held.length);
}

void
check_recovery_run(struct host *host)
{
	struct member_options options;

	host->wall_offset_ms += INT64_C(365) * 24 * 3600 * 1000; /* past every jump of the clock */
	host_fill_options(host, &options);
	host->world->running = host;
	recover(host, &options);
	host->world->running = NULL;
}
