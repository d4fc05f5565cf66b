/* A member whose files are missing says so, keeps running, and makes nothing durable. */
#ifndef TESTS_SIM_CHECK_MISSING_FILES_H
#define TESTS_SIM_CHECK_MISSING_FILES_H

#include "tests/sim/host.h"

/* Move one file or the whole data directory of HOST away, check the member, and move it back. */
void check_missing_files_begin(struct host *host);

/* HOST has stopped itself. */
void check_missing_files_on_fatal(struct host *host);

#endif
