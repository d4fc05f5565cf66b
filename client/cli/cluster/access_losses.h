/* Names the users who lose permissions when the feature level rises. */
#ifndef CLIENT_CLI_ACCESS_LOSSES_H
#define CLIENT_CLI_ACCESS_LOSSES_H

#include "client/cli/cli.h"

#define ACCESS_LOSSES_ADVICE                                                                       \
	"if a user needs that access, revoke the `none` rule before you finalize; `synod access "  \
	"check USER PATH` shows the rules"

/* Return a sentence that names those users, to be freed; or null if there is none at LEVEL. */
[[nodiscard]] char *access_losses_describe(struct cli *cli, uint64_t level);

#endif
