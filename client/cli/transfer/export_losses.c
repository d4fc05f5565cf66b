/* Finds the flags and check definitions that an export omits.  See export_losses.h. */
#include "client/cli/transfer/export_losses.h"

#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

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
