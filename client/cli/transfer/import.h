/* What is done with the entries of a directory tree: store, compare, or collect them for a sync. */
#ifndef CLIENT_CLI_IMPORT_H
#define CLIENT_CLI_IMPORT_H

#include <stdatomic.h>

#include "client/cli/cli.h"
#include "client/cli/util/pipeline.h"
#include "client/cli/util/progress.h"

#define IMPORT_CALLS_MAX      256
#define IMPORT_BYTES_MAX      (16u << 20)
#define IMPORT_PROBLEMS_NAMED 20 /* of each kind; the rest are only counted */

/* A node whose sequential children must go on where they were. */
struct import_counter {
	char *path;
	uint64_t sequence;
	struct import *import;
	uint64_t current; /* after the import; valid unless there is an error */
	int error;
};

struct import {
	struct cli *cli;
	struct synod_read_options read;
	const char *top;
	bool compares;
	struct sync_source *source; /* collects the entries of a sync; or NULL */
	bool follows;
	struct pipeline pipeline;
	struct progress progress;

	/* Counted by callbacks. */
	atomic_uint_fast64_t nodes;
	atomic_uint_fast64_t bytes;
	atomic_uint_fast64_t bad_paths; /* too deep or too long */
	atomic_uint_fast64_t refused;   /* for another reason */
	atomic_uint_fast64_t differences;
	atomic_uint_fast64_t without_definitions; /* instances with checks that members run */
	atomic_uint_fast64_t revision;            /* the last one seen */
	atomic_int stop_error;                    /* no further call would end better */

	/* Counted by the walk. */
	uint64_t unchanged;
	uint64_t expiring;
	uint64_t repositories; /* .git and the like; in a sync, all names with a leading dot */
	uint64_t links;
	uint64_t specials;
	uint64_t large;
	uint64_t bad_names;
	uint64_t unreadable;
	uint64_t lost_flags; /* of Consul's keys */
	uint64_t named;      /* problems */
	struct import_counter *counters;
	size_t counter_count;
	struct import_entry *deferred; /* a stack of the open directories that have an ACL */
	size_t deferred_count;
	struct import_write *batch;
	size_t batch_count;
	size_t batch_bytes;
};

/* A directory entry on its way; the functions below take it over. */
struct import_entry {
	char *path;     /* of its node */
	uint8_t *bytes; /* NULL: no data */
	size_t size;
	struct synod_stat about; /* of a directory: its kind, and what belongs to that */
	struct synod_acl acl;    /* of a directory; without entries: it has none */
	uint64_t flags;          /* of a directory that is a Consul key; 0: none */
	char **names; /* of a directory: the nodes for everything in it, sorted; to compare */
	size_t name_count;
	bool is_directory;
	bool has_children;
	bool is_top;         /* its parents may be missing */
	bool is_placeholder; /* only create the node if it is missing; its data and ACL follow */
};

/* Take every entry of DIRECTORY.  Returns 0, or an exit code after a message. */
int import_walk(struct import *import, char *directory);

/* The order of `names`. */
int import_compare_names(const void *a, const void *b);

void import_entry_fini(struct import_entry *entry);
void import_note_revision(struct import *import, uint64_t revision);
void import_note_error(struct import *import, const struct import_entry *entry,
                       const struct synod_result *result);

/* Entries are stored in order, at the latest by import_flush(), which waits for all calls. */
void import_store(struct import *import, struct import_entry *entry);
void import_flush(struct import *import);
void import_compare(struct import *import, struct import_entry *entry);

/* Have the counter of PATH at SEQUENCE at least, when all is stored. */
void import_remember_counter(struct import *import, const char *path, uint64_t sequence);
void import_restore_counters(struct import *import);

#endif
