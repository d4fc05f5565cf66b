/* Collects the files of a sync, and refuses a directory that it cannot rely on. */
#include "client/cli/transfer/sync_source.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/transfer/snapshot_listing.h"
#include "client/cli/transfer/sync.h"
#include "client/cli/util/acl_list.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/units.h"
#include "shared/base/hash_map.h"
#include "shared/protocol/frame.h"
#include "shared/protocol/path.h"
#include "shared/protocol/protocol.h"

/* An update during the second walk makes it differ from the first and from the third. */
static constexpr int WALKS_MAX = 4;

static constexpr char LFS_POINTER[] = "version https://git-lfs.github.com/spec/v1";

/* ---- what a walk finds ---- */

static void
fingerprint_add(struct sync_source *source, struct slice bytes)
{
	const uint64_t parts[] = {source->fingerprint, hash_bytes(bytes), bytes.bytes != nullptr};

	source->fingerprint = hash_bytes((struct slice){(const uint8_t *)parts, sizeof parts});
}

static void
fingerprint_add_entry(struct sync_source *source, const struct import_entry *entry)
{
	const uint64_t numbers[] = {entry->about.sequence, entry->flags};
	char *acl = acl_list_format(&entry->acl, "\n");

	fingerprint_add(source, slice_of(entry->path));
	fingerprint_add(source, (struct slice){entry->bytes, entry->size});
	fingerprint_add(source, (struct slice){(const uint8_t *)numbers, sizeof numbers});
	fingerprint_add(source, slice_of(acl));
	free(acl);
}

static void
add_note(struct sync_notes *notes, const char *path, const char *text)
{
	MUST_RESERVE(notes->each, notes->capacity, notes->count + 1);
	notes->each[notes->count++] = (struct sync_note){must_copy(path), must_copy(text)};
}

void
sync_source_add_problem(struct sync_source *source, const char *file, const char *reason)
{
	fingerprint_add(source, slice_of(file));
	fingerprint_add(source, slice_of(reason));
	if (source->problems.count < IMPORT_PROBLEMS_NAMED)
		add_note(&source->problems, file, reason);
}

void
sync_source_skip(struct sync_source *source, const char *path)
{
	add_note(&source->doubts, path,
	         "a file or directory for it is skipped, because its name starts with a dot: "
	         "put '" FILES_ESCAPE "' in front of that name, or delete the node");
}

static bool
is_same_directory(int a, int b)
{
	struct stat one, other;

	return fstat(a, &one) != 0 || fstat(b, &other) != 0 ||
	       (one.st_dev == other.st_dev && one.st_ino == other.st_ino);
}

/* The repository's top may be above that of the sync. */
static bool
may_be_submodule(const char *directory)
{
	int fd = open(directory, O_PATH | O_CLOEXEC);
	bool is_found = false, is_root = false;

	while (fd >= 0 && !is_found && !is_root) {
		int parent = openat(fd, "..", O_PATH | O_CLOEXEC);

		is_found = parent >= 0 && faccessat(parent, ".gitmodules", F_OK, 0) == 0;
		is_root = parent < 0 || is_same_directory(fd, parent);
		close(fd);
		fd = parent;
	}
	if (fd >= 0)
		close(fd);
	return is_found;
}

void
sync_source_note_empty(struct sync_source *source, const char *path, const char *directory)
{
	if (may_be_submodule(directory))
		add_note(
			&source->doubts, path,
			"a directory above it is empty, and may be a missing submodule: run "
			"`git submodule update --init --recursive`, or delete the empty directory");
}

static bool
is_lfs_pointer(const struct import_entry *entry)
{
	constexpr size_t size = sizeof LFS_POINTER - 1;

	return entry->size > size && memcmp(entry->bytes, LFS_POINTER, size) == 0 &&
	       (entry->bytes[size] == '\n' || entry->bytes[size] == '\r');
}

static const char *
problem_of(const struct import_entry *entry)
{
	const char *problem = nullptr;

	if (path_check(slice_of(entry->path), &problem) != SYNOD_OK)
		return problem;
	if (slice_equal(path_name(slice_of(entry->path)), slice_of(FILES_SYNC_NAME)))
		return "the name is reserved";
	if (entry->about.kind != SYNOD_PERSISTENT || entry->about.ttl_ms != 0 ||
	    entry->about.mode != 0)
		return "a sync writes only persistent nodes";
	if (is_lfs_pointer(entry))
		return "its file is a pointer of Git LFS: run `git lfs pull`";
	return nullptr;
}

/* ---- the size ---- */

