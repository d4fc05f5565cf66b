/*
 * Path watches: ZooKeeper's one-shot, persistent and recursive watches.
 *
 * shared/protocol/path_watch.h has their requests and events.  Unlike the numbered watches of
 * watches.h they have no position and never read old history: every revision is notified in the
 * step that applies it, before any response that reflects it.  When that is not possible, the
 * connection is closed, and the client restores its watches on the next one.  This happens after a
 * snapshot, after a database error, and when a recursive delete is too large to notify at once.
 * The transport closes a connection that does not read.
 *
 * A change notifies, in this order and each connection once per line:
 *
 *   created    CREATED to data and recursive watches
 *              CHILDREN_CHANGED to the parent's child watches
 *   modified   DATA_CHANGED to data and recursive watches
 *   deleted    DELETED to data, child and recursive watches
 *              CHILDREN_CHANGED to the parent's child watches
 *
 * A persistent watch fires like both a data watch and a child watch.
 *
 * A grant of a lock and a node that becomes a suspect count as modified, and so does a suspect that
 * lookups begin or cease to return (path_suspects.c).  Permissions are checked
 * for each notification.  A one-shot watch that fails the check ends with DENIED, and the other
 * kinds skip the change.
 *
 * All functions run on the executor.  watches.c owns the table and drives it.
 */
#ifndef SERVER_WATCH_PATH_WATCHES_H
#define SERVER_WATCH_PATH_WATCHES_H

#include "server/member/pending/pending.h"
#include "server/namespace/namespace.h"
#include "server/network/client/flusher.h"

/* A watch is charged its path and this much, which covers the table's structures. */
#define PATH_WATCH_OVERHEAD_BYTES       192
#define PATH_WATCH_CONNECTION_BYTES_MAX (UINT64_C(256) << 20)
#define PATH_WATCH_MEMBER_BYTES_MAX     (UINT64_C(1) << 30)

/* The most changes of one revision that are read if it has left a subtree tombstone. */
#define PATH_WATCH_TOMBSTONE_CHANGES_MAX 20000

struct path_watches;

struct path_watch_counts {
	uint64_t connections; /* that have a watch */
	uint64_t paths;
	uint64_t watches;
};

/* ENDED receives the packed connection id for each watch that ends: see watches_take_ended(). */
struct path_watches *path_watches_new(struct flusher *flusher, struct buffer *ended);
void path_watches_free(struct path_watches *watches);

/*
 * Execute PENDING, a PATH_WATCH request, and write its notifications.  Its own error goes to *ERROR
 * and its result to RESULT.  Returns a failure of the namespace, as namespace_read() does.
 */
int path_watches_request(struct path_watches *watches, struct namespace *namespace,
                         struct pending *pending, int *error, struct buffer *result);

/*
 * Set the watch that PENDING asks for, a read that has just been executed with *ERROR and RESULT.
 * If the watch is refused, both are replaced.
 */
void path_watches_after_read(struct path_watches *watches, const struct namespace *namespace,
                             struct pending *pending, int *error, struct buffer *result);

/* For the reads of ZooKeeper's clients: append true if lookups omit the suspect.  The context is
 * the struct path_watches. */
suspect_function path_watches_describe_suspect;

/* Notify the changes of REVISION, which was applied last.  Returns a failure of the namespace. */
int path_watches_publish(struct path_watches *watches, struct namespace *namespace,
                         uint64_t revision);

/* Close every connection that has a watch, and log WHY. */
void path_watches_close_all(struct path_watches *watches, const char *why);

/* Drop the watches of a closed connection. */
void path_watches_forget(struct path_watches *watches, uint64_t connection);
void path_watches_drop_all(struct path_watches *watches);
/* Free some more of the watches that were dropped. */
void path_watches_tick(struct path_watches *watches);

/* `paths` includes those of dropped watches until they are freed. */
struct path_watch_counts path_watches_counts(const struct path_watches *watches);

#endif
