/*
 * The flat encoding of outputs: native byte order, no padding (Python's struct format "=").
 *
 *   bytes, text   i32 size (-1: absent), then the bytes
 *   stat          u64 created, modified, children_modified, version, children_version,
 *                 access_version, created_ms, modified_ms, owner, data_size, children, sequence;
 *                 u8 has_data; u64 kind, ttl_ms, token, mode, acl_summary
 *   owner         u64 id, timeout_ms, remaining_ms; u8 is_lease, has_remaining; u64 opened_ms;
 *                 text user, address, client_name
 *   node          i32 size of the path, i32 size of the data, u8 parts (0, 1: a stat, 2: also an
 *                 owner); [stat]; path; data; [owner]
 *   change        u64 revision, ordinal, kind, version, owner, cause, previous_owner, acl_summary;
 *                 text path; bytes data
 *   quota         text path; u64 nodes, nodes_max, bytes, bytes_max, soft_percent; u8 is_counting
 *   ACL entry     u32 permissions; text scheme, id
 *   result        u64 revision, stale_ms, oldest_revision, deleted, id, ttl_ms, token, ahead,
 *                 permissions, descendants; i32 failed_index; u8 more, then_taken, has_previous;
 *                 node; [previous node]; then five lists, each with a u32 count: children, changes,
 *                 quotas, ACL entries, and results, each preceded by u32 error and text message
 *   version       u64 revision, kind, version, previous, time_ms, is_gone; text path, user,
 *                 client_name, address; bytes data
 *   old node      u64 state, created, modified, version, modified_ms; text path; bytes data
 *   past          u64 revision, oldest_revision, revision found, is_partial; text next; then two
 *                 lists, each with a u32 count: versions and old nodes.  Empty after an error
 *
 * A buffer that runs out of memory is marked as failed, which the functions of binding.h check.
 */
#ifndef CLIENT_BINDING_ENCODE_H
#define CLIENT_BINDING_ENCODE_H

#include "client/synod.h"
#include "shared/base/buffer.h"

void binding_put_bool(struct buffer *out, bool value);
void binding_put_u32(struct buffer *out, uint32_t value);
void binding_put_u64(struct buffer *out, uint64_t value);
void binding_put_bytes(struct buffer *out, const void *bytes, size_t size); /* NULL: absent */
void binding_put_text(struct buffer *out, const char *text);                /* NULL: absent */
void binding_put_owner(struct buffer *out, const struct synod_owner *owner);
void binding_put_node(struct buffer *out, const struct synod_node *node);
void binding_put_change(struct buffer *out, const struct synod_change *change);
void binding_put_result(struct buffer *out, const struct synod_result *result);
void binding_put_past(struct buffer *out, const struct synod_result *result);

#endif
