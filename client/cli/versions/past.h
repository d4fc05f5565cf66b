/* Reads of stored versions, for the commands that show or restore an earlier state. */
#ifndef CLIENT_CLI_PAST_H
#define CLIENT_CLI_PAST_H

#include "client/cli/transfer/snapshot.h"
#include "shared/base/json_writer.h"

#define PAST_GONE_CAUSES                                                                           \
	"a node keeps only about its last 100 versions, whatever the subtree's size, and `synod "  \
	"versions forget` erases values"

/* Each function that returns an int returns 0, or an exit code after a message. */

/* Set OPTIONS to the consistency that the command line asks for. */
int past_options(const struct cli *cli, struct synod_past_options *options);

/* Fail with SYNOD_NOT_FOUND if PATH is known to have no node, and no versions at or below it. */
int past_check_path(const struct cli *cli, const char *path);

/* Like cli_fail(), for the calls about stored versions. */
int past_fail(const struct cli *cli, const char *path, int error,
              const struct synod_result *result);

/* Read the node at PATH with its value, and if IS_RECURSIVE its subtree in the order of
 * path_compare().  Free *RESULT in any case. */
int past_read(struct cli *cli, const char *path, uint64_t revision, bool is_recursive,
              struct synod_result **result);

/* Return the node at PATH in a result of past_read(), or NULL. */
const struct synod_old_node *past_find(const struct synod_result *result, const char *path);

/* Name the nodes of RESULT whose state is gone, which is an error. */
int past_report_gone(const char *path, const struct synod_result *result);

/* Warn if nodes may be missing from RESULT because the user may not see them. */
void past_warn_partial(const char *path, const struct synod_result *result);

/* Like snapshot_take(), for the state that --at names.  A snapshot FOR_EXPORT must be complete.
 * Parents that are not versioned are added without data. */
int past_snapshot(struct cli *cli, const char *path, bool for_export, struct snapshot *snapshot);

/* Write "stat" with the fields that a stored version has. */
void past_json_stat(struct json_writer *json, const struct synod_stat *stat);
struct synod_node past_node(const struct synod_old_node *node);

#endif
