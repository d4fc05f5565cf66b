/* Which paths change most: counted in a list of changes. */
#ifndef CLIENT_CLI_HOT_H
#define CLIENT_CLI_HOT_H

#include <stddef.h>

#include "client/synod.h"

struct hot_path {
	char *path; /* or PARENT/... for several children that changed once each */
	size_t count;
};

struct hot {
	struct hot_path *paths; /* the most frequent first, then by name */
	size_t count;
};

/* Count CHANGES; free with hot_fini(). */
void hot_count(struct hot *hot, const struct synod_change *changes, size_t count);
void hot_fini(struct hot *hot);

#endif
