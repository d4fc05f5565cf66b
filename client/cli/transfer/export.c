/* The command export: writes a subtree as a tree of files. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/cli.h"
#include "client/cli/transfer/node_file.h"
#include "client/cli/transfer/snapshot_acl.h"
#include "client/cli/transfer/snapshot_listing.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/progress.h"
#include "client/cli/util/units.h"
#include "shared/protocol/kv_key.h"

/* What becomes of each node of the snapshot. */
struct plan {
	size_t end;      /* behind everything below it */
	size_t children; /* that are kept */
	bool is_kept;
};

struct export
{
	struct cli *cli;
	struct snapshot snapshot;
	struct plan *plans;
	struct progress progress;
	uint64_t nodes;
	uint64_t bytes;
	uint64_t left_out;
};

/* ---- what is kept ---- */

/* Decide on the node INDEX and on all below it; returns the index behind them. */
static size_t
make_plan(struct export *export, size_t index)
{
	const struct snapshot_node *node = &export->snapshot.nodes[index];
	struct plan *plan = &export->plans[index];

	plan->end = snapshot_end(&export->snapshot, index);
	for (size_t i = index + 1; i < plan->end;) {
		size_t next = make_plan(export, i);

		plan->children += export->plans[i].is_kept;
		i = next;
	}
	if (strcmp(node->path, "/synod") == 0)
		return plan->end; /* every ensemble has its own */
	plan->is_kept =
		index == 0 || (!node_file_is_living(&node->stat) &&
	                       !(plan->children == 0 && node_file_goes_when_empty(&node->stat)));
	export->left_out += !plan->is_kept;
	return plan->end;
}

/* ---- files ---- */

static int
write_all(int fd, const char *bytes, size_t size)
{
	while (size > 0) {
		ssize_t count = write(fd, bytes, size);

		if (count < 0 && errno == EINTR)
			continue;
		if (count < 0)
			return -1;
		bytes += count;
		size -= (size_t)count;
	}
	return 0;
}

/* What an ACL withholds from other clients is also kept from other users of this machine. */
static mode_t
mode_for(const struct snapshot_node *node, mode_t mode)
{
	return (node->stat.acl_summary & SYNOD_ACL_READ) != 0 ? mode & 0700 : mode;
}

/* Write BYTES, which belong to NODE, to the file NAME in DIRECTORY.  Never through a
 * symbolic link: it could lead out of the directory that was given. */
static int
write_file(const struct snapshot_node *node, int directory, const char *name, const void *bytes,
           size_t size)
{
	const char *path = node->path;
	int fd = openat(directory, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC,
	                mode_for(node, 0666));
	int failed;

	if (fd < 0)
		return cli_fail_system(path, errno);
	failed = write_all(fd, bytes, size);
	if (failed) {
		int code = cli_fail_system(path, errno);

		close(fd);
		return code;
	}
	return close(fd) != 0 ? cli_fail_system(path, errno) : 0;
}

static int
export_data(struct export *export, int directory, const char *name,
            const struct snapshot_node *node)
{
	export->bytes += node->size;
	return write_file(node, directory, name, node->data, node->size);
}

