/* Finding a member that answers, and noticing when it no longer does. */
#include "client/session/uplink.h"

#include <stdio.h>
#include <string.h>

#include "client/synod.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"
#include "shared/protocol/fields.h"
#include "shared/protocol/login.h"
#include "shared/tls/tls.h"

#define PAUSE_MIN_US       20000
#define PAUSE_MAX_US       1000000
#define SOFTWARE           "libsynod " SYNOD_VERSION

#define WRONG_PAUSE_MIN_US 10000000
#define WRONG_PAUSE_MAX_US 300000000

/* ---- failing and trying again ---- */

static bool
is_mismatch(int error)
{
	return (error >= SYNOD_WRONG_PROTOCOL && error <= SYNOD_WRONG_DISK) ||
	       error == SYNOD_UNTRUSTED || error == SYNOD_WRONG_LOGIN;
}

static void
remember_problem(struct uplink *uplink, int error, const char *why)
{
	uint64_t bit = UINT64_C(1) << (uplink->index % 64);

	uplink->error = error;
	uplink->is_revoked = error == SYNOD_UNTRUSTED && strstr(why, TLS_OWN_IS_REVOKED) != NULL;
	snprintf(uplink->problems[uplink->index], UPLINK_WHY_MAX, "%s", why);
	if (is_mismatch(error))
		uplink->mismatches |= bit;
	else
		uplink->mismatches &= ~bit;
}

/* PAUSE after the first round in vain, doubling to MOST; three quarters to five quarters of it. */
static uint64_t
pause_us(struct uplink *uplink, unsigned rounds, uint64_t pause, uint64_t most)
{
	for (unsigned i = 1; i < rounds && pause < most; i++)
		pause *= 2;
	if (pause > most)
		pause = most;
	return pause * 3 / 4 + clock_random(uplink->clock) % (pause / 2);
}

/* What was dialled beside the last connection takes its place. */
static void
take_beside(struct uplink *uplink)
{
	uplink->failures++;
	uplink->connection = uplink->beside.connection;
	uplink->index = uplink->beside.index;
	uplink->dialled_us = uplink->beside.dialled_us;
	uplink->state = UPLINK_GREETING;
	uplink->beside.connection = NULL;
}

static void
try_next(struct uplink *uplink, uint64_t now_us)
{
	unsigned count = endpoints_count(uplink->endpoints);

	if (uplink->beside.connection != NULL) {
		take_beside(uplink);
		return;
	}
	do {
		uplink->failures++;
		uplink->index = (uplink->index + 1) % count;
	} while (uplink->failures < count &&
	         endpoints_is_retired(uplink->endpoints, uplink->index));
	uplink->state = UPLINK_WAITING;
	uplink->retry_us = now_us;
	if (uplink->wrong_logins > 0 && uplink_is_hopeless(uplink))
		uplink->retry_us += pause_us(uplink, uplink->wrong_logins, WRONG_PAUSE_MIN_US,
		                             WRONG_PAUSE_MAX_US);
	else if (uplink->failures % count == 0)
		uplink->retry_us +=
			pause_us(uplink, uplink->failures / count, PAUSE_MIN_US, PAUSE_MAX_US);
}

static void
drop_beside(struct uplink *uplink)
{
	struct connection *connection = uplink->beside.connection;

	uplink->beside.connection = NULL;
	if (connection != NULL)
		connection_close(connection);
}

/* The present connection is no longer ours; its on_closed releases it. */
static void
abandon(struct uplink *uplink)
{
	struct connection *connection = uplink->connection;

	uplink->connection = NULL;
	uplink->is_logging_in = false;
	buffer_clear(&uplink->output);
	uplink->pinged_us = 0;
	uplink->waiting_since_us = 0;
	if (connection != NULL)
		connection_close(connection);
}

static void
grow_patience(struct uplink *uplink)
{
	if (uplink->patience < UPLINK_PATIENCE_MAX && !PLANTED(LEAVES_THE_SLOW))
		uplink->patience++;
}

