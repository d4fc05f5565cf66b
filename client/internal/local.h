/*
 * Handles for the gateways of synodd, which reach their member in process.
 *
 * This header is not installed, and libsynod does not export the functions.  A gateway must not
 * make a blocking call inside poller_turn(), which defers the actors that the call waits for.
 */
#ifndef CLIENT_INTERNAL_LOCAL_H
#define CLIENT_INTERNAL_LOCAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct synod;
struct synod_call;
struct synod_members;
struct synod_options;
struct synod_read_options;
struct synod_result;
struct trace;
struct transport;

#define LOCAL_ACL_CHANGED 5

struct local_options {
	/* The filter on which the member listens for clients (shared/net/transport_local.h).  Other
	 * members are reached over the network, as the handle's options say. */
	struct transport *server;
	const char *alias;  /* the member's advertised address, or NULL */
	const char *caller; /* the address of the gateway's client, or NULL */
	/* The gateway vouches for the user in the options' login, as the member's key would.
	 * Without a user, the handle has every permission.  Other members accept this only together
	 * with a member's certificate. */
	bool vouches;
	/* Watches also deliver a change of the kind LOCAL_ACL_CHANGED when a node's ACL is set. */
	bool wants_acl_changes;
	/* Required with own_loop, where it replaces synod_fd(): call synod_dispatch() soon.  It is
	 * called on any thread, until synod_close() returns, and must not block. */
	void (*wake)(void *context);
	void *context;
};

/* Like synod_open().  The handle has no descriptor of its own. */
int handle_open_local(const struct synod_options *options, const struct local_options *local,
                      struct synod **synod);

/* Return the Unix time in ms at which the handle's token expires, as of its last login, or 0. */
uint64_t handle_token_expiry(struct synod *synod);

/*
 * Start OP, which is OP_KV_READ or OP_KV_WRITE, with the encoded REQUEST.  The encoded response is
 * result->node.data.  Only `call` of OPTIONS applies, and for a read `consistency` and `at_least`.
 *
 * Without a REQUEST, OP may also be OP_MEMBERS, or OP_ACCESS, for which result->node.data is the
 * name of the handle's user: empty or NULL for an anonymous client.
 */
int handle_call(struct synod *synod, uint8_t op, const char *path, const void *request, size_t size,
                const struct synod_read_options *options, struct synod_result **result);

/* Like synod_trace_use(), and the writes of this thread also name trace->caller as their author's
 * address. */
void handle_use_trace(const struct trace *trace);

/* For the CLI: renew the session ten times per timeout instead of three. */
void handle_renew_often(struct synod *synod);

/* Like synod_txn(), with an encoded BODY, which may contain a SET_STAT or a NACK. */
int handle_txn(struct synod *synod, const void *body, size_t size, const struct synod_call *how,
               struct synod_result **result);

/* For the CLI: where `reserved` in struct synod_stat has the fields of struct imported_zxids. */
enum {
	LOCAL_CZXID,
	LOCAL_MZXID,
	LOCAL_PZXID
};

/* For the CLI: like synod_members(), but the list reflects every change that was acknowledged
 * before the call.  It needs a quorum.  TIMEOUT_MS applies to each endpoint that is tried. */
int handle_current_members(struct synod *synod, unsigned timeout_ms,
                           struct synod_members **members);

/* What synod_fd() returns for such a handle with own_loop.  A recipe that has to wait then uses
 * the functions below instead of poll(). */
#define HANDLE_FD_LOCAL (-2)

/* Wait until synod_dispatch() has work, or there has been a dispatch or an interrupt since
 * handle_turns() returned TURNS. */
uint64_t handle_turns(struct synod *synod);
void handle_await_work(struct synod *synod, uint64_t turns);
void handle_interrupt(struct synod *synod);

/* A random number from the handle's clock, which the simulator makes reproducible. */
uint64_t handle_random(struct synod *synod);

#endif
