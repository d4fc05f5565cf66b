/* Finds the flags and check definitions that an export omits.  See export_losses.h. */
#include "client/cli/transfer/export_losses.h"

#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/transfer/snapshot_listing.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "client/record/instance_record.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/kv_key.h"

/* Definitions can hold credentials, so they are stored below /synod, which is not exported. */
size_t
export_count_probes(const char *path, struct slice data)
{
	struct instance_record *record;
	size_t count = 0;

	if (!check_is_record_path(slice_of(path)))
		return 0;
	record = must(instance_record_new(0));
	instance_record_decode(record, data, NULL);
	for (size_t i = 0; i < record->check_count; i++)
		count += check_kind_is_probe(record->checks[i].kind);
	instance_record_free(record);
	return count;
}

static bool
is_flags_file(const char *path, struct slice data)
{
	return slice_equal(path_name(slice_of(path)), slice_of(KV_FLAGS)) && data.size > 0 &&
	       data.bytes[0] != '0';
}

bool
export_file_has_flags(const char *relative, struct slice data)
{
	return path_is_within(slice_of(relative), slice_of(KV_METADATA_PATH)) &&
	       is_flags_file(relative, data);
}

/* Return true if FILE, which is below METADATA, holds the flags of a key below DIRECTORY. */
static bool
holds_flags_of_key(const char *file, const char *metadata, const char *directory)
{
	struct slice key = path_parent(slice_of(file));
	size_t skipped = strlen(metadata), size = 0;
	char *key_file =
		must_format("%s%.*s", directory, (int)(key.size - skipped), file + skipped);
	uint8_t *bytes = NULL;
	bool holds = access(key_file, F_OK) == 0 &&
	             files_read(file, false, &bytes, &size) == FILES_READ &&
	             is_flags_file(file, (struct slice){bytes, size});

	free(bytes);
	free(key_file);
	return holds;
}

static void
visit_flags(char *metadata, const char *directory, export_on_flags *visit, void *context)
{
	FTS *fts = must(fts_open((char *[]){metadata, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL));

	for (FTSENT *found; (found = fts_read(fts)) != NULL;)
		if (found->fts_info == FTS_F && found->fts_level > FTS_ROOTLEVEL &&
		    holds_flags_of_key(found->fts_path, metadata, directory))
			visit(context, found->fts_path);
	fts_close(fts);
}

/* Nothing marks the top of an export, so each ancestor of the directory may be it. */
void
export_each_flags_outside(const char *directory, export_on_flags *visit, void *context)
{
	char *whole = realpath(directory, NULL);

	for (char *rest = whole; rest != NULL; rest = strchr(rest + 1, '/')) {
		char *metadata =
			must_format("%.*s" KV_METADATA_PATH "%s", (int)(rest - whole), whole, rest);

		if (!path_is_within(slice_of(metadata), slice_of(whole)))
			visit_flags(metadata, whole, visit, context);
		free(metadata);
	}
	free(whole);
}

static bool
skip_listing(void *context, const struct snapshot_node *parent, uint64_t depth,
             const struct synod_result *result)
{
	(void)context;
	(void)parent;
	(void)depth;
	return result->error == SYNOD_NOT_FOUND || result->error == SYNOD_DENIED;
}

/* Flags are stored below KV_METADATA_PATH, so only an export of the root has them. */
int
export_check_flags(struct cli *cli, const char *path, const struct synod_read_options *read)
{
	struct snapshot_listing listing = {
		.read = *read, .depth_max = UINT64_MAX, .on_error = skip_listing};
	struct snapshot metadata = {0};
	struct kv_text top;
	size_t count = 0;
	int error;

	kv_metadata_of(slice_of(path), &top);
	if (strcmp(path, "/") == 0 || path_is_within(kv_slice(&top), slice_of(path)) ||
	    path_check(kv_slice(&top), NULL) != SYNOD_OK)
		return 0;
	listing.read.with_data = true;
	snapshot_add(&metadata, must_copy(top.bytes), &(struct synod_node){0});
	error = snapshot_list(cli, &listing, &metadata);
	for (size_t i = 0; i < metadata.count; i++) {
		const struct snapshot_node *node = &metadata.nodes[i];

		count += strcmp(snapshot_name(node), KV_FLAGS) == 0 && node->data != NULL &&
		         strtoull(node->data, NULL, 10) != 0;
	}
	snapshot_fini(&metadata);
	if (error != SYNOD_OK)
		return cli_refuse(
			path, error,
			"cannot tell whether keys have Consul flags, which are not exported",
			"try again");
	if (count == 0)
		return 0;
	cli_warn(path,
	         "the Consul flags of %zu key%s are not exported; to keep them, use "
	         "`consul kv export`, or `synod backup` and `synod restore`",
	         count, count == 1 ? "" : "s");
	return EXIT_ERROR;
}