static void
fail(struct uplink *uplink, int error, const char *why, uint64_t now_us)
{
	bool was_up = uplink->state == UPLINK_UP;
	bool is_news = strncmp(uplink->problems[uplink->index], why, UPLINK_WHY_MAX - 1) != 0;

	if (was_up)
		uplink->down_since_us = now_us;
	remember_problem(uplink, error, why);
	uplink->wrong_logins = error == SYNOD_WRONG_LOGIN ? uplink->wrong_logins + 1 : 0;
	meter_add(&uplink->meter->failures, 1);
	uplink->handler->on_failure(uplink->owner, was_up, is_news);
	abandon(uplink);
	try_next(uplink, now_us);
	if (error == SYNOD_TIMEOUT &&
	    (was_up || uplink->failures % endpoints_count(uplink->endpoints) == 0))
		grow_patience(uplink);
	if (was_up)
		uplink->handler->on_down(uplink->owner);
}

static bool
is_connected(const struct uplink *uplink)
{
	return uplink->state == UPLINK_GREETING || uplink->state == UPLINK_UP;
}

void
uplink_switch(struct uplink *uplink, int error, const char *why, uint64_t now_us)
{
	if (is_connected(uplink))
		fail(uplink, error, why, now_us);
}

void
uplink_on_renewed(struct uplink *uplink, uint64_t changed)
{
	uplink->mismatches &= ~changed;
	for (unsigned i = 0; i < ENDPOINTS_MAX; i++)
		if ((changed & UINT64_C(1) << i) != 0)
			uplink->problems[i][0] = '\0';
}

uint64_t
uplink_patience_us(const struct uplink *uplink, uint64_t limit_us)
{
	uint64_t end_us = (limit_us << uplink->patience) +
	                  UPLINK_LATE_TIMES * transport_late_us(uplink->transport);

	return end_us < limit_us << UPLINK_PATIENCE_MAX ? end_us : limit_us << UPLINK_PATIENCE_MAX;
}

uint64_t
uplink_bounded_us(const struct uplink *uplink, uint64_t limit_us, uint64_t since_us, unsigned share)
{
	uint64_t patience_us = uplink_patience_us(uplink, limit_us);
	uint64_t bound_us;

	if (uplink->at_stake_us <= since_us || PLANTED(PATIENCE_COSTS_SESSIONS))
		return patience_us;
	bound_us = (uplink->at_stake_us - since_us) / share;
	if (bound_us < limit_us)
		bound_us = limit_us;
	return patience_us < bound_us ? patience_us : bound_us;
}

uint64_t
uplink_silence_us(const struct uplink *uplink)
{
	return uplink_patience_us(uplink, uplink->silence_ms * UINT64_C(1000));
}

void
uplink_note_answer(struct uplink *uplink, uint64_t took_us)
{
	if (took_us < uplink->silence_ms * UINT64_C(250))
		uplink->patience = 0;
}

void
uplink_was_useful(struct uplink *uplink)
{
	uplink->was_useful = true;
	uplink->is_bound = true;
	uplink->failures = 0;
}

bool
uplink_is_hopeless(const struct uplink *uplink)
{
	unsigned count = endpoints_count(uplink->endpoints);
	uint64_t all = count >= 64 ? UINT64_MAX : (UINT64_C(1) << count) - 1;

	if (uplink->is_revoked || (uplink->wrong_logins > 0 && !uplink->login_has_key))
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
		                                        uplink->problems[i]};
	endpoints_describe(problems, count, text, size);
}

/* ---- frames ---- */

static void
write_number(struct uplink *uplink, uint8_t type, uint64_t number)
{
	size_t begin = frame_begin(&uplink->output, type);

	pack_array(&uplink->output, 1);
	pack_u64(&uplink->output, number);
	frame_end(&uplink->output, begin);
}

void
uplink_write_hello(struct buffer *out)
{
	const struct hello hello = {
		.version_min = PROTOCOL_VERSION_MIN,
		.version_max = PROTOCOL_VERSION_MAX,
		.role = HELLO_CLIENT,
		.name = slice_of(""),
		.software = slice_of(SOFTWARE),
	};
	size_t begin = frame_begin(out, FRAME_HELLO);

	hello_encode(out, &hello);
	frame_end(out, begin);
}

