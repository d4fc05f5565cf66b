/* The handle behind struct synod, and how to make one over another world than the real one. */
#ifndef CLIENT_API_HANDLE_H
#define CLIENT_API_HANDLE_H

#include "client/api/identify.h"
#include "client/base/preferences.h"
#include "client/internal/local.h"
#include "client/session/session.h"

struct synod {
	struct transport *transport; /* encrypts, if there is trust */
	struct trust *trust;
	struct transport
		*network; /* below `transport` if that is an in-process filter; else NULL */
	struct handle_identity identity;
	bool wants_acl_changes;
	bool uses_shared_transport;
	struct clock *clock;
	enum actor_mode mode;
	struct endpoints endpoints;
	struct preferences preferences;
	struct call_pool pool;
	struct hooks hooks;
	struct session *session;
	struct loop *loop; /* options->own_loop; else NULL */
	struct waiter stopped;
	struct waiter work_ended;
	bool closer_awaits_work; /* false: none runs, or the last to end closes the handle */
	bool has_unstopped_work; /* which may still use the handle and its objects */
	/* Who is inside of its functions: see closing.c. */
	atomic_uint inside;
	struct waiter empty;
	struct cancel
		*ending; /* called when it closes: what is waited for outside of the session */
	struct synod *next_closed; /* by the same thread; or among those kept for unstopped work */
	unsigned generation;       /* process_generation() of the process that opened it */
	atomic_bool is_close_called; /* set before the hooks run, and is_closing after them */
	atomic_bool is_closing;
	atomic_bool has_left_record; /* see handle_leave_record() */
};

/* What a handle stands on.  The simulator and tests bring their own; the handle does not free it.
 */
struct environment {
	struct transport *transport;
	struct clock *clock;
	enum actor_mode mode; /* ACTOR_MANUAL: only calls with a callback; run session->actor */
	const struct local_options *local; /* NULL: all members are reached over `transport` */
	const char *client_name;           /* the default; NULL: none */
};

int handle_open(const struct environment *environment, const struct synod_options *options,
                struct synod **synod);

/* SYNOD_FORKED: another process opened it, and its threads are not here. */
int handle_check(const struct synod *synod);

/* The on_work_ended of the handle's hooks. */
void handle_on_work_ended(void *context, bool has_stopped);

/* What synod_close() does once no work runs, and what it ends with.  For ACTOR_MANUAL: run the
 * actor in between until `stopped` is done. */
void handle_close(struct synod *synod);
void handle_free(struct synod *synod);

#endif
