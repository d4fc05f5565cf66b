/* Reads the flags of Consul's keys for a snapshot.  See consul_flags.h. */
#include "client/cli/transfer/consul_flags.h"

#include <stdlib.h>

#include "client/cli/transfer/snapshot_listing.h"
#include "client/cli/util/memory.h"
#include "shared/protocol/kv_key.h"

static constexpr int TRIES_MAX = 3;

char *
flags_path_of(const char *path)
{
	struct kv_text key, flags;

	if (!kv_node_to_key_in(KV_LAYOUT_LONG, slice_of(path), &key))
		return nullptr;
	kv_metadata_of(slice_of(path), &flags);
	kv_text_join(&flags, slice_of(KV_FLAGS));
	return path_check(kv_slice(&flags), nullptr) == SYNOD_OK ? must_copy(flags.bytes) : nullptr;
}

uint64_t
flags_parse(const void *data)
{
	return data != nullptr ? strtoull(data, nullptr, 10) : 0;
}

static bool
skip_listing(void *, const struct snapshot_node *, uint64_t, const struct synod_result *result)
{
	return result->error == SYNOD_NOT_FOUND || result->error == SYNOD_DENIED;
}

/* Read the METADATA of the keys at and below PATH. */
static int
list_metadata(struct cli *cli, const char *path, const struct synod_read_options *read,
              struct snapshot *metadata)
{
	struct snapshot_listing listing = {
		.read = *read, .depth_max = UINT64_MAX, .on_error = skip_listing};
	struct kv_text top;
	int error = SYNOD_OK;

	listing.read.with_data = true;
	kv_metadata_of(slice_of(path), &top);
	snapshot_add(metadata, must_copy(top.bytes), &(struct synod_node){});
	if (path_check(kv_slice(&top), nullptr) == SYNOD_OK)
		error = snapshot_list(cli, &listing, metadata);
	snapshot_sort(metadata);
	return error != SYNOD_OK ? cli_fail(cli, path, error, nullptr) : 0;
}

/* Return the node of METADATA that holds the flags of KEY, or nullptr. */
static const struct snapshot_node *
find_flags(const struct snapshot *metadata, const struct snapshot_node *key)
{
	char *path = metadata->count > 1 && key->stat.has_data ? flags_path_of(key->path) : nullptr;
	const struct snapshot_node *found =
		path != nullptr ? snapshot_find(metadata, path) : nullptr;

	free(path);
	return found;
}

/* Give the keys of SNAPSHOT their flags from the metadata that was read BEFORE and AFTER it.
 * Return false if neither shows what some key had in between. */
static bool
take_flags(struct snapshot *snapshot, const struct snapshot *before, const struct snapshot *after)
{
	bool is_certain = true;

	for (size_t i = 0; i < snapshot->count; i++) {
		struct snapshot_node *key = &snapshot->nodes[i];
		const struct snapshot_node *earlier = find_flags(before, key);
		const struct snapshot_node *later = find_flags(after, key);
		uint64_t new_flags = later != nullptr ? flags_parse(later->data) : 0;

		key->flags = earlier != nullptr ? flags_parse(earlier->data) : 0;
		if (later != nullptr && later->stat.modified <= snapshot->revision)
			key->flags = new_flags;
		else if (key->flags != new_flags && key->stat.modified > before->first_revision)
			is_certain = false;
	}
	return is_certain;
}

/* The snapshot contains the metadata of its own keys. */
static void
take_own_flags(struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->count; i++) {
		const struct snapshot_node *found = find_flags(snapshot, &snapshot->nodes[i]);

		if (found == nullptr)
			continue;
		snapshot->nodes[i].flags = flags_parse(found->data);
		snapshot->nodes[found - snapshot->nodes].holds_flags = true;
	}
}

static int
take_between_listings(struct cli *cli, const char *path, const struct synod_read_options *read,
                      struct snapshot *snapshot, bool *is_certain)
{
	struct snapshot before = {}, after = {};
	int code = list_metadata(cli, path, read, &before);

	if (code == 0)
		code = snapshot_take(cli, path, read, snapshot);
	if (code == 0)
		code = list_metadata(cli, path, read, &after);
	*is_certain = code != 0 || take_flags(snapshot, &before, &after);
	snapshot_fini(&before);
	snapshot_fini(&after);
	return code;
}

int
snapshot_take_with_flags(struct cli *cli, const char *path, const struct synod_read_options *read,
                         struct snapshot *snapshot)
{
	bool is_certain = false;
	int code = 0;

	if (path_check(slice_of(path), nullptr) != SYNOD_OK)
		return cli_fail(cli, path, SYNOD_BAD_PATH, nullptr);
	if (path_is_within(slice_of(KV_METADATA_PATH), slice_of(path))) {
		code = snapshot_take(cli, path, read, snapshot);
		take_own_flags(snapshot);
		return code;
	}
	for (int i = 0; i < TRIES_MAX && !is_certain; i++) {
		snapshot_fini(snapshot);
		*snapshot = (struct snapshot){};
		code = take_between_listings(cli, path, read, snapshot, &is_certain);
	}
	snapshot->is_mixed |= !is_certain;
	return code;
}
