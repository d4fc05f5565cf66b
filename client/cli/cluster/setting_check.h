/* The settings that all members must share, as their status reports them. */
#ifndef CLIENT_CLI_SETTING_CHECK_H
#define CLIENT_CLI_SETTING_CHECK_H

#include "client/cli/cluster/diagnosis.h"

/* Add a failure for each setting in which the members differ.  Members that do not report their
 * settings are skipped. */
void setting_check_run(struct diagnosis *diagnosis, const struct synod_status *status,
                       const struct verdict *verdict);

/* Return the lines that a new member needs in its configuration, preferably the leader's, or
 * nullptr if no member reports its settings.  The caller frees them. */
[[nodiscard]] char *setting_check_lines(const struct synod_status *status);

#endif
