/* Giving back the pages that a database does not need any more. */
#include "server/storage/database/shrink.h"

#include <stdint.h>
#include <stdio.h>

#include "server/storage/database/pages.h"

#define URGENT_FACTOR 64
#define URGENT_PAGES  65536

/* Half of SQLite's cache: a step that spills would write the free pages to the log. */
#define STEP_PAGES_MAX 2048

/* A page that is moved takes others to the log with it: its parent, and those of the maps. */
#define LOG_PAGES_PER_PAGE 4

static int
read_number(sqlite3 *db, const char *sql, uint64_t *number)
{
	sqlite3_stmt *statement = NULL;
	int result = sqlite3_prepare_v2(db, sql, -1, &statement, NULL);

	*number = 0;
	if (result == SQLITE_OK && sqlite3_step(statement) == SQLITE_ROW)
		*number = (uint64_t)sqlite3_column_int64(statement, 0);
	return result == SQLITE_OK ? sqlite3_finalize(statement) : result;
}

/* SQLite looks for each page that goes in the list of free ones: about as much work at any length.
 */
static uint64_t
pages_of_step(uint64_t free, bool is_urgent, uint64_t room_bytes)
{
	uint64_t work = SHRINK_STEP_PAGES * (uint64_t)SHRINK_PAGES_MIN;
	uint64_t pages = work * (is_urgent ? URGENT_FACTOR : 1) / free;
	uint64_t fitting = room_bytes / PAGES_SIZE / LOG_PAGES_PER_PAGE;

	if (pages > STEP_PAGES_MAX)
		pages = STEP_PAGES_MAX;
	if (pages > fitting)
		pages = fitting;
	return pages > 0 ? pages : 1;
}

void
shrink_hurry(struct shrink *shrink)
{
	shrink->urgent_pages = URGENT_PAGES;
}

int
shrink_step(struct shrink *shrink, sqlite3 *db, uint64_t room_bytes, bool *wants_checkpoint)
{
	bool was_on = shrink->is_on;
	uint64_t urgent_pages = shrink->urgent_pages;
	bool is_urgent = urgent_pages > 0;
	uint64_t free, all, left;
	char sql[64];

	*shrink = (struct shrink){0};
	int result = read_number(db, "PRAGMA freelist_count", &free);
	if (result != SQLITE_OK || free < (is_urgent ? SHRINK_PAGES_TIGHT : SHRINK_PAGES_MIN))
		return result;
	result = read_number(db, "PRAGMA page_count", &all);
	if (result != SQLITE_OK || (!is_urgent && free < all / (was_on ? 4 : 2)))
		return result;
	snprintf(sql, sizeof sql, "PRAGMA incremental_vacuum(%d)",
	         (int)pages_of_step(free, is_urgent, room_bytes));
	result = sqlite3_exec(db, sql, NULL, NULL, NULL);
	if (result == SQLITE_OK)
		result = read_number(db, "PRAGMA freelist_count", &left);
	if (result != SQLITE_OK || left >= free) /* or the database cannot */
		return result;
	shrink->is_on = true;
	shrink->urgent_pages = urgent_pages > free - left ? urgent_pages - (free - left) : 0;
	*wants_checkpoint |= is_urgent;
	return SQLITE_OK;
}
