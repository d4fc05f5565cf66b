/* The flags of Consul's keys, which are stored apart from their nodes: see kv_key.h. */
#ifndef CLIENT_CLI_CONSUL_FLAGS_H
#define CLIENT_CLI_CONSUL_FLAGS_H

#include "client/cli/transfer/snapshot.h"

/* Return the node that holds the flags of the key at PATH, to be freed; nullptr if no key with
 * flags can be there. */
[[nodiscard]] char *flags_path_of(const char *path);

/* Return the flags in the DATA of that node, which is nullptr or ends with a NUL. */
uint64_t flags_parse(const void *data);

/* Like snapshot_take(), and set `flags` and `holds_flags` of the nodes. */
[[nodiscard]] int snapshot_take_with_flags(struct cli *cli, const char *path,
                                           const struct synod_read_options *read,
                                           struct snapshot *snapshot);

#endif
