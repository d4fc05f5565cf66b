/* The table of check results and drain reasons in `synod service show`. */
#ifndef CLIENT_CLI_SERVICE_CHECK_TABLE_H
#define CLIENT_CLI_SERVICE_CHECK_TABLE_H

#include "client/cli/util/table.h"
#include "client/discovery.h"

void check_table_init(struct table *table);

/* Add a row for the instance's drain reason, if it has one, and for each of its checks. */
void check_table_add(struct table *table, const struct synod_instance *instance);

#endif
