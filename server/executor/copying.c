/* When the log of the database is copied into its main file, and begins anew. */
#include "server/executor/copying.h"

#include "server/base/log.h"
#include "shared/base/error.h"

#define LOG_PAGES   16000 /* 64 MiB */
#define HOLD_MAX_MS 300
#define AGAIN_MS    1000

/* So much of the log is copied while a commit waits. */
#define SHORT_SHARE 8

void
copying_open(struct copying *copying, struct database *database, enum actor_mode mode,
             void (*done)(void *context), void *context)
{
	*copying = (struct copying){
		.database = database,
		.clock = copying->clock,
		.tally = copying->tally,
		.log_pages = copying->log_pages ? copying->log_pages : LOG_PAGES,
	};
	int error = checkpointer_new(&copying->checkpointer, database, mode, done, context);
	if (error)
		log_warning("cannot open a second database connection (%s): WAL checkpoints will "
		            "block clients",
		            error_text(error));
}

void
copying_close(struct copying *copying)
{
	checkpointer_free(copying->checkpointer);
	copying->checkpointer = NULL;
	copying->is_under_way = false;
	copying->settled = 0;
}

bool
copying_hold_commits(const struct copying *copying)
{
	return copying->is_under_way && copying->holds_commits &&
	       clock_now_ms(copying->clock) < copying->begun_us / 1000 + HOLD_MAX_MS;
}

/* What was written since the last commit cannot be committed by itself: it may be half of
 * something. */
static int
begin_log_anew(struct copying *copying)
{
	struct pages_log log = database_log(copying->database);

	/* On a nearly full disk the log must not grow to its usual length. */
	if ((log.pages < copying->log_pages && !database_is_tight(copying->database)) ||
	    log.copied < log.pages)
		return SYNOD_OK;
	copying->has_missed = database_rows_written(copying->database) != copying->rows;
	return copying->has_missed ? SYNOD_OK : database_begin_log_anew(copying->database);
}

/* The pass has ended. */
static int
take_result(struct copying *copying)
{
	int error = checkpointer_result(copying->checkpointer);

	copying->is_under_way = false;
	/* The log stays as it is, and nothing is lost. */
	if (error == SYNOD_CLOSED || error == SYNOD_NO_SPACE || error == SYNOD_LOCKED) {
		if (error != SYNOD_CLOSED)
			copying->again_ms = clock_now_ms(copying->clock) + AGAIN_MS;
		if (copying->was_wanted)
			database_want_checkpoint(copying->database);
		return SYNOD_OK;
	}
	if (error)
		return error;
	copying->settled = copying->slot;
	if (copying->tally != NULL)
		tally_add(copying->tally, 0, clock_now_us(copying->clock) - copying->begun_us);
	return begin_log_anew(copying);
}

int
copying_tick(struct copying *copying)
{
	if (!copying->is_under_way || checkpointer_is_busy(copying->checkpointer))
		return SYNOD_OK;
	return take_result(copying);
}

/* Not for ever, all together: the disk may not answer. */
static int
finish(struct copying *copying, unsigned wait_ms)
{
	if (wait_ms > COPYING_WAIT_MAX_MS - copying->waited_ms)
		wait_ms = COPYING_WAIT_MAX_MS - copying->waited_ms;
	if (!checkpointer_finish(copying->checkpointer, wait_ms))
		copying->waited_ms += wait_ms;
	return copying_tick(copying);
}

/* For how long a commit may wait, with a log of so many pages. */
static unsigned
patience_ms(const struct copying *copying, uint64_t pages)
{
	if (pages >= 3 * copying->log_pages)
		return COPYING_WAIT_MAX_MS;
	return pages >= 2 * copying->log_pages ? COPYING_WAIT_MS : 0;
}

static bool
is_due(const struct copying *copying, struct pages_log log)
{
	if (log.pages == log.copied)
		return false;
	return (log.pages >= copying->log_pages ||
	        database_may_checkpoint_early(copying->database)) &&
	       clock_now_ms(copying->clock) >= copying->again_ms &&
	       database_may_copy(copying->database);
}

static void
begin(struct copying *copying, uint64_t slot, struct pages_log log)
{
	copying->is_under_way = true;
	copying->waited_ms = 0;
	copying->holds_commits = log.pages >= copying->log_pages &&
	                         log.pages - log.copied <= copying->log_pages / 16;
	copying->slot = slot;
	copying->begun_us = clock_now_us(copying->clock);
	copying->rows = database_rows_written(copying->database);
	copying->was_wanted = database_wants_checkpoint(copying->database);
	database_begin_copying(copying->database);
	checkpointer_start(copying->checkpointer);
}

int
copying_on_commit(struct copying *copying, uint64_t slot)
{
	struct pages_log log = database_log(copying->database);
	unsigned wait_ms = patience_ms(copying, log.pages);
	int error = SYNOD_OK;

	copying->committed = slot;
	if (!copying->checkpointer || log.pages == log.copied) {
		if (log.pages == log.copied)
			copying->settled = slot;
		return SYNOD_OK;
	}
	checkpointer_note_log(copying->checkpointer);
	copying->holds_commits = false; /* too late */
	if (copying->is_under_way && wait_ms > 0)
		error = finish(copying, wait_ms);
	else
		error = copying_tick(copying);
	if (error || copying->is_under_way)
		return error;
	log = database_log(copying->database);
	if (!is_due(copying, log))
		return SYNOD_OK;
	begin(copying, slot, log);
	if (copying->has_missed && log.pages - log.copied <= copying->log_pages / SHORT_SHARE &&
	    wait_ms == 0)
		wait_ms = COPYING_WAIT_MS;
	return wait_ms > 0 ? finish(copying, wait_ms) : SYNOD_OK;
}

void
copying_on_full_disk(struct copying *copying)
{
	struct pages_log log = database_log(copying->database);

	if (!copying->checkpointer || copying->is_under_way)
		return;
	if (log.pages == log.copied) {
		copying->settled = copying->committed;
		return;
	}
	database_want_checkpoint(copying->database);
	if (!is_due(copying, log))
		return;
	begin(copying, copying->committed, log);
	copying->rows = UINT64_MAX; /* begin_log_anew() must not commit the open transaction */
}

bool
copying_is_copying(const struct copying *copying)
{
	return copying->is_under_way && checkpointer_is_busy(copying->checkpointer);
}

bool
copying_pause(struct copying *copying)
{
	if (!copying_is_copying(copying))
		return true;
	return checkpointer_break_off(copying->checkpointer, COPYING_WAIT_MAX_MS);
}
