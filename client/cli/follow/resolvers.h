/* The available instances of several services. */
#ifndef CLIENT_CLI_RESOLVERS_H
#define CLIENT_CLI_RESOLVERS_H

#include <stdbool.h>
#include <stddef.h>

#include "client/cli/follow/source.h"
#include "shared/base/json_writer.h"

struct resolvers;

/* Open a resolver for each of the COUNT NAMES.  Returns 0 or an exit code; close *RESULT either
 * way. */
int resolvers_open(const struct source_options *options, const char **names, size_t count,
                   struct resolvers **result);
void resolvers_close(struct resolvers *resolvers); /* accepts NULL */

/* Describe the service that INDEX selects. */
void resolvers_status(struct resolvers *resolvers, size_t index, struct source_status *status);

/* Write the instances as the object KEY.  Returns false if those of a service are not known. */
bool resolvers_write(struct resolvers *resolvers, struct json_writer *json, const char *key);

#endif