static bool
may_follow(const struct uplink *uplink, uint64_t now_us)
{
	return uplink->failures >= endpoints_count(uplink->endpoints) &&
	       now_us - uplink->down_since_us >= UPLINK_FOLLOW_MS * UINT64_C(1000);
}

/* The id that the member shows, if it shows one. */
static int
check_cluster(struct uplink *uplink, struct slice id, uint64_t now_us, const char **why)
{
	bool is_other =
		uplink->knows_cluster &&
		(id.bytes == NULL || memcmp(uplink->cluster_id, id.bytes, CLUSTER_ID_SIZE) != 0);

	if (is_other && !PLANTED(FOLLOWS_ANY_ENSEMBLE)) {
		bool is_given = endpoints_is_given(uplink->endpoints, uplink->index);

		if (is_given || id.bytes == NULL)
			*why = "it belongs to another ensemble";
		if (!is_given && id.bytes != NULL)
			return SYNOD_WRONG_CLUSTER;
		if (id.bytes == NULL || (uplink->is_bound && !may_follow(uplink, now_us)))
			return SYNOD_RETRY;
	}
	if (id.bytes == NULL)
		return SYNOD_OK;
	memcpy(uplink->cluster_id, id.bytes, CLUSTER_ID_SIZE);
	uplink->knows_cluster = true;
	if (is_other && uplink->is_bound)
		uplink->handler->on_other_ensemble(uplink->owner);
	return SYNOD_OK;
}

static int
check_hello(const struct hello *hello)
{
	if (hello->version_min > PROTOCOL_VERSION_MAX || hello->version_max < PROTOCOL_VERSION_MIN)
		return SYNOD_WRONG_PROTOCOL;
	if (hello->role != HELLO_MEMBER)
		return SYNOD_BAD_MESSAGE;
	return SYNOD_OK;
}

/* A new client with a choice asks first whether the member has a quorum.  The answer then precedes
 * that to a local read, which a leftover member of an earlier ensemble would serve. */
static bool
is_choosing(const struct uplink *uplink)
{
	unsigned count = endpoints_count(uplink->endpoints);

	return !uplink->is_bound && count > 1 && uplink->failures < count;
}

static void
go_up(struct uplink *uplink, uint64_t now_us)
{
	uplink->mismatches &= ~(UINT64_C(1) << (uplink->index % 64));
	uplink->wrong_logins = 0;
	uplink->is_revoked = false;
	uplink->is_logging_in = false;
	uplink->problems[uplink->index][0] = '\0';
	uplink->state = UPLINK_UP;
	uplink->connection->is_up = true;
	uplink->up_since_us = now_us;
	uplink->away_ms = 0;
	uplink->members_version = 0;
	uplink->next_ping_us = now_us; /* is it in touch? */
	uplink->was_useful = false;
	if (is_choosing(uplink))
		uplink_ask(uplink, now_us);
	uplink->handler->on_up(uplink->owner);
}

static void
on_hello(struct uplink *uplink, const struct frame *frame, uint64_t now_us)
{
	struct hello hello;
	const char *why = NULL;
	int error = hello_decode(frame->body, &hello);

	if (error == SYNOD_OK)
		error = check_hello(&hello);
	if (error == SYNOD_OK)
		error = check_cluster(uplink, hello.cluster_id, now_us, &why);
	if (error != SYNOD_OK) {
		fail(uplink, error, why != NULL ? why : error_text(error), now_us);
		return;
	}
	uplink->level = hello.level;
	if (uplink->login.size > 0) {
		uplink->is_logging_in = true;
		buffer_append(&uplink->output, uplink->login.bytes, uplink->login.size);
		uplink_flush(uplink, now_us);
	} else {
		go_up(uplink, now_us);
	}
}

static void
on_login_frame(struct uplink *uplink, const struct frame *frame, uint64_t now_us)
{
	char text[UPLINK_WHY_MAX] = "";
	int error;

	if (frame->type != FRAME_RESPONSE) /* what members say unasked */
		return;
	error = login_read(frame, text, sizeof text);
	if (error == SYNOD_OK)
		go_up(uplink, now_us);
	else
		fail(uplink, error, text[0] != '\0' ? text : error_text(error), now_us);
}

