/* Checks a snapshot for nodes that ACLs have withheld, and reads the ACLs for an export. */
#include "client/cli/transfer/snapshot_acl.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/node_file.h"
#include "client/cli/util/acl_list.h"
#include "client/cli/util/memory.h"
#include "shared/protocol/acl.h"

#define NAMED_MAX 20
#define BATCH_MAX 100 /* so many ACLs of the largest size fit one response */

#define IDENTITY_HINT                                                                              \
	"set SYNOD_DIGEST to USER:PASSWORD of a digest that the ACL names, or use an "             \
	"administrator's credentials or --access-key"

static bool
is_withheld(const struct snapshot *snapshot, size_t index)
{
	const struct snapshot_node *node = &snapshot->nodes[index];

	return (node->stat.acl_summary & SYNOD_ACL_READ) != 0 &&
	       ((node->stat.has_data && node->data == NULL) ||
	        (node->stat.children > 0 && snapshot_end(snapshot, index) == index + 1));
}

int
snapshot_report_withheld(const struct snapshot *snapshot, bool with_owned)
{
	size_t count = 0;
	char *what;
	int code;

	for (size_t i = 0; i < snapshot->count; i++)
		if (is_withheld(snapshot, i) &&
		    (with_owned || !node_file_is_living(&snapshot->nodes[i].stat)) &&
		    ++count <= NAMED_MAX)
			cli_warn(snapshot->nodes[i].path, "its ACL does not permit reading");
	if (count == 0)
		return 0;
	what = must_format("ACLs withhold the data or children of %zu node%s", count,
	                   count == 1 ? "" : "s");
	code = cli_refuse(snapshot->nodes[0].path, SYNOD_DENIED, what, IDENTITY_HINT);
	free(what);
	return code;
}

static bool
is_masked(const struct synod_acl_entry *entry)
{
	const char *hash = strrchr(entry->id, ':');

	return strcmp(entry->scheme, ACL_DIGEST) == 0 && hash != NULL && strcmp(hash, ":x") == 0;
}

static int
take_acl(const struct cli *cli, struct snapshot_node *node, const struct synod_result *result)
{
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		return cli_fail(cli, node->path, result->error, result);
	if (result->error != SYNOD_OK || result->node.stat.created != node->stat.created ||
	    result->node.stat.access_version != node->stat.access_version)
		return cli_refuse(node->path, SYNOD_RETRY,
		                  "the node was deleted or got another ACL during the export",
		                  "try again");
	for (size_t i = 0; i < result->acl->count; i++) {
		if (is_masked(&result->acl->entries[i]))
			return cli_refuse(
				node->path, SYNOD_DENIED,
				"exporting an ACL with digests needs its admin permission",
				IDENTITY_HINT);
		if (strpbrk(result->acl->entries[i].id, "\r\n") != NULL)
			return cli_refuse(node->path, SYNOD_BAD_ACL,
			                  "an id in its ACL contains a line break",
			                  "replace the ACL, or use `synod backup`");
	}
	node->acl = acl_list_format(result->acl, "\n" NODE_FILE_ACL_KEY);
	return 0;
}

static int
read_batch(struct cli *cli, struct snapshot_node *const *nodes, size_t count, uint64_t revision)
{
	const struct synod_read_options options = {.consistency = SYNOD_AT_LEAST,
	                                           .at_least = revision};
	struct synod_operation operations[BATCH_MAX];
	const struct synod_transaction reads = {.then_operations = operations, .then_count = count};
	struct synod_result *result = NULL;
	int error, code = 0;

	for (size_t i = 0; i < count; i++)
		operations[i] =
			(struct synod_operation){.op = SYNOD_OP_GET_ACL, .path = nodes[i]->path};
	error = synod_read_txn(cli->synod, &reads, &options, &result);
	if (error != SYNOD_OK)
		code = cli_fail(cli, nodes[0]->path, error, result);
	for (size_t i = 0; i < count && code == 0; i++)
		code = take_acl(cli, nodes[i], &result->results[i]);
	synod_result_free(result);
	return code;
}

int
snapshot_read_acls(struct cli *cli, struct snapshot *snapshot)
{
	struct snapshot_node *batch[BATCH_MAX];
	size_t count = 0;
	int code = 0;

	for (size_t i = 0; i < snapshot->count && code == 0; i++) {
		struct snapshot_node *node = &snapshot->nodes[i];

		if (node->stat.acl_summary != 0 && (i == 0 || !node_file_is_living(&node->stat)))
			batch[count++] = node;
		if (count == BATCH_MAX || (count > 0 && i + 1 == snapshot->count)) {
			code = read_batch(cli, batch, count, snapshot->revision);
			count = 0;
		}
	}
	return code;
}
