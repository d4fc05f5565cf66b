/* The uplink: handshake, login, pings and the other frames. */
#include <stdio.h>
#include <string.h>

#include "client/session/uplink_internal.h"
#include "client/synod.h"
#include "shared/base/error.h"
#include "shared/protocol/fields.h"
#include "shared/protocol/level.h"
#include "shared/protocol/login.h"

#define SOFTWARE "libsynod " SYNOD_VERSION

void
uplink_write_number(struct uplink *uplink, uint8_t type, uint64_t number)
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

int
uplink_read_hello(const struct frame *frame, struct hello *hello, const char **why)
{
	int error = handshake_read_hello(frame, hello);

	*why = frame->type != FRAME_HELLO ? HANDSHAKE_MISSING : NULL;
	if (error != SYNOD_OK || level_has(hello->level, RULE_TOKEN_ROTATION))
		return error;
	*why = "the member is older than 0.8.0: upgrade the ensemble";
	return SYNOD_WRONG_PROTOCOL;
}

static bool
may_follow(const struct uplink *uplink, unsigned index, uint64_t now_us)
{
	return uplink->state == UPLINK_WAITING &&
	       uplink->failures >= endpoints_count(uplink->endpoints) &&
	       uplink->route.entries[index].failures + 1U >= route_samples(&uplink->route, index) &&
	       now_us - uplink->down_since_us >= UPLINK_FOLLOW_MS * UINT64_C(1000);
}

static bool
is_other_cluster(const struct uplink *uplink, const struct uplink_attempt *attempt)
{
	return uplink->knows_cluster &&
	       (!attempt->has_cluster ||
	        memcmp(uplink->cluster_id, attempt->cluster_id, CLUSTER_ID_SIZE) != 0);
}

int
uplink_check_cluster(const struct uplink *uplink, const struct uplink_attempt *attempt,
                     uint64_t now_us, const char **why)
{
	bool is_other = is_other_cluster(uplink, attempt);

	if (is_other || !uplink->knows_cluster) {
		*why = uplink_doubt_address(uplink, attempt);
		if (*why != NULL)
			return SYNOD_RETRY;
	}
	if (!is_other)
		return SYNOD_OK;
	if (attempt->has_cluster && !endpoints_is_given(uplink->endpoints, attempt->index))
		return SYNOD_WRONG_CLUSTER;
	if (attempt->has_cluster &&
	    (!uplink->is_bound || may_follow(uplink, attempt->index, now_us)))
		return SYNOD_OK;
	*why = "the member belongs to another ensemble";
	return SYNOD_RETRY;
}

void
uplink_set_cluster(struct uplink *uplink, const struct uplink_attempt *attempt)
{
	bool is_other = is_other_cluster(uplink, attempt);

	if (!attempt->has_cluster)
		return;
	memcpy(uplink->cluster_id, attempt->cluster_id, CLUSTER_ID_SIZE);
	uplink->knows_cluster = true;
	if (is_other && uplink->is_bound)
		uplink->handler->on_other_ensemble(uplink->owner);
}

bool
uplink_is_same_ensemble(const struct uplink *uplink, const struct hello *hello)
{
	const struct slice id = {uplink->cluster_id, CLUSTER_ID_SIZE};

	return !uplink->knows_cluster || slice_equal(hello->cluster_id, id);
}

void
uplink_go_up(struct uplink *uplink, uint64_t now_us)
{
	uplink->mismatches &= ~(UINT64_C(1) << (uplink->index % 64));
	logins_on_accepted(&uplink->logins);
	uplink->wrong_logins = 0;
	uplink->is_revoked = false;
	uplink_forget_problem(uplink, uplink->index);
	uplink->state = UPLINK_UP;
	uplink->connection->is_up = true;
	uplink->up_since_us = now_us;
	uplink->waiting_since_us = 0;
	uplink->away_ms = 0;
	uplink->gets_away_notice = false;
	uplink->has_only_events = false;
	uplink->event_us = 0;
	uplink->was_useful = false;
	uplink_note_address(uplink, now_us);
	uplink->handler->on_up(uplink->owner);
}

void
uplink_on_login_frame(struct uplink *uplink, const struct frame *frame, uint64_t now_us)
{
	char text[UPLINK_WHY_MAX] = "";
	int error;

	if (frame->type == FRAME_PONG)
		uplink->pinged_us = 0;
	if (frame->type != FRAME_RESPONSE)
		return;
	error = login_read(frame, text, sizeof text);
	if (error != SYNOD_OK) {
		uplink_fail(uplink, error, text[0] != '\0' ? text : error_text(error), now_us);
		return;
	}
	uplink->token_expires_ms = login_read_expiry(frame);
	uplink_go_up(uplink, now_us);
}

