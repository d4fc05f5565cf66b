/* Shows the client behind a session or lease.  OWNER may be NULL. */
#ifndef CLIENT_CLI_SHOW_CLIENT_H
#define CLIENT_CLI_SHOW_CLIENT_H

#include "client/cli/util/table.h"
#include "client/synod.h"

/* clang-format off */
#define CLIENT_COLUMNS {"USER", false}, {"ADDRESS", false}, {"AGE", true}, {"CLIENT", false}
/* clang-format on */

/* Append the cells of CLIENT_COLUMNS, with "-" for what is unknown. */
void client_cells(struct table *table, const struct synod_owner *owner);

/* Print lines "PREFIXkey: value". */
void show_client(const char *prefix, const struct synod_owner *owner);

#endif
