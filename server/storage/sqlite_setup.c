/* SQLite's process-wide settings. */
#include "server/storage/sqlite_setup.h"

#include <sqlite3.h>

/*
 * Memory statistics take a global mutex for each allocation, some thirty times per row written, and
 * nothing reads them.  The call fails only if SQLite is already in use, and then changes nothing.
 */
void
sqlite_setup(void)
{
	sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
}
