/*
 * The directory of a sync, in memory.
 *
 * A sync deletes the nodes whose files are missing, so it must have understood all of the
 * directory, in one version.  The directory is therefore read until two walks agree.
 */
#ifndef CLIENT_CLI_SYNC_SOURCE_H
#define CLIENT_CLI_SYNC_SOURCE_H

#include "client/cli/transfer/import.h"

/* A file or node, and a sentence about it. */
struct sync_note {
	char *path;
	char *text;
};

struct sync_notes {
	struct sync_note *each;
	size_t count, capacity;
};

struct sync_size {
	uint64_t nodes, bytes;
};

struct sync_source {
	struct import_entry *files;
	size_t count, capacity;
	struct sync_notes problems; /* the first files that cannot be imported */
	/* Nodes at and below which a missing file does not mean that the node should go. */
	struct sync_notes doubts;
	uint64_t dot_names; /* skipped */

	uint64_t fingerprint;  /* of all that the walk has found */
	struct sync_size size; /* of the files below the top */
	uint64_t list_size;
	struct sync_size stored; /* the size of the subtree, if it is measured */
	bool is_measured;
	int stop_code; /* the exit code of an error that has ended the walk */
};

/* Read DIRECTORY for the node TOP.  Returns 0, or an exit code after a message; sync_source_fini()
 * must follow in both cases. */
[[nodiscard]] int sync_source_read(struct cli *cli, char *directory, const char *top,
                                   struct sync_source *source);
void sync_source_fini(struct sync_source *source);

/* ---- for the walk ---- */

/* Take over ENTRY. */
void sync_source_add(struct import *import, const struct import_entry *entry);
void sync_source_add_problem(struct sync_source *source, const char *file, const char *reason);
/* The file of the node at PATH is skipped because of its leading dot. */
void sync_source_skip(struct sync_source *source, const char *path);
/* DIRECTORY, which stands for the node at PATH, has no files. */
void sync_source_note_empty(struct sync_source *source, const char *path, const char *directory);

#endif
