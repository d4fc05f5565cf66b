/* The files of --token-file and --default-token-file. */
#ifndef SERVER_AGENT_TOKEN_FILE_H
#define SERVER_AGENT_TOKEN_FILE_H

#include "server/agent/forward/agent.h"

/* Replace *RESULT with the credentials in PATH.  Without a PATH, or on failure, it stays. */
bool token_file_read(const char *path, char **result, char why[AGENT_WHY_SIZE]);

#endif
