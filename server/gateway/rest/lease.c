/* /v1/leases: a time to live that nodes hang on, for programs that call now and then. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/http/internal.h"
#include "server/gateway/http/wings.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

#define KEEP_MS  5000
#define AGAIN_MS 100
#define GUESS_MS 10000 /* a lease's ttl, until the first keepalive is answered with it */

/*
 * The library keeps leases for as long as a handle wants them; here each request
 * keeps one once.  So it is kept until a keepalive that is younger than the request
 * was answered, which is when it can be counted on for longer than before.
 */
struct keeping {
	struct keeping *next;
	lease_kept *done; /* NULL: nobody waits any more */
	void *context;
	uint64_t lease;
	uint64_t ttl_ms;
	uint64_t since_ms;
	uint64_t asked_ms;    /* for a keepalive, the last time */
	uint64_t deadline_ms; /* that it had when the request came */
	bool has_ended;
};

/* A lease that is kept as long as somebody waits with it. */
struct held {
	struct held *next;
	uint64_t lease;
	unsigned count;
};

static void
on_granted(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer document = {0};
	char location[60];

	if (result->error != SYNOD_OK) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	snprintf(location, sizeof location, "/v1/leases/%llu", (unsigned long long)result->id);
	exchange_field(exchange, "Location", location);
	json_open(&document, NULL, '{');
	json_number(&document, "id", result->id);
	json_number(&document, "ttl_ms", result->ttl_ms);
	json_close(&document, '}');
	answer_document(exchange, 201, &document);
}

/* False: there is no good one, and the exchange was answered. */
static bool
read_ttl(struct exchange *exchange, uint64_t *ttl_ms)
{
	if (exchange_seconds(exchange, "ttl", ttl_ms) && *ttl_ms >= LEASE_TTL_MIN_MS &&
	    *ttl_ms <= LEASE_TTL_MAX_MS)
		return true;
	exchange_refuse(exchange, 400, "ttl is a number of seconds, from 1 to 604800",
	                "as in ?ttl=30: the lease ends when it is not kept for so long");
	return false;
}

