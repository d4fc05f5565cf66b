/* Detects the journal, and maps log levels to its priorities. */
#include "server/base/log_priority.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* A process with redirected output inherits the variable too, so its presence is not enough. */
bool
log_is_journal(int fd)
{
	const char *journal = getenv("JOURNAL_STREAM");
	struct stat status;
	char stream[48];

	if (journal == NULL || fstat(fd, &status) != 0)
		return false;
	snprintf(stream, sizeof stream, "%ju:%ju", (uintmax_t)status.st_dev,
	         (uintmax_t)status.st_ino);
	return strcmp(stream, journal) == 0;
}

const char *
log_priority(enum log_level level)
{
	static const char *const prefixes[] = {
		[LOG_LEVEL_ERROR] = "<3>",
		[LOG_LEVEL_WARNING] = "<4>",
		[LOG_LEVEL_INFO] = "<6>",
		[LOG_LEVEL_DEBUG] = "<7>",
	};

	return prefixes[level];
}
