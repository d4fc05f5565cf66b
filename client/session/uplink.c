/* The uplink: its current connection, and the record of failures. */
#include "client/session/uplink.h"

#include <stdlib.h>
#include <string.h>

#include "client/session/uplink_internal.h"
#include "shared/base/error.h"
#include "shared/tls/tls.h"

#define PAUSE_MIN_US       20000
#define PAUSE_MAX_US       1000000

#define WRONG_PAUSE_MIN_US 10000000
#define WRONG_PAUSE_MAX_US 300000000

/* ---- failures and retries ---- */

bool
uplink_is_mismatch(int error)
{
	return (error >= SYNOD_WRONG_PROTOCOL && error <= SYNOD_WRONG_DISK) ||
	       error == SYNOD_UNTRUSTED || error == SYNOD_WRONG_LOGIN;
}

const char *
uplink_problem(const struct uplink *uplink, unsigned index)
{
	return uplink->problems[index] != NULL ? uplink->problems[index] : "";
}

void
uplink_forget_problem(struct uplink *uplink, unsigned index)
{
	free(uplink->problems[index]);
	uplink->problems[index] = NULL;
}

static void
remember_problem(struct uplink *uplink, unsigned index, int error, const char *why)
{
	bool is_sampled =
		uplink->route.entries[index].failures >= route_samples(&uplink->route, index);

	uplink->error = error;
	uplink->is_revoked = error == SYNOD_UNTRUSTED && strstr(why, TLS_OWN_IS_REVOKED) != NULL;
	uplink_forget_problem(uplink, index);
	uplink->problems[index] = strndup(why, UPLINK_WHY_MAX - 1);
	if (error == SYNOD_WRONG_LOGIN || uplink->is_revoked ||
	    (uplink_is_mismatch(error) && is_sampled))
		uplink->mismatches |= route_bit(index);
	else
		uplink->mismatches &= ~route_bit(index);
}

/* Return PAUSE after the first failed round, doubling up to MOST, with 25% jitter. */
static uint64_t
backoff_us(struct uplink *uplink, unsigned rounds, uint64_t pause, uint64_t most)
{
	for (unsigned i = 1; i < rounds && pause < most; i++)
		pause *= 2;
	if (pause > most)
		pause = most;
	return pause * 3 / 4 + clock_random(uplink->clock) % (pause / 2);
}

/* Give up the current connection; on_closed releases it. */
static void
abandon(struct uplink *uplink)
{
	struct connection *connection = uplink->connection;

	uplink->connection = NULL;
	buffer_clear(&uplink->output);
	uplink->pinged_us = 0;
	uplink->waiting_since_us = 0;
	if (connection != NULL && !connection->is_closing)
		connection_close(connection);
}

static void
double_timeouts(struct uplink *uplink)
{
	if (uplink->doublings < UPLINK_DOUBLINGS_MAX)
		uplink->doublings++;
}

void
uplink_note_problem(struct uplink *uplink, unsigned index, bool was_up, int error, const char *why)
{
	bool is_new = strncmp(uplink_problem(uplink, index), why, UPLINK_WHY_MAX - 1) != 0;

	remember_problem(uplink, index, error, why);
	uplink->failures++;
	uplink->wrong_logins = error == SYNOD_WRONG_LOGIN ? uplink->wrong_logins + 1 : 0;
	meter_add(&uplink->meter->failures, 1);
	uplink->handler->on_failure(uplink->owner, index, was_up, is_new);
	if (error == SYNOD_TIMEOUT &&
	    (was_up || uplink->failures % endpoints_count(uplink->endpoints) == 0))
		double_timeouts(uplink);
}

void
uplink_note_failure(struct uplink *uplink, unsigned index, bool was_up, int error, const char *why,
                    uint64_t now_us)
{
	struct route_entry *entry = &uplink->route.entries[index];

	if (entry->failures < UINT16_MAX)
		entry->failures++;
	entry->retry_us = now_us + backoff_us(uplink, entry->failures, PAUSE_MIN_US, PAUSE_MAX_US);
	route_pass(&uplink->route, index, now_us);
	uplink_note_problem(uplink, index, was_up, error, why);
}

