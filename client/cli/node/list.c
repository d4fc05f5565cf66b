/* The commands that list nodes: ls and tree. */
#include <inttypes.h>
#include <langinfo.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/cli.h"
#include "client/cli/transfer/snapshot_listing.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/show.h"
#include "client/cli/util/units.h"

/* ---- ls ---- */

static void
print_listing_json(const struct synod_result *result)
{
	struct json_writer json = json_begin('[');

	for (size_t i = 0; i < result->child_count; i++) {
		json_open(&json, NULL, '{');
		json_string(&json, "name", result->children[i].path);
		json_stat(&json, &result->children[i]);
		json_close(&json, '}');
	}
	json_end(&json, ']');
}

static void
print_listing_long(const struct cli *cli, const struct synod_result *result)
{
	struct table table;

	table_init(&table, node_columns, NODE_COLUMN_COUNT);
	for (size_t i = 0; i < result->child_count; i++)
		node_row(&table, result->children[i].path, &result->children[i].stat);
	table_print(&table, stdout, cli_bold(cli), cli_plain(cli));
	table_fini(&table);
}

static void
print_listing(const struct cli *cli, const struct synod_result *result)
{
	if (cli->json) {
		print_listing_json(result);
		return;
	}
	if (cli->options.given[OPTION_LONG]) {
		print_listing_long(cli, result);
		return;
	}
	for (size_t i = 0; i < result->child_count; i++) {
		cli_print_name(result->children[i].path);
		putchar('\n');
	}
}

int
command_ls(struct cli *cli)
{
	struct synod_read_options options = {0};
	struct synod_result *result = NULL;
	const char *path = cli->word_count ? cli->words[0] : "/";
	int code = cli_read_options(cli, &options);
	int error;

	if (code == 0)
		code = cli_open(cli);
	if (code)
		return code;
	options.with_stat = cli->options.given[OPTION_LONG] || cli->json;
	options.limit = cli->options.number[OPTION_LIMIT];
	error = synod_list(cli->synod, path, &options, &result);
	if (error)
		code = cli_fail(cli, path, error, result);
	else
		print_listing(cli, result);
	synod_result_free(result);
	return code;
}

/* ---- tree ---- */

struct tree {
	struct cli *cli;
	struct snapshot snapshot;
	int code; /* of a failed listing */
	struct json_writer json;
	struct table table; /* of a long listing, which needs all rows before the first */
	const char *branch; /* lines before a child, before the last child, and below each */
	const char *last_branch;
	const char *below;
	const char *below_last;
};

/* A node that has gone since its parent was listed is no error. */
static bool
tree_on_error(void *context, const struct snapshot_node *parent, uint64_t depth,
              const struct synod_result *result)
{
	struct tree *tree = context;

	if (result->error == SYNOD_DENIED && depth > 0)
		cli_warn(parent->path, "children are not shown: %s",
		         result->message ? result->message : synod_error_text(result->error));
	else if (result->error != SYNOD_NOT_FOUND || depth == 0)
		tree->code = cli_fail(tree->cli, parent->path, result->error, result);
	return tree->code == 0;
}

static int
tree_read(struct tree *tree, const char *path, const struct snapshot_listing *listing)
{
	struct synod_result *result = NULL;
	int error = synod_stat(tree->cli->synod, path, &listing->read, &result);

	if (error)
		tree->code = cli_fail(tree->cli, path, error, result);
	else
		snapshot_add(&tree->snapshot, must_copy(path), &result->node);
	synod_result_free(result);
	if (!error && listing->depth_max > 0)
		snapshot_list(tree->cli, listing, &tree->snapshot);
	snapshot_sort(&tree->snapshot);
	return tree->code;
}

static void
tree_line(struct tree *tree, const char *indent, const char *branch, size_t index)
{
	const struct snapshot_node *node = &tree->snapshot.nodes[index];
	const char *name = index == 0 ? node->path : snapshot_name(node);

	if (tree->cli->json) {
		json_string(&tree->json, index == 0 ? "path" : "name", name);
		json_stat(&tree->json, &(struct synod_node){.stat = node->stat, .has_stat = true});
	} else if (tree->cli->options.given[OPTION_LONG]) {
		char *cell = must_format("%s%s%s", indent, branch, name);

		node_row(&tree->table, cell, &node->stat);
		free(cell);
	} else {
		printf("%s%s", indent, branch);
		cli_print_name(name);
		putchar('\n');
	}
}

/* Print what lies below the node PARENT, which ends before the index END. */
static void
tree_children(struct tree *tree, size_t parent, size_t end, const char *indent)
{
	if (!tree->snapshot.nodes[parent].is_listed)
		return;
	if (tree->cli->json)
		json_open(&tree->json, "children", '[');
	for (size_t i = parent + 1, next; i < end; i = next) {
		char *deeper;

		next = snapshot_end(&tree->snapshot, i);
		deeper = must_format("%s%s", indent, next == end ? tree->below_last : tree->below);
		if (tree->cli->json)
			json_open(&tree->json, NULL, '{');
		tree_line(tree, indent, next == end ? tree->last_branch : tree->branch, i);
		tree_children(tree, i, next, deeper);
		if (tree->cli->json)
			json_close(&tree->json, '}');
		free(deeper);
	}
	if (tree->cli->json)
		json_close(&tree->json, ']');
}

static void
tree_choose_lines(struct tree *tree)
{
	bool is_unicode = isatty(STDOUT_FILENO) && strcmp(nl_langinfo(CODESET), "UTF-8") == 0;

	tree->branch = is_unicode ? "├── " : "|-- ";
	tree->last_branch = is_unicode ? "└── " : "`-- ";
	tree->below = is_unicode ? "│   " : "|   ";
	tree->below_last = "    ";
}

static void
tree_print(struct tree *tree)
{
	char count[UNIT_TEXT_SIZE];

	tree->json = json_begin('{');
	tree_choose_lines(tree);
	tree_line(tree, "", "", 0);
	tree_children(tree, 0, tree->snapshot.count, "");
	if (tree->cli->json) {
		json_end(&tree->json, '}');
		return;
	}
	json_fini(&tree->json);
	if (tree->table.cell_count > 0)
		table_print(&tree->table, stdout, cli_bold(tree->cli), cli_plain(tree->cli));
	if (!tree->cli->quiet)
		printf("\n%s %s\n", format_count(count, tree->snapshot.count),
		       tree->snapshot.count == 1 ? "node" : "nodes");
}

int
command_tree(struct cli *cli)
{
	struct tree tree = {.cli = cli};
	struct snapshot_listing listing = {
		.depth_max = UINT64_MAX, .on_error = tree_on_error, .context = &tree};
	int code = cli_read_options(cli, &listing.read);

	if (cli->options.given[OPTION_DEPTH])
		listing.depth_max = cli->options.number[OPTION_DEPTH];
	table_init(&tree.table, node_columns, NODE_COLUMN_COUNT);
	if (code == 0)
		code = cli_open(cli);
	if (code == 0)
		code = tree_read(&tree, cli->word_count ? cli->words[0] : "/", &listing);
	if (code == 0)
		tree_print(&tree);
	table_fini(&tree.table);
	snapshot_fini(&tree.snapshot);
	return code;
}
