/*
 * The leader's table of deadlines: rows by id, and a queue of when to look at which.
 *
 * The queue is a heap.  Renewing moves a row's deadline and leaves the queue alone:
 * when the time in the queue has come, a row that was renewed meanwhile goes back
 * into it with its deadline.  So a keepalive costs one look-up, and each row is
 * looked at once in a timeout.  What is in the queue of a row that is gone, or that
 * was queued again for an earlier time, is void, and dropped when it comes up.
 */
#include "server/member/session/sessions.h"

#include <stdlib.h>
#include <sys/param.h>

#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/hash_map.h"

struct row {
	struct hash_entry by_id;
	uint64_t session;
	uint64_t generation;
	uint64_t deadline_ms; /* once it is expiring: when to propose that again */
	uint64_t queued_ms;   /* the time in the queue, never later than the deadline */
	uint64_t mark;
	uint32_t timeout_ms;
	bool is_renewed;
	bool is_lease;
	bool is_expiring;
};

struct queued {
	uint64_t ms;
	uint64_t session;
};

struct sessions {
	struct hash_map rows;
	struct queued *queue;
	size_t queue_capacity, queue_count;
	uint64_t marked_count; /* rows with MARK_SET */
	uint64_t late_count;   /* see sessions_take_late() */
};

/* Rows looked at in one call, which takes less than a millisecond. */
#define LOOKS_MAX 2048

/* A proposed expiry may not be taken, the window being full.  Another one after this long does no
 * harm: the second finds no session. */
#define EXPIRE_AGAIN_MS 1000

static struct row *
find(const struct sessions *sessions, uint64_t session)
{
	return HASH_ITEM(hash_map_find(&sessions->rows, hash_integer(session)), struct row, by_id);
}

/* ---- the queue ---- */

static void
sift_up(struct queued *queue, size_t i)
{
	struct queued moved = queue[i];

	for (; i > 0 && moved.ms < queue[(i - 1) / 2].ms; i = (i - 1) / 2)
		queue[i] = queue[(i - 1) / 2];
	queue[i] = moved;
}

static void
sift_down(struct queued *queue, size_t count, size_t i)
{
	struct queued moved = queue[i];

	for (size_t child = 2 * i + 1; child < count; i = child, child = 2 * i + 1) {
		if (child + 1 < count && queue[child + 1].ms < queue[child].ms)
			child++;
		if (queue[child].ms >= moved.ms)
			break;
		queue[i] = queue[child];
	}
	queue[i] = moved;
}

/* Leave out what is void. */
static void
requeue_all(struct sessions *sessions)
{
	sessions->queue_count = 0;
	HASH_MAP_EACH (entry, &sessions->rows) {
		const struct row *row = HASH_ITEM(entry, struct row, by_id);

		sessions->queue[sessions->queue_count] =
			(struct queued){row->queued_ms, row->session};
		sift_up(sessions->queue, sessions->queue_count++);
	}
}

/*
 * ROW, which is in the table, is to be looked at for the first time somewhere in
 * the second half of its time: rows that begin together, as all do under a new
 * leader, then do not come up together.
 */
static void
enqueue(struct sessions *sessions, struct row *row)
{
	row->queued_ms = row->deadline_ms -
	                 row->by_id.hash % (MIN(row->timeout_ms / 2, row->deadline_ms) + 1);
	if (sessions->queue_count == sessions->queue_capacity &&
	    sessions->queue_count > 2 * sessions->rows.count) {
		requeue_all(sessions);
		return;
	}
	ARRAY_RESERVE(sessions->queue, sessions->queue_capacity, sessions->queue_count + 1);
	sessions->queue[sessions->queue_count] = (struct queued){row->queued_ms, row->session};
	sift_up(sessions->queue, sessions->queue_count++);
}

static void
drop_first(struct sessions *sessions)
{
	sessions->queue[0] = sessions->queue[--sessions->queue_count];
	if (sessions->queue_count > 0)
		sift_down(sessions->queue, sessions->queue_count, 0);
}

/* Move ROW, the first of the queue, to its deadline. */
static void
postpone_first(struct sessions *sessions, struct row *row)
{
	row->queued_ms = row->deadline_ms;
	sessions->queue[0].ms = row->deadline_ms;
	sift_down(sessions->queue, sessions->queue_count, 0);
}

/* ---- sessions ---- */

struct sessions *
sessions_new(void)
{
	return check_calloc(1, sizeof(struct sessions));
}

void
sessions_free(struct sessions *sessions)
{
	if (!sessions)
		return;
	sessions_clear(sessions);
	free(sessions);
}

void
sessions_clear(struct sessions *sessions)
{
	HASH_MAP_EACH (entry, &sessions->rows)
		free(HASH_ITEM(entry, struct row, by_id));
	hash_map_fini(&sessions->rows);
	free(sessions->queue);
	*sessions = (struct sessions){0};
}

uint64_t
sessions_count(const struct sessions *sessions)
{
	return sessions->rows.count;
}

