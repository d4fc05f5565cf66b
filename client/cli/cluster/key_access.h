/* Who loses access to Consul's keys below services/ when the feature level rises to 8. */
#ifndef CLIENT_CLI_KEY_ACCESS_H
#define CLIENT_CLI_KEY_ACCESS_H

#include "client/cli/cli.h"
#include "shared/protocol/kv_key.h"

#define KEY_ACCESS_ADVICE                                                                          \
	"if a user needs those keys, first run `synod access grant USER "                          \
	"PERMISSIONS " KV_SERVICES_PATH "/NAME`"

/* Return a sentence that names those users, to be freed; or NULL if there is none at LEVEL. */
char *key_access_losses(struct cli *cli, uint64_t level);

#endif
