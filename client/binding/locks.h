/*
 * Locks, candidates and election observers.  A single election is a lock with a value.
 *
 * A lock's first event is GRANTED.  Its final event has the error that ended the wait, or the
 * reason for the loss.  Releasing its id withdraws in the background.
 *
 * A term is a child of a candidate.  Its events are GRANTED, DEPOSED and the final one, whose error
 * is the reason.  After a lost term, the candidate queues again once no object for that term is
 * left.
 */
#ifndef CLIENT_BINDING_LOCKS_H
#define CLIENT_BINDING_LOCKS_H

#include "client/binding/binding.h"
#include "client/recipes/lock.h"

enum binding_lock_event {
	BINDING_GRANTED = 1, /* u64 token; for a lock, text contender */
	BINDING_DEPOSED = 2, /* u32 reason */
	BINDING_PROBLEM = 3, /* of a candidate: u32 error; text message */
	BINDING_LEADER = 4, /* u64 token, session, revision; u32 error; bytes value; text message */
};

/* ---- completions (locks.c) ---- */

/* Create an operation, pinned, whose outcome is set by binding_completion(). */
int binding_completion_new(uint64_t id, uint64_t client, struct binding_object **operation);

/* Return a completion that finishes OPERATION, which may be NULL, and drops a reference to it. */
struct lock_completion binding_completion(struct binding_object *operation);

/* ---- locks (locks.c); the callbacks and the message of OPTIONS are ignored ---- */

SYNOD_API int synod_binding_lock(uint64_t id, uint64_t client, const char *trace, const char *path,
                                 const struct synod_lock_options *options);

/* Return the remaining milliseconds, or a negated error. */
SYNOD_API int64_t synod_binding_lock_remaining(uint64_t id);

/* Report the lock as lost, with SYNOD_CANCELLED, but keep it until it is released. */
SYNOD_API int synod_binding_lock_stop(uint64_t id);

/* End LOCK.  The outcome is that of synod_lock_release(). */
SYNOD_API int synod_binding_unlock(uint64_t id, uint64_t client, const char *trace, uint64_t lock,
                                   unsigned timeout_ms);

/* Calls, whose outcome is a result.  LEASE 0 means the session. */
SYNOD_API int synod_binding_lock_proclaim(uint64_t id, uint64_t client, const char *trace,
                                          uint64_t lock, const void *value, size_t size,
                                          unsigned timeout_ms);
SYNOD_API int synod_binding_contend(uint64_t id, uint64_t client, const char *trace,
                                    const char *path, const struct synod_contend_options *options);
SYNOD_API int synod_binding_withdraw(uint64_t id, uint64_t client, const char *trace,
                                     const char *path, uint64_t lease, uint64_t token,
                                     unsigned timeout_ms);

/* ---- elections (observers.c) ---- */

SYNOD_API int synod_binding_leader(uint64_t id, uint64_t client, const char *trace,
                                   const char *path, unsigned timeout_ms);
SYNOD_API int synod_binding_observe(uint64_t id, uint64_t client, const char *trace,
                                    const char *path);

/* ---- candidates (candidates.c) ---- */

SYNOD_API int synod_binding_candidate(uint64_t id, uint64_t client, const char *trace,
                                      const char *path, const void *value, size_t size,
                                      unsigned delay_ms);

/* u32 error; text message */
SYNOD_API int64_t synod_binding_candidate_problem(uint64_t id, void *buffer, size_t capacity);

SYNOD_API int synod_binding_candidate_proclaim(uint64_t id, uint64_t client, const char *trace,
                                               uint64_t candidate, const void *value, size_t size,
                                               unsigned timeout_ms);

/* End the candidate's term objects, now and from now on, with SYNOD_CLOSED.  It withdraws when its
 * id is released; the outcome is then that of synod_candidate_close(). */
SYNOD_API int synod_binding_candidate_stop(uint64_t id, uint64_t client, const char *trace,
                                           uint64_t candidate, unsigned timeout_ms);

/* Follow the term TOKEN, or with 0 the current or next term. */
SYNOD_API int synod_binding_term(uint64_t id, uint64_t candidate, const char *trace,
                                 uint64_t token);

/* Return the remaining milliseconds, or a negated error. */
SYNOD_API int64_t synod_binding_term_remaining(uint64_t id);
SYNOD_API int synod_binding_term_yield(uint64_t id);

#endif
