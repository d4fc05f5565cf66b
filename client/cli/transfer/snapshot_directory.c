/* Lists the one directory that has changed again, and replaces its children in a snapshot. */
#include "client/cli/transfer/snapshot_directory.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"

static size_t
parent_size(const char *path)
{
	size_t size = (size_t)(strrchr(path, '/') - path);

	return size > 0 ? size : 1;
}

static bool
is_child(const char *path, const char *directory)
{
	size_t size = strlen(directory);

	return strcmp(path, "/") != 0 && parent_size(path) == size &&
	       memcmp(path, directory, size) == 0;
}

/* Return SYNOD_RETRY unless all changes below ROOT from revision FROM to UPTO are changes of
 * children of *DIRECTORY.  If that is NULL, the first change sets it; the caller frees it. */
static int
check_changes(struct cli *cli, const char *root, uint64_t from, uint64_t upto, char **directory)
{
	const struct synod_read_options options = {
		.consistency = SYNOD_AT_LEAST, .at_least = upto, .recursive = true, .from = from};
	struct synod_result *result = NULL;
	int error = synod_log(cli->synod, root, &options, &result);

	for (size_t i = 0; error == SYNOD_OK && i < result->change_count; i++) {
		const char *path = result->changes[i].path;

		if (result->changes[i].revision > upto)
			break;
		if (*directory == NULL)
			*directory = must_format("%.*s", (int)parent_size(path), path);
		if (strcmp(path, root) == 0 || !is_child(path, *directory))
			error = SYNOD_RETRY;
	}
	synod_result_free(result);
	return error == SYNOD_COMPACTED ? SYNOD_RETRY : error;
}

static int
compare_name(const void *name, const void *child)
{
	return strcmp(name, ((const struct synod_node *)child)->path);
}

/* A recursive delete may appear in the history as a single change. */
static bool
has_lost_subtree(const struct snapshot *snapshot, const char *directory,
                 const struct synod_result *listing)
{
	for (size_t i = 0; i < snapshot->count; i++) {
		const struct snapshot_node *node = &snapshot->nodes[i];
		const struct synod_node *child = NULL;

		if (node->stat.children == 0 || !is_child(node->path, directory))
			continue;
		if (listing->child_count > 0)
			child = bsearch(snapshot_name(node), listing->children,
			                listing->child_count, sizeof *child, compare_name);
		if (child == NULL || child->stat.created != node->stat.created)
			return true;
	}
	return false;
}

static void
replace_children(struct snapshot *snapshot, const char *directory,
                 const struct synod_result *listing)
{
	size_t kept = 0;

	for (size_t i = 0; i < snapshot->count; i++) {
		struct snapshot_node *node = &snapshot->nodes[i];

		if (strcmp(node->path, directory) == 0)
			node->stat = listing->node.stat;
		if (is_child(node->path, directory)) {
			free(node->path);
			free(node->data);
		} else {
			snapshot->nodes[kept++] = *node;
		}
	}
	snapshot->count = kept;
	for (size_t i = 0; i < listing->child_count; i++)
		snapshot_add(snapshot, files_join(directory, listing->children[i].path),
		             &listing->children[i]);
	snapshot->revision = listing->revision;
}

static int
list_again(struct cli *cli, const char *root, char *directory, struct snapshot *snapshot)
{
	const struct synod_read_options options = {
		.consistency = SYNOD_AT_LEAST,
		.at_least = snapshot->revision,
		.with_stat = true,
		.with_data = true,
	};
	struct synod_result *listing = NULL;
	int error = synod_list(cli->synod, directory, &options, &listing);

	/* CONFLICT: the member had no snapshot of the listing, and the directory changed. */
	if (error == SYNOD_CONFLICT || error == SYNOD_NOT_FOUND || error == SYNOD_DENIED)
		error = SYNOD_RETRY;
	if (error == SYNOD_OK)
		error = check_changes(cli, root, snapshot->revision + 1, listing->revision,
		                      &directory);
	if (error == SYNOD_OK && has_lost_subtree(snapshot, directory, listing))
		error = SYNOD_RETRY;
	if (error == SYNOD_OK)
		replace_children(snapshot, directory, listing);
	synod_result_free(listing);
	return error;
}

int
snapshot_settle_directory(struct cli *cli, const char *path, uint64_t first,
                          struct snapshot *snapshot)
{
	char *directory = NULL;
	int error = check_changes(cli, path, first + 1, snapshot->revision, &directory);

	if (error == SYNOD_OK && directory != NULL)
		error = list_again(cli, path, directory, snapshot);
	free(directory);
	return error;
}
