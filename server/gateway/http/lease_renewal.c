/*
 * Renews leases once, or for as long as a request waits.
 *
 * libsynod renews a lease until it is told to stop.  To renew it once, the gateway lets the library
 * run until the lease's deadline has moved past the one it had when the request arrived.
 */
#include "server/gateway/http/lease_renewal.h"

#include <stdlib.h>

#include "server/gateway/http/context_table.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"

#define TIMEOUT_MS     5000
#define RETRY_MS       100
#define ASSUMED_TTL_MS 10000 /* until the first keepalive returns the real TTL */

struct lease_renewal {
	struct lease_renewal *next;
	lease_renewed *done; /* NULL: cancelled */
	void *context;
	uint64_t lease;
	uint64_t ttl_ms;
	uint64_t started_ms;
	uint64_t requested_ms; /* when the last keepalive was requested */
	uint64_t deadline_ms;  /* of the lease, when the request arrived */
	bool has_ended;
};

struct pinned_lease {
	struct pinned_lease *next;
	uint64_t lease;
	unsigned count;
};

static void
on_lease_ended(void *context, uint64_t lease)
{
	struct user_context *user = context;

	for (struct lease_renewal *at = user->renewals; at != NULL; at = at->next)
		if (at->lease == lease)
			at->has_ended = true;
}

static struct pinned_lease **
find_pin(struct user_context *user, uint64_t lease)
{
	struct pinned_lease **link = &user->pinned_leases;

	while (*link != NULL && (*link)->lease != lease)
		link = &(*link)->next;
	return link;
}

static void
stop_if_unused(struct user_context *user, uint64_t lease)
{
	if (*find_pin(user, lease) != NULL)
		return;
	for (const struct lease_renewal *at = user->renewals; at != NULL; at = at->next)
		if (at->lease == lease)
			return;
	synod_lease_let_go(user->client.synod, lease);
}

/* ---- renewing once ---- */

/* Return the library's conservative deadline, accurate to 2 ms; 0 if it has none. */
static uint64_t
deadline_of(struct user_context *user, uint64_t lease)
{
	unsigned remaining_ms = synod_lease_remaining_ms(user->client.synod, lease);

	return remaining_ms > 0 ? clock_now_ms(clock_real()) + remaining_ms : 0;
}

int
lease_renew_once(struct user_context *user, uint64_t lease, uint64_t ttl_ms, lease_renewed *done,
                 void *context, struct lease_renewal **result)
{
	struct synod *synod = user_context_synod(user);
	struct lease_renewal *renewal;
	int error = SYNOD_NO_MEMORY;

	if (synod != NULL)
		error = synod_lease_keep(synod, lease, ttl_ms, on_lease_ended, user);
	/* SYNOD_EXISTS: another request is renewing it, and this one shares the outcome. */
	if (error != SYNOD_OK && error != SYNOD_EXISTS)
		return error;
	renewal = check_malloc(sizeof *renewal);
	*renewal = (struct lease_renewal){
		.next = user->renewals,
		.done = done,
		.context = context,
		.lease = lease,
		.ttl_ms = ttl_ms,
		.started_ms = user_context_now_ms(user),
		.requested_ms = user_context_now_ms(user),
		.deadline_ms = deadline_of(user, lease),
	};
	user->renewals = renewal;
	context_table_poll(user);
	if (result != NULL)
		*result = renewal;
	return SYNOD_OK;
}

void
lease_renewal_cancel(struct lease_renewal *renewal)
{
	renewal->done = NULL;
}

/* A keepalive sent right after the previous one, or the grant, does not move the deadline. */
static void
retry(struct user_context *user, struct lease_renewal *renewal)
{
	if (user_context_now_ms(user) < renewal->requested_ms + RETRY_MS)
		return;
	renewal->requested_ms = user_context_now_ms(user);
	synod_lease_keep(user->client.synod, renewal->lease, renewal->ttl_ms, on_lease_ended, user);
}

/* Return SYNOD_RETRY if there is no outcome yet. */
static int
outcome_of(struct user_context *user, const struct lease_renewal *renewal)
{
	if (renewal->has_ended)
		return SYNOD_NO_LEASE;
	if (deadline_of(user, renewal->lease) > renewal->deadline_ms + 2)
		return SYNOD_OK;
	return user_context_now_ms(user) > renewal->started_ms + TIMEOUT_MS ? SYNOD_TIMEOUT
	                                                                    : SYNOD_RETRY;
}

void
lease_renewals_turn(struct user_context *user)
{
	struct lease_renewal **link = &user->renewals;

	while (*link != NULL) {
		struct lease_renewal *renewal = *link;
		int outcome = outcome_of(user, renewal);

		if (outcome == SYNOD_RETRY) {
			retry(user, renewal);
			link = &renewal->next;
			continue;
		}
		*link = renewal->next;
		if (renewal->done != NULL)
			renewal->done(renewal->context, outcome, renewal->lease,
			              synod_lease_remaining_ms(user->client.synod, renewal->lease));
		stop_if_unused(user, renewal->lease);
		free(renewal);
	}
}

void
lease_renewals_stop(struct user_context *user)
{
	for (const struct lease_renewal *at = user->renewals; at != NULL; at = at->next)
		synod_lease_let_go(user->client.synod, at->lease);
	for (const struct pinned_lease *at = user->pinned_leases; at != NULL; at = at->next)
		synod_lease_let_go(user->client.synod, at->lease);
}

void
lease_renewals_fail(struct user_context *user)
{
	while (user->renewals != NULL) {
		struct lease_renewal *renewal = user->renewals;

		user->renewals = renewal->next;
		if (renewal->done != NULL)
			renewal->done(renewal->context, SYNOD_CLOSED, renewal->lease, 0);
		free(renewal);
	}
}

/* ---- pins ---- */

int
lease_pin(struct user_context *user, uint64_t lease)
{
	struct pinned_lease **link = find_pin(user, lease);

	if (*link == NULL) {
		int error = synod_lease_keep(user->client.synod, lease, ASSUMED_TTL_MS,
		                             on_lease_ended, user);

		if (error != SYNOD_OK)
			return error;
		*link = check_calloc(1, sizeof **link);
		(*link)->lease = lease;
	}
	(*link)->count++;
	return SYNOD_OK;
}

void
lease_unpin(struct user_context *user, uint64_t lease)
{
	struct pinned_lease **link = find_pin(user, lease), *pin = *link;

	CHECK(pin != NULL);

	if (--pin->count > 0)
		return;
	*link = pin->next;
	free(pin);
	stop_if_unused(user, lease);
}
