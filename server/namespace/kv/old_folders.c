/* Searches for the folder keys of 0.2.0, and notices new ones. */
#include "server/namespace/kv/old_folders.h"

#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"

/* This is not metered, or a large store would refuse every listing. */
static int
search(struct namespace *namespace, struct kv_old_folders *folders)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_NAMED_BELOW);
	bool has_row;
	int error = nodes_write_back(namespace);

	if (error != SYNOD_OK)
		return error;
	bind_text(statement, 1, slice_of(KV_METADATA_PATH "/"));
	bind_text(statement, 2, slice_of(KV_METADATA_PATH "0"));
	bind_text(statement, 3, slice_of(KV_FOLDER));
	do
		error = statement_step(namespace, STATEMENT_NAMED_BELOW, &has_row);
	while (has_row &&
	       cuts_hide(namespace, column_text(statement, 0), column_u64(statement, 1)));
	folders->are_absent = error == SYNOD_OK && !has_row;
	kv_text_set(&folders->example, has_row ? column_text(statement, 0) : slice_of(""));
	if (has_row)
		kv_text_join(&folders->example, slice_of(KV_FOLDER));
	statement_reset(namespace, STATEMENT_NAMED_BELOW);
	return error;
}

int
kv_old_folders_are_absent(struct namespace *namespace, bool *result)
{
	struct kv_old_folders *folders = &namespace->old_folders;
	struct node *node = NULL;
	int error = SYNOD_OK;

	if (folders->example.size > 0)
		error = node_find_entry(namespace, kv_slice(&folders->example), &node);
	if (error == SYNOD_OK && !folders->are_absent &&
	    (node == NULL || !node->exists || !node->stat.has_data))
		error = search(namespace, folders);
	*result = folders->are_absent;
	return error;
}

void
kv_old_folders_note(struct namespace *namespace, struct slice path)
{
	struct kv_old_folders *folders = &namespace->old_folders;

	if (path_is_within(path, slice_of(KV_METADATA_PATH)) &&
	    slice_equal(path_name(path), slice_of(KV_FOLDER)))
		folders->are_absent = false;
}