void
leases_post(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_call call = {.done = on_granted, .context = exchange};
	uint64_t ttl_ms;
	int error = SYNOD_NO_MEMORY;

	if (!read_ttl(exchange, &ttl_ms))
		return;
	if (synod != NULL)
		error = synod_lease_grant(synod, ttl_ms, &call, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}

/* ---- keeping ---- */

static void
on_end(void *context, uint64_t lease)
{
	struct door *door = context;

	for (struct keeping *keeping = door->keepings; keeping != NULL; keeping = keeping->next)
		if (keeping->lease == lease)
			keeping->has_ended = true;
}

/* By the library's cautious clock, to two milliseconds; 0: none is known. */
static uint64_t
deadline_of(struct door *door, uint64_t lease)
{
	unsigned remaining_ms = synod_lease_remaining_ms(door->gate.synod, lease);

	return remaining_ms > 0 ? clock_now_ms(clock_real()) + remaining_ms : 0;
}

int
lease_keep_once(struct door *door, uint64_t lease, uint64_t ttl_ms, lease_kept *done, void *context,
                struct keeping **result)
{
	struct synod *synod = gate_synod(&door->gate);
	struct keeping *keeping;
	int error = SYNOD_NO_MEMORY;

	if (synod != NULL)
		error = synod_lease_keep(synod, lease, ttl_ms, on_end, door);
	/* Somebody else's request keeps it already: this one waits with it. */
	if (error != SYNOD_OK && error != SYNOD_EXISTS)
		return error;
	keeping = check_calloc(1, sizeof *keeping);
	*keeping = (struct keeping){
		.next = door->keepings,
		.done = done,
		.context = context,
		.lease = lease,
		.ttl_ms = ttl_ms,
		.since_ms = gate_now_ms(&door->gate),
		.asked_ms = gate_now_ms(&door->gate),
		.deadline_ms = deadline_of(door, lease),
	};
	door->keepings = keeping;
	wings_note_work(door);
	if (result != NULL)
		*result = keeping;
	return SYNOD_OK;
}

static void
on_gone(struct exchange *exchange)
{
	struct keeping *keeping = exchange->work;

	keeping->done = NULL;
	exchange_free(exchange);
}

static void
on_kept(void *context, int error, uint64_t lease, unsigned remaining_ms)
{
	struct exchange *exchange = context;
	struct json_writer document = {0};

	if (error != SYNOD_OK) {
		exchange_fail(exchange, error, NULL);
		return;
	}
	json_open(&document, NULL, '{');
	json_number(&document, "id", lease);
	json_number(&document, "remaining_ms", remaining_ms);
	json_close(&document, '}');
	answer_document(exchange, 200, &document);
}

void
leases_put(struct exchange *exchange)
{
	struct keeping *keeping;
	uint64_t id, ttl_ms;
	int error;

	if (!exchange_id(exchange, &id) || !read_ttl(exchange, &ttl_ms))
		return;
	error = lease_keep_once(exchange->door, id, ttl_ms, on_kept, exchange, &keeping);
	if (error != SYNOD_OK) {
		exchange_fail(exchange, error, NULL);
		return;
	}
	exchange->work = keeping;
	exchange->on_gone = on_gone;
}

/* A keepalive that left right after the last one, or the grant, cannot be told from that. */
static void
ask_again(struct door *door, struct keeping *keeping)
{
	if (gate_now_ms(&door->gate) < keeping->asked_ms + AGAIN_MS)
		return;
	keeping->asked_ms = gate_now_ms(&door->gate);
	synod_lease_keep(door->gate.synod, keeping->lease, keeping->ttl_ms, on_end, door);
}

/* SYNOD_RETRY: not yet. */
static int
outcome_of(struct door *door, const struct keeping *keeping)
{
	if (keeping->has_ended)
		return SYNOD_NO_LEASE;
	if (deadline_of(door, keeping->lease) > keeping->deadline_ms + 2)
		return SYNOD_OK;
	return gate_now_ms(&door->gate) > keeping->since_ms + KEEP_MS ? SYNOD_TIMEOUT : SYNOD_RETRY;
}

static struct held **
find_held(struct door *door, uint64_t lease)
{
	struct held **link = &door->held;

	while (*link != NULL && (*link)->lease != lease)
		link = &(*link)->next;
	return link;
}

static bool
is_wanted(struct door *door, uint64_t lease)
{
	if (*find_held(door, lease) != NULL)
		return true;
	for (const struct keeping *keeping = door->keepings; keeping != NULL;
	     keeping = keeping->next)
		if (keeping->lease == lease)
			return true;
	return false;
}

int
lease_hold(struct door *door, uint64_t lease)
{
	struct held **link = find_held(door, lease), *held = *link;
	int error = SYNOD_OK;

	if (held == NULL)
		error = synod_lease_keep(door->gate.synod, lease, GUESS_MS, on_end, door);
	if (error != SYNOD_OK)
		return error;
	if (held == NULL) {
		held = *link = check_calloc(1, sizeof *held);
		held->lease = lease;
	}
	held->count++;
	return SYNOD_OK;
}

void
lease_release(struct door *door, uint64_t lease)
{
	struct held **link = find_held(door, lease), *held = *link;

	CHECK(held != NULL);

	if (--held->count > 0)
		return;
	*link = held->next;
	free(held);
	if (!is_wanted(door, lease))
		synod_lease_let_go(door->gate.synod, lease);
}

void
leases_end(struct door *door)
{
	while (door->keepings != NULL) {
		struct keeping *keeping = door->keepings;

		door->keepings = keeping->next;
		if (keeping->done != NULL)
			keeping->done(keeping->context, SYNOD_CLOSED, keeping->lease, 0);
		free(keeping);
	}
}

void
leases_turn(struct door *door)
{
	struct keeping **link = &door->keepings;

	while (*link != NULL) {
		struct keeping *keeping = *link;
		int outcome = outcome_of(door, keeping);

		if (outcome == SYNOD_RETRY) {
			ask_again(door, keeping);
			link = &keeping->next;
			continue;
		}
		*link = keeping->next;
		if (keeping->done != NULL)
			keeping->done(keeping->context, outcome, keeping->lease,
			              synod_lease_remaining_ms(door->gate.synod, keeping->lease));
		if (!is_wanted(door, keeping->lease))
			synod_lease_let_go(door->gate.synod, keeping->lease);
		free(keeping);
	}
}
