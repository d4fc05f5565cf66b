/* Finds the instances whose ACLs hide their records.  A resolver counts them as malformed. */
#ifndef CLIENT_CLI_WITHHELD_H
#define CLIENT_CLI_WITHHELD_H

#include "client/synod.h"

/* Count them in *COUNT, from the member's own data, and return an error of the library.  If there
 * is one, *FIRST becomes its path, to be freed. */
[[nodiscard]] int withheld_find(struct synod *synod, const char *service, size_t *count,
                                char **first);

#endif
