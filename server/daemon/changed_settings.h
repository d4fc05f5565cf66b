/* Reports the settings that a reload does not apply.  Main thread only. */
#ifndef SERVER_DAEMON_CHANGED_SETTINGS_H
#define SERVER_DAEMON_CHANGED_SETTINGS_H

#include "server/config/config.h"

/* Remember the running CONFIG and its command line.  Both must stay valid. */
void changed_settings_init(const struct config *config, int argc, char **argv);

/* Read the configuration again.  If it differs or is invalid, say so in the log and in the status
 * text of the service. */
void changed_settings_report(void);

#endif
