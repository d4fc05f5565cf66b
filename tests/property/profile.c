/* Draws a profile.  Each has few paths, so that all protocols meet on them. */
#include "tests/property/profile.h"

#include "server/namespace/level.h"
#include "shared/protocol/kv_key.h"

#define HEAVY_ONE_IN 200

void
path_extend(struct buffer *path, size_t size, unsigned depth)
{
	unsigned present = path->size > 0 ? path_depth(buffer_slice(path)) : 0;

	for (unsigned left = depth > present ? depth - present : 1; left > 0; left--) {
		size_t end = path->size + (size > path->size ? (size - path->size) / left : 0);

		buffer_append(path, "/x", 2);
		while (path->size < end)
			buffer_append(path, "x", 1);
	}
}

/* A counter, or the metadata of a Consul key, must fit into the limits too. */
static void
extend_to_limit(struct buffer *path, struct choice *choice)
{
	uint64_t size =
		ONE_OF(choice, 1, 1, path->size + 1 + SHORT_PATH_COMPONENT_MAX,
	               SHORT_PATH_SIZE_MAX + 1 - sizeof(KV_METADATA_PATH "/!lock/0000000000"),
	               SHORT_PATH_SIZE_MAX, SHORT_PATH_SIZE_MAX + 2,
	               PATH_SIZE_MAX + 1 - sizeof(KV_METADATA_PATH "/!lock/0000000000"),
	               PATH_SIZE_MAX - SEQUENCE_DIGITS_MAX, PATH_SIZE_MAX);
	uint64_t depth =
		ONE_OF(choice, 1, 1, 1, 1, 7, 7, SHORT_PATH_DEPTH_MAX - 4, SHORT_PATH_DEPTH_MAX);

	if (one_in(choice, 16))
		depth = ONE_OF(choice, 65, PATH_DEPTH_MAX - 4, PATH_DEPTH_MAX);
	size = around(choice, size);
	path_extend(path, size, (unsigned)around(choice, depth));
}

static struct buffer *
add_path(struct profile *profile, struct slice text)
{
	struct buffer *path = &profile->paths[profile->path_count++];

	buffer_append(path, text.bytes, text.size);
	return path;
}

static void
add_random_path(struct profile *profile, struct choice *choice, bool is_long)
{
	unsigned parent = choose(choice, profile->path_count + 1);
	struct slice name =
		slice_of(ONE_TEXT_OF(choice, "/a", "/b", "/b", "/c", "/ab", "/0", "/\xc3\xa9",
	                             "/0000000000", "/0000000001", "/!lock", "/!folder"));
	struct buffer *path = add_path(profile, buffer_slice(&profile->paths[parent]));

	if (is_long)
		extend_to_limit(path, choice);
	else
		buffer_append(path, name.bytes, name.size);
}

static void
draw_paths(struct profile *profile, struct choice *choice)
{
	unsigned count = 2 + choose(choice, PATHS_MAX - 1);
	bool has_long_path = one_in(choice, 4);

	add_path(profile, slice_of("/a"));
	if (profile->edits_metadata) {
		add_path(profile,
		         slice_of(ONE_TEXT_OF(choice, "/consul", KV_METADATA_PATH, KV_SESSIONS_PATH,
		                              KV_RELOCATED_PATH "/consul")));
		add_path(profile, slice_of(KV_METADATA_PATH "/a"));
		add_path(profile,
		         slice_of(ONE_TEXT_OF(choice, (KV_METADATA_PATH "/a/" KV_LOCK_NODE),
		                              (KV_METADATA_PATH "/a/" KV_FLAGS),
		                              (KV_METADATA_PATH "/a/" KV_DELAY))));
	} else if (one_in(choice, 3)) {
		if (one_in(choice, 3))
			add_path(profile, slice_of("/services"));
		add_path(profile, slice_of("/services/web"));
		add_path(profile, slice_of("/services/web/1"));
	}
	while (profile->path_count < count - has_long_path)
		add_random_path(profile, choice, false);
	if (has_long_path)
		add_random_path(profile, choice, true);
}

/* Small limits let short test cases reach tombstones, slices, pages and refusals. */
static void
draw_shared_settings(struct replica_settings *settings, struct choice *choice)
{
	settings->chunk_bytes = ONE_OF(choice, 0, 100, 1000);
	settings->page_bytes = ONE_OF(choice, 0, 0, 200);
	settings->cut_nodes = ONE_OF(choice, 0, 1, 2, 8);
	settings->purge_nodes = ONE_OF(choice, 0, 1, 8);
	settings->count_nodes = ONE_OF(choice, 0, 1, 8);
	settings->kv_work_max = ONE_OF(choice, 0, 0, 30);
	if (one_in(choice, 3))
		settings->work_max = 200 + choose(choice, ONE_OF(choice, 300, 1000, 12000));
}

static void
draw_local_settings(struct replica_settings *settings, struct choice *choice)
{
	settings->row_bytes = ONE_OF(choice, 0, 0, 1, 100);
	settings->history_changes = ONE_OF(choice, 0, 1, 20, 200);
	settings->write_buffer_bytes = ONE_OF(choice, 0, 3000, 100000);
	settings->holds_history = one_in(choice, 2);
}

/* The first replica has the default cache, the second a small one, and the third a large one. */
static void
draw_settings(struct profile *profile, struct choice *choice)
{
	struct replica_settings *settings = profile->settings;

	if (!profile->is_heavy)
		draw_shared_settings(&settings[0], choice);
	for (unsigned i = 1; i < REPLICAS; i++) {
		settings[i] = settings[0];
		draw_local_settings(&settings[i], choice);
	}
	settings[1].cache_nodes = ONE_OF(choice, 1, 4, 16, 64);
	settings[1].cache_bytes = profile->is_heavy ? 4 << 20 : ONE_OF(choice, 0, 2000);
	settings[2].cache_bytes = 32 << 20;
	profile->replica_count = one_in(choice, 4) ? REPLICAS : 2;
}

void
profile_init(struct profile *profile, struct choice *choice, enum sizes sizes)
{
	*profile = (struct profile){0};
	profile->is_heavy = one_in(choice, HEAVY_ONE_IN);
	if (sizes != SIZES_MIXED)
		profile->is_heavy = sizes == SIZES_HEAVY;
	profile->level = one_in(choice, 6) && !profile->is_heavy
	                         ? 2 + choose(choice, LEVEL_NEWEST - 2)
	                         : LEVEL_NEWEST;
	profile->has_acls = one_in(choice, 2);
	profile->has_rules = one_in(choice, 3);
	profile->edits_metadata = one_in(choice, 8);
	draw_paths(profile, choice);
	draw_settings(profile, choice);
}

void
profile_fini(struct profile *profile)
{
	for (unsigned i = 0; i < profile->path_count; i++)
		buffer_fini(&profile->paths[i]);
}