static void
on_refused(struct uplink *uplink, const struct frame *frame, uint64_t now_us)
{
	char text[UPLINK_TEXT_MAX / 4];
	char why[UPLINK_TEXT_MAX / 2];
	int error = connection_refusal(frame, text, sizeof text);

	if (error == SYNOD_OK)
		error = SYNOD_BAD_MESSAGE;
	snprintf(why, sizeof why, "the member refused the connection: %s", text);
	fail(uplink, error, why, now_us);
}

static void
on_ping(struct uplink *uplink, const struct frame *frame)
{
	struct cursor cursor;
	struct fields fields;
	uint64_t number;

	cursor_init(&cursor, frame->body);
	fields = fields_enter(&cursor, 1);
	number = field_u64(&fields);
	fields_leave(&fields);
	if (cursor_finish(&cursor) == SYNOD_OK)
		write_number(uplink, FRAME_PONG, number);
}

/* The first round goes quickly, the next ones ever more slowly. */
static bool
is_left_for_another(const struct uplink *uplink, uint64_t now_us)
{
	unsigned count = endpoints_count(uplink->endpoints);
	uint64_t stay_ms = UPLINK_AWAY_MS;

	for (unsigned i = uplink->away_count / count; i > 0 && stay_ms < UPLINK_STAY_MS; i--)
		stay_ms *= 2;
	return count > 1 &&
	       uplink->away_ms * 1000 >= uplink_bounded_us(uplink, UPLINK_AWAY_MS * 1000,
	                                                   now_us - uplink->away_ms * 1000, 2) &&
	       !PLANTED(STAYS_WITH_THE_DEAF) &&
	       (uplink->away_count < count || now_us - uplink->up_since_us >= stay_ms * 1000);
}

/* The owner asks when the connection comes up: the answer to a ping soon afterwards is no news.
 * What is said unasked, as number 0, always is. */
static void
note_members(struct uplink *uplink, uint64_t number, uint64_t version, uint64_t now_us)
{
	bool is_first = number != 0 && uplink->members_version == 0 &&
	                now_us - uplink->up_since_us < UPLINK_HELLO_MS * UINT64_C(1000);
	bool is_news = version != uplink->members_version && !is_first;

	uplink->members_version = version;
	if (is_news)
		uplink->handler->on_members(uplink->owner);
}

static int
on_pong(struct uplink *uplink, const struct frame *frame, uint64_t now_us)
{
	struct cursor cursor;
	struct fields fields;
	uint64_t number, version;

	cursor_init(&cursor, frame->body);
	fields = fields_enter(&cursor, 1);
	number = field_u64(&fields);
	uplink->away_ms = field_u64(&fields);
	version = field_u64(&fields);
	fields_leave(&fields);
	if (cursor_finish(&cursor) != SYNOD_OK)
		return SYNOD_BAD_MESSAGE;
	uplink->pinged_us = 0;
	note_members(uplink, number, version, now_us);
	if (uplink->away_ms == 0) {
		uplink->away_count = 0;
	} else if (is_left_for_another(uplink, now_us)) {
		uplink->away_count++;
		uplink_switch(uplink, SYNOD_NO_QUORUM, "it has lost touch with the other members",
		              now_us);
	}
	return SYNOD_OK;
}

static void
on_frame_up(struct uplink *uplink, const struct frame *frame, uint64_t now_us)
{
	int error = SYNOD_OK;

	if (frame->type == FRAME_ALIVE || frame->type == FRAME_EVENT)
		uplink->is_bound = true;
	switch (frame->type) {
	case FRAME_HELLO: break;
	case FRAME_PING: on_ping(uplink, frame); break;
	case FRAME_PONG: error = on_pong(uplink, frame, now_us); break;
	default: error = uplink->handler->on_frame(uplink->owner, frame); break;
	}
	if (error != SYNOD_OK)
		uplink_switch(uplink, error, error_text(error), now_us);
}

/* Of a large frame also what has come of it so far. */
static uint64_t
heard_us(const struct uplink *uplink)
{
	uint64_t arrived_us =
		uplink->connection != NULL ? uplink->connection->arrived_ms * UINT64_C(1000) : 0;

	return arrived_us > uplink->heard_us ? arrived_us : uplink->heard_us;
}

