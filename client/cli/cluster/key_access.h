/* Whose access to Consul's keys below services/ changes when the feature level rises to 8. */
#ifndef CLIENT_CLI_KEY_ACCESS_H
#define CLIENT_CLI_KEY_ACCESS_H

#include "client/cli/cli.h"
#include "shared/protocol/kv_key.h"

#define KEY_ACCESS_ADVICE                                                                          \
	"if a user needs those keys, first run `synod access grant USER "                          \
	"PERMISSIONS " KV_SERVICES_PATH "/NAME`"
#define KEY_GAINS_ADVICE                                                                           \
	"repeat each such rule below " KV_SERVICES_PATH                                            \
	", with the permissions that the user should have there; `synod access show` lists the "   \
	"rules"

/* Return a sentence that names those users, to be freed; or NULL if there is none at LEVEL. */
char *key_access_losses(struct cli *cli, uint64_t level);
/* The same for those to whom a grant would open keys that a rule of the catalog hides. */
char *key_access_gains(struct cli *cli, uint64_t level);

#endif