static bool
is_missing(void *, const struct snapshot_node *, uint64_t, const struct synod_result *result)
{
	return result->error == SYNOD_NOT_FOUND;
}

static int
measure_subtree(struct cli *cli, const char *top, struct sync_size *size)
{
	const struct snapshot_listing listing = {.depth_max = UINT64_MAX, .on_error = is_missing};
	struct snapshot stats = {};
	int error;

	snapshot_add(&stats, must_copy(top), &(struct synod_node){});
	error = snapshot_list(cli, &listing, &stats);
	size->nodes = stats.count;
	for (size_t i = 0; i < stats.count; i++)
		size->bytes += stats.nodes[i].stat.data_size;
	snapshot_fini(&stats);
	return error != SYNOD_OK ? cli_fail(cli, top, error, nullptr) : 0;
}

static bool
exceeds_transaction(const struct sync_source *source)
{
	return source->size.nodes > source->stored.nodes + TXN_OPERATIONS_MAX ||
	       source->size.bytes > source->stored.bytes + FRAME_CLIENT_MAX;
}

/* The directory may have any size, as long as most of it is stored already. */
static int
check_size(const struct import *import, struct sync_source *source)
{
	int code = 0;

	if (source->list_size > FILES_DATA_SIZE_MAX)
		return sync_refuse_long_list(import->top);
	if (exceeds_transaction(source) && !source->is_measured) {
		source->is_measured = true;
		code = measure_subtree(import->cli, import->top, &source->stored);
	}
	return code == 0 && exceeds_transaction(source) ? sync_refuse_changes(import->top, false)
	                                                : code;
}

void
sync_source_add(struct import *import, const struct import_entry *entry)
{
	struct sync_source *source = import->source;
	const char *problem = problem_of(entry);

	if (problem != nullptr) {
		import->named++;
		sync_source_add_problem(source, entry->path, problem);
	}
	fingerprint_add_entry(source, entry);
	MUST_RESERVE(source->files, source->capacity, source->count + 1);
	source->files[source->count++] = *entry;
	import->nodes++;
	if (entry->is_top)
		return;
	source->size.nodes++;
	source->size.bytes += entry->size;
	source->list_size += strlen(entry->path) - strlen(import->top);
	source->stop_code = check_size(import, source);
	if (source->stop_code != 0)
		import->stop_error = SYNOD_TOO_LARGE;
}

/* ---- the walks ---- */

static void
notes_fini(struct sync_notes *notes)
{
	for (size_t i = 0; i < notes->count; i++) {
		free(notes->each[i].path);
		free(notes->each[i].text);
	}
	free(notes->each);
}

void
sync_source_fini(struct sync_source *source)
{
	for (size_t i = 0; i < source->count; i++)
		import_entry_fini(&source->files[i]);
	free(source->files);
	notes_fini(&source->problems);
	notes_fini(&source->doubts);
}

/* Replace the content of SOURCE, and count the files that cannot be imported in *PROBLEMS. */
static int
walk_once(struct cli *cli, char *directory, const char *top, struct sync_source *source,
          uint64_t *problems)
{
	struct import import = {.cli = cli,
	                        .top = top,
	                        .source = source,
	                        .follows = cli->options.given[OPTION_FOLLOW]};
	int code;

	sync_source_fini(source);
	*source =
		(struct sync_source){.stored = source->stored, .is_measured = source->is_measured};
	progress_start(&import.progress, cli);
	code = import_walk(&import, directory);
	progress_end(&import.progress);
	source->dot_names = import.repositories;
	*problems = import.named;
	return code != 0 ? code : source->stop_code;
}

static int
report_problems(const struct sync_source *source, const char *directory, uint64_t count)
{
	if (count == 0)
		return 0;
	for (size_t i = 0; i < source->problems.count; i++)
		cli_warn(source->problems.each[i].path, "not imported: %s",
		         source->problems.each[i].text);
	cli_warn(directory, "%" PRIu64 " file%s cannot be imported; nothing was changed", count,
	         plural(count));
	return EXIT_ERROR;
}

int
sync_source_read(struct cli *cli, char *directory, const char *top, struct sync_source *source)
{
	*source = (struct sync_source){};
	for (int i = 0; i < WALKS_MAX; i++) {
		uint64_t previous = source->fingerprint, problems = 0;
		int code = walk_once(cli, directory, top, source, &problems);

		if (code != 0)
			return code;
		if (i > 0 && source->fingerprint == previous)
			return report_problems(source, directory, problems);
	}
	cli_warn(directory, "the directory kept changing while it was read; nothing was changed");
	return EXIT_ERROR;
}