static void
fail_silent(struct uplink *uplink, uint64_t now_us)
{
	const char *why = "no greeting in time";

	if (uplink->state == UPLINK_UP)
		why = "the member has fallen silent";
	else if (uplink->is_logging_in)
		why = "no answer to the login in time";
	fail(uplink, SYNOD_TIMEOUT, why, now_us);
}

/* What was dialled beside a silent member speaks: it takes its place, unless the other one has
 * begun to speak as well, or this one has nothing good to say. */
static void
on_frame_beside(struct uplink *uplink, const struct frame *frame, uint64_t now_us)
{
	if (frame->type == FRAME_HELLO && heard_us(uplink) <= uplink->beside.dialled_us) {
		fail_silent(uplink, now_us);
		return;
	}
	drop_beside(uplink);
	uplink->beside.next_us = now_us + UPLINK_REST_MS * UINT64_C(1000);
}

static int
on_frame(struct connection *connection, const struct frame *frame)
{
	struct uplink *uplink = connection->owner;
	uint64_t now_us = clock_now_us(uplink->clock);

	if (connection == uplink->beside.connection)
		on_frame_beside(uplink, frame, now_us);
	if (connection != uplink->connection)
		return SYNOD_OK;
	drop_beside(uplink);
	uplink->heard_us = now_us;
	meter_add(&uplink->meter->received_bytes, FRAME_HEADER_SIZE + frame->body.size);
	if (frame->type == FRAME_REFUSED)
		on_refused(uplink, frame, now_us);
	else if (uplink->state == UPLINK_UP)
		on_frame_up(uplink, frame, now_us);
	else if (uplink->is_logging_in)
		on_login_frame(uplink, frame, now_us);
	else if (frame->type == FRAME_HELLO)
		on_hello(uplink, frame, now_us);
	else
		fail(uplink, SYNOD_BAD_MESSAGE, "it does not greet as a member of Synod does",
		     now_us);
	return SYNOD_OK;
}

static void
on_closed(struct connection *connection, int error)
{
	struct uplink *uplink = connection->owner;
	char why[UPLINK_TEXT_MAX / 2] = "the member closed the connection";

	if (connection == uplink->beside.connection) {
		uplink->beside.connection = NULL;
		uplink->beside.next_us =
			clock_now_us(uplink->clock) + UPLINK_REST_MS * UINT64_C(1000);
	} else if (connection == uplink->connection) {
		uplink->connection = NULL;
		if (error != SYNOD_CLOSED)
			connection_why(connection, error, why, sizeof why);
		fail(uplink, error, why, clock_now_us(uplink->clock));
	}
	connection_release(connection);
	uplink->open_connections--;
	if (uplink->state == UPLINK_STOPPED && uplink->open_connections == 0)
		uplink->handler->on_stopped(uplink->owner);
}

static const struct connection_handler connection_handler = {on_frame, on_closed};

/* ---- time ---- */

static uint64_t
greeting_us(const struct uplink *uplink)
{
	uint64_t limit_ms = UPLINK_DIAL_MS + UPLINK_HELLO_MS;

	if (uplink->is_logging_in)
		limit_ms += UPLINK_LOGIN_MS;
	return uplink_patience_us(uplink, limit_ms * 1000);
}

static int
dial_at(struct uplink *uplink, unsigned index, uint64_t now_us, struct connection **connection)
{
	const char *address = endpoints_at(uplink->endpoints, index);
	unsigned dial_ms = (unsigned)(uplink_patience_us(uplink, UPLINK_DIAL_MS * 1000) / 1000);
	int error = connection_dial(uplink->transport, address, dial_ms, uplink->actor,
	                            &connection_handler, uplink, FRAME_CLIENT_MAX, now_us / 1000,
	                            connection);

	if (error == SYNOD_OK)
		uplink->open_connections++;
	return error;
}

static void
dial(struct uplink *uplink, uint64_t now_us)
{
	int error = dial_at(uplink, uplink->index, now_us, &uplink->connection);

	if (error != SYNOD_OK) {
		fail(uplink, error, error_text(error), now_us);
		return;
	}
	uplink->state = UPLINK_GREETING;
	uplink->dialled_us = now_us;
	uplink_write_hello(&uplink->output);
	uplink_flush(uplink, now_us);
}

