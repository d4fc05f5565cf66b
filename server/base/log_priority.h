/* Marks lines with their priority for systemd's journal, as in sd-daemon(3). */
#ifndef SERVER_BASE_LOG_PRIORITY_H
#define SERVER_BASE_LOG_PRIORITY_H

#include "server/base/log.h"

/* Return true if FD is connected to the journal. */
bool log_is_journal(int fd);

/* Return the text with which a line of LEVEL must begin there. */
const char *log_priority(enum log_level level);

#endif
