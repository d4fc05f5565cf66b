/* Reads a node or subtree at an earlier revision, and explains why that is not possible. */
#include "client/cli/versions/past.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "client/cli/util/units.h"
#include "client/cli/versions/when.h"
#include "client/json/history.h"
#include "shared/protocol/path.h"

constexpr size_t GONE_NAMED_MAX = 10;

int
past_options(const struct cli *cli, struct synod_past_options *options)
{
	struct synod_read_options read = {};
	int code = cli_read_options(cli, &read);

	*options = (struct synod_past_options){.consistency = read.consistency,
	                                       .at_least = read.at_least};
	return code;
}

static int
fail_compacted(const char *path, const char *message)
{
	const char *advice = "choose a later revision: " PAST_GONE_CAUSES;

	if (strstr(message, "begin at revision") != nullptr)
		advice = "you can use that revision or a later one";
	else if (strstr(message, "begin after") != nullptr)
		advice = "choose a later time";
	else if (strstr(message, "versions keep") != nullptr)
		advice = "only a backup can have older values";
	char *hint = must_format("%s; `synod versions %s` shows how far back the history reaches",
	                         advice, path);
	int code = cli_refuse(path, SYNOD_COMPACTED, message, hint);

	free(hint);
	return code;
}

int
past_fail(const struct cli *cli, const char *path, int error, const struct synod_result *result)
{
	if (error == SYNOD_COMPACTED && result != nullptr && result->message != nullptr)
		return fail_compacted(path, result->message);
	if (error == SYNOD_UNSUPPORTED)
		return cli_fail(cli, path, error,
		                &(struct synod_result){.message = "stored versions need feature "
		                                                  "level 9 (synod 0.11.0)"});
	return cli_fail(cli, path, error, result);
}

int
past_check_path(const struct cli *cli, const char *path)
{
	return history_lacks_path(cli->synod, path)
	               ? cli_refuse(path, SYNOD_NOT_FOUND, HISTORY_NO_SUCH_PATH, "check the path")
	               : 0;
}

static int
compare_nodes(const void *a, const void *b)
{
	return path_compare(((const struct synod_old_node *)a)->path,
	                    ((const struct synod_old_node *)b)->path);
}

int
past_read(struct cli *cli, const char *path, uint64_t revision, bool is_recursive,
          struct synod_result **result)
{
	struct synod_past_options options;
	int code = past_options(cli, &options);

	if (code != 0)
		return code;
	options.recursive = is_recursive;
	options.with_data = true;
	int error = synod_read_at(cli->synod, path, revision, &options, result);

	if (error != SYNOD_OK)
		return past_fail(cli, path, error, *result);
	const struct synod_past *past = (*result)->past;

	if (past->node_count > 1)
		qsort(past->nodes, past->node_count, sizeof *past->nodes, compare_nodes);
	if (!is_recursive && past->node_count != 1)
		return cli_fail(cli, path, SYNOD_BAD_MESSAGE, nullptr);
	return 0;
}

const struct synod_old_node *
past_find(const struct synod_result *result, const char *path)
{
	const struct synod_past *past = result->past;

	return past->node_count == 0
	               ? nullptr
	               : bsearch(&(struct synod_old_node){.path = path}, past->nodes,
	                         past->node_count, sizeof *past->nodes, compare_nodes);
}

int
past_report_gone(const char *path, const struct synod_result *result)
{
	size_t count = 0;

	for (size_t i = 0; i < result->past->node_count; i++)
		if (result->past->nodes[i].state == SYNOD_OLD_GONE && ++count <= GONE_NAMED_MAX)
			cli_warn(result->past->nodes[i].path,
			         "its state at that revision is no longer kept");
	if (count == 0)
		return 0;
	char *what = must_format("the old state of %zu node%s is unknown", count, plural(count));
	int code = cli_refuse(path, SYNOD_COMPACTED, what,
	                      PAST_GONE_CAUSES
	                      "; choose a later revision, or a subtree without such nodes");

	free(what);
	return code;
}

