/*
 * What every door stands on: a thread with a loop of its own, and a handle of the
 * library on this member.
 *
 * The loop serves the sockets of `transport`, whose handlers run on the door's thread,
 * and the handle, whose callbacks do too: a door needs no locks.  It serves the handles of other
 * gates, too, which are parts of this one: as many as there are, for only those with something to
 * do cost anything.
 */
#ifndef SERVER_GATEWAY_GATE_H
#define SERVER_GATEWAY_GATE_H

#include <pthread.h>
#include <stdatomic.h>

#include "client/synod.h"
#include "server/base/readiness.h"
#include "server/base/tally.h"
#include "server/gateway/gateway.h"
#include "shared/net/transport.h"

#define gate_options gateway_options

/* Who asks; the texts are the gate's.  Nothing at all: the ensemble itself, which may do
 * everything.
 */
struct gate_who {
	const char *user; /* with `password`; or alone, since somebody else has made sure of him */
	/* Of "anonymous" it is a token that counts for nothing where no rules do. */
	const char *password;
	const char *token;
	const char *source; /* where the secret came from */
	/* The certificate that names `user` (shared/protocol/revocation.h), so that the member can
	 * stop the writes of a revoked one; or NULL. */
	const char *certificate;
};

struct gate {
	struct gate_options options;
	struct gate_who who;
	struct gate *whole;          /* whose part this is; NULL: it has a loop of its own */
	struct transport *transport; /* NULL: it serves handles alone */
	struct synod *synod;         /* opened when it is first needed */
	uint64_t now_ms;             /* of the whole: gate_now_ms() */
	int kick;                    /* an eventfd that ends a pause */
	int ready;                   /* an epoll set of all that the loop serves */
	/* Those whose handles may have something to do, since somebody has asked for them or the
	 * set says so: of the whole, a list. */
	struct gate *stirred, *next_stirred;
	bool is_stirred;
	bool is_disconnected; /* for good: gate_synod() opens no further handle */
	atomic_bool is_closing;
	pthread_t thread;
};

/* HAS_SOCKETS: there is a transport.  SYNOD_OK or NO_MEMORY.  gate_fini() in any case, when all
 * streams and listeners are closed. */
int gate_init(struct gate *gate, const struct gate_options *options, bool has_sockets);
void gate_fini(struct gate *gate);

/* Run the thread, called NAME; end it: set is_closing, and wait. */
int gate_start(struct gate *gate, void *(*run)(void *context), void *context);
void gate_stop(struct gate *gate);

/* Any thread: the next pause of the loop is none. */
void gate_wake(struct gate *gate);

/* Since an arbitrary point, at the beginning of the turn. */
uint64_t gate_now_ms(const struct gate *gate);

/* Wait for something to do, at most PAUSE_MS (-1: as long as it takes), and do it. */
void gate_turn(struct gate *gate, int pause_ms);

/* The handle; NULL: there is none, for the reason in the log. */
struct synod *gate_synod(struct gate *gate);

/* Close the handle for good.  Calls in flight get their results first. */
void gate_disconnect(struct gate *gate);

/* GATE is a part that the loop serves no longer: its handle is the caller's. */
void gate_leave(struct gate *gate);

/* Another one, with a loop of its own; or without, for questions to other members too.  Any thread.
 */
int gate_connect(const struct gate *gate, bool has_own_loop, struct synod **synod);

#endif