void
uplink_start(struct uplink *uplink, uint64_t now_us)
{
	uplink->index =
		(unsigned)(clock_random(uplink->clock) % endpoints_count(uplink->endpoints));
	uplink->state = UPLINK_WAITING;
	uplink->retry_us = now_us;
	uplink_on_time(uplink, now_us);
}

void
uplink_stop(struct uplink *uplink)
{
	uplink->state = UPLINK_STOPPED;
	drop_beside(uplink);
	abandon(uplink);
	if (uplink->open_connections == 0)
		uplink->handler->on_stopped(uplink->owner);
}

void
uplink_fini(struct uplink *uplink)
{
	buffer_fini(&uplink->output);
}

/* Nothing was heard since then although something was awaited; without that, since anything was. */
static uint64_t
quiet_since_us(const struct uplink *uplink)
{
	uint64_t since_us = uplink->waiting_since_us;

	if (since_us == 0 || (uplink->pinged_us != 0 && uplink->pinged_us < since_us))
		since_us = uplink->pinged_us;
	return heard_us(uplink) > since_us ? heard_us(uplink) : since_us;
}

/* For how long it is believed that a member will still speak that is silent since then. */
static uint64_t
belief_us(const struct uplink *uplink, uint64_t limit_us, uint64_t since_us)
{
	return uplink_bounded_us(uplink, limit_us, since_us, 4);
}

static uint64_t
belief_in_silent_us(const struct uplink *uplink)
{
	return belief_us(uplink, uplink->silence_ms * UINT64_C(500), quiet_since_us(uplink));
}

/* How long the member may be quiet before it is pinged. */
static uint64_t
ping_after_us(const struct uplink *uplink)
{
	if (uplink->waiting_since_us != 0)
		return belief_in_silent_us(uplink) / 2;
	return (uplink->is_listening ? UPLINK_LISTEN_MS : UPLINK_IDLE_MS) * UINT64_C(1000);
}

static bool
is_ping_due(const struct uplink *uplink, uint64_t now_us)
{
	return now_us - quiet_since_us(uplink) >= ping_after_us(uplink) ||
	       (uplink->is_listening && now_us >= uplink->next_ping_us);
}

static void
ping(struct uplink *uplink, uint64_t now_us)
{
	uplink->pinged_us = now_us;
	uplink->next_ping_us = now_us + UPLINK_LISTEN_MS * UINT64_C(1000);
	write_number(uplink, FRAME_PING, ++uplink->ping_number);
}

void
uplink_ask(struct uplink *uplink, uint64_t now_us)
{
	if (uplink->state == UPLINK_UP && uplink->pinged_us == 0)
		ping(uplink, now_us);
}

static void
check_silence(struct uplink *uplink, uint64_t now_us)
{
	uint64_t end_us = quiet_since_us(uplink) + uplink_silence_us(uplink);

	if (uplink->pinged_us != 0) {
		if (now_us >= end_us)
			fail_silent(uplink, now_us);
	} else if (is_ping_due(uplink, now_us)) {
		ping(uplink, now_us);
	}
}

/* The member was pinged, perhaps late, and has had as long again to answer. */
static uint64_t
doubt_of_pinged_us(const struct uplink *uplink)
{
	uint64_t belief = belief_in_silent_us(uplink);
	uint64_t at_us = quiet_since_us(uplink) + belief;
	uint64_t answered_us = uplink->pinged_us + belief / 2;

	return at_us > answered_us ? at_us : answered_us;
}

