/* Queues ordered reads by connection, and serves each in its place among the session's writes. */
#include "server/executor/ordered.h"

#include <stdlib.h>

#include "server/executor/internal.h"
#include "server/namespace/revision.h"
#include "server/namespace/session/resume.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/budget.h"

/* How long a queue may wait for its client to receive earlier responses, or to resend a write. */
#define CLIENT_WAIT_MAX_MS 30000

struct ordered_queue {
	struct hash_entry by_session;
	struct deadline turn;            /* while it is ready */
	TAILQ_ENTRY(ordered_queue) link; /* while it is blocked */
	bool is_blocked;
	struct client *client;
	uint64_t session;
	struct pending *first, *last;
	uint64_t blocked_ms; /* when it was last blocked */
	bool awaits_client;
};

enum placement {
	PLACE_NOT_YET,
	PLACE_NOW,
	PLACE_PASSED,
	PLACE_FENCED,
	PLACE_SESSION_ENDED,
};

void
ordered_init(struct ordered_reads *ordered)
{
	TAILQ_INIT(&ordered->blocked);
}

void
ordered_fini(struct ordered_reads *ordered)
{
	CHECK(ordered->by_session.count == 0);
	hash_map_fini(&ordered->by_session);
	deadlines_fini(&ordered->ready);
}

/* ---- queues ---- */

static void
unblock(struct ordered_reads *ordered, struct ordered_queue *queue)
{
	if (queue->is_blocked)
		TAILQ_REMOVE(&ordered->blocked, queue, link);
	queue->is_blocked = false;
}

static void
make_ready(struct executor *executor, struct ordered_queue *queue)
{
	unblock(&executor->ordered, queue);
	deadlines_set(&executor->ordered.ready, &queue->turn,
	              readers_position_us(&executor->readers, queue->client));
}

static void
block(struct ordered_reads *ordered, struct ordered_queue *queue, uint64_t now_ms)
{
	deadlines_remove(&ordered->ready, &queue->turn);
	TAILQ_INSERT_TAIL(&ordered->blocked, queue, link);
	queue->is_blocked = true;
	queue->blocked_ms = now_ms;
}

static struct ordered_queue *
first_ready(const struct ordered_reads *ordered)
{
	struct deadline *turn = deadlines_first(&ordered->ready);

	return turn != NULL ? CONTAINER_OF(turn, struct ordered_queue, turn) : NULL;
}

static struct ordered_queue *
queue_of(struct executor *executor, const struct pending *pending)
{
	struct ordered_reads *ordered = &executor->ordered;
	struct ordered_queue *queue;

	HASH_MAP_EACH_MATCH (entry, &ordered->by_session, hash_integer(pending->session)) {
		queue = HASH_ITEM(entry, struct ordered_queue, by_session);
		if (queue->client == pending->client)
			return queue;
	}
	queue = check_malloc(sizeof *queue);
	*queue = (struct ordered_queue){.client = pending->client, .session = pending->session};
	hash_map_insert(&ordered->by_session, &queue->by_session, hash_integer(queue->session));
	make_ready(executor, queue);
	return queue;
}

static void
queue_free(struct ordered_reads *ordered, struct ordered_queue *queue)
{
	hash_map_remove(&ordered->by_session, &queue->by_session);
	deadlines_remove(&ordered->ready, &queue->turn);
	unblock(ordered, queue);
	free(queue);
}

static struct pending *
take_first(struct ordered_queue *queue)
{
	struct pending *pending = queue->first;

	queue->first = pending->next;
	return pending;
}

static void
fail_all(struct executor *executor, struct ordered_queue *queue)
{
	while (queue->first != NULL)
		respond_error(executor, take_first(queue), SYNOD_RETRY);
}

void
ordered_take(struct executor *executor, struct pending *pending)
{
	struct ordered_queue *queue = queue_of(executor, pending);

	/* The client is resending after a refusal.  Its earlier copies would block the new ones. */
	if (queue->first != NULL && pending->read.after_seq < queue->last->read.after_seq) {
		fail_all(executor, queue);
		make_ready(executor, queue);
	}
	pending->next = NULL;
	if (queue->first == NULL)
		queue->first = pending;
	else
		queue->last->next = pending;
	queue->last = pending;
}

/* ---- one read ---- */

static enum placement
place(struct executor *executor, const struct pending *pending)
{
	struct session_position position;
	uint64_t applied;

	if (executor->is_down || executor->has_failed)
		return PLACE_NOT_YET;
	applied = namespace_applied(executor->namespace);
	if (applied < executor->floor || applied < pending->wait.slot)
		return PLACE_NOT_YET;
	/* A session's id is the slot that opened it, which a follower may not have applied yet. */
	if (!namespace_session_position(executor->namespace, pending->session, &position))
		return applied < pending->session ? PLACE_NOT_YET : PLACE_SESSION_ENDED;
	if (session_position_fences(position, pending->read.after_seq))
		return PLACE_FENCED;
	if (position.seq > pending->read.after_seq)
		return PLACE_PASSED;
	if (position.seq < pending->read.after_seq)
		return PLACE_NOT_YET;
	if (namespace_applied_revision(executor->namespace) < pending->wait.revision)
		return PLACE_NOT_YET;
	return PLACE_NOW;
}

static void
refuse(struct executor *executor, struct pending *pending, int error, const char *why)
{
	buffer_clear(&executor->result);
	if (why != NULL)
		pack_string(&executor->result, slice_of(why));
	respond_result(executor, pending, error, namespace_revision(executor->namespace), 0,
	               buffer_slice(&executor->result));
}

