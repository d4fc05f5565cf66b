/*
 * /v1/locks/PATH: locks for programs that call now and then.
 *
 * A lease contends in their place, and whoever names it can ask again: for the same place
 * in the queue, or for the token.  So a request that waits may end at any time, with its connection
 * too, and nothing is lost.  While it waits the lease is kept alive.
 */
#include <stdio.h>
#include <stdlib.h>

#include "server/gateway/http/internal.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

#define WAIT_MS     30000
#define WAIT_MAX_MS 600000

struct claim {
	struct claim *next; /* in door->claims, while it waits */
	struct exchange *exchange;
	struct synod_contend_options options;
	struct synod_watch *watch; /* of the contender, while it waits */
	uint64_t until_ms;
	/* The user may take the lock but not watch it, so the gateway watches the contender. */
	bool lacks_watch_permission;
};

static void on_place(void *context, const struct synod_result *result);

static void
end_claim(struct claim *claim, int error, const char *why)
{
	struct exchange *exchange = claim->exchange;

	free(claim);
	exchange_fail(exchange, error, why);
}

static void
contend(struct claim *claim)
{
	struct exchange *exchange = claim->exchange;
	struct synod *synod = gate_synod(&exchange->door->gate);
	int error = SYNOD_NO_MEMORY;

	claim->options.call = (struct synod_call){.done = on_place, .context = claim};
	if (synod != NULL)
		error = synod_contend(synod, tree_path(exchange), &claim->options, NULL);
	if (error != SYNOD_OK)
		end_claim(claim, error, NULL);
}

/* ---- answers ---- */

static void
answer_claim(struct claim *claim, const char *contender, uint64_t token, uint64_t ahead)
{
	struct exchange *exchange = claim->exchange;
	struct json_writer document = {0};

	json_open(&document, NULL, '{');
	json_string(&document, "lock", tree_path(exchange));
	json_string(&document, "contender", contender);
	json_number(&document, "lease", claim->options.lease);
	json_number(&document, "token", token);
	if (token == 0)
		json_number(&document, "ahead", ahead);
	json_close(&document, '}');
	free(claim);
	answer_document(exchange, token != 0 ? 200 : 202, &document);
}

/* ---- waiting ---- */

/* It is the caller's again. */
static void
end_wait(struct claim *claim)
{
	struct exchange *exchange = claim->exchange;
	struct claim **link = &exchange->door->claims;

	while (*link != claim)
		link = &(*link)->next;
	*link = claim->next;
	synod_watch_close(claim->watch);
	lease_release(exchange->door, claim->options.lease);
	claim->watch = NULL;
	exchange_waited(exchange);
	exchange->on_gone = NULL;
}

/* The place in the queue stays, as long as the lease does. */
static void
on_gone(struct exchange *exchange)
{
	struct claim *claim = exchange->work;

	end_wait(claim);
	free(claim);
	exchange_free(exchange);
}

static void
on_changes(struct claim *claim, const struct synod_event *event)
{
	const struct synod_change *last = &event->changes[event->change_count - 1];
	uint64_t token = 0;

	for (size_t i = 0; i < event->change_count; i++)
		if (event->changes[i].kind == SYNOD_GRANTED)
			token = event->changes[i].revision;
	if (last->kind != SYNOD_DELETED && token == 0)
		return;
	end_wait(claim);
	if (last->kind != SYNOD_DELETED && claim->lacks_watch_permission)
		contend(claim); /* the member decides whether the user still gets the token */
	else if (last->kind != SYNOD_DELETED)
		answer_claim(claim, last->path, token, 0);
	else if (last->cause == SYNOD_CAUSE_REQUEST)
		end_claim(claim, SYNOD_NOT_HELD, "somebody has taken it out of the queue");
	else
		end_claim(claim, SYNOD_NO_LEASE, NULL);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct claim *claim = context;

	(void)watch;
	if (event->kind == SYNOD_EVENT_CHANGES && event->change_count > 0) {
		on_changes(claim, event);
	} else if (event->kind == SYNOD_EVENT_STATE) {
		/* What has happened meanwhile is not kept: ask for the place once more. */
		end_wait(claim);
		contend(claim);
	} else if (event->kind == SYNOD_EVENT_END && event->error == SYNOD_DENIED &&
	           !claim->lacks_watch_permission) {
		claim->lacks_watch_permission = true;
		end_wait(claim);
		contend(claim);
	} else if (event->kind == SYNOD_EVENT_END) {
		end_wait(claim);
		end_claim(claim, event->error, event->message);
	}
}

