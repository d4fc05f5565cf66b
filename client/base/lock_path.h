/*
 * Paths of locks, for guards to point to.
 *
 * A guard is a value of fixed size, {path, token}: nobody can say when the last copy is
 * gone.  So the memory of these paths is never given back, but it serves one lock after
 * the other: there is as much of it as there were locks at a time.  What a late guard
 * points to may be the path of another lock by then; its token tells.
 *
 * All functions may be called from any thread.
 */
#ifndef SHARED_LOCK_PATH_H
#define SHARED_LOCK_PATH_H

#include <stdint.h>

/* A copy of PATH for one lock; NULL when memory ran out. */
const char *lock_path_new(const char *path);

/* The lock has, or had, TOKEN: guards of it are about to be given out. */
void lock_path_set_token(const char *path, uint64_t token);

/* The lock is no more; neither are its guards.  NULL is accepted. */
void lock_path_free(const char *path);

/*
 * PATH and TOKEN come from a guard: PATH stays as it is until lock_path_release().
 * SYNOD_FENCED: they are of a lock that is no more.  Any other memory than that of such
 * paths is its owner's business: SYNOD_OK.
 */
int lock_path_hold(const char *path, uint64_t token);
void lock_path_release(const char *path);

#endif