void
sessions_add(struct sessions *sessions, uint64_t session, bool is_lease, uint64_t generation,
             uint64_t timeout_ms, uint64_t now_ms)
{
	struct row row = {
		.session = session,
		.generation = generation,
		.deadline_ms = now_ms + timeout_ms,
		.timeout_ms = (uint32_t)timeout_ms,
		.is_lease = is_lease,
	};
	struct row *known = find(sessions, session);

	CHECK(session != 0);
	CHECK(timeout_ms <= UINT32_MAX);
	if (known && known->is_expiring && generation <= known->generation)
		return; /* its EXPIRE is on its way all the same */
	if (known) {
		row.by_id = known->by_id;
		row.queued_ms = known->queued_ms;
		row.mark = known->mark;
		*known = row;
		if (row.deadline_ms < row.queued_ms)
			enqueue(sessions, known);
		return;
	}
	known = check_malloc(sizeof *known);
	*known = row;
	hash_map_insert(&sessions->rows, &known->by_id, hash_integer(session));
	enqueue(sessions, known);
}

void
sessions_remove(struct sessions *sessions, uint64_t session)
{
	struct row *row = find(sessions, session);

	if (!row)
		return;
	sessions->marked_count -= row->mark == MARK_SET;
	hash_map_remove(&sessions->rows, &row->by_id);
	free(row);
}

bool
sessions_renew(struct sessions *sessions, uint64_t session, bool is_lease, uint64_t now_ms,
               uint64_t *timeout_ms)
{
	struct row *row = find(sessions, session);

	if (!row || row->is_expiring)
		return false;
	if (row->is_lease != is_lease)
		return false;
	if (!is_lease && now_ms + row->timeout_ms / 3 > row->deadline_ms)
		sessions->late_count++;
	if (now_ms + row->timeout_ms > row->deadline_ms)
		row->deadline_ms = now_ms + row->timeout_ms;
	row->is_renewed = true;
	*timeout_ms = row->timeout_ms;
	return true;
}

uint64_t
sessions_mark(const struct sessions *sessions, uint64_t session)
{
	const struct row *row = find(sessions, session);

	return row != NULL ? row->mark : MARK_NONE;
}

void
sessions_set_mark(struct sessions *sessions, uint64_t session, uint64_t mark)
{
	struct row *row = find(sessions, session);

	if (row == NULL)
		return;
	sessions->marked_count -= row->mark == MARK_SET;
	sessions->marked_count += mark == MARK_SET;
	row->mark = mark;
}

bool
sessions_have_marks(const struct sessions *sessions)
{
	return sessions->marked_count > 0;
}

bool
sessions_is_unheard(const struct sessions *sessions, uint64_t session)
{
	const struct row *row = find(sessions, session);

	return row != NULL && !row->is_renewed && row->mark == MARK_NONE;
}

void
sessions_inherit(struct sessions *sessions, uint64_t session, uint64_t silent_ms)
{
	struct row *row = find(sessions, session);

	CHECK(row != NULL);
	sessions_set_mark(sessions, session, MARK_SET);
	/* Shortly after a boot, a deadline of 0 could not be postponed. */
	row->deadline_ms -= MIN(silent_ms, row->deadline_ms - 1);
	if (row->deadline_ms < row->queued_ms)
		enqueue(sessions, row);
}

void
sessions_on_pause(struct sessions *sessions, uint64_t pause_ms)
{
	HASH_MAP_EACH (entry, &sessions->rows)
		HASH_ITEM(entry, struct row, by_id)->deadline_ms += pause_ms;
}

uint64_t
sessions_take_late(struct sessions *sessions)
{
	uint64_t count = sessions->late_count;

	sessions->late_count = 0;
	return count;
}

bool
sessions_remaining(const struct sessions *sessions, uint64_t session, uint64_t now_ms,
                   uint64_t *remaining_ms)
{
	const struct row *row = find(sessions, session);

	if (!row)
		return false;
	*remaining_ms =
		!row->is_expiring && row->deadline_ms > now_ms ? row->deadline_ms - now_ms : 0;
	return true;
}

void
sessions_expire(struct sessions *sessions, uint64_t now_ms, unsigned limit,
                void (*each)(void *context, uint64_t session, uint64_t generation), void *context)
{
	for (unsigned looks = 0; looks < LOOKS_MAX && sessions->queue_count > 0; looks++) {
		struct queued first = sessions->queue[0];
		struct row *row = find(sessions, first.session);

		if (first.ms > now_ms)
			return;
		if (!row || row->queued_ms != first.ms) {
			drop_first(sessions);
			continue;
		}
		if (row->deadline_ms == first.ms) {
			if (limit-- == 0)
				return;
			row->is_expiring = true;
			row->deadline_ms = now_ms + EXPIRE_AGAIN_MS;
			each(context, row->session, row->generation);
		}
		postpone_first(sessions, row);
	}
}
