/*
 * The shell of a registration, which connects its state machine (machine.h) to a handle.
 *
 * Any thread makes steps, under the monitor.  One thread at a time performs their actions, without
 * the monitor.  Each hook, request in flight and running public function holds a reference.  The
 * hooks stay until the machine has finished, so the program needs no reference of its own.
 */
#ifndef CLIENT_DISCOVERY_REGISTER_SHELL_H
#define CLIENT_DISCOVERY_REGISTER_SHELL_H

#include <stdatomic.h>
#include <sys/queue.h>

#include "client/discovery/register/machine.h"
#include "client/discovery/register/registration_async.h"
#include "client/recipes/monitor.h"
#include "shared/base/hash_map.h"

enum shell_state {
	SHELL_ACTING, /* a thread is attaching it, or performing actions */
	SHELL_IDLE,
	SHELL_DETACHED, /* no callback of its main hook or its watch runs any more */
};

enum local_checks_state {
	CHECKS_NONE, /* or a caller is starting or stopping them */
	CHECKS_RUNNING,
	CHECKS_STOPPING, /* in a background thread, */
	CHECKS_STOPPED,  /* which leaves their hook to be removed */
};

struct synod_service {
	/* Constant once it is attached. */
	struct synod *synod;
	struct synod_service_options options; /* its instance and checks may have been freed */
	char name[RECORD_NAME_MAX + 1];
	char first_id[RECORD_NAME_MAX + 1];
	bool has_wildcard;   /* its address is derived */
	bool accepts_ipv6;   /* in place of its wildcard address */
	unsigned generation; /* process_generation() of the process that registered */
	void (*on_freed)(void *context);
	struct synod_hook *hook; /* session states, the retry timer and closing */
	struct synod_hook *departure_hook;

	/* Written only by the acting thread. */
	char path[SERVICE_PATH_SIZE];
	_Atomic(const char *) id; /* first_id, and the end of `path` once that is final */

	/* Under the mutex of table.c. */
	struct hash_entry by_handle;
	bool is_listed;

	struct monitor monitor; /* protects the rest */
	struct registration_machine machine;
	struct registration_actions actions; /* not yet performed */
	enum shell_state state;
	struct synod_watch *watch;
	struct synod_hook *address_hook; /* of address_check.c, or NULL */
	struct synod_service *successor; /* waits until this one is detached */
	void (*on_ended)(void *context, int error);
	struct {
		struct synod_hook *hook;
		struct checks *threads;
		enum local_checks_state state;
		STAILQ_HEAD(, check_report) reports;
	} checks;
};

/* ---- shell.c ---- */

/* Connect SERVICE to its handle, and start it.  After an error it ends by itself. */
int registration_attach(struct synod_service *service);

/* Make a step, and perform its actions.  The session and the time of EVENT are set here.  The
 * caller has a reference, or is a callback of a hook or of the watch. */
void registration_dispatch(struct synod_service *service, struct registration_event event);

/* Wait, without cancellation, until IS_OVER returns true for SERVICE under its monitor. */
void registration_wait(struct synod_service *service, bool (*is_over)(const void *service));

/* Under the monitor: return true if the result of deregistering is known. */
bool registration_has_ended(const void *context);

/* Under the monitor: give the program the ensemble's message about ERROR. */
void registration_copy_message(struct synod_service *service, int error);

/* Add a hook that has SERVICE as its context, and a reference that its on_free drops. */
int registration_add_hook(struct synod_service *service, struct synod_hook_options options,
                          struct synod_hook **hook);

/* Return false in a callback or a check, which must not wait for either. */
bool registration_may_wait(void);

/* ---- request.c ---- */

/* Send REQUEST.  After SYNOD_OK, DONE gets SERVICE and the result. */
int registration_send(struct synod_service *service, const struct registration_request *request,
                      synod_done *done);

/* ---- table.c; the caller gets a reference to each registration that is returned ---- */

/* Return SYNOD_EXISTS if the handle has registered this instance.  If that registration is leaving,
 * SERVICE replaces it instead, and it becomes *PREDECESSOR. */
int registration_table_add(struct synod_service *service, struct synod_service **predecessor);
void registration_table_remove(struct synod_service *service);

/* Remove and return any registration of SYNOD, or NULL. */
struct synod_service *registration_table_take(const struct synod *synod);

/* ---- local_checks.c ---- */

int registration_start_checks(struct synod_service *service);

/* Stop the checks: in this thread if it MAY_WAIT, and otherwise in the background. */
void registration_stop_checks(struct synod_service *service, bool may_wait);

#endif
