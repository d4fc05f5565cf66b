/* SQLite's process-wide settings. */
#include "server/storage/sqlite_setup.h"

#include <sqlite3.h>

#include "server/storage/database/pages.h"

static sqlite3_pcache_methods2 default_cache;

/*
 * To reorder the pages of a B-tree, SQLite gives one the number of the lock page for a moment.  Its
 * cache remembers only the highest key, so the next commit would search all cached pages for those
 * beyond the end of the file.  The lock page therefore gets the lowest key.
 */
static unsigned
key_of(unsigned page)
{
	return page == PAGES_LOCK ? 1 : page + 1;
}

static sqlite3_pcache_page *
cache_fetch(sqlite3_pcache *cache, unsigned page, int creation)
{
	return default_cache.xFetch(cache, key_of(page), creation);
}

static void
cache_rekey(sqlite3_pcache *cache, sqlite3_pcache_page *entry, unsigned from, unsigned to)
{
	default_cache.xRekey(cache, entry, key_of(from), key_of(to));
}

/* The lock page has no content, so no entry keeps its key. */
static void
cache_truncate(sqlite3_pcache *cache, unsigned first_page)
{
	default_cache.xTruncate(cache, first_page + 1);
}

/*
 * Memory statistics take a global mutex for each allocation, some thirty times per row written, and
 * nothing reads them.  The calls fail only if SQLite is already in use, and then change nothing.
 */
void
sqlite_setup(void)
{
	sqlite3_pcache_methods2 cache;

	sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
	if (sqlite3_config(SQLITE_CONFIG_GETPCACHE2, &default_cache) != SQLITE_OK)
		return;
	cache = default_cache;
	cache.xFetch = cache_fetch;
	cache.xRekey = cache_rekey;
	cache.xTruncate = cache_truncate;
	sqlite3_config(SQLITE_CONFIG_PCACHE2, &cache);
}