static void
finish(struct executor *executor, struct pending *pending, enum placement placement)
{
	switch (placement) {
	case PLACE_NOW: read_serve(executor, pending); return;
	case PLACE_PASSED:
		refuse(executor, pending, SYNOD_RETRY,
		       "a later write of the session was applied before this ordered read");
		return;
	case PLACE_FENCED: refuse(executor, pending, SYNOD_SESSION_MOVED, NULL); return;
	case PLACE_SESSION_ENDED: refuse(executor, pending, SYNOD_SESSION_ENDED, NULL); return;
	case PLACE_NOT_YET: CHECK(!"a read that can be answered");
	}
}

/* ---- before a write ---- */

static void
serve_before(struct executor *executor, struct ordered_queue *queue, uint64_t seq)
{
	while (queue->first != NULL && queue->first->read.after_seq < seq) {
		enum placement placement = place(executor, queue->first);

		if (placement == PLACE_NOT_YET)
			return;
		if (placement == PLACE_NOW &&
		    connection_unsent(queue->first->connection) >= ORDERED_UNSENT_MAX)
			refuse(executor, take_first(queue), SYNOD_RETRY,
			       "too many responses are unsent to run this ordered read before the "
			       "session's next write");
		else
			finish(executor, take_first(queue), placement);
	}
}

void
ordered_before_apply(struct executor *executor, const struct entry *entry)
{
	struct ordered_reads *ordered = &executor->ordered;
	struct hash_entry *found;
	struct command command;

	if (ordered->by_session.count == 0 || entry->kind != ENTRY_COMMAND ||
	    command_decode((struct slice){entry->bytes, entry->size}, &command) != SYNOD_OK ||
	    command.type != COMMAND_CLIENT)
		return;
	found = hash_map_find(&ordered->by_session, hash_integer(command.session));
	while (found != NULL) {
		struct ordered_queue *queue = HASH_ITEM(found, struct ordered_queue, by_session);
		const struct pending *first = queue->first;

		found = hash_map_find_next(found);
		serve_before(executor, queue, command.seq);
		if (queue->first == NULL)
			queue_free(ordered, queue);
		else if (queue->first != first)
			make_ready(executor, queue);
	}
}

/* ---- taking turns ---- */

/* Return the placement of the first read, which also waits while its client is behind. */
static enum placement
place_first(struct executor *executor, struct ordered_queue *queue)
{
	enum placement placement = place(executor, queue->first);

	queue->awaits_client =
		placement == PLACE_NOW && read_is_client_behind(executor, queue->first);
	return queue->awaits_client ? PLACE_NOT_YET : placement;
}

bool
ordered_wake(struct executor *executor)
{
	struct ordered_queue *next;

	for (struct ordered_queue *queue = TAILQ_FIRST(&executor->ordered.blocked); queue != NULL;
	     queue = next) {
		next = TAILQ_NEXT(queue, link);
		if (place_first(executor, queue) != PLACE_NOT_YET)
			make_ready(executor, queue);
	}
	return first_ready(&executor->ordered) != NULL;
}

uint64_t
ordered_take_turn(struct executor *executor, uint64_t now_us)
{
	struct ordered_queue *queue = first_ready(&executor->ordered);
	uint64_t end_us = queue->client->reads.used_us + READERS_QUANTUM_US;

	readers_begin_turn(&executor->readers, queue->turn.due);
	while (queue->first != NULL && queue->client->reads.used_us < end_us) {
		enum placement placement = place_first(executor, queue);

		if (placement == PLACE_NOT_YET) {
			block(&executor->ordered, queue, now_us / 1000);
			return now_us;
		}
		finish(executor, take_first(queue), placement);
		now_us = readers_charge(&executor->readers, executor->options.clock, queue->client,
		                        now_us);
	}
	if (queue->first == NULL)
		queue_free(&executor->ordered, queue);
	else
		make_ready(executor, queue);
	return now_us;
}

/* ---- timeouts ---- */

/* The ZooKeeper filter resends writes through an election, and needs the reads between them to keep
 * their places.  If this member is behind its client instead, the client should move. */
static bool
awaits_resend(const struct executor *executor, const struct pending *pending)
{
	return pending->client->is_zookeeper && !executor->is_down && !executor->has_failed &&
	       namespace_applied_revision(executor->namespace) >= pending->wait.revision;
}

void
ordered_expire(struct executor *executor, uint64_t now_ms)
{
	struct ordered_reads *ordered = &executor->ordered;
	struct ordered_queue *queue, *next;

	while (now_ms == UINT64_MAX && (queue = first_ready(ordered)) != NULL)
		block(ordered, queue, 0);
	for (queue = TAILQ_FIRST(&ordered->blocked); queue != NULL; queue = next) {
		unsigned wait_ms = queue->awaits_client || awaits_resend(executor, queue->first)
		                           ? CLIENT_WAIT_MAX_MS
		                           : read_wait_max_ms(executor, queue->first);

		next = TAILQ_NEXT(queue, link);
		/* A refusal would cost the read its place, and a ZooKeeper client its connection.
		 */
		if (now_ms < queue->blocked_ms + wait_ms ||
		    (now_ms != UINT64_MAX && queue->awaits_client &&
		     budget_has_waited(queue->first->connection->stream)))
			continue;
		fail_all(executor, queue);
		queue_free(ordered, queue);
	}
}
