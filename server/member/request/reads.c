/* Reads: one question to the core for all that arrived in one run. */
#include "server/member/request/reads.h"

#include <stdlib.h>
#include <string.h>

#include "server/member/feed.h"
#include "server/member/levels.h"
#include "server/member/request/logins.h"
#include "server/member/request/pending.h"
#include "server/member/session/keepalives.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define WATCH_WAIT_MAX_MS 5000
#define STUCK_AFTER_MS    500 /* without room, and behind for so long */

/* Reads, or keepalives, that wait for one confirmed index. */
struct read_batch {
	struct read_batch *next;
	uint64_t id; /* the cookie of EVENT_READ */
	struct pending *reads;
	struct keepalive_batch *keepalives;
	bool confirms_raise; /* of the feature level */
};

struct reads {
	struct read_batch *gathered; /* in this run */
	struct read_batch *asked;    /* waiting for their index */
	uint64_t last_id;
};

struct reads *
reads_new(void)
{
	return check_calloc(1, sizeof(struct reads));
}

static void
drop(struct member *member, struct read_batch *batch)
{
	while (batch) {
		struct read_batch *next = batch->next;

		pendings_drop(member, batch->reads);
		keepalive_batch_free(batch->keepalives);
		free(batch);
		batch = next;
	}
}

void
reads_free(struct member *member)
{
	drop(member, member->reads->gathered);
	drop(member, member->reads->asked);
	free(member->reads);
}

/* A watch with local consistency prefers a confirmed index, but can start without one.  A member
 * that has applied nothing yet would report that no node exists. */
static bool
may_start_locally(const struct member *member, const struct pending *pending)
{
	return pending->op == OP_WATCH && pending->consistency == CONSISTENCY_LOCAL &&
	       !pending->client->is_gone && member->applied > 0;
}

static struct read_batch *
gathered_batch(struct reads *reads)
{
	if (!reads->gathered)
		reads->gathered = check_calloc(1, sizeof *reads->gathered);
	return reads->gathered;
}

void
reads_confirm_raise(struct member *member)
{
	gathered_batch(member->reads)->confirms_raise = true;
}

/* The newest is the first until the question is asked. */
void
reads_add(struct member *member, struct pending *pending)
{
	struct reads *reads = member->reads;

	if (may_start_locally(member, pending) &&
	    (member->view.leader == 0 || reads_stuck_ms(member) > 0)) {
		feed_read(member, pending);
		return;
	}
	feed_expect_read(member, pending);
	pending->next = gathered_batch(reads)->reads;
	reads->gathered->reads = pending;
}

static struct pending *
in_order(struct pending *newest_first)
{
	struct pending *ordered = NULL;

	while (newest_first) {
		struct pending *next = newest_first->next;

		newest_first->next = ordered;
		ordered = newest_first;
		newest_first = next;
	}
	return ordered;
}

static void
ask(struct member *member, struct read_batch *batch)
{
	struct paxos_event event = {.type = EVENT_READ};

	batch->id = ++member->reads->last_id;
	batch->next = member->reads->asked;
	member->reads->asked = batch;
	event.read = batch->id;
	member_step(member, &event);
}

/* One question to the core for all reads that arrived in this run. */
void
reads_ask_index(struct member *member)
{
	struct read_batch *batch = member->reads->gathered;

	member->reads->gathered = NULL;
	if (!batch)
		return;
	batch->reads = in_order(batch->reads);
	ask(member, batch);
}

void
reads_ask_for(struct member *member, struct keepalive_batch *keepalives)
{
	struct read_batch *batch = check_calloc(1, sizeof *batch);

	batch->keepalives = keepalives;
	ask(member, batch);
}

static struct read_batch *
take_batch(struct member *member, uint64_t id)
{
	for (struct read_batch **link = &member->reads->asked; *link; link = &(*link)->next) {
		if ((*link)->id == id) {
			struct read_batch *batch = *link;

			*link = batch->next;
			return batch;
		}
	}
	return NULL;
}

/*
 * Nobody can tell an index at the moment.  A watch that was refused for that would be
 * asked for again, and begin after the answers of writes that were sent behind it: so it waits
 * here.
 */
static bool
may_ask_again(const struct member *member, const struct pending *pending, int error)
{
	return error == SYNOD_RETRY && pending->op == OP_WATCH &&
	       member->now_ms < pending->started_ms + WATCH_WAIT_MAX_MS;
}

/* A member that lags for another reason than its disk will soon have what is asked for. */
uint64_t
reads_stuck_ms(const struct member *member)
{
	uint64_t behind_ms = paxos_behind_ms(member->paxos, member->now_ms);

	if ((!member->disk.is_full && !member->disk.cannot_commit) || behind_ms < STUCK_AFTER_MS)
		return 0;
	return behind_ms;
}

static bool
is_out_of_reach(const struct member *member, const struct pending *pending, uint64_t index)
{
	return op_class(pending->op) == OP_CLASS_READ && index > member->applied &&
	       reads_stuck_ms(member) > 0;
}

static void
finish_batch(struct member *member, struct read_batch *batch, int error, uint64_t index)
{
	while (batch->reads) {
		struct pending *pending = batch->reads;
		int failure = error;

		batch->reads = pending->next;
		/* The executor has forgotten a connection that is gone, and must not start anew. */
		if (pending->op == OP_WATCH && pending->client->is_gone)
			failure = SYNOD_CLOSED;
		else if (!failure && is_out_of_reach(member, pending, index))
			failure = SYNOD_RETRY;
		if (failure && may_start_locally(member, pending)) {
			feed_read(member, pending);
			continue;
		}
		if (may_ask_again(member, pending, failure)) {
			reads_add(member, pending); /* of the next run */
			continue;
		}
		if (failure && pending->op == OP_LOGIN) {
			logins_look_here(member, pending);
			continue;
		}
		if (failure) {
			pending_fail(member, pending, failure, NULL);
			continue;
		}
		pending->index = 0; /* a confirmed index covers whatever the client has seen */
		pending->read_slot = index;
		feed_read(member, pending);
	}
	if (batch->keepalives)
		keepalives_on_confirmed(member, batch->keepalives, error);
	if (batch->confirms_raise)
		levels_on_confirmed(member, error);
	free(batch);
}

/* The core has answered: an index for each batch, or none. */
void
reads_on_answer(struct member *member)
{
	uint32_t count = member->update.read_count;
	struct paxos_read *reads;

	if (count == 0)
		return;
	/* Answering may step the core again, which reuses the update: take the answers out first.
	 */
	reads = check_malloc(count * sizeof *reads);
	memcpy(reads, member->update.reads, count * sizeof *reads);
	member->update.read_count = 0;
	for (uint32_t i = 0; i < count; i++) {
		struct read_batch *batch = take_batch(member, reads[i].cookie);

		if (batch)
			finish_batch(member, batch, reads[i].error, reads[i].index);
	}
	free(reads);
}
