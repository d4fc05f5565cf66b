/* Finds out whether the versions of a recursive deletion would push out a whole history. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "client/cli/util/units.h"
#include "client/cli/versions/scopes.h"
#include "shared/protocol/path.h"
#include "shared/protocol/protocol.h"

/* A version is charged its value, twice its path, and about this much for its numbers and author.
 */
constexpr uint64_t VERSION_BYTES = 176;
constexpr uint64_t VERSION_BYTES_MAX = DATA_SIZE_MAX + (4 * PATH_SIZE_MAX);
constexpr uint64_t PAGE_NODES = 10000;

/* Add up the versions that SCOPE would get for the subtree at TOP, until they exceed its size.
 * Return false if the user may not read them. */
static bool
measure(struct cli *cli, const struct synod_result *scopes, const struct synod_version_scope *scope,
        const char *top, uint64_t *bytes)
{
	struct synod_past_options options = {.recursive = true, .limit = PAGE_NODES};
	struct synod_result *page = nullptr;
	int error;

	do {
		struct synod_result *previous = page;

		options.after = previous != nullptr ? previous->past->next : nullptr;
		error = synod_read_at(cli->synod, top, scopes->revision, &options, &page);
		synod_result_free(previous);
		for (size_t i = 0; error == SYNOD_OK && i < page->past->node_count; i++) {
			const struct synod_old_node *node = &page->past->nodes[i];

			if (node->has_current && scopes_nearest(scopes->past, node->path) == scope)
				*bytes += VERSION_BYTES + (2 * strlen(node->path)) +
				          node->current.data_size;
		}
	} while (error == SYNOD_OK && page->more && *bytes <= scope->bytes_max);
	synod_result_free(page);
	return error == SYNOD_OK;
}

/* For a user without the history permission, only the number of nodes is known. */
static bool
exceeds(struct cli *cli, const struct synod_result *scopes, const struct synod_version_scope *scope,
        const char *top)
{
	struct synod_result *count = nullptr;
	uint64_t nodes = synod_count(cli->synod, top, nullptr, &count) == SYNOD_OK
	                         ? count->descendants + 1
	                         : 0;
	uint64_t bytes = 0;

	synod_result_free(count);
	if (nodes <= scope->bytes_max / VERSION_BYTES_MAX)
		return false;
	if (!measure(cli, scopes, scope, top, &bytes))
		bytes = nodes * (VERSION_BYTES + (2 * strlen(top)));
	return bytes > scope->bytes_max;
}

static int
refuse(const char *path, const struct synod_version_scope *scope)
{
	char size[UNIT_TEXT_SIZE];
	char *what = must_format("the subtree exceeds the %s of versions that are kept for %s, so "
	                         "deleting it would discard all of them, and could not be undone",
	                         format_size(size, scope->bytes_max), scope->path);
	int code = cli_refuse(path, SYNOD_TOO_LARGE, what,
	                      "raise the size with `synod versions keep --bytes`, or add --force");

	free(what);
	return code;
}

/* Nothing that fails here may keep a user from freeing space. */
int
scopes_check_deletion(struct cli *cli, const char *path)
{
	struct synod_result *scopes = nullptr;
	int error = synod_version_scopes(cli->synod, path, nullptr, &scopes), code = 0;

	if (error == SYNOD_NO_QUORUM || error == SYNOD_TIMEOUT)
		code = cli_fail(cli, path, error, scopes);
	for (size_t i = 0; error == SYNOD_OK && code == 0 && i < scopes->past->scope_count; i++) {
		const struct synod_version_scope *scope = &scopes->past->scopes[i];
		bool is_below = path_is_within(slice_of(scope->path), slice_of(path));

		if (scope->bytes_max > 0 &&
		    (is_below || scope == scopes_nearest(scopes->past, path)) &&
		    exceeds(cli, scopes, scope, is_below ? scope->path : path))
			code = refuse(path, scope);
	}
	synod_result_free(scopes);
	return code;
}
