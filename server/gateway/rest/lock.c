/*
 * PUT and DELETE on /v1/locks/PATH: acquires and releases locks.
 *
 * The contender belongs to a lease, and repeating a request with that lease returns the same queue
 * position or token.  A waiting request can therefore end at any time, or lose its connection,
 * without losing anything.  The lease is renewed while the request waits.
 */
#include <stdio.h>
#include <stdlib.h>

#include "server/gateway/http/lease_renewal.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

#define WAIT_DEFAULT_MS 30000
#define WAIT_MAX_MS     600000

struct lock_request {
	struct lock_request *next; /* in rest_state.lock_waiters */
	struct exchange *exchange;
	struct synod_contend_options options;
	struct synod_watch *watch; /* of the contender, while it waits */
	uint64_t deadline_ms;
	/* The user may take the lock but not watch it, so the gateway watches the contender. */
	bool lacks_watch_permission;
};

static void on_contended(void *context, const struct synod_result *result);

static void
fail_request(struct lock_request *request, int error, const char *why)
{
	struct exchange *exchange = request->exchange;

	free(request);
	exchange_fail(exchange, error, why);
}

static void
contend(struct lock_request *request)
{
	struct exchange *exchange = request->exchange;
	struct synod *synod = exchange_synod(exchange);
	int error = SYNOD_NO_MEMORY;

	request->options.call = (struct synod_call){.done = on_contended, .context = request};
	if (synod != NULL)
		error = synod_contend(synod, request_path(exchange), &request->options, NULL);
	if (error != SYNOD_OK)
		fail_request(request, error, NULL);
}

/* ---- responses ---- */

static void
respond(struct lock_request *request, const char *contender, uint64_t token, uint64_t ahead)
{
	struct exchange *exchange = request->exchange;
	struct json_writer json = {0};

	json_open(&json, NULL, '{');
	json_string(&json, "lock", request_path(exchange));
	json_string(&json, "contender", contender);
	json_number(&json, "lease", request->options.lease);
	json_number(&json, "token", token);
	if (token == 0)
		json_number(&json, "ahead", ahead);
	json_close(&json, '}');
	free(request);
	exchange_answer_json(exchange, token != 0 ? 200 : 202, &json);
}

/* ---- waiting ---- */

/* Stop waiting.  The caller must complete or free REQUEST. */
static void
end_wait(struct lock_request *request)
{
	struct exchange *exchange = request->exchange;
	struct lock_request **link = &rest_state(exchange->user)->lock_waiters;

	while (*link != request)
		link = &(*link)->next;
	*link = request->next;
	synod_watch_close(request->watch);
	lease_unpin(exchange->user, request->options.lease);
	request->watch = NULL;
	exchange_waited(exchange);
	exchange->on_gone = NULL;
}

/* The contender keeps its queue position for as long as the lease lives. */
static void
on_gone(struct exchange *exchange)
{
	struct lock_request *request = exchange->work;

	end_wait(request);
	free(request);
	exchange_free(exchange);
}

static void
on_changes(struct lock_request *request, const struct synod_event *event)
{
	const struct synod_change *last = &event->changes[event->change_count - 1];
	uint64_t token = 0;

	for (size_t i = 0; i < event->change_count; i++)
		if (event->changes[i].kind == SYNOD_GRANTED)
			token = event->changes[i].revision;
	if (last->kind != SYNOD_DELETED && token == 0)
		return;
	end_wait(request);
	if (last->kind != SYNOD_DELETED && request->lacks_watch_permission)
		contend(request); /* the member decides whether the user still gets the token */
	else if (last->kind != SYNOD_DELETED)
		respond(request, last->path, token, 0);
	else if (last->cause == SYNOD_CAUSE_REQUEST)
		fail_request(request, SYNOD_NOT_HELD,
		             "the contender was removed from the queue by another request");
	else
		fail_request(request, SYNOD_NO_LEASE, NULL);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct lock_request *request = context;

	(void)watch;
	if (event->kind == SYNOD_EVENT_CHANGES && event->change_count > 0) {
		on_changes(request, event);
	} else if (event->kind == SYNOD_EVENT_STATE) {
		/* The changes have been compacted: query the position again. */
		end_wait(request);
		contend(request);
	} else if (event->kind == SYNOD_EVENT_END && event->error == SYNOD_DENIED &&
	           !request->lacks_watch_permission) {
		request->lacks_watch_permission = true;
		end_wait(request);
		contend(request);
	} else if (event->kind == SYNOD_EVENT_END) {
		end_wait(request);
		fail_request(request, event->error, event->message);
	}
}

