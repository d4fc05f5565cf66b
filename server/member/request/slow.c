/* Where the time of slow requests went. */
#include "server/member/request/slow.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/base/log.h"
#include "server/member/state.h"
#include "shared/base/error.h"

/* One line in so long; the next one says how many were left out. */
#define QUIET_US 1000000

void
slow_begin(struct pending *pending, const struct request *request)
{
	struct cursor cursor;
	struct slice path;

	if (op_row(request->op)->word == NULL)
		return;
	cursor_init(&cursor, request->body);
	if (cursor_array(&cursor) == 0)
		return;
	path = cursor_string(&cursor);
	if (cursor.failed || path.size == 0)
		return;
	if (path.size >= sizeof pending->log.subject)
		path.size = sizeof pending->log.subject - 1;
	memcpy(pending->log.subject, path.bytes, path.size);
}

void
slow_on_durable(struct member *member, uint64_t length)
{
	struct slow *slow = &member->requests.slow;

	slow->durable[slow->next++ % SLOW_SYNCS] = (struct slow_sync){length, member->now_us};
}

/* When SLOT was on this member's disk; 0: that is not known any more. */
static uint64_t
durable_us(const struct slow *slow, uint64_t slot)
{
	uint64_t found_us = 0;

	for (unsigned i = 0; i < SLOW_SYNCS; i++) {
		const struct slow_sync *sync = &slow->durable[i];

		if (sync->length >= slot && (found_us == 0 || sync->at_us < found_us))
			found_us = sync->at_us;
	}
	return found_us;
}

static void
append_stage(char *text, size_t size, const char *name, uint64_t from_us, uint64_t to_us)
{
	size_t used = strlen(text);

	if (from_us != 0 && to_us >= from_us)
		snprintf(text + used, size - used, " %s_ms=%" PRIu64, name,
		         (to_us - from_us) / 1000);
}

static void
write_stages(const struct member *member, const struct pending *pending, uint64_t end_us,
             char *text, size_t size)
{
	uint64_t slot = pending_as_write(pending).slot;
	uint64_t synced_us = slot != 0 ? durable_us(&member->requests.slow, slot) : 0;
	uint64_t begun_us =
		pending->log.proposed_us != 0 ? pending->log.proposed_us : pending->log.started_us;

	if (synced_us < begun_us || synced_us > pending->log.chosen_us)
		synced_us = 0;
	text[0] = '\0';
	if (pending->log.proposed_us != 0)
		append_stage(text, size, "turn", pending->log.started_us, pending->log.proposed_us);
	append_stage(text, size, "journal", synced_us != 0 ? begun_us : 0, synced_us);
	append_stage(text, size, "quorum", synced_us != 0 ? synced_us : begun_us,
	             pending->log.chosen_us);
	append_stage(text, size, "apply", pending->log.chosen_us, pending->log.applied_us);
	append_stage(text, size, "answer", pending->log.applied_us, end_us);
}

static const char *
protocol_note(const struct client *client)
{
	if (client == NULL)
		return " (a member)";
	return client->is_zookeeper ? " protocol=zookeeper" : "";
}

void
slow_end(struct member *member, const struct pending *pending)
{
	struct slow *slow = &member->requests.slow;
	const struct client *client = pending->client;
	uint64_t end_us = pending->log.answered_us != 0 ? pending->log.answered_us : member->now_us;
	uint64_t limit_us = member->options.slow_request_ms * UINT64_C(1000);
	char stages[200], more[60] = "", from[MEMBER_ADDRESS_MAX + 1];

	if (limit_us == 0 || !pending->outcome.is_known || pending->connection == NULL ||
	    end_us < pending->log.started_us + limit_us)
		return;
	if (slow->logged_us != 0 && member->now_us < slow->logged_us + QUIET_US) {
		slow->left_out++;
		return;
	}
	if (slow->left_out > 0)
		snprintf(more, sizeof more, " left_out=%u", slow->left_out);
	write_stages(member, pending, end_us, stages, sizeof stages);
	pending->connection->stream->ops->peer_address(pending->connection->stream, from,
	                                               sizeof from);
	log_warning("slow request: %s%s%s took %" PRIu64 " ms result=%s session=%" PRIu64
	            " user=%s from=%s%s%s%s%s%s%s",
	            op_name(pending->op), pending->log.subject[0] ? " " : "", pending->log.subject,
	            (end_us - pending->log.started_us) / 1000, error_name(pending->outcome.error),
	            pending->session, client != NULL && client->user[0] ? client->user : "-", from,
	            protocol_note(client), stages,
	            pending_as_write(pending).target != 0 ? " forwarded=yes" : "",
	            pending->log.trace.text[0] ? " traceparent=" : "", pending->log.trace.text,
	            more);
	slow->logged_us = member->now_us;
	slow->left_out = 0;
}
