/* Administration.  The comments give the payload of each outcome; a list starts with a u32 count.
 */
#ifndef CLIENT_BINDING_ADMIN_H
#define CLIENT_BINDING_ADMIN_H

#include "client/synod.h"

/* A list of: u32 error; the 10 texts and the 30 numbers of a member's status, in the order of
 * admin.c; lists of stalls (text cause; u64 duration_us, ago_ms), suspects and round trips (text
 * name; u64 number).  ENDPOINT NULL: all members. */
SYNOD_API int synod_binding_status(uint64_t id, uint64_t client, const char *trace,
                                   const char *endpoint, unsigned timeout_ms);

/* A list of: text name, peer_address, client_address, role; u64 id, matched, standing, aim, lag;
 * u8 reachable */
SYNOD_API int synod_binding_members(uint64_t id, uint64_t client, const char *trace,
                                    unsigned timeout_ms);

/* A list of: u64 id, timeout_ms, remaining_ms; u8 is_lease, has_remaining */
SYNOD_API int synod_binding_owners(uint64_t id, uint64_t client, const char *trace,
                                   unsigned timeout_ms);

/* u8 closed; u64 rights; text user; a list of: text path, subject; u64 rights */
SYNOD_API int synod_binding_access(uint64_t id, uint64_t client, const char *trace,
                                   const char *path, const char *user, unsigned timeout_ms);

/* Nothing. */
SYNOD_API int synod_binding_transfer(uint64_t id, uint64_t client, const char *trace,
                                     const char *name, unsigned timeout_ms);

/* u64 revision, size_bytes.  FILE must not exist; it appears, with mode 0600, once the copy is
 * complete and synced. */
SYNOD_API int synod_binding_copy(uint64_t id, uint64_t client, const char *trace, const char *file,
                                 uint64_t at_least, unsigned timeout_ms);

/* A result, for each of the following. */
SYNOD_API int synod_binding_member_add(uint64_t id, uint64_t client, const char *trace,
                                       const char *name, const char *address, int standing,
                                       const char *token, const char *replaces,
                                       unsigned timeout_ms);
SYNOD_API int synod_binding_member_change(uint64_t id, uint64_t client, const char *trace,
                                          const char *name, const char *address, int standing,
                                          unsigned timeout_ms);
SYNOD_API int synod_binding_revision_raise(uint64_t id, uint64_t client, const char *trace,
                                           uint64_t at_least, unsigned timeout_ms);

#endif
