/* A client handle as an object.  Its final event says that synod_close() has returned. */
#ifndef CLIENT_BINDING_CLIENT_H
#define CLIENT_BINDING_CLIENT_H

#include "client/binding/binding.h"

enum binding_client_event {
	BINDING_CLIENT_LOG = 1, /* u32 level; text line */
	/* u32 state, remaining_ms, error; u64 session, CLOCK_BOOTTIME in us; text member, why */
	BINDING_CLIENT_STATE = 2,
	BINDING_CLIENT_LOSS = 3, /* change */
};

/* Open a client.  The callbacks of OPTIONS are ignored.  After a failure, the last log event has
 * the reason. */
SYNOD_API int synod_binding_open(uint64_t id, const struct synod_options *options,
                                 bool reports_losses);

/* These answer at once, as binding_copy_out() does, or with a negated error. */
/* u64 id; u32 remaining_ms */
SYNOD_API int64_t synod_binding_session(uint64_t id, void *buffer, size_t capacity);
/* u32 error; u64 id; bytes secret */
SYNOD_API int64_t synod_binding_session_key(uint64_t id, void *buffer, size_t capacity);
/* u32 error; text reason */
SYNOD_API int64_t synod_binding_problem(uint64_t id, void *buffer, size_t capacity);
/* The 21 numbers of struct synod_statistics as u64; text member */
SYNOD_API int64_t synod_binding_statistics(uint64_t id, void *buffer, size_t capacity);

/* Return how long before its session can expire a holder is told of its loss, in milliseconds, or
 * a negated error. */
SYNOD_API int64_t synod_binding_margin(uint64_t id);

/* Release no lock and revoke no lease from now on, and let closing leave the session to expire. */
SYNOD_API int synod_binding_leave_to_expire(uint64_t id);

SYNOD_API int synod_binding_add_digest(uint64_t id, const char *user, const char *password);

#endif