/* When another member is to be dialled beside this one; or another one than that. */
static uint64_t
doubt_us(const struct uplink *uplink)
{
	uint64_t dialled_us = uplink->dialled_us;
	uint64_t at_us;

	if (endpoints_count(uplink->endpoints) < 2 || !is_connected(uplink) ||
	    (uplink->state == UPLINK_UP && uplink->pinged_us == 0))
		return UINT64_MAX;
	if (uplink->beside.connection != NULL)
		dialled_us = uplink->beside.dialled_us;
	at_us = dialled_us + belief_us(uplink, UPLINK_DIAL_MS * UINT64_C(1000), dialled_us);
	if (uplink->beside.connection == NULL && uplink->state == UPLINK_UP)
		at_us = doubt_of_pinged_us(uplink);
	else if (uplink->beside.connection == NULL && uplink->is_logging_in)
		at_us = heard_us(uplink) +
		        belief_us(uplink, UPLINK_LOGIN_MS * UINT64_C(1000), heard_us(uplink));
	return at_us > uplink->beside.next_us ? at_us : uplink->beside.next_us;
}

static unsigned
next_beside(const struct uplink *uplink)
{
	unsigned count = endpoints_count(uplink->endpoints);
	unsigned index = uplink->beside.index;

	for (unsigned i = 0; i < count; i++) {
		index = (index + 1) % count;
		if (index != uplink->index && !endpoints_is_retired(uplink->endpoints, index))
			return index;
	}
	return (uplink->index + 1) % count;
}

static void
dial_beside(struct uplink *uplink, uint64_t now_us)
{
	struct buffer hello = BUFFER_EMPTY;

	drop_beside(uplink);
	uplink->beside.index = next_beside(uplink);
	uplink->beside.dialled_us = now_us;
	uplink->beside.next_us = now_us + UPLINK_REST_MS * UINT64_C(1000);
	if (dial_at(uplink, uplink->beside.index, now_us, &uplink->beside.connection) != SYNOD_OK)
		return;
	uplink_write_hello(&hello);
	connection_write(uplink->beside.connection, buffer_slice(&hello));
	connection_flush(uplink->beside.connection);
	buffer_fini(&hello);
}

void
uplink_on_time(struct uplink *uplink, uint64_t now_us)
{
	switch (uplink->state) {
	case UPLINK_WAITING:
		if (now_us >= uplink->retry_us)
			dial(uplink, now_us);
		break;
	case UPLINK_GREETING:
		if (now_us >= uplink->dialled_us + greeting_us(uplink))
			fail_silent(uplink, now_us);
		break;
	case UPLINK_UP: check_silence(uplink, now_us); break;
	case UPLINK_STOPPED: break;
	}
	if (now_us >= doubt_us(uplink))
		dial_beside(uplink, now_us);
}

static uint64_t
next_of_silence_us(const struct uplink *uplink)
{
	uint64_t next_us = quiet_since_us(uplink) + ping_after_us(uplink);

	if (uplink->pinged_us != 0)
		return quiet_since_us(uplink) + uplink_silence_us(uplink);
	return uplink->is_listening && uplink->next_ping_us < next_us ? uplink->next_ping_us
	                                                              : next_us;
}

uint64_t
uplink_next_us(const struct uplink *uplink)
{
	uint64_t next_us = UINT64_MAX;

	switch (uplink->state) {
	case UPLINK_WAITING: return uplink->retry_us;
	case UPLINK_GREETING: next_us = uplink->dialled_us + greeting_us(uplink); break;
	case UPLINK_UP: next_us = next_of_silence_us(uplink); break;
	case UPLINK_STOPPED: break;
	}
	return doubt_us(uplink) < next_us ? doubt_us(uplink) : next_us;
}

void
uplink_set_waiting(struct uplink *uplink, bool is_waiting, uint64_t now_us)
{
	if (!is_waiting)
		uplink->waiting_since_us = 0;
	else if (uplink->waiting_since_us == 0)
		uplink->waiting_since_us = now_us;
}

void
uplink_flush(struct uplink *uplink, uint64_t now_us)
{
	if (uplink->output.size == 0 && !uplink->output.failed)
		return;
	if (uplink->output.failed) {
		buffer_fini(&uplink->output);
		uplink_switch(uplink, SYNOD_NO_MEMORY, error_text(SYNOD_NO_MEMORY), now_us);
		return;
	}
	if (uplink->connection != NULL) {
		meter_add(&uplink->meter->sent_bytes, uplink->output.size);
		connection_write(uplink->connection, buffer_slice(&uplink->output));
		connection_flush(uplink->connection);
	}
	buffer_clear(&uplink->output);
}
