/* The uplink: staggered connection attempts, until a member responds and can serve. */
#include <stdio.h>
#include <string.h>

#include "client/session/uplink_internal.h"
#include "shared/base/error.h"

#define STAGGER_US        UINT64_C(1000000)
#define URGENT_STAGGER_US UINT64_C(250000)
#define URGENT_US         UINT64_C(5000000) /* before a session or lease expires */
#define URGENT_MAX        8                 /* pending attempts */
#define OVERDUE_US        ((UPLINK_DIAL_MS + UPLINK_HELLO_MS) * UINT64_C(1000))

static uint64_t
earlier(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static uint64_t
later(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* ---- outcomes ---- */

static struct uplink_attempt *
find_attempt(struct uplink *uplink, const struct connection *connection)
{
	for (unsigned i = 0; i < uplink->attempt_count; i++)
		if (uplink->attempts[i].connection == connection)
			return &uplink->attempts[i];
	return NULL;
}

/* Remove ATTEMPT from the pending ones, and return a copy. */
static struct uplink_attempt
take(struct uplink *uplink, struct uplink_attempt *attempt)
{
	struct uplink_attempt taken = *attempt;
	const struct uplink_attempt *last = &uplink->attempts[--uplink->attempt_count];

	memmove(attempt, attempt + 1, (size_t)(last - attempt) * sizeof *attempt);
	return taken;
}

static void
drop(struct uplink *uplink, struct uplink_attempt *attempt)
{
	struct connection *connection = take(uplink, attempt).connection;

	if (connection != NULL && !connection->is_closing)
		connection_close(connection);
}

void
uplink_end_attempts(struct uplink *uplink)
{
	while (uplink->attempt_count > 0)
		drop(uplink, uplink->attempts);
	uplink->tried = uplink->failed = 0;
	uplink->first_dial_us = UINT64_MAX;
}

static void
fail(struct uplink *uplink, struct uplink_attempt *attempt, int error, const char *why,
     uint64_t now_us)
{
	const char *doubt =
		uplink_is_mismatch(error) ? uplink_doubt_address(uplink, attempt) : NULL;

	if (doubt != NULL) {
		error = SYNOD_RETRY;
		why = doubt;
	}
	uplink->failed |= route_bit(attempt->index);
	uplink_note_failure(uplink, attempt->index, false, error,
	                    why != NULL ? why : error_text(error), now_us);
	drop(uplink, attempt);
}

static void
send_frames(struct uplink *uplink, struct uplink_attempt *attempt, const struct buffer *frames)
{
	meter_add(&uplink->meter->sent_bytes, frames->size);
	connection_write(attempt->connection, buffer_slice(frames));
	connection_flush(attempt->connection);
}

/* A login can wait in a queue for much longer than the current member pauses, so its connection
 * stays meanwhile.  It must end first if the login has changed, because only one can be current. */
static bool
may_log_in_early(const struct uplink *uplink)
{
	const struct logins *logins = &uplink->logins;

	return uplink->state == UPLINK_UP && logins->sent.size > 0 &&
	       slice_equal(buffer_slice(&logins->sent), buffer_slice(&logins->newest));
}

/* The member has responded: use it, unless it cannot serve or the current one is back. */
static void
finish(struct uplink *uplink, struct uplink_attempt *attempt, uint64_t now_us)
{
	const char *why = NULL;
	int error = uplink_check_cluster(uplink, attempt, now_us, &why);

	if (error != SYNOD_OK) {
		fail(uplink, attempt, error, why, now_us);
	} else if (attempt->pong.away_ms >= UPLINK_AWAY_MS) {
		uplink_note_away(uplink, attempt->index);
		fail(uplink, attempt, SYNOD_NO_QUORUM, UPLINK_AWAY_TEXT, now_us);
	} else if (uplink_is_connected(uplink) && uplink_heard_us(uplink) > attempt->dialled_us) {
		uplink_end_attempts(uplink);
	} else if (!attempt->has_sent_login && may_log_in_early(uplink)) {
		attempt->has_sent_login = true;
		send_frames(uplink, attempt, &uplink->logins.sent);
	} else {
		struct uplink_attempt winner = take(uplink, attempt);

		if (uplink->state == UPLINK_UP)
			uplink_replace(uplink, now_us);
		else if (uplink->state == UPLINK_LOGGING_IN)
			uplink_fail_timeout(uplink, now_us);
		uplink_end_attempts(uplink);
		uplink_use(uplink, &winner, now_us);
	}
}

static void
on_hello(struct uplink *uplink, struct uplink_attempt *attempt, const struct frame *frame,
         uint64_t now_us)
{
	struct hello hello;
	const char *why;
	int error = uplink_read_hello(frame, &hello, &why);

	if (error != SYNOD_OK) {
		fail(uplink, attempt, error, why, now_us);
		return;
	}
	attempt->has_hello = true;
	attempt->member = hello.member_id;
	attempt->has_cluster = hello.cluster_id.bytes != NULL;
	if (attempt->has_cluster)
		memcpy(attempt->cluster_id, hello.cluster_id.bytes, CLUSTER_ID_SIZE);
	if (!attempt->is_probing)
		finish(uplink, attempt, now_us);
}

static void
on_login(struct uplink *uplink, struct uplink_attempt *attempt, const struct frame *frame,
         uint64_t now_us)
{
	const struct connection *connection = attempt->connection;

	if (frame->type != FRAME_RESPONSE)
		return;
	finish(uplink, attempt, now_us);
	if (uplink->connection == connection)
		uplink_on_login_frame(uplink, frame, now_us);
}

static int
on_frame(struct connection *connection, const struct frame *frame)
{
	struct uplink *uplink = connection->owner;
	struct uplink_attempt *attempt = find_attempt(uplink, connection);
	uint64_t now_us = clock_now_us(uplink->clock);
	char why[UPLINK_TEXT_MAX / 2];

	if (attempt == NULL)
		return SYNOD_OK;
	meter_add(&uplink->meter->received_bytes, FRAME_HEADER_SIZE + frame->body.size);
	if (frame->type == FRAME_REFUSED)
		fail(uplink, attempt, uplink_read_refusal(frame, why, sizeof why), why, now_us);
	else if (!attempt->has_hello)
		on_hello(uplink, attempt, frame, now_us);
	else if (attempt->has_sent_login)
		on_login(uplink, attempt, frame, now_us);
	else if (frame->type == FRAME_PONG &&
	         handshake_read_pong(frame, &attempt->pong) != SYNOD_OK)
		fail(uplink, attempt, SYNOD_BAD_MESSAGE, NULL, now_us);
	else if (frame->type == FRAME_PONG)
		finish(uplink, attempt, now_us);
	return SYNOD_OK;
}

static void
on_closed(struct connection *connection, int error)
{
	struct uplink *uplink = connection->owner;
	struct uplink_attempt *attempt = find_attempt(uplink, connection);
	char why[UPLINK_TEXT_MAX / 2] = UPLINK_CLOSED_TEXT;

	if (attempt != NULL) {
		if (error != SYNOD_CLOSED)
			connection_why(connection, error, why, sizeof why);
		fail(uplink, attempt, error, why, clock_now_us(uplink->clock));
	}
	uplink_release(uplink, connection);
}

/* ---- starting attempts ---- */

/* Return true if a member without a leader at endpoint INDEX is to be skipped. */
static bool
should_probe(const struct uplink *uplink, unsigned index, uint64_t now_us)
{
	unsigned samples = route_samples(&uplink->route, index);

	if (samples > 1 && uplink->owner_expiry_us > now_us &&
	    uplink->owner_expiry_us - now_us <= URGENT_US)
		return true;
	/* Further samples would take too long between silent attempts. */
	for (unsigned i = 0; i < uplink->attempt_count; i++)
		if (uplink->attempts[i].index == index)
			return uplink->route.entries[index].away_count == 0;
	return (samples > 1 || endpoints_count(uplink->endpoints) > 1) &&
	       uplink->route.entries[index].away_count < samples;
}

static void
start(struct uplink *uplink, unsigned index, uint64_t now_us)
{
	static const struct connection_handler handler = {on_frame, on_closed};
	struct buffer frames = BUFFER_EMPTY;
	struct uplink_attempt *attempt;
	int error = SYNOD_NO_MEMORY;

	if (uplink->attempt_count == UPLINK_ATTEMPTS_MAX)
		drop(uplink, uplink->attempts);
	if (uplink->first_dial_us == UINT64_MAX)
		uplink->first_dial_us = now_us;
	if (uplink->attempt_count > 0 || uplink_is_connected(uplink))
		route_pass(&uplink->route, index, now_us);
	uplink->tried |= route_bit(index);
	attempt = &uplink->attempts[uplink->attempt_count];
	*attempt = (struct uplink_attempt){.index = index,
	                                   .dialled_us = now_us,
	                                   .is_probing = should_probe(uplink, index, now_us)};
	uplink->attempt_count++;
	uplink_write_hello(&frames);
	if (attempt->is_probing)
		handshake_write_ping(&frames, ++uplink->ping_number);
	if (!frames.failed)
		error = uplink_dial_at(uplink, index, &handler, now_us, &attempt->connection);
	if (error == SYNOD_OK)
		send_frames(uplink, attempt, &frames);
	else
		fail(uplink, attempt, error, NULL, now_us);
	buffer_fini(&frames);
}

/* When to add an attempt to PENDING others, of which the latest began at SINCE_US. */
static uint64_t
staggered_us(const struct uplink *uplink, unsigned pending, uint64_t since_us)
{
	uint64_t delay_us = later(uplink_timeout_us(uplink, STAGGER_US),
	                          STAGGER_US << earlier(pending - 1, UPLINK_DOUBLINGS_MAX));
	uint64_t least_us = earlier(URGENT_STAGGER_US << (pending - 1), STAGGER_US);
	uint64_t at_us = since_us + uplink_limit_us(uplink, delay_us, least_us, since_us, 4);
	uint64_t urgent_us = later(uplink->owner_expiry_us, URGENT_US) - URGENT_US;

	if (uplink->owner_expiry_us <= since_us || pending >= URGENT_MAX ||
	    !route_has_shared(&uplink->route))
		return at_us;
	return earlier(at_us, later(urgent_us, since_us + URGENT_STAGGER_US));
}

/*
 * When endpoint INDEX may be dialled.  An endpoint that has failed follows its own schedule: it
 * neither waits for silent ones, nor delays them.  Shared endpoints and the others are two groups,
 * because a firewall may hide either.  The group that begins later counts the other one as a single
 * attempt, made when the search began.
 */
static uint64_t
due_us(const struct uplink *uplink, unsigned index)
{
	bool is_shared = route_is_shared(&uplink->route, index);
	uint64_t latest_us = uplink->first_dial_us;
	unsigned pending = 0;

	if (!is_shared && uplink_is_connected(uplink) && index == uplink->index)
		return UINT64_MAX;
	for (unsigned i = 0; i < uplink->attempt_count; i++) {
		const struct uplink_attempt *attempt = &uplink->attempts[i];

		if (attempt->index == index && !is_shared && !attempt->is_overdue)
			return UINT64_MAX;
		if (attempt->index != index &&
		    (uplink->failed & (route_bit(index) | route_bit(attempt->index))) != 0)
			continue;
		if (route_is_shared(&uplink->route, attempt->index) == is_shared) {
			latest_us = attempt->dialled_us;
			pending++;
		} else if (pending == 0) {
			pending = 1;
		}
	}
	return later(uplink->route.entries[index].retry_us,
	             pending > 0 ? staggered_us(uplink, pending, latest_us) : 0);
}

/* Return the endpoints to choose from: none is repeated before all current ones were tried, except
 * that shared ones do not wait for the other group while an attempt is silent. */
static uint64_t
candidates(const struct uplink *uplink)
{
	unsigned count = endpoints_count(uplink->endpoints);
	uint64_t all = 0, shared = 0, untried = 0;

	for (unsigned i = 0; i < count; i++) {
		all |= route_bit(i);
		if (route_is_shared(&uplink->route, i))
			shared |= route_bit(i);
		if (!endpoints_is_retired(uplink->endpoints, i))
			untried |= route_bit(i) & ~uplink->tried;
	}
	if (uplink_is_connected(uplink))
		untried &= ~route_bit(uplink->index);
	if (untried == 0)
		return all;
	return uplink->attempt_count > 0 && (untried & shared) == 0 ? untried | shared : untried;
}

/* Return the time of the next attempt.  *DUE receives the endpoints that are due at NOW_US. */
static uint64_t
plan(const struct uplink *uplink, uint64_t now_us, uint64_t *due)
{
	uint64_t from_us = uplink_search_us(uplink), next_us = UINT64_MAX;
	uint64_t choices = from_us != UINT64_MAX ? candidates(uplink) : 0;

	*due = 0;
	for (unsigned i = 0; choices != 0; i++, choices >>= 1) {
		uint64_t at_us =
			(choices & 1) != 0 ? later(from_us, due_us(uplink, i)) : UINT64_MAX;

		next_us = earlier(next_us, at_us);
		if (at_us <= now_us)
			*due |= route_bit(i);
	}
	return next_us;
}

/* ---- time ---- */

/* When a silent attempt is reported, and after that, when it is closed. */
static uint64_t
timeout_us(const struct uplink *uplink, const struct uplink_attempt *attempt)
{
	if (attempt->is_overdue)
		return attempt->dialled_us + (OVERDUE_US << UPLINK_DOUBLINGS_MAX);
	return attempt->dialled_us + uplink_timeout_us(uplink, OVERDUE_US);
}

void
uplink_attempts_on_time(struct uplink *uplink, uint64_t now_us)
{
	uint64_t due;

	for (unsigned i = uplink->attempt_count; i-- > 0;) {
		struct uplink_attempt *attempt = &uplink->attempts[i];

		if (now_us < timeout_us(uplink, attempt))
			continue;
		if (attempt->is_overdue) {
			drop(uplink, attempt);
			continue;
		}
		attempt->is_overdue = true;
		uplink_note_problem(uplink, attempt->index, false, SYNOD_TIMEOUT,
		                    "the handshake timed out");
	}
	if (plan(uplink, now_us, &due) <= now_us)
		start(uplink, route_next(&uplink->route, due, now_us), now_us);
}

uint64_t
uplink_attempts_next_us(const struct uplink *uplink)
{
	uint64_t due;
	uint64_t next_us = plan(uplink, 0, &due);

	for (unsigned i = 0; i < uplink->attempt_count; i++)
		next_us = earlier(next_us, timeout_us(uplink, &uplink->attempts[i]));
	return next_us;
}