void
past_warn_partial(const char *path, const struct synod_result *result)
{
	if (result->past->is_partial)
		cli_warn(path, "nodes may be missing: a rule or an ACL hides a part of the subtree "
		               "or of its history");
}

struct synod_node
past_node(const struct synod_old_node *node)
{
	return (struct synod_node){.path = node->path,
	                           .data = node->data,
	                           .size = node->size,
	                           .stat = {.created = node->created,
	                                    .modified = node->modified,
	                                    .version = node->version,
	                                    .modified_ms = node->modified_ms,
	                                    .has_data = node->data != nullptr,
	                                    .data_size = node->size}};
}

void
past_json_stat(struct json_writer *json, const struct synod_stat *stat)
{
	json_open(json, "stat", '{');
	json_number(json, "created", stat->created);
	json_number(json, "modified", stat->modified);
	json_number(json, "version", stat->version);
	json_number(json, "modified_ms", stat->modified_ms);
	json_bool(json, "has_data", stat->has_data);
	json_number(json, "data_size", stat->data_size);
	json_close(json, '}');
}

/* The nodes arrive depth first, so an ancestor is missing unless the last node is within it. */
static void
add_ancestors(struct snapshot *snapshot, struct slice top, struct slice path)
{
	if (path.size <= top.size)
		return;
	struct slice parent = path_parent(path);

	if (snapshot->count > 0 &&
	    path_is_within(slice_of(snapshot->nodes[snapshot->count - 1].path), parent))
		return;
	add_ancestors(snapshot, top, parent);
	snapshot_add(snapshot, must_format("%.*s", (int)parent.size, (const char *)parent.bytes),
	             &(struct synod_node){});
}

static void
add_nodes(struct snapshot *snapshot, const char *path, const struct synod_past *past,
          bool for_export)
{
	for (size_t i = 0; i < past->node_count; i++) {
		const struct synod_node node = past_node(&past->nodes[i]);

		if (for_export)
			add_ancestors(snapshot, slice_of(path), slice_of(node.path));
		snapshot_add(snapshot, must_copy(node.path), &node);
	}
}

/* Versions have no ACLs, so an import of the files would leave these nodes open. */
static int
refuse_protected(const struct synod_past *past)
{
	for (size_t i = 0; i < past->node_count; i++) {
		const struct synod_old_node *node = &past->nodes[i];

		if (node->was_restricted || (node->has_current && node->current.acl_summary != 0))
			return cli_refuse(
				node->path, SYNOD_DENIED,
				"its files would lack its ACL, because versions have none",
				"use `synod rollback` or a backup, or add --without-acls");
	}
	return 0;
}

int
past_snapshot(struct cli *cli, const char *path, bool for_export, struct snapshot *snapshot)
{
	struct synod_result *result = nullptr;
	int code = when_resolve(cli, OPTION_AT, path, &snapshot->revision);

	if (code == 0)
		code = past_read(cli, path, snapshot->revision, true, &result);
	if (code == 0)
		code = past_report_gone(path, result);
	if (code == 0 && for_export && result->past->is_partial)
		code = cli_refuse(path, SYNOD_DENIED,
		                  "a rule or an ACL hides a part of the subtree or of its history",
		                  "export smaller subtrees, or use an administrator's credentials");
	if (code == 0 && for_export && !cli->options.given[OPTION_WITHOUT_ACLS])
		code = refuse_protected(result->past);
	if (code == 0) {
		past_warn_partial(path, result);
		add_nodes(snapshot, path, result->past, for_export);
	}
	if (code == 0 && snapshot->count == 0)
		code = cli_refuse(path, SYNOD_NOT_FOUND,
		                  "there was no versioned node at this path in that revision",
		                  "`synod log -r` lists the changes");
	synod_result_free(result);
	return code;
}
