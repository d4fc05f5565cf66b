/* The table of path watches, and what the files of path watches share. */
#ifndef SERVER_WATCH_PATH_TABLE_H
#define SERVER_WATCH_PATH_TABLE_H

#include <sys/queue.h>

#include "server/watch/path_watches.h"
#include "shared/base/hash_map.h"
#include "shared/protocol/path_watch.h"

/* A connection has at most one watch of each mode on a path. */
enum watch_mode {
	MODE_DATA, /* the kinds DATA and EXISTS */
	MODE_CHILDREN,
	MODE_PERSISTENT,
	MODE_RECURSIVE,
	MODE_COUNT,
};

LIST_HEAD(path_watch_list, path_watch);

struct watched_path {
	struct hash_entry by_path;
	struct path_watch_list watches[MODE_COUNT];
	uint32_t size;
	uint8_t bytes[];
};

struct path_watch {
	struct hash_entry by_key; /* watcher, path and mode */
	LIST_ENTRY(path_watch) of_path;
	LIST_ENTRY(path_watch) of_watcher;
	struct path_watcher *watcher;
	struct watched_path *path;
	uint8_t mode;
	uint8_t kinds; /* one PATH_WATCH_BIT(), or those of DATA and EXISTS */
};

/* A connection that has, or had, path watches. */
struct path_watcher {
	struct hash_entry by_connection;
	LIST_ENTRY(path_watcher) link;
	struct connection *connection; /* one reference; NULL once it is dropped */
	uint64_t id;
	char user[ACCESS_NAME_MAX + 1];
	struct admission *admission;   /* one reference */
	struct identities *identities; /* one reference */
	struct path_watch_list watches;
	uint64_t count;
	uint64_t bytes;
	bool is_closed; /* it gets no more notifications */

	/* The kinds that the current notification has fired. */
	uint8_t fired;
	struct path_watcher *next_fired;

	/* Notifications of the current revision that are not written yet. */
	struct buffer items;
	uint32_t item_count;
	bool has_output;
	struct path_watcher *next_output;
};

LIST_HEAD(path_watcher_list, path_watcher);

struct path_watches {
	struct flusher *flusher;
	struct buffer *ended;
	struct hash_map paths, watches, watchers;
	struct path_watcher_list connected, dropped;
	uint64_t count; /* without those of dropped watchers */
	uint64_t recursive_count;
	uint64_t bytes;
	struct path_watcher *output; /* the watchers with has_output */
	struct buffer frame;
	struct hash_map services; /* see path_suspects.c */
};

static inline struct slice
watched_path_slice(const struct watched_path *path)
{
	return (struct slice){path->bytes, path->size};
}

/* path_table.c */

struct path_watcher *path_table_watcher(const struct path_watches *watches, uint64_t connection);
/* Find or add the watcher of PENDING's connection, and note its current login. */
struct path_watcher *path_table_add_watcher(struct path_watches *watches,
                                            const struct pending *pending);
struct watched_path *path_table_path(const struct path_watches *watches, struct slice path);
struct path_watch *path_table_find(const struct path_watches *watches,
                                   const struct path_watcher *watcher, struct slice path,
                                   uint8_t kind);
/* Add the watch unless it exists.  Returns true if it is new. */
bool path_table_set(struct path_watches *watches, struct path_watcher *watcher, struct slice path,
                    uint8_t kind);
/* Free WATCH, and its path if no other watch is left there. */
void path_table_remove(struct path_watches *watches, struct path_watch *watch);

/* path_suspects.c */

void path_suspects_note_change(struct path_watches *watches, struct slice path);
/* Review the services in which a change was noted, or all of them.  Append a packed change to
 * CHANGES for each suspect whose use has changed.  Returns a failure of the namespace. */
int path_suspects_review(struct path_watches *watches, struct namespace *namespace,
                         uint64_t revision, bool reviews_all, struct buffer *changes);
void path_suspects_forget_all(struct path_watches *watches);

/* path_output.c */

/* Queue NOTIFICATION of REVISION for WATCHER.  path_output_finish() must follow in this step. */
void path_output_add(struct path_watches *watches, struct path_watcher *watcher, uint64_t revision,
                     const struct notification *notification);
/* Write all queued notifications. */
void path_output_finish(struct path_watches *watches, uint64_t revision);
/* Close the connection of WATCHER, which would miss a notification, and log WHY. */
void path_output_close(struct path_watcher *watcher, const char *why);

#endif
