/*
 * Finds the address of this host that the ensemble's other clients can reach.
 *
 * A search tries the routes to the handle's endpoints and, if they are all on loopback, those to
 * the members' own addresses.  Resolving a name blocks, so a thread does that.  It may outlive the
 * handle, so it never calls it: a hook polls for its end.
 */
#include "client/internal/own_address.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/api/handle.h"
#include "client/internal/recipe_support.h"
#include "shared/net/address.h"
#include "shared/net/source_address.h"
#include "shared/net/wildcard.h"
#include "shared/protocol/fields.h"

#define POLL_MS 5

_Static_assert(OWN_ADDRESS_SIZE == SOURCE_ADDRESS_SIZE, "one holds the other");

struct search {
	atomic_uint references; /* the hook's and the thread's */
	struct synod *synod;
	struct synod_hook *_Atomic hook;
	struct synod_call call; /* `done` is NULL once it has been called */
	struct cancel_link cancel;
	struct trace trace;
	uint64_t end_ms;
	bool has_members;
	int family;

	/* The thread has these while it holds a reference. */
	struct buffer targets; /* the endpoints to try, each followed by a zero byte */
	char own[OWN_ADDRESS_SIZE];
};

/* ---- routes ---- */

static bool
is_external(const char *own)
{
	return own[0] != '\0' && !source_address_is_loopback(own);
}

bool
own_address_now(struct synod *synod, bool accepts_ipv6, char own[OWN_ADDRESS_SIZE])
{
	struct in6_addr number;
	struct address parts;
	const char *endpoint;

	if (handle_check(synod) != SYNOD_OK)
		return false;
	endpoint = endpoints_at(&synod->endpoints, 0);
	return address_parse(endpoint, &parts) == SYNOD_OK &&
	       inet_pton(endpoint[0] == '[' ? AF_INET6 : AF_INET, parts.host, &number) == 1 &&
	       source_address(endpoint, accepts_ipv6 ? AF_UNSPEC : AF_INET, own) &&
	       is_external(own);
}

static void
unrefer(void *context)
{
	struct search *search = context;

	if (atomic_fetch_sub(&search->references, 1) > 1)
		return;
	buffer_fini(&search->targets);
	free(search);
}

/* The first address counts, unless it is on loopback and a later one is not. */
static void *
try_targets(void *context)
{
	struct search *search = context;
	char address[SOURCE_ADDRESS_SIZE];

	for (size_t at = 0; at < search->targets.size && !is_external(search->own);) {
		const char *target = (const char *)search->targets.bytes + at;

		if (source_address(target, search->family, address) &&
		    (search->own[0] == '\0' || is_external(address)))
			stpcpy(search->own, address);
		at += strlen(target) + 1;
	}
	buffer_clear(&search->targets);
	unrefer(search);
	return NULL;
}

static int
start_thread(struct search *search)
{
	sigset_t all, before;
	pthread_t thread;
	int error;

	atomic_fetch_add(&search->references, 1);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = pthread_create(&thread, NULL, try_targets, search);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (error != 0) {
		atomic_fetch_sub(&search->references, 1);
		return SYNOD_NO_MEMORY;
	}
	pthread_detach(thread);
	synod_hook_after(search->hook, POLL_MS);
	return SYNOD_OK;
}

static void
add_target(struct buffer *targets, struct slice endpoint)
{
	if (endpoint.size == 0)
		return;
	buffer_append(targets, endpoint.bytes, endpoint.size);
	buffer_append(targets, "", 1);
}

/* ---- the search, in the handle's callbacks ---- */

static void
report(struct search *search, int error, const char *message)
{
	const struct synod_result result = {.error = error,
	                                    .message = message,
	                                    .node.path = error == SYNOD_OK ? search->own : NULL,
	                                    .failed_index = -1};
	const struct synod_call call = search->call;

	search->call.done = NULL;
	if (call.done != NULL)
		call.done(call.context, &result);
}

static void
finish(struct search *search, int error, const char *message)
{
	synod_hook_remove(search->hook);
	report(search, error, message);
}

static void
add_members(struct search *search, const struct synod_node *response, bool wants_peers)
{
	struct cursor cursor;

	cursor_init(&cursor, (struct slice){response->data, response->size});
	for (uint32_t left = cursor_array(&cursor); left > 0 && !cursor.failed; left--) {
		struct fields fields = fields_enter(&cursor, 4);
		struct slice peer, client;

		field_u64(&fields);
		field_string(&fields);
		peer = field_optional_string(&fields);
		client = field_optional_string(&fields);
		fields_leave(&fields);
		add_target(&search->targets, wants_peers ? peer : client);
	}
}

static void
on_members(void *context, const struct synod_result *result)
{
	struct search *search = context;

	if (result->error != SYNOD_OK) {
		finish(search, result->error, result->message);
		return;
	}
	search->has_members = true;
	add_members(search, &result->node, false);
	add_members(search, &result->node, true);
	synod_hook_after(search->hook, 0);
}

