/* Small files in the agent's data directory.  On failure these return false and set errno. */
#ifndef SERVER_AGENT_FORWARD_DATA_FILE_H
#define SERVER_AGENT_FORWARD_DATA_FILE_H

#include <stdbool.h>

#include "shared/base/buffer.h"

/* Read a file into TEXT, without the white space at its end.  On failure TEXT is empty. */
bool data_file_read(const char *directory, const char *name, char *text, size_t size);

/* Replace a file atomically and durably.  Only its owner can read it. */
bool data_file_write(const char *directory, const char *name, struct slice contents);

/* Have a thread do the same, in the order of the calls, and log a failure.  Only CONTENTS is
 * copied. */
void data_file_write_later(const char *directory, const char *name, const char *contents);

/* Wait until those writes have ended. */
void data_file_flush(void);

#endif
