/* Ready-made roles.  They are ordinary roles and rules. */
#ifndef CLIENT_CLI_PRESETS_H
#define CLIENT_CLI_PRESETS_H

#include "client/cli/cli.h"
#include "shared/protocol/access.h"
#include "shared/protocol/check_nodes.h"

#define PRESET_SERVICE_PREFIX  "service:" /* followed by the name of the service */
#define PRESET_PROMETHEUS_ROLE "synod:prometheus"
#define PRESET_DNS_ROLE        "synod:dns"
#define PRESET_PROMETHEUS_USER "prometheus" /* the default */

#define PRESET_RESOLVING       (ACCESS_READ | ACCESS_WATCH)
#define PRESET_REGISTERING     (PRESET_RESOLVING | ACCESS_WRITE | ACCESS_CREATE | ACCESS_DELETE)

bool presets_is_service(const char *name);

#endif
