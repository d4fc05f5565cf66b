/*
 * Tree caches and their snapshots as objects.
 *
 *   cached node   u64 created, modified, version, owner; i32 size of the path, i32 size of the data
 *                 (-1: absent); path; data
 *   status        u8 is_loaded, is_stale; u64 stale_ms, revision, nodes, bytes; u32 error;
 *                 text message
 *   update        u64 revision; u8 is_initial; u32 count; for each change u32 kind, the node before
 *                 unless it is created, and the node after unless it is deleted
 */
#ifndef CLIENT_BINDING_CACHE_H
#define CLIENT_BINDING_CACHE_H

#include "client/synod.h"

enum binding_cache_event {
	BINDING_CACHE_UPDATE = 1,
	BINDING_CACHE_STATUS = 2,
};

enum binding_cache_query {
	BINDING_CACHE_NODE = 0,
	BINDING_CACHE_CHILDREN = 1,
	BINDING_CACHE_SUBTREE = 2,
};

/* EVENTS has the bit 1 << KIND for each kind of event that is wanted.  While the queue is full,
 * updates are merged into one, and only the latest status is kept. */
SYNOD_API int synod_binding_cache(uint64_t id, uint64_t client, const char *trace, const char *path,
                                  uint64_t bytes_max, bool allow_stale, unsigned events);

/* A call for synod_cache_wait(). */
SYNOD_API int synod_binding_cache_wait(uint64_t id, uint64_t client, const char *trace,
                                       uint64_t cache, uint64_t revision, unsigned timeout_ms);

/* A snapshot belongs to the client, so it outlives the cache. */
SYNOD_API int synod_binding_cache_snapshot(uint64_t id, uint64_t client, const char *trace,
                                           uint64_t cache);

/* These answer at once, as binding_copy_out() does, or with a negated error. */
SYNOD_API int64_t synod_binding_cache_status(uint64_t id, void *buffer, size_t capacity);
/* Read a cache or a snapshot: u64 revision, nodes in total; then, up to the end, the node at PATH
 * if it exists, and its children or descendants. */
SYNOD_API int64_t synod_binding_cache_read(uint64_t id, unsigned query, const char *path,
                                           void *buffer, size_t capacity);

#endif
