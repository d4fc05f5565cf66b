/* Watches and one-shot watches as objects. */
#ifndef CLIENT_BINDING_WATCH_H
#define CLIENT_BINDING_WATCH_H

#include "client/synod.h"

/*
 * Open a watch.  The callback of OPTIONS is ignored.  The final event has the error
 * that ended it; the others have the kind of their struct synod_event, and this payload:
 *
 *     u64 revision, delivered revision; u8 more, compacted; u32 count, changes; u32 count, nodes
 */
SYNOD_API int synod_binding_watch(uint64_t id, uint64_t client, const char *trace, const char *path,
                                  const struct synod_watch_options *options);

/* Answers at once, as binding_copy_out() does: u64 synod_watch_revision(). */
SYNOD_API int64_t synod_binding_watch_revision(uint64_t id, void *buffer, size_t capacity);

/*
 * Read PATH with OP (SYNOD_OP_GET, STAT or LIST), and leave a one-shot watch.  If the watch is set,
 * the first event is the result of the read.  The final event is the error of the read or of the
 * watch, or the notification: u32 type; u64 revision.
 */
SYNOD_API int synod_binding_watch_once(uint64_t id, uint64_t client, const char *trace, unsigned op,
                                       const char *path, const struct synod_read_options *options);

#endif
