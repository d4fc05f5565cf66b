/*
 * A read, from its arrival to its response.  requests.c has checked its client's limits.
 *
 *   decode    Its body is validated.
 *   admit     The path watches that it might set are reserved against those limits.
 *   queue     Its consistency says what it waits for: a read index, a revision, a write or nothing.
 *   execute   The executor serves it once that is applied, and responds (server/executor/read.c).
 */
#include "server/member/request/read.h"

#include <sys/param.h>

#include "server/member/feed.h"
#include "server/member/request/pending.h"
#include "server/member/request/read_index.h"
#include "server/member/request/watch.h"
#include "server/member/state.h"
#include "shared/protocol/path_watch.h"

/* A follower applies chosen values without delay for this long after an ordered read. */
#define ORDERED_READS_MS 1000

/* *WATCHES gets the number of path watches that a valid REQUEST might set. */
static int
decode(const struct request *request, unsigned *watches, const char **why)
{
	struct path_watch_request paths;
	struct transaction transaction;
	struct operation operation;
	int error;

	*watches = 0;
	if (request->op == OP_READ_TXN)
		return read_transaction_decode(request->body, &transaction, why);
	if (request->op == OP_PATH_WATCH) {
		error = path_watch_decode(request->body, &paths, why);
		if (!error &&
		    (paths.action == PATH_WATCH_ADD || paths.action == PATH_WATCH_RESTORE))
			*watches = paths.count;
		return error;
	}
	error = operation_decode(request->op, request->body, &operation, why);
	if (!error && (operation.flags & OP_WITH_WATCH) != 0)
		*watches = 1;
	return error;
}

/* Reserve COUNT shares of the limit of watches.  The executor keeps one for each watch that is new,
 * until it ends.  The request for a read index tells the leader of the first watcher at once. */
static bool
admit_watches(struct member *member, struct pending *pending, unsigned count, char *why)
{
	bool is_first = member->requests.watcher_count == 0;

	pending->read.sets_watch = true;
	for (; pending->read.watch_shares < count; pending->read.watch_shares++) {
		if (!payers_take(&pending->client->payers, LIMIT_WATCHES, why))
			return false;
		pending->client->watch_count++;
	}
	watch_note_client(member, pending->client);
	if (is_first && member->view.role == ROLE_FOLLOWER)
		read_index_ask_for(member, NULL);
	return true;
}

/*
 * An ordered read may wait for a write whose slot this member does not know, so it needs chosen
 * values as promptly as a watch does.  The request for a read index tells the leader at once.
 */
static void
expect_ordered_reads(struct member *member)
{
	bool is_first = member->requests.ordered_until_ms == 0;

	member->requests.ordered_until_ms = member->now_ms + ORDERED_READS_MS;
	if (!is_first)
		return;
	feed_count_watchers(member, 1);
	if (member->view.role == ROLE_FOLLOWER)
		read_index_ask_for(member, NULL);
}

static void
queue(struct member *member, struct pending *pending, const struct request *request)
{
	pending_set_body(member, pending, request->body.bytes, request->body.size);
	switch (request->consistency) {
	case CONSISTENCY_LINEARIZABLE: read_index_await(member, pending); return;
	case CONSISTENCY_AT_LEAST: pending->wait.revision = request->at_least; break;
	case CONSISTENCY_ORDERED:
		/* Without a session there are no writes to follow, only a revision. */
		if (pending->session == 0 && request->after_seq != 0) {
			pending_fail(member, pending, SYNOD_SESSION_ENDED, NO_SESSION_TEXT);
			return;
		}
		pending->wait.revision = request->at_least;
		pending->read.after_seq = request->after_seq;
		pending->read.is_ordered = pending->session != 0;
		expect_ordered_reads(member);
		break;
	case CONSISTENCY_LOCAL:
		pending->read.stale_ms = paxos_stale_ms(member->paxos, member->now_ms);
		pending->read.stale_ms = MIN(pending->read.stale_ms, STALE_UNKNOWN_MS);
		break;
	default:
		pending_fail(member, pending, SYNOD_BAD_ARGUMENT, "unknown consistency level");
		return;
	}
	feed_read(member, pending);
}

void
read_on_request(struct member *member, struct pending *pending, const struct request *request)
{
	char limit[LIMITS_WHY_SIZE];
	const char *why = NULL;
	unsigned watches;
	int error = decode(request, &watches, &why);

	if (error)
		pending_fail(member, pending, error, why);
	else if (watches > 0 && !admit_watches(member, pending, watches, limit))
		pending_fail(member, pending, SYNOD_LIMIT, limit);
	else
		queue(member, pending, request);
}

void
read_on_index(struct member *member, struct pending *pending, int error, uint64_t slot)
{
	if (!error && slot > member->applied && read_index_stuck_ms(member) > 0)
		error = SYNOD_RETRY; /* a full disk keeps this member from reaching SLOT */
	if (error)
		pending_fail(member, pending, error, NULL);
	else
		feed_confirmed_read(member, pending, slot);
}

void
read_on_finished(struct member *member, struct pending *pending)
{
	if (!pending->read.sets_watch)
		return;
	/* A closed connection has returned its shares, but the read may have set a watch since. */
	if (!pending->client->is_gone)
		watch_return_shares(pending->client, pending->read.watch_shares);
	else if (!member->shutdown.is_closing)
		executor_forget(member->executor, pending->connection->id);
}

void
read_tick(struct member *member)
{
	if (member->requests.ordered_until_ms == 0 ||
	    member->now_ms < member->requests.ordered_until_ms)
		return;
	member->requests.ordered_until_ms = 0;
	feed_count_watchers(member, -1);
}
