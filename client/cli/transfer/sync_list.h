/*
 * The list of the paths that a sync manages, which it keeps in the node FILES_SYNC_NAME below its
 * top:
 *
 *     synod import --sync, format 1, read at revision 1042
 *     db
 *     db/host
 *     db/password<TAB>1
 *     db/port<TAB><TAB>flags
 *
 * A number means that the node's ACL is from its file, and is its access_version.  The third field
 * means that the node's Consul flags are from its file.  The top is always listed, and has a line,
 * with an empty path, only for these fields.
 */
#ifndef CLIENT_CLI_SYNC_LIST_H
#define CLIENT_CLI_SYNC_LIST_H

#include <stdint.h>
#include <stdio.h>

#include "shared/base/buffer.h"

struct sync_line {
	char *path; /* the whole one */
	bool has_acl;
	bool has_flags;
	uint64_t access_version;
};

struct sync_list {
	uint64_t read_at;
	struct sync_line *lines; /* the first is the top's */
	size_t count, capacity;
};

/* Parse the list of the sync at TOP.  Return false if TEXT is no such list; sync_list_fini() must
 * follow in both cases. */
[[nodiscard]] bool sync_list_parse(struct sync_list *list, const char *top, struct slice text);
void sync_list_fini(struct sync_list *list);

void sync_list_print_head(FILE *out, uint64_t read_at);
/* Print LINE, whose path is RELATIVE to the top. */
void sync_list_print_line(FILE *out, const char *relative, const struct sync_line *line);

#endif
