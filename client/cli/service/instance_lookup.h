/* Finds and reads the instance that the ID on a command line means. */
#ifndef CLIENT_CLI_INSTANCE_LOOKUP_H
#define CLIENT_CLI_INSTANCE_LOOKUP_H

#include "client/cli/cli.h"
#include "client/record/record.h"

/* Decode the record of NODE, whose path is its ID.  Free the result with decoded_record_fini(). */
struct decoded_record must_decode(const struct synod_node *node);

/* Connect, and store the ID of the instance of SERVICE that is called WORD, or else of the only one
 * that has WORD as its ID in Consul's API.  If there is neither, the ID is WORD.  Returns 0 or an
 * exit code. */
int instance_lookup(struct cli *cli, const char *service, const char *word,
                    char id[INSTANCE_ID_SIZE]);

/* Return true if the record at PATH was registered through synod-agent, and can be read. */
bool instance_has_agent(struct cli *cli, const char *path);

#endif