void
uplink_reload(struct uplink *uplink, uint64_t now_us)
{
	struct buffer login = BUFFER_EMPTY;

	if (!uplink->reloads)
		return;
	uplink->reload_us = now_us + UPLINK_RELOAD_MS * UINT64_C(1000);
	uplink->handler->reload(uplink->owner, &login);
	if (!logins_update(&uplink->logins, &login) || uplink->wrong_logins == 0)
		return;
	uplink->wrong_logins = 0;
	uplink->mismatches = 0;
	uplink->retry_us = now_us;
}

/* Return true if another login may succeed, so that nothing has to end yet. */
static bool
note_rejection(struct uplink *uplink, uint64_t now_us)
{
	logins_on_rejected(&uplink->logins);
	uplink_reload(uplink, now_us);
	return logins_have_another(&uplink->logins);
}

static void
leave(struct uplink *uplink, int error, const char *why, uint64_t now_us)
{
	bool was_up = uplink->state == UPLINK_UP;

	if (error == SYNOD_WRONG_LOGIN && note_rejection(uplink, now_us))
		error = SYNOD_RETRY;
	if (was_up) {
		uplink->down_since_us = now_us;
		uplink_refresh_names(uplink, now_us);
		route_on_failure(&uplink->route, uplink->index, now_us - uplink->up_since_us,
		                 now_us);
	}
	uplink_note_failure(uplink, uplink->index, was_up, error, why, now_us);
	abandon(uplink);
	uplink->state = UPLINK_WAITING;
	uplink->tried |= route_bit(uplink->index);
	if (uplink->wrong_logins > 0 && uplink->is_rejection_final)
		uplink->retry_us = UINT64_MAX;
	else if (uplink->wrong_logins > 0 && uplink_is_rejected(uplink))
		uplink->retry_us = now_us + backoff_us(uplink, uplink->wrong_logins,
		                                       WRONG_PAUSE_MIN_US, WRONG_PAUSE_MAX_US);
	if (was_up)
		uplink->handler->on_down(uplink->owner);
}

void
uplink_fail(struct uplink *uplink, int error, const char *why, uint64_t now_us)
{
	uplink->grace_until_us = 0;
	leave(uplink, error, why, now_us);
}

void
uplink_replace(struct uplink *uplink, uint64_t now_us)
{
	/* A series of silent members must not postpone the report of an outage. */
	if (uplink->grace_until_us == 0)
		uplink->grace_until_us = uplink_silence_deadline_us(uplink);
	leave(uplink, SYNOD_TIMEOUT, UPLINK_SILENT_TEXT, now_us);
}

void
uplink_switch(struct uplink *uplink, int error, const char *why, uint64_t now_us)
{
	if (uplink_is_connected(uplink))
		uplink_fail(uplink, error, why, now_us);
}

void
uplink_on_renewed(struct uplink *uplink, uint64_t changed)
{
	uplink->mismatches &= ~changed;
	if (changed != 0 && uplink->state == UPLINK_UP)
		uplink_note_address(uplink, clock_now_us(uplink->clock));
	for (unsigned i = 0; i < ENDPOINTS_MAX; i++)
		if ((changed & UINT64_C(1) << i) != 0)
			uplink_forget_problem(uplink, i);
}

void
uplink_was_useful(struct uplink *uplink)
{
	uplink->was_useful = true;
	uplink->is_bound = true;
	if (uplink->failures == 0)
		return;
	uplink->failures = 0;
	for (unsigned i = 0; i < ENDPOINTS_MAX; i++) {
		uplink->route.entries[i].failures = 0;
		uplink->route.entries[i].retry_us = 0;
	}
}

bool
uplink_is_rejected(const struct uplink *uplink)
{
	unsigned count = endpoints_count(uplink->endpoints);
	uint64_t all = count >= 64 ? UINT64_MAX : (UINT64_C(1) << count) - 1;

	if (uplink->is_revoked ||
	    (uplink->wrong_logins > 0 && (!uplink->login_has_key || uplink->is_rejection_final)))
		return true;
	return (uplink->mismatches & all) == all;
}

void
uplink_describe(const struct uplink *uplink, char *text, size_t size)
{
	struct endpoint_problem problems[ENDPOINTS_MAX];
	unsigned count = endpoints_count(uplink->endpoints);

	for (unsigned i = 0; i < count; i++)
		problems[i] = (struct endpoint_problem){endpoints_at(uplink->endpoints, i),
		                                        uplink_problem(uplink, i)};
	endpoints_describe(problems, count, text, size);
}

/* ---- connections ---- */