static int
open_directory(int parent, const char *name, mode_t mode)
{
	if (mkdirat(parent, name, mode) != 0 && errno != EEXIST)
		return -1;
	return openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* ---- nodes ---- */

static int export_node(struct export *export, size_t index, int parent);

/* Everything of the node INDEX into its own DIRECTORY; ABOUT is its .synod-node, or NULL. */
static int
fill_directory(struct export *export, size_t index, int directory, const char *about)
{
	const struct snapshot_node *node = &export->snapshot.nodes[index];
	const struct plan *plan = &export->plans[index];
	int code = 0;

	if (about)
		code = write_file(node, directory, FILES_NODE_NAME, about, strlen(about));
	if (code == 0 && node->data)
		code = export_data(export, directory, FILES_DATA_NAME, node);
	for (size_t i = index + 1; i < plan->end && code == 0; i = export->plans[i].end) {
		if (export->plans[i].is_kept)
			code = export_node(export, i, directory);
	}
	return code;
}

static int
export_directory(struct export *export, size_t index, int parent, const char *name,
                 const char *about)
{
	const struct snapshot_node *node = &export->snapshot.nodes[index];
	int directory = open_directory(parent, name, mode_for(node, 0777));
	int code = 0;

	if (directory < 0)
		return cli_fail_system(node->path, errno);
	if (files_has_long_name(name))
		code = write_file(node, directory, FILES_LONG_NAME, snapshot_name(node),
		                  strlen(snapshot_name(node)));
	if (code == 0)
		code = fill_directory(export, index, directory, about);
	close(directory);
	return code;
}

static int
export_node(struct export *export, size_t index, int parent)
{
	const struct snapshot_node *node = &export->snapshot.nodes[index];
	const struct plan *plan = &export->plans[index];
	char *name = files_name_of_node(snapshot_name(node));
	char *about = node_file_format(&node->stat, plan->children, node->acl);
	int code;

	export->nodes++;
	progress_show(&export->progress, export->nodes, "nodes");
	if (about || plan->children > 0 || !node->data || files_has_long_name(name))
		code = export_directory(export, index, parent, name, about);
	else
		code = export_data(export, parent, name, node);
	free(about);
	free(name);
	return code;
}

/* ---- the top ---- */

static bool
is_empty(int directory)
{
	int copy = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *stream = copy >= 0 ? fdopendir(copy) : NULL;
	struct dirent *found;
	bool empty = true;

	if (!stream) {
		if (copy >= 0)
			close(copy);
		return false;
	}
	while (empty && (found = readdir(stream)) != NULL)
		empty = strcmp(found->d_name, ".") == 0 || strcmp(found->d_name, "..") == 0;
	closedir(stream);
	return empty;
}

/* Open the directory that was given, creating it; here a symbolic link is what the user meant. */
static int
open_top(const struct cli *cli, const char *name, int *directory)
{
	int code;

	if (mkdir(name, 0777) != 0 && errno != EEXIST)
		return cli_fail_system(name, errno);
	*directory = open(name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*directory < 0)
		return cli_fail_system(name, errno);
	if (is_empty(*directory))
		return 0;
	if (cli->options.given[OPTION_FORCE]) {
		cli_warn(name, "existing files are not removed, so importing this directory can "
		               "bring back deleted nodes");
		return 0;
	}
	code = cli_fail_system(name, ENOTEMPTY);
	fputs("  choose another directory, or write into this one with --force\n", stderr);
	close(*directory);
	return code;
}

static int
export_top(struct export *export, const char *name)
{
	const struct synod_stat *stat = &export->snapshot.nodes[0].stat;
	int directory = -1;
	char *about;
	int code = open_top(export->cli, name, &directory);

	if (code)
		return code;
	export->plans = must_calloc(export->snapshot.count, sizeof *export->plans);
	make_plan(export, 0);
	export->nodes++;
	about = node_file_format(stat, export->plans[0].children, export->snapshot.nodes[0].acl);
	code = fill_directory(export, 0, directory, about);
	free(about);
	free(export->plans);
	close(directory);
	return code;
}

/* ---- Consul's flags ---- */

static bool
skip_listing(void *context, const char *path, uint64_t depth, const struct synod_result *result)
{
	(void)context;
	(void)path;
	(void)depth;
	return result->error == SYNOD_NOT_FOUND || result->error == SYNOD_DENIED;
}

/* Flags are stored below KV_METADATA_PATH, so only an export of the root has them. */
static void
warn_of_flags(struct cli *cli, const char *path, const struct synod_read_options *read)
{
	struct snapshot_listing listing = {
		.read = *read, .depth_max = UINT64_MAX, .on_error = skip_listing};
	struct snapshot metadata = {0};
	struct kv_text top;
	size_t count = 0;

	kv_metadata_of(slice_of(path), &top);
	if (strcmp(path, "/") == 0 || path_is_within(kv_slice(&top), slice_of(path)) ||
	    path_check(kv_slice(&top), NULL) != SYNOD_OK)
		return;
	listing.read.with_data = true;
	snapshot_add(&metadata, must_copy(top.bytes), &(struct synod_node){0});
	if (snapshot_list(cli, &listing, &metadata) != SYNOD_OK)
		cli_warn(path,
		         "cannot tell whether keys have Consul flags, which are not exported");
	for (size_t i = 0; i < metadata.count; i++) {
		const struct snapshot_node *node = &metadata.nodes[i];

		count += strcmp(snapshot_name(node), KV_FLAGS) == 0 && node->data != NULL &&
		         strtoull(node->data, NULL, 10) != 0;
	}
	if (count > 0)
		cli_warn(path,
		         "the Consul flags of %zu key%s are not exported; to keep them, use "
		         "`consul kv export`, or `synod backup` and `synod restore`",
		         count, count == 1 ? "" : "s");
	snapshot_fini(&metadata);
}

/* ---- the command ---- */

static void
report(const struct export *export)
{
	double seconds = progress_seconds(&export->progress);
	char count[UNIT_TEXT_SIZE];
	char size[UNIT_TEXT_SIZE];
	struct json_writer json = json_begin('{');

	json_number(&json, "nodes", export->nodes);
	json_number(&json, "bytes", export->bytes);
	json_real(&json, "seconds", seconds);
	json_number(&json, "revision", export->snapshot.revision);
	json_number(&json, "left_out", export->left_out);
	if (confirm(export->cli, &json, NULL)) {
		printf("%s node%s, %s in %.1f s\n", format_count(count, export->nodes),
		       plural_of_report(export->nodes), format_size(size, export->bytes), seconds);
		if (export->left_out)
			printf("skipped: %s owned by sessions, leases or locks\n",
			       format_count(count, export->left_out));
	}
}

int
command_export(struct cli *cli)
{
	struct export export = {.cli = cli};
	struct synod_read_options read = {0};
	int code = cli_read_options(cli, &read);

	if (code == 0)
		code = cli_open(cli);
	if (code)
		return code;
	progress_start(&export.progress, cli);
	code = snapshot_take(cli, cli->words[0], &read, &export.snapshot);
	if (code == 0)
		code = snapshot_report_withheld(&export.snapshot, false);
	if (code == 0)
		code = snapshot_read_acls(cli, &export.snapshot);
	if (code == 0)
		code = export_top(&export, cli->words[1]);
	progress_end(&export.progress);
	if (code == 0)
		warn_of_flags(cli, cli->words[0], &read);
	if (code == 0)
		report(&export);
	if (code == 0 && export.snapshot.is_mixed)
		code = snapshot_say_mixed(cli->words[0]);
	snapshot_fini(&export.snapshot);
	return code;
}