int
uplink_read_refusal(const struct frame *frame, char *why, size_t size)
{
	char text[UPLINK_TEXT_MAX / 4];
	int error = connection_refusal(frame, text, sizeof text);

	snprintf(why, size, "the member refused the connection: %s", text);
	return error != SYNOD_OK ? error : SYNOD_BAD_MESSAGE;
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
		uplink_write_number(uplink, FRAME_PONG, number);
}

/* Decide whether to leave a member without a leader.  Each round over all members is slower. */
static bool
should_switch(const struct uplink *uplink, uint64_t now_us)
{
	unsigned count = endpoints_count(uplink->endpoints);
	uint64_t stay_ms = UPLINK_AWAY_MS;

	for (unsigned i = uplink->away_count / count; i > 0 && stay_ms < UPLINK_STAY_MS; i--)
		stay_ms *= 2;
	return route_can_fail_over(&uplink->route) &&
	       uplink->away_ms * 1000 >= uplink_bounded_us(uplink, UPLINK_AWAY_MS * 1000,
	                                                   now_us - uplink->away_ms * 1000, 2) &&
	       (uplink->away_count < count || now_us - uplink->up_since_us >= stay_ms * 1000);
}

/* The owner fetches the member list when the connection comes up, so the first PONG soon after
 * that is no change.  An unsolicited PONG (number 0) always is. */
static void
note_members(struct uplink *uplink, uint64_t number, uint64_t version, uint64_t now_us)
{
	bool is_first = number != 0 && uplink->members_version == 0 &&
	                now_us - uplink->up_since_us < UPLINK_HELLO_MS * UINT64_C(1000);
	bool is_new = version != uplink->members_version && !is_first;

	uplink->members_version = version;
	if (is_new)
		uplink->handler->on_members(uplink->owner);
}

void
uplink_note_away(struct uplink *uplink, unsigned index)
{
	struct route_entry *entry = &uplink->route.entries[index];

	if (entry->away_count < ROUTE_SAMPLES)
		entry->away_count++;
	/* The samples of a shared endpoint count as one visit. */
	if (entry->away_count == 1 || uplink->state == UPLINK_UP)
		uplink->away_count++;
}

void
uplink_note_leader(struct uplink *uplink)
{
	for (unsigned i = 0; i < ENDPOINTS_MAX && uplink->away_count > 0; i++)
		uplink->route.entries[i].away_count = 0;
	uplink->away_count = 0;
}

static int
on_pong(struct uplink *uplink, const struct frame *frame, uint64_t now_us)
{
	struct pong pong;

	if (handshake_read_pong(frame, &pong) != SYNOD_OK)
		return SYNOD_BAD_MESSAGE;
	uplink->away_ms = pong.away_ms;
	uplink->has_only_events = false;
	uplink->pinged_us = 0;
	note_members(uplink, pong.number, pong.members_version, now_us);
	if (uplink->away_ms == 0) {
		uplink_note_leader(uplink);
	} else if (should_switch(uplink, now_us)) {
		uplink_note_away(uplink, uplink->index);
		uplink_switch(uplink, SYNOD_NO_QUORUM, UPLINK_AWAY_TEXT, now_us);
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

int
uplink_on_frame(struct connection *connection, const struct frame *frame)
{
	struct uplink *uplink = connection->owner;
	uint64_t now_us = clock_now_us(uplink->clock);
	char why[UPLINK_TEXT_MAX / 2];

	if (connection != uplink->connection)
		return SYNOD_OK;
	uplink_end_attempts(uplink);
	uplink_note_silence(uplink, now_us);
	uplink->heard_us = now_us;
	meter_add(&uplink->meter->received_bytes, FRAME_HEADER_SIZE + frame->body.size);
	if (frame->type == FRAME_REFUSED)
		uplink_fail(uplink, uplink_read_refusal(frame, why, sizeof why), why, now_us);
	else if (uplink->state == UPLINK_UP)
		on_frame_up(uplink, frame, now_us);
	else
		uplink_on_login_frame(uplink, frame, now_us);
	return SYNOD_OK;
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
		uplink->sent_us = now_us;
	}
	buffer_clear(&uplink->output);
}
