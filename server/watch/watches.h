/*
 * Watches: the executor's subscribers, and what each has been told.
 *
 * A watch belongs to a connection and stands at a position: every change before
 * it was told.  It is live when the position is that of the next slot to be
 * applied; then each applied command is told as it is published.  Otherwise it is
 * catching up: it reads the history, a bounded slice per turn, together with all
 * others whose positions the slice passes.  From the one to the other nothing is
 * left out and nothing told twice, since both happen between two slots.
 *
 * A connection whose client does not read (WATCH_OUTPUT_MAX bytes unsent) gets no
 * more events: its watches fall back to catching up once it has drained.  Memory
 * is that of the watches, never that of the events.  If the history was trimmed
 * meanwhile they get the present state, marked as compacted.
 *
 * A large state is sent in pieces from a spool (spool.h).  Large events and these pieces
 * take turns with other transfers (server/network/client/transfer_queue.h).
 *
 * On one connection an event precedes every answer that reflects it.  Publishing
 * comes before answering; and while a watch of a connection is catching up,
 * answers to it of revisions beyond the watch's position are held.  So are those that
 * a leader has to know while a watch that was asked for has not begun.  Whatever comes
 * behind an answer that is held waits as well: answers keep their order.  Only the
 * pieces of a watch's first state can be passed.
 *
 * A watch whose user loses the permission on its path ends with DENIED.  If rules hide or
 * reveal only paths below it, it gets the present state, marked as compacted.  Node ACLs work
 * alike: see node_acls.h.
 *
 * A watch of what a session owns is told of each change of a node that the session
 * owns, owned before (deleted, or taken over), or loses, whoever caused it.  The
 * session is the one bound to the connection when the watch was asked for.
 *
 * A watch of a queue gets turns instead of changes: see waiters.h.
 *
 * Cost.  Matching a change takes one look-up for its path and one for each
 * ancestor, whatever the number of watches; an event is encoded once for all
 * watches that are to be told the same.
 *
 * All functions belong to the executor.
 */
#ifndef SERVER_WATCH_WATCHES_H
#define SERVER_WATCH_WATCHES_H

#include "server/member/pending/pending.h"
#include "server/namespace/namespace.h"
#include "server/network/client/flusher.h"
#include "server/network/client/transfer_queue.h"
#include "server/watch/path_watches.h"

/* A connection with more output than this unsent is slow, unless another bound was set. */
#define WATCH_OUTPUT_MAX (1u << 20)
/* All watches of this member. */
#define WATCHES_MAX 1000000
/* History looked through in one turn of catching up. */
#define WATCH_SLICE_BYTES (256u << 10)
/* A state may exceed WATCH_STATE_SIZE_MAX up to both of these.  They limit the time for which it
 * occupies the executor. */
#define WATCH_LARGE_STATE_SIZE_MAX  (128u << 20)
#define WATCH_LARGE_STATE_NODES_MAX 250000
/* A connection is told about this often that nothing was left out. */
#define WATCH_MARK_MS 5000

/* The end of a watch and the begin of another one may arrive here in either order: the client keeps
 * to its bound, and is not refused for so many that it has ended already. */
#define WATCHES_ENDING_MAX 1024

struct disk;
struct watches;

/* OUTPUT_MAX: see WATCH_OUTPUT_MAX; 0: that. */
struct watches *watches_new(struct flusher *flusher, struct transfer_queue *transfers,
                            size_t output_max);
void watches_free(struct watches *watches);

/* Let states exceed WATCH_STATE_SIZE_MAX, with temporary files in DIRECTORY, which is borrowed. */
void watches_allow_large_states(struct watches *watches, struct disk *disk, const char *directory);

/*
 * Start the watch that PENDING (WATCH) asks for.  The operation's own error goes to
 * *ERROR, the answer to RESULT, and *REVISION gets the present revision; returns a
 * failure of the namespace, as namespace_read() does.  After a success the caller
 * writes the answer and then calls watches_begin(), which writes the first events.
 */
int watches_start(struct watches *watches, struct namespace *namespace,
                  const struct pending *pending, int *error, uint64_t *revision,
                  struct buffer *result);
void watches_begin(struct watches *watches);

/* UNWATCH, also of a watch that is still to begin.  NOT_FOUND if the connection has no watch of
 * that number. */
int watches_end(struct watches *watches, struct pending *pending, struct buffer *result);

/* Return the path watches, for a request that uses them in the present state of NAMESPACE. */
struct path_watches *watches_paths(struct watches *watches, const struct namespace *namespace);
struct path_watch_counts watches_path_counts(const struct watches *watches);

/* Estimate the size of the state with which the watch of PENDING begins. */
size_t watches_initial_size(struct watches *watches, struct namespace *namespace,
                            const struct pending *pending);
/* Return true if CONNECTION may be given a state of SIZE bytes now. */
bool watches_admit_state(struct watches *watches, struct connection *connection, size_t size);
/* Return true if a very large state might have to wait for others. */
bool watches_spools_are_busy(const struct watches *watches);
/* Return true if new watches with large states must wait, so that other requests can run. */
bool watches_pause_large_states(const struct watches *watches);

/* May a watch of this connection be started, or is there too much unsent? */
bool watches_may_start(const struct watches *watches, const struct pending *pending);

/* REVISION has been applied; HAS_CHANGES: it was a command.  Tell what it changed, unless that was
 * told before the namespace went back. */
int watches_publish(struct watches *watches, struct namespace *namespace, uint64_t revision,
                    bool has_changes);

/* The namespace has gone on to REVISION without publishing what was between: watches read it in the
 * history. */
void watches_skip(struct watches *watches, uint64_t revision);

/* Must PENDING's answer of REVISION wait for events of its connection? */
bool watches_must_hold(const struct watches *watches, const struct pending *pending,
                       uint64_t revision);
/* Keep PENDING, whose answer of REVISION is packed in it, until then. */
void watches_keep_back(struct watches *watches, struct pending *pending, uint64_t revision);
/* Return the size of the answers that are kept for PENDING's connection. */
size_t watches_held_bytes(const struct watches *watches, const struct pending *pending);
/* The answers that need not wait any more, in their order. */
struct pending *watches_released(struct watches *watches);

/* One slice of catching up; only when watches_want_to_catch_up(), APPLIED being how far the
 * namespace is: not while it is behind what was published. */
int watches_catch_up(struct watches *watches, struct namespace *namespace);
bool watches_want_to_catch_up(const struct watches *watches, uint64_t applied);

/* Time passed: look whether slow connections have drained, and send delayed events and the marks
 * that are due.  Answers may be released. */
void watches_tick(struct watches *watches, uint64_t now_ms);

/* A connection can drain in less than a tick.  While watches_are_waiting() returns true, call
 * watches_resume() between the ticks. */
bool watches_are_waiting(const struct watches *watches);
void watches_resume(struct watches *watches);

/* The connection is gone, with all its watches. */
void watches_forget(struct watches *watches, uint64_t connection);
/* Everything ends: all answers that are held are released. */
void watches_end_all(struct watches *watches);

/* Path watches are included. */
uint64_t watches_count(const struct watches *watches);
/* The packed connection id of each watch that counted against a limit and that the member has ended
 * since the last call; its client sends no UNWATCH.  The caller frees the buffer. */
struct buffer watches_take_ended(struct watches *watches);

#endif