/* False: too many wait already, and this one is told what is so now. */
static bool
begin_wait(struct claim *claim, const struct synod_result *result)
{
	struct exchange *exchange = claim->exchange;
	struct door *door = exchange->door;
	struct synod_watch_options options = {
		.from = result->revision + 1,
		.allow_stale = 1, /* the gateway's own watch, which counts against no limit */
		.on_event = on_event,
		.context = claim,
	};

	if (gate_now_ms(&door->gate) >= claim->until_ms || exchange->visitor == NULL ||
	    atomic_load(&door->gate.is_closing) ||
	    lease_hold(door, claim->options.lease) != SYNOD_OK)
		return false;
	if (synod_watch_open(claim->lacks_watch_permission ? door_own_synod(door)
	                                                   : door->gate.synod,
	                     result->node.path, &options, &claim->watch) != SYNOD_OK) {
		lease_release(door, claim->options.lease);
		return false;
	}
	claim->next = door->claims;
	door->claims = claim;
	exchange->work = claim;
	exchange->on_gone = on_gone;
	return true;
}

static void
on_place(void *context, const struct synod_result *result)
{
	struct claim *claim = context;

	if (result->error != SYNOD_OK) {
		end_claim(claim, result->error, result->message);
		return;
	}
	if (result->token == 0 && begin_wait(claim, result))
		return;
	if (result->token == 0)
		exchange_field(claim->exchange, "Retry-After", "1");
	answer_claim(claim, result->node.path, result->token, result->ahead);
}

void
locks_tick(struct door *door)
{
	bool is_closing = atomic_load(&door->gate.is_closing);
	struct claim *claim = door->claims;

	while (claim != NULL) {
		struct claim *next = claim->next;

		if (is_closing || gate_now_ms(&door->gate) >= claim->until_ms) {
			claim->until_ms = 0;
			end_wait(claim);
			contend(claim); /* how many are ahead by now */
		}
		claim = next;
	}
}

/* ---- requests ---- */

/* False: there is none, and the exchange was answered. */
static bool
read_lease(struct exchange *exchange, uint64_t *lease)
{
	if (!exchange_number(exchange, "lease", 0, lease))
		return false;
	if (*lease != 0)
		return true;
	exchange_refuse(exchange, 400, "a lock needs a lease that holds it",
	                "POST /v1/leases?ttl=30 grants one: name its id in ?lease=");
	return false;
}

static bool
read_time(struct exchange *exchange, const char *name, uint64_t otherwise_ms, uint64_t most_ms,
          uint64_t *milliseconds)
{
	char why[100];

	*milliseconds = otherwise_ms;
	if (!exchange_has(exchange, name) ||
	    (exchange_seconds(exchange, name, milliseconds) && *milliseconds <= most_ms))
		return true;
	snprintf(why, sizeof why, "%s is no number of seconds up to %u", name,
	         (unsigned)(most_ms / 1000));
	exchange_refuse(exchange, 400, why, "nothing was changed");
	return false;
}

static bool
read_claim(struct exchange *exchange, struct claim *claim)
{
	struct synod_contend_options *options = &claim->options;
	uint64_t wait_ms, delay_ms, holders;

	if (!read_lease(exchange, &options->lease) ||
	    !read_time(exchange, "wait", WAIT_MS, WAIT_MAX_MS, &wait_ms) ||
	    !read_time(exchange, "delay", 0, LOCK_DELAY_MAX_MS, &delay_ms) ||
	    !exchange_number(exchange, "holders", 1, &holders))
		return false;
	if (holders == 0 || holders > LOCK_LIMIT_MAX) {
		exchange_refuse(exchange, 400, "holders is a number from 1 to 10000",
		                "it says how many may hold the lock at a time");
		return false;
	}
	claim->exchange = exchange;
	claim->until_ms = gate_now_ms(&exchange->door->gate) + wait_ms;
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
	struct claim claim = {0}, *kept;

	if (!read_claim(exchange, &claim))
		return;
	kept = check_malloc(sizeof *kept);
	*kept = claim;
	contend(kept);
}

static void
on_withdrawn(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer document = {0};

	if (result->error != SYNOD_OK) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	json_open(&document, NULL, '{');
	json_string(&document, "lock", tree_path(exchange));
	json_number(&document, "revision", result->revision);
	json_number(&document, "token", result->token);
	json_close(&document, '}');
	answer_document(exchange, 200, &document);
}

void
lock_delete(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_call call = {.done = on_withdrawn, .context = exchange};
	uint64_t lease, token;
	int error = SYNOD_NO_MEMORY;

	if (!read_lease(exchange, &lease) || !exchange_number(exchange, "token", 0, &token))
		return;
	if (synod != NULL)
		error = synod_lease_withdraw(synod, tree_path(exchange), lease, token, &call, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}
