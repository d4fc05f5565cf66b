/*
 * A WATCH or UNWATCH, from its arrival to its response.  requests.c has checked its client's
 * limits, and reserved a share of them for a new watch.
 *
 *   decode    Its body is validated.
 *   admit     The client becomes a watcher: from now on its responses go through the executor,
 *             which sends each after the events that it reflects.
 *   queue     A WATCH waits for a read index, so that a member that lags does not take a revision
 *             that the client has seen elsewhere for a future one.
 *   execute   The executor starts or ends the watch, and responds (server/watch/watches.h).
 */
#include "server/member/request/watch.h"

#include <sys/param.h>

#include "server/member/feed.h"
#include "server/member/request/pending.h"
#include "server/member/request/read_index.h"
#include "server/member/state.h"

/* A WATCH waits this long for a leader.  If it were refused, the client would resend it, and it
 * would start after the responses to later writes. */
#define WATCH_WAIT_MAX_MS 5000

void
watch_note_client(struct member *member, struct client *client)
{
	if (client->is_watching)
		return;
	client->is_watching = true;
	feed_count_watchers(member, 1);
}

/* Does WATCH begin with a revision of which this member knows that it is not in the future, and
 * with nothing of the present? */
static bool
begins_in_the_past(const struct member *member, const struct watch_request *watch)
{
	return watch->from != 0 && watch->from <= feed_chosen_revision(member) + 1 &&
	       (watch->flags & WATCH_INITIAL) == 0;
}

/* A watch with local consistency prefers a confirmed index, but can start without one.  A member
 * that has applied nothing yet would report that no node exists. */
static bool
may_start_locally(const struct member *member, const struct pending *pending)
{
	return pending->consistency == CONSISTENCY_LOCAL && !pending->client->is_gone &&
	       member->applied > 0;
}

static void
await_index(struct member *member, struct pending *pending)
{
	if (may_start_locally(member, pending) &&
	    (member->view.leader == 0 || read_index_stuck_ms(member) > 0))
		feed_read(member, pending);
	else
		read_index_await(member, pending);
}

void
watch_on_request(struct member *member, struct pending *pending, const struct request *request)
{
	bool is_new = request->op == OP_WATCH;
	struct watch_request watch;
	const char *why = NULL;
	int error = is_new ? watch_request_decode(request->body, &watch, &why) : SYNOD_OK;

	if (error) {
		pending_fail(member, pending, error, why);
		return;
	}
	pending_set_body(member, pending, request->body.bytes, request->body.size);
	pending->watch.order = ++pending->client->watch_requests;
	if (!is_new) {
		feed_read(member, pending);
		return;
	}
	watch_note_client(member, pending->client);
	pending->watch.is_starting = true;
	atomic_fetch_add(&pending->client->starting, 1);
	/* The past needs no confirmation.  But a state in place of trimmed history, like that of a
	 * local start, must not be older than what the client has seen. */
	if (begins_in_the_past(member, &watch) && !catch_up_awaits_leader(member)) {
		pending->wait.revision = MAX(watch.from - 1, request->at_least);
		feed_read(member, pending);
	} else {
		pending->wait.revision = request->at_least;
		await_index(member, pending);
	}
}

void
watch_on_index(struct member *member, struct pending *pending, int error, uint64_t slot)
{
	if (pending->client->is_gone) /* the executor has forgotten the connection */
		error = SYNOD_CLOSED;
	if (!error)
		feed_confirmed_read(member, pending, slot);
	else if (may_start_locally(member, pending))
		feed_read(member, pending);
	else if (error == SYNOD_RETRY && member->now_ms < pending->started_ms + WATCH_WAIT_MAX_MS)
		read_index_await(member, pending);
	else
		pending_fail(member, pending, error, NULL);
}

void
watch_on_finished(struct pending *pending)
{
	struct client *client = pending->client;

	pending_started(pending);
	if (pending->watch.returns_share)
		watch_return_shares(client, 1);
	if (!pending->is_paid_for)
		return;
	if (pending_has_succeeded(pending) && !client->is_gone)
		client->watch_count++;
	else
		payers_give(&client->payers, LIMIT_WATCHES);
}

void
watch_return_shares(struct client *client, unsigned count)
{
	for (; count > 0 && client->watch_count > 0; count--, client->watch_count--)
		payers_give(&client->payers, LIMIT_WATCHES);
}