/* Return false if the request cannot wait; the caller then reports its current position. */
static bool
begin_wait(struct lock_request *request, const struct synod_result *result)
{
	struct exchange *exchange = request->exchange;
	struct user_context *user = exchange->user;
	struct synod_watch_options options = {
		.from = result->revision + 1,
		.allow_stale = 1, /* the gateway's own watch, which counts against no limit */
		.on_event = on_event,
		.context = request,
	};

	if (user_context_now_ms(user) >= request->deadline_ms || exchange->connection == NULL ||
	    user_context_is_closing(user) || lease_pin(user, request->options.lease) != SYNOD_OK)
		return false;
	if (synod_watch_open(request->lacks_watch_permission ? user_context_privileged_synod(user)
	                                                     : user->client.synod,
	                     result->node.path, &options, &request->watch) != SYNOD_OK) {
		lease_unpin(user, request->options.lease);
		return false;
	}
	request->next = rest_state(user)->lock_waiters;
	rest_state(user)->lock_waiters = request;
	exchange->work = request;
	exchange->on_gone = on_gone;
	return true;
}

static void
on_contended(void *context, const struct synod_result *result)
{
	struct lock_request *request = context;

	if (result->error != SYNOD_OK) {
		fail_request(request, result->error, result->message);
		return;
	}
	if (result->token == 0 && begin_wait(request, result))
		return;
	if (result->token == 0)
		exchange_field(request->exchange, "Retry-After", "1");
	respond(request, result->node.path, result->token, result->ahead);
}

void
locks_tick(struct user_context *user)
{
	bool is_closing = user_context_is_closing(user);
	struct lock_request *request = rest_state(user)->lock_waiters;

	while (request != NULL) {
		struct lock_request *next = request->next;

		if (is_closing || user_context_now_ms(user) >= request->deadline_ms) {
			request->deadline_ms = 0;
			end_wait(request);
			contend(request); /* to report the current position */
		}
		request = next;
	}
}

/* ---- requests ---- */

/* Return false after responding with an error. */
static bool
read_lease(struct exchange *exchange, uint64_t *lease)
{
	if (!exchange_number(exchange, "lease", 0, lease))
		return false;
	if (*lease != 0)
		return true;
	exchange_refuse(exchange, 400, "the lease parameter is required",
	                "grant a lease with POST /v1/leases?ttl=30 and pass its id as ?lease=ID");
	return false;
}

static bool
read_time(struct exchange *exchange, const char *name, uint64_t default_ms, uint64_t max_ms,
          uint64_t *milliseconds)
{
	char why[100];

	*milliseconds = default_ms;
	if (!exchange_has(exchange, name) ||
	    (exchange_seconds(exchange, name, milliseconds) && *milliseconds <= max_ms))
		return true;
	snprintf(why, sizeof why, "%s must be a number of seconds from 0 to %u", name,
	         (unsigned)(max_ms / 1000));
	exchange_refuse(exchange, 400, why, "nothing was changed");
	return false;
}

static bool
parse_request(struct exchange *exchange, struct lock_request *request)
{
	struct synod_contend_options *options = &request->options;
	uint64_t wait_ms, delay_ms, holders;

	if (!read_lease(exchange, &options->lease) ||
	    !read_time(exchange, "wait", WAIT_DEFAULT_MS, WAIT_MAX_MS, &wait_ms) ||
	    !read_time(exchange, "delay", 0, LOCK_DELAY_MAX_MS, &delay_ms) ||
	    !exchange_number(exchange, "holders", 1, &holders))
		return false;
	if (holders == 0 || holders > LOCK_LIMIT_MAX) {
		exchange_refuse(exchange, 400, "holders must be a number from 1 to 10000",
		                "it sets the maximum number of concurrent holders");
		return false;
	}
	request->exchange = exchange;
	request->deadline_ms = user_context_now_ms(exchange->user) + wait_ms;
	options->value = exchange->body.bytes;
	options->size = exchange->body.size;
	options->shared = exchange_has(exchange, "shared");
	options->try_only = wait_ms == 0;
	options->limit = (unsigned)holders;
	options->delay_ms = (unsigned)delay_ms;
	return true;
}

void
lock_put(struct exchange *exchange)
{
	struct lock_request request = {0}, *copy;

	if (!parse_request(exchange, &request))
		return;
	copy = check_malloc(sizeof *copy);
	*copy = request;
	contend(copy);
}

static void
on_withdrawn(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};

	if (result->error != SYNOD_OK) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	json_open(&json, NULL, '{');
	json_string(&json, "lock", request_path(exchange));
	json_number(&json, "revision", result->revision);
	json_number(&json, "token", result->token);
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

void
lock_delete(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_call call = {.done = on_withdrawn, .context = exchange};
	uint64_t lease, token;
	int error = SYNOD_NO_MEMORY;

	if (!read_lease(exchange, &lease) || !exchange_number(exchange, "token", 0, &token))
		return;
	if (synod != NULL)
		error = synod_lease_withdraw(synod, request_path(exchange), lease, token, &call,
		                             NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}
