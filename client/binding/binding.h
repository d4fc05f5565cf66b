/*
 * The binding layer: the library as seen from a language with a garbage collector.
 *
 * The caller never holds a pointer to library memory and passes no callback.  It names objects by
 * 64-bit ids that it chooses itself (synod_binding_reserve()), so it can arm the clean-up before an
 * object exists.  An unknown id gives SYNOD_CLOSED, and one inherited through fork() SYNOD_FORKED.
 * The library's callbacks append events to the object's queue, and the caller copies them out.
 *
 * An exported function that creates an object begins with (id, parent, trace).  One that uses an
 * object pins it, calls the library, and unpins it.  These functions are not a public interface.
 *
 * Life cycle.  An object is open until it is ended, by its owner or with its parent.  After that it
 * cannot be pinned.  Its class's close() runs when the last pin is gone and all its children are
 * closed, so a pin keeps the library's object and every ancestor usable.  A reference only keeps
 * the memory.  An object that ends with its client keeps its memory until synod_close() returns.
 *
 * One mutex protects the table and all queues.  It is never held during a call to the library or to
 * a class, so every function here may be called in a callback and under any other mutex, except
 * that binding_unpin() and binding_end() may run close().
 */
#ifndef CLIENT_BINDING_BINDING_H
#define CLIENT_BINDING_BINDING_H

#include <stdatomic.h>
#include <sys/queue.h>

#include "client/synod.h"
#include "shared/base/buffer.h"
#include "shared/base/hash_map.h"

/* Raise it, here and in the Python package, when a release changes any function or encoding. */
#define BINDING_VERSION             2

#define BINDING_QUEUE_BYTES_DEFAULT (16u << 20)

/* The kind of an object's last event.  A class numbers its other kinds from 1. */
#define BINDING_FINAL 0

struct binding_object;
struct binding_client;
struct binding_event;

struct binding_class {
	size_t size; /* of the structure that begins with struct binding_object */
	const struct binding_class *parent; /* NULL: a client */
	size_t queue_bytes_max;             /* 0: BINDING_QUEUE_BYTES_DEFAULT */
	/* The object is an operation that always reaches binding_finish(), and its outcome can be
	 * fetched after it has ended.  Other objects lose their events and their id when they end.
	 */
	bool has_outcome;
	bool close_blocks; /* close() may wait for the network, so it runs on a worker thread */
	/* Each of the following may be NULL. */
	/* Called pinned, in any thread, when the object ends or synod_binding_cancel() is called,
	 * possibly more than once, and possibly while the object is still being opened.  It must
	 * not block. */
	void (*interrupt)(struct binding_object *object);
	/* End the library's object.  Called once, also if opening failed, and never in a callback.
	 * It may wait for the library's thread. */
	void (*close)(struct binding_object *object);
	/* Free what the structure points to.  Called in any thread; the handle may be gone. */
	void (*fini)(struct binding_object *object);
	/* Post more events: see binding_request_refill().  Called pinned, by one thread at a time,
	 * and never in a callback. */
	void (*refill)(struct binding_object *object);
};

/* Work for a worker thread. */
struct binding_task {
	STAILQ_ENTRY(binding_task) link;
	void (*run)(struct binding_object *object);
	struct binding_object *object;
};

struct binding_queue {
	TAILQ_HEAD(binding_events, binding_event) events;
	size_t size_bytes;
	uint32_t dropped;
	struct binding_event *final; /* NULL if there was no memory for it */
	int final_error;
	bool is_finished;
	bool wants_refill;
	bool is_refilling;
	bool is_woken;
	bool is_subscribed;
	bool is_ready; /* in the client's ready list */
	STAILQ_ENTRY(binding_object) ready_link;
	atomic_uint changes; /* a futex */
	unsigned waiter_count;
};

/* Classes may read the first four fields.  The rest is private. */
struct binding_object {
	const struct binding_class *class;
	uint64_t id;
	struct binding_object *parent;
	struct synod *synod; /* usable while pinned, in close(), and in the handle's callbacks */

	struct binding_client *client;
	struct hash_entry by_id;
	LIST_HEAD(, binding_object) children; /* the open ones, newest first */
	LIST_ENTRY(binding_object) sibling;
	STAILQ_ENTRY(binding_object) ending_link;
	SLIST_ENTRY(binding_object) kept_link;
	atomic_uint references;
	unsigned pins;
	unsigned generation;
	bool is_in_table;
	bool is_ended;
	bool ends_with_client;
	struct binding_task closing;
	struct binding_queue queue;
};

/* ---- objects (table.c) ---- */

extern const struct binding_class binding_client_class;

/* Create a zeroed object, pinned, and store its address in the pointer that RESULT points to.
 * Returns SYNOD_OK, CLOSED, FORKED, NO_MEMORY or BAD_ARGUMENT.  If opening fails later, unpin it
 * and return the error: the caller releases the id in any case. */
