/* The table of check results and drain reasons in `synod service show`. */
#ifndef CLIENT_CLI_SERVICE_CHECK_TABLE_H
#define CLIENT_CLI_SERVICE_CHECK_TABLE_H

#include "client/cli/util/table.h"
#include "client/discovery.h"

void check_table_init(struct table *table);

/* Add a row for the instance's drain reason, if it has one, and for each check that the ensemble
 * runs. */
void check_table_add(struct table *table, const struct synod_instance *instance);

/* Report the failing checks that the instance runs itself on standard error.  They have no row,
 * because scripts expect one line of output for such an instance. */
void check_table_warn(const struct synod_instance *instance);

#endif