void
uplink_release(struct uplink *uplink, struct connection *connection)
{
	connection_release(connection);
	uplink->open_connections--;
	if (uplink->state == UPLINK_STOPPED && uplink->open_connections == 0)
		uplink->handler->on_stopped(uplink->owner);
}

static void
on_closed(struct connection *connection, int error)
{
	struct uplink *uplink = connection->owner;
	char why[UPLINK_TEXT_MAX / 2] = UPLINK_CLOSED_TEXT;

	if (connection == uplink->connection) {
		if (error != SYNOD_CLOSED)
			connection_why(connection, error, why, sizeof why);
		uplink_fail(uplink, error, why, clock_now_us(uplink->clock));
	}
	uplink_release(uplink, connection);
}

static const struct connection_handler connection_handler = {uplink_on_frame, on_closed};

int
uplink_dial_at(struct uplink *uplink, unsigned index, const struct connection_handler *handler,
               uint64_t now_us, struct connection **connection)
{
	const char *address = endpoints_at(uplink->endpoints, index);
	unsigned dial_ms = (unsigned)(uplink_timeout_us(uplink, UPLINK_DIAL_MS * 1000) / 1000);
	int error;

	uplink_reload(uplink, now_us);
	error = connection_dial_nth(uplink->transport, address,
	                            uplink->route.entries[index].dials++, dial_ms, uplink->actor,
	                            handler, uplink, FRAME_CLIENT_MAX, now_us / 1000, connection);
	if (error == SYNOD_OK)
		uplink->open_connections++;
	return error;
}

static void
set_current(struct uplink *uplink, struct connection *connection, unsigned index, uint64_t now_us)
{
	connection->handler = &connection_handler;
	uplink->connection = connection;
	uplink->index = index;
	uplink->heard_us = now_us;
	uplink->members_version = 0;
	uplink->next_ping_us = now_us; /* find out whether it has a leader */
}

void
uplink_use(struct uplink *uplink, const struct uplink_attempt *attempt, uint64_t now_us)
{
	const struct buffer *login = &uplink->logins.sent;

	uplink_set_cluster(uplink, attempt);
	set_current(uplink, attempt->connection, attempt->index, now_us);
	uplink->route.entries[attempt->index].member = attempt->member;
	uplink->members_version = attempt->pong.members_version;
	if (attempt->is_probing && attempt->pong.away_ms == 0) {
		uplink_note_leader(uplink);
		uplink->next_ping_us += UPLINK_LISTEN_MS * UINT64_C(1000);
	}
	if (attempt->has_sent_login) {
		uplink->state = UPLINK_LOGGING_IN;
		return;
	}
	logins_choose(&uplink->logins);
	if (login->size == 0 && !login->failed) {
		uplink_go_up(uplink, now_us);
		return;
	}
	uplink->state = UPLINK_LOGGING_IN;
	uplink->login_us = uplink->waiting_since_us = now_us;
	buffer_append(&uplink->output, login->bytes, login->size);
	uplink->output.failed |= login->failed;
	uplink_flush(uplink, now_us);
}

void
uplink_adopt(struct uplink *uplink, struct connection *connection, unsigned index, uint64_t now_us)
{
	uplink_end_attempts(uplink);
	abandon(uplink);
	uplink->state = UPLINK_WAITING;
	uplink->handler->on_down(uplink->owner);
	set_current(uplink, connection, index, now_us);
	uplink_note_leader(uplink);
	uplink_was_useful(uplink);
	uplink_go_up(uplink, now_us);
}

void
uplink_start(struct uplink *uplink, uint64_t now_us)
{
	uplink->route.endpoints = uplink->endpoints;
	uplink->index = route_start(&uplink->route, clock_random(uplink->clock));
	uplink->state = UPLINK_WAITING;
	uplink->retry_us = uplink->down_since_us = now_us;
	uplink->refresh_us = uplink->first_dial_us = UINT64_MAX;
	uplink_on_time(uplink, now_us);
}

void
uplink_stop(struct uplink *uplink)
{
	uplink->state = UPLINK_STOPPED;
	uplink_end_attempts(uplink);
	abandon(uplink);
	if (uplink->open_connections == 0)
		uplink->handler->on_stopped(uplink->owner);
}

void
uplink_fini(struct uplink *uplink)
{
	buffer_fini(&uplink->output);
	logins_fini(&uplink->logins);
	for (unsigned i = 0; i < ENDPOINTS_MAX; i++)
		uplink_forget_problem(uplink, i);
}