int binding_new(const struct binding_class *class, uint64_t id, uint64_t parent, void *result);

/* Pin the open object ID of CLASS (NULL: any), and store its address as binding_new() does. */
int binding_pin(const struct binding_class *class, uint64_t id, void *result);
/* Pin an object to which the caller has a reference.  Returns false if it has ended. */
bool binding_try_pin(struct binding_object *object);
void binding_unpin(struct binding_object *object);

/* Hold a reference for each callback that may still run after close() has returned. */
void binding_ref(struct binding_object *object);
void binding_unref(struct binding_object *object);

/* End the object and its descendants.  May be repeated. */
void binding_end(struct binding_object *object);

/* Return whether the object ended because its client is closing: synod_close() follows close(). */
bool binding_ends_with_client(struct binding_object *object);

/* ---- events (queue.c); PAYLOAD may be NULL, and is freed and left empty in every case ---- */

/* Append an event.  Returns SYNOD_OK, SYNOD_CLOSED after the final event, or SYNOD_LIMIT (the queue
 * is full) or SYNOD_NO_MEMORY; the next event that is fetched reports how many were dropped so.  A
 * queue below its limit accepts an event of any size. */
int binding_post(struct binding_object *object, uint32_t kind, struct buffer *payload);

/* Like binding_post(), but first remove the queued event of this kind, if any, and ignore the
 * limit. For events of which only the latest matters. */
int binding_post_latest(struct binding_object *object, uint32_t kind, struct buffer *payload);

/* Like binding_post(), or like binding_post_latest() if the queue is full.  For a series of states,
 * of which the last must not be lost. */
int binding_post_state(struct binding_object *object, uint32_t kind, struct buffer *payload);

/* Set the final event, which follows the queued ones and can be fetched any number of times.  Only
 * the first call counts.  Without memory, MESSAGE and PAYLOAD are lost, and SYNOD_OK becomes
 * SYNOD_NO_MEMORY. */
void binding_finish(struct binding_object *object, int error, const char *message,
                    struct buffer *payload);

/* Count an event that the class drops itself. */
void binding_count_dropped(struct binding_object *object);

bool binding_is_finished(struct binding_object *object);
size_t binding_queued_bytes(struct binding_object *object);
bool binding_is_full(struct binding_object *object);

/* Have the class's refill() called once, when the consumer next finds the queue empty.  It serves
 * for backpressure, and for events that are better encoded when they are fetched. */
void binding_request_refill(struct binding_object *object);

/* Copy PAYLOAD to the caller's BUFFER if it fits, and free it.  Returns its size, or
 * -SYNOD_NO_MEMORY.  For functions that answer at once. */
int64_t binding_copy_out(struct buffer *payload, void *buffer, size_t capacity);

/* ---- exported ---- */

SYNOD_API unsigned synod_binding_version(void);

/* Return the first of 2^48 ids that no other caller gets. */
SYNOD_API uint64_t synod_binding_reserve(void);

/* End the object.  An outcome can still be fetched. */
SYNOD_API int synod_binding_end(uint64_t id);

/* End the object and forget its id.  Never waits for the network.  Accepts any id. */
SYNOD_API void synod_binding_release(uint64_t id);

/* Ask an operation to finish early.  Its outcome follows. */
SYNOD_API int synod_binding_cancel(uint64_t id);

/*
 * Wait up to TIMEOUT_MS for the next event, and move it to BUFFER: u32 kind, u32 error, u32 number
 * of events dropped, text message, and the payload (see encode.h).
 *
 * Returns its size; if that exceeds CAPACITY, the event stays queued.  Returns 0 after the timeout,
 * a signal or synod_binding_wake(), and otherwise a negated error.
 */
SYNOD_API int64_t synod_binding_next(uint64_t id, unsigned timeout_ms, void *buffer,
                                     size_t capacity);

/* Like synod_binding_next(), for the final event only. */
SYNOD_API int64_t synod_binding_outcome(uint64_t id, unsigned timeout_ms, void *buffer,
                                        size_t capacity);

/* Make the current or the next wait for this object return. */
SYNOD_API void synod_binding_wake(uint64_t id);

/* Put the object on its client's ready list now if it has an event, and whenever it gets one. */
SYNOD_API int synod_binding_subscribe(uint64_t id);
/* The same, but events that are already queued do not count. */
SYNOD_API int synod_binding_subscribe_outcome(uint64_t id);

/* Wait up to TIMEOUT_MS, and move up to CAPACITY ids from the ready list to IDS.  Returns their
 * number, or a negated error. */
SYNOD_API int synod_binding_ready(uint64_t client, unsigned timeout_ms, uint64_t *ids,
                                  unsigned capacity);

/* Return a descriptor that is readable while the ready list is not empty, or a negated error.  It
 * is valid until the client is released. */
SYNOD_API int synod_binding_descriptor(uint64_t client);

#endif