static int
advance(struct search *search)
{
	uint64_t now_ms = clock_now_ms(search->synod->clock);
	const struct synod_read_options members = {
		.call = {on_members, search, (unsigned)(search->end_ms - now_ms)},
		.consistency = SYNOD_LOCAL};

	if (atomic_load(&search->synod->is_close_called))
		return SYNOD_CLOSED;
	if (cancel_is_called(&search->cancel))
		return SYNOD_CANCELLED;
	if (now_ms >= search->end_ms)
		return SYNOD_TIMEOUT;
	if (atomic_load(&search->references) > 1) {
		synod_hook_after(search->hook, POLL_MS);
		return SYNOD_OK;
	}
	if (search->targets.failed)
		return SYNOD_NO_MEMORY;
	if (search->targets.size > 0)
		return start_thread(search);
	if (!is_external(search->own) && !search->has_members)
		return handle_call(search->synod, OP_MEMBERS, "/", NULL, 0, &members, NULL);
	if (search->own[0] != '\0')
		finish(search, SYNOD_OK, NULL);
	else
		finish(search, SYNOD_BAD_ARGUMENT,
		       "address: a wildcard, and this host has no route of its IP version to the "
		       "ensemble; give the address that callers use");
	return SYNOD_OK;
}

/* The library restores the thread's token and trace context when the callback returns. */
static void
on_time(void *context)
{
	struct search *search = context;
	int error;

	cancel_use(search->cancel.cancel);
	synod_trace_use(search->trace.text[0] != '\0' ? search->trace.text : NULL);
	error = advance(search);
	if (error != SYNOD_OK)
		finish(search, error, NULL);
}

/* A caller that runs the handle's loop must get its result before that loop stops. */
static void
on_close(void *context)
{
	const struct search *search = context;

	if (search->hook != NULL)
		synod_hook_after(search->hook, 0);
}

static void
on_gone(void *context)
{
	struct search *search = context;

	cancel_part(&search->cancel);
	report(search, SYNOD_CLOSED, NULL);
}

/* The next poll notices it. */
static void
on_cancel(void *context)
{
	(void)context;
}

int
own_address_find(struct synod *synod, bool accepts_ipv6, const struct synod_call *call)
{
	struct synod_hook_options hook = {
		.on_time = on_time, .on_close = on_close, .on_gone = on_gone, .on_free = unrefer};
	struct synod_hook *added = NULL;
	int error = synod != NULL ? handle_check(synod) : SYNOD_BAD_ARGUMENT;
	struct search *search = error == SYNOD_OK ? malloc(sizeof *search) : NULL;

	if (search == NULL)
		return error != SYNOD_OK ? error : SYNOD_NO_MEMORY;
	*search = (struct search){
		.references = 1,
		.synod = synod,
		.call = *call,
		.cancel.wake = on_cancel,
		.end_ms = clock_now_ms(synod->clock) +
	                  (call->timeout_ms != 0 ? call->timeout_ms
	                                         : synod->session->options.call_timeout_ms),
		.family = accepts_ipv6 ? AF_UNSPEC : AF_INET,
	};
	trace_read(slice_of(traceparent_of_thread()), &search->trace);
	for (unsigned i = 0; i < endpoints_count(&synod->endpoints); i++)
		add_target(&search->targets, slice_of(endpoints_at(&synod->endpoints, i)));
	hook.context = search;
	error = cancel_join(&search->cancel, cancel_of_thread());
	if (error == SYNOD_OK)
		error = synod_hook_add(synod, &hook, &added);
	if (error == SYNOD_OK) {
		search->hook = added;
		synod_hook_after(added, 0);
		return SYNOD_OK;
	}
	cancel_part(&search->cancel);
	unrefer(search);
	return error;
}

/* ---- blocking ---- */

struct blocked {
	struct waiter waiter;
	char own[OWN_ADDRESS_SIZE];
	char why[UPLINK_TEXT_MAX];
};

static void
on_found(void *context, const struct synod_result *result)
{
	struct blocked *blocked = context;

	if (result->error == SYNOD_OK)
		stpcpy(blocked->own, result->node.path);
	else if (result->message != NULL)
		snprintf(blocked->why, sizeof blocked->why, "%s", result->message);
	waiter_finish(&blocked->waiter, result->error, NULL);
}

int
own_address_replace(struct synod *synod, unsigned timeout_ms, const char **address,
                    char own[OWN_ADDRESS_SIZE], char *why, size_t why_size)
{
	struct blocked blocked = {0};
	int error;

	if (!address_is_wildcard(*address))
		return SYNOD_OK;
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return error;
	waiter_init(&blocked.waiter, false);
	error = own_address_find(synod, wildcard_accepts_ipv6(*address),
	                         &(struct synod_call){on_found, &blocked, timeout_ms});
	if (error == SYNOD_OK) {
		loop_wait(synod->loop, &blocked.waiter);
		error = blocked.waiter.error;
	}
	synod_leave(synod);
	snprintf(why, why_size, "%s", blocked.why);
	if (error == SYNOD_OK)
		*address = memcpy(own, blocked.own, OWN_ADDRESS_SIZE);
	return error;
}
