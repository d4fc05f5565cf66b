/*
 * Keepalives: never logged, answered only once a quorum has confirmed the leader
 * since they arrived.
 *
 * A member gathers its clients' keepalives of one run into a batch.  On the leader
 * the batch renews the deadlines at once and waits for one confirmed index, which
 * is the proof that nobody else can have led meanwhile; on another member it goes
 * to the leader, which does the same.  An unanswered batch is sent again under the same id, so
 * that the answer to any copy counts, however slow the leader is.
 *
 * A quorum round costs far more than a keepalive, so routine keepalives wait for the member's next
 * tick.  A longer wait would cost a packet: TCP delays its acknowledgement for only 40 ms.  Answers
 * leave in slices, between other work.
 *
 * Between members leases travel apart from sessions, which only their own clients
 * may keep alive: whoever knows the id of one cannot pass it off as a lease.
 *
 * The leader knows every lease, so it checks the permission to renew one (lease_guard.h); other
 * members send the user along.  A lease that the user may not renew is answered like one that has
 * ended.
 */
#include "server/member/session/keepalives.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "server/executor/lease_guard.h"
#include "server/member/changes.h"
#include "server/member/leadership.h"
#include "server/member/request/read_index.h"
#include "server/member/session/expiry.h"
#include "server/member/state.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"

/* Rows that are not yet answered.  Beyond that, a keepalive is dropped unless it names no lease and
 * is the only one of its connection: a flood from one client must not end the others' sessions. */
#define HELD_MAX 100000

/* Keepalives of sessions with a shorter timeout never wait for others. */
#define ROUTINE_TIMEOUT_MIN_MS (100 * HOUSEKEEPING_MS)

/* Answers in one run, in addition to one for each keepalive that arrived in that run. */
#define ANSWERS_MAX 64

/* Rows of other members that a new leader holds until it has loaded the sessions, or cleared
 * their marks (marks.h). */
#define EARLY_MAX 100000

/* A batch without an answer for this long, or for as long as a leader may be silent at present, is
 * sent again: sooner than it can be answered would be never. */
#define WAIT_MIN_MS 500

/* Refused renewals are logged at most this often. */
#define DENIAL_LOG_MS 10000

enum reply {
	REPLY_ALIVE,
	/* For a renewal that the member makes on behalf of a client. */
	REPLY_PROGRESS,
	REPLY_NONE,
};

/* One session or lease that was heard of.  A client's keepalive is a row for its session, and right
 * after it one for each of its leases. */
struct keepalive {
	uint64_t connection; /* id */
	uint64_t number;
	uint64_t id;         /* 0: the connection has no session */
	uint64_t timeout_ms; /* the leader's answer; 0: it has ended */
	uint32_t lease_count;
	enum reply reply;
	bool is_lease;
	char user[ACCESS_NAME_MAX + 1]; /* who renews a lease */
};

/* Keepalives of this member's clients, or of another member's (ORIGIN). */
struct keepalive_batch {
	struct keepalive_batch *next;
	uint64_t id;
	uint64_t origin;
	uint64_t origin_batch;
	uint64_t sent_ms; /* sent to the leader; 0: to be sent again at once */
	uint64_t slot;    /* on the leader: it waits until this one is chosen */
	size_t answered;  /* rows */
	size_t count, capacity;
	struct keepalive *rows;
};

struct batch_queue {
	struct keepalive_batch *first, *last;
};

struct keepalives {
	struct keepalive_batch *gathered; /* not yet sent anywhere */
	bool is_due;                      /* they leave at the end of this run */
	struct keepalive_batch *sent;
	struct batch_queue confirmed; /* to be answered */
	struct batch_queue early;     /* see EARLY_MAX */
	size_t early_count;           /* rows */
	size_t held_count;            /* rows of this member's clients, wherever they wait */
	size_t arrived_count;         /* keepalives in this run */
	uint64_t last_id;
	uint64_t next_denial_log_ms;
};

struct keepalives *
keepalives_new(void)
{
	return check_calloc(1, sizeof(struct keepalives));
}

uint64_t
keepalives_unanswered(const struct member *member)
{
	return member->keepalives->sent ? member->keepalives->sent->id : 0;
}

static struct keepalive_batch *
batch_new(struct member *member)
{
	struct keepalive_batch *batch = check_calloc(1, sizeof *batch);

	/* Ids follow the clock, so that an answer to the previous process matches no batch. */
	if (member->keepalives->last_id < member->now_us)
		member->keepalives->last_id = member->now_us;
	batch->id = ++member->keepalives->last_id;
	return batch;
}

void
keepalive_batch_free(struct keepalive_batch *batch)
{
	if (!batch)
		return;
	free(batch->rows);
	free(batch);
}

static void
batch_add(struct keepalive_batch *batch, const struct keepalive *row)
{
	ARRAY_RESERVE(batch->rows, batch->capacity, batch->count + 1);
	batch->rows[batch->count++] = *row;
}

static void
queue_add(struct batch_queue *queue, struct keepalive_batch *batch)
{
	batch->next = NULL;
	*(queue->first != NULL ? &queue->last->next : &queue->first) = batch;
	queue->last = batch;
}

static struct keepalive_batch *
queue_take(struct batch_queue *queue)
{
	struct keepalive_batch *batch = queue->first;

	if (batch != NULL)
		queue->first = batch->next;
	return batch;
}

/* Add ROW to those not yet sent. */
static void
gather(struct member *member, const struct keepalive *row, bool may_wait)
{
	struct keepalives *keepalives = member->keepalives;

	if (keepalives->gathered == NULL) {
		keepalives->gathered = batch_new(member);
		keepalives->is_due = false;
	}
	keepalives->is_due |= !may_wait;
	batch_add(keepalives->gathered, row);
}

/* Put the keepalives of BATCH among those not yet sent. */
static void
hold_again(struct member *member, struct keepalive_batch *batch)
{
	for (size_t i = 0; i < batch->count; i++)
		gather(member, &batch->rows[i], false);
	keepalive_batch_free(batch);
}

/* A connection without a session may keep leases, and is then told of nothing else. */
static int
error_of(const struct keepalive *rows)
{
	if (rows->timeout_ms || (rows->id == 0 && rows->lease_count > 0))
		return SYNOD_OK;
	return SYNOD_SESSION_ENDED;
}

/* Who hears that they live hears of their end, too. */
static void
note_living(struct member *member, const struct keepalive *rows)
{
	for (uint32_t i = 0; i <= rows->lease_count; i++)
		if (rows[i].timeout_ms != 0)
			endings_note(member->endings, rows[i].id, rows->connection,
			             member->now_ms + rows[i].timeout_ms, member->now_ms);
}

static void
note_answer(struct member *member, struct client *client, const struct keepalive *rows)
{
	client->keepalives.timeout_ms = (unsigned)rows->timeout_ms;
	client->keepalives.answered_ms = member->now_ms;
	note_living(member, rows);
}

/* The client cannot know when this renewal was made, so it gets no ALIVE. */
static void
answer_upload(struct member *member, struct client *client, const struct keepalive *row)
{
	client->keepalives.is_upload_held = false;
	note_answer(member, client, row);
	if (row->reply == REPLY_PROGRESS && (row->id == 0 || row->timeout_ms != 0))
		clients_send_progress(client);
}

/* Answer the keepalive that begins at ROWS. */
static void
answer(struct member *member, struct client *client, const struct keepalive *rows)
{
	size_t begin;

	note_answer(member, client, rows);
	buffer_clear(&member->scratch);
	begin = frame_begin(&member->scratch, FRAME_ALIVE);
	pack_array(&member->scratch, rows->lease_count > 0 ? 4 : 3);
	pack_u64(&member->scratch, rows->number);
	pack_u64(&member->scratch, (uint64_t)error_of(rows));
	pack_u64(&member->scratch, rows->timeout_ms);
	if (rows->lease_count > 0)
		pack_array(&member->scratch, rows->lease_count);
	for (uint32_t i = 1; i <= rows->lease_count; i++)
		pack_u64(&member->scratch, rows[i].timeout_ms);
	frame_end(&member->scratch, begin);
	connection_write(client->connection, buffer_slice(&member->scratch));
	flusher_touch(&member->flusher, client->connection);
}

static void
answer_next(struct member *member)
{
	struct keepalives *keepalives = member->keepalives;
	struct keepalive_batch *batch = keepalives->confirmed.first;
	const struct keepalive *rows = &batch->rows[batch->answered];
	struct client *client = clients_find(member->clients, rows->connection);

	if (client != NULL && rows->reply != REPLY_ALIVE) {
		answer_upload(member, client, rows);
	} else if (client != NULL) {
		client->keepalives.held--;
		answer(member, client, rows);
	}
	keepalives->held_count -= 1 + rows->lease_count;
	batch->answered += 1 + rows->lease_count;
	if (batch->answered == batch->count)
		keepalive_batch_free(queue_take(&keepalives->confirmed));
}

/* Each answer is a system call, and thousands in a row would delay heartbeats. */
static void
answer_slice(struct member *member)
{
	struct keepalives *keepalives = member->keepalives;
	size_t left = ANSWERS_MAX + keepalives->arrived_count;

	keepalives->arrived_count = 0;
	for (; left > 0 && keepalives->confirmed.first != NULL; left--)
		answer_next(member);
	if (keepalives->confirmed.first != NULL)
		member_wake(member);
}

static bool
has_room(const struct member *member, bool is_essential)
{
	size_t limit =
		member->options.keepalives_max != 0 ? member->options.keepalives_max : HELD_MAX;

	return member->keepalives->held_count < limit || is_essential;
}

/*
 * A keepalive is routine if it follows an answered one in time, and nothing waits for it: calls
 * wait for the renewal of leases, and ZooKeeper's responses wait behind its pings.
 */
static bool
is_routine(const struct member *member, const struct client *client, unsigned lease_count)
{
	const struct client_keepalives *last = &client->keepalives;

	return lease_count == 0 && !client->is_zookeeper &&
	       last->timeout_ms >= ROUTINE_TIMEOUT_MIN_MS &&
	       member->now_ms < last->answered_ms + last->timeout_ms / 2;
}

void
keepalives_on_client(void *owner, struct client *client, uint64_t number, const uint64_t *leases,
                     unsigned lease_count)
{
	struct member *member = owner;
	struct keepalive head = {
		.connection = client->connection->id,
		.number = number,
		.id = client->session,
		.lease_count = lease_count,
	};

	if (client->session == 0 && lease_count == 0) {
		answer(member, client, &head);
		return;
	}
	if (!has_room(member, lease_count == 0 && client->keepalives.held == 0))
		return;
	client->keepalives.held++;
	member->keepalives->held_count += 1 + lease_count;
	member->keepalives->arrived_count++;
	gather(member, &head, is_routine(member, client, lease_count));
	for (unsigned i = 0; i < lease_count; i++) {
		struct keepalive row = {.id = leases[i], .is_lease = true};

		memcpy(row.user, client->user, sizeof row.user);
		batch_add(member->keepalives->gathered, &row);
	}
}

void
keepalives_on_upload(void *owner, struct client *client, bool is_slow)
{
	struct member *member = owner;
	const struct keepalive row = {
		.connection = client->connection->id,
		.id = client->session,
		.reply = is_slow ? REPLY_PROGRESS : REPLY_NONE,
	};

	/* Whole requests get responses, and need a renewal only if keepalives are overdue. */
	if (client->keepalives.is_upload_held || !has_room(member, client->session != 0) ||
	    (!is_slow && (client->session == 0 || is_routine(member, client, 0))))
		return;
	client->keepalives.is_upload_held = true;
	member->keepalives->held_count++;
	gather(member, &row, true);
}

/* ---- between members: [batch, [of each session...], [of each lease...]], and on the way to the
 * leader also [the user of each lease...] ---- */

static bool
is_sent(const struct keepalive *row, bool is_lease)
{
	return row->is_lease == is_lease && (is_lease || row->id != 0);
}

static uint64_t
id_of(const struct keepalive *row)
{
	return row->id;
}

static uint64_t
timeout_of(const struct keepalive *row)
{
	return row->timeout_ms;
}

/* One array: what OF says of every row of this sort. */
static void
pack_rows(struct buffer *out, const struct keepalive_batch *batch, bool is_lease,
          uint64_t (*of)(const struct keepalive *row))
{
	uint32_t count = 0;

	for (size_t i = 0; i < batch->count; i++)
		count += is_sent(&batch->rows[i], is_lease);
	pack_array(out, count);
	for (size_t i = 0; i < batch->count; i++) {
		if (is_sent(&batch->rows[i], is_lease))
			pack_u64(out, of(&batch->rows[i]));
	}
}

static void
pack_users(struct buffer *out, const struct keepalive_batch *batch)
{
	uint32_t count = 0;

	for (size_t i = 0; i < batch->count; i++)
		count += batch->rows[i].is_lease;
	pack_array(out, count);
	for (size_t i = 0; i < batch->count; i++) {
		if (batch->rows[i].is_lease)
			pack_string(out, slice_of(batch->rows[i].user));
	}
}

static void
read_users(struct cursor *cursor, struct keepalive_batch *batch)
{
	cursor_array(cursor);
	for (size_t i = 0; i < batch->count && !cursor->failed; i++) {
		struct keepalive *row = &batch->rows[i];
		struct slice user;

		if (!row->is_lease)
			continue;
		user = cursor_string(cursor);
		memset(row->user, 0, sizeof row->user);
		if (user.size >= sizeof row->user)
			cursor_fail(cursor);
		else if (user.size > 0)
			memcpy(row->user, user.bytes, user.size);
	}
	cursor_leave(cursor);
}

/* ---- on the leader ---- */

static bool
may_renew(struct member *member, const struct keepalive *row)
{
	char owner[ACCESS_NAME_MAX + 1];

	if (!row->is_lease || lease_guard_permits(executor_lease_guard(member->executor),
	                                          slice_of(row->user), row->id, owner))
		return true;
	if (member->now_ms >= member->keepalives->next_denial_log_ms) {
		member->keepalives->next_denial_log_ms = member->now_ms + DENIAL_LOG_MS;
		log_warning("refused to renew a lease: user '%s' lacks the write permission on "
		            "%s/%s lease=%" PRIu64,
		            row->user[0] != '\0' ? row->user : ACCESS_ANONYMOUS, LEASES_PATH, owner,
		            row->id);
	}
	return false;
}

/* It may have begun in a slot that is chosen, of which others have been told and this actor has
 * not: then it lives at least for as long as any does.  What began before is known, or has ended.
 */
static uint64_t
timeout_of_unknown_ms(const struct member *member, uint64_t id)
{
	bool may_be_new = id > member->highest_applied && id <= member->view.chosen;

	return may_be_new ? LEASE_TTL_MIN_MS : 0;
}

static bool
is_query(const struct keepalive *row)
{
	return row->is_lease && (row->id & KEEPALIVE_LEASE_QUERY) != 0 &&
	       strcmp(row->user, ACCESS_ENSEMBLE) == 0;
}

static void
renew(struct member *member, struct keepalive_batch *batch)
{
	for (size_t i = 0; i < batch->count; i++) {
		struct keepalive *row = &batch->rows[i];

		if (is_query(row))
			row->timeout_ms =
				expiry_remaining_ms(member, row->id & ~KEEPALIVE_LEASE_QUERY);
		else if (!may_renew(member, row))
			row->timeout_ms = 0;
		else if (!sessions_renew(member->sessions, row->id, row->is_lease, member->now_ms,
		                         &row->timeout_ms))
			row->timeout_ms = timeout_of_unknown_ms(member, row->id);
	}
}

static void
answer_member(struct member *member, struct keepalive_batch *batch)
{
	buffer_clear(&member->body);
	pack_array(&member->body, 3);
	pack_u64(&member->body, batch->origin_batch);
	pack_rows(&member->body, batch, false, timeout_of);
	pack_rows(&member->body, batch, true, timeout_of);
	links_send(member->links, batch->origin, FRAME_SESSIONS_ALIVE, buffer_slice(&member->body));
}

void
keepalives_on_confirmed(struct member *member, struct keepalive_batch *batch, int error)
{
	if (batch->origin) {
		if (!error)
			answer_member(member, batch);
		keepalive_batch_free(batch); /* on an error the origin sends it again */
		return;
	}
	if (error) {
		hold_again(member, batch);
		return;
	}
	queue_add(&member->keepalives->confirmed, batch);
}

/* Propose to clear the marks of what BATCH has renewed.  Returns false if Paxos refuses. */
static bool
clear_marks(struct member *member, const struct keepalive_batch *batch)
{
	uint64_t ids[MARK_IDS_MAX];
	size_t next = 0;

	while (next < batch->count && sessions_have_marks(member->sessions)) {
		uint32_t count = 0;

		for (; next < batch->count && count < MARK_IDS_MAX; next++) {
			const struct keepalive *row = &batch->rows[next];

			if (row->timeout_ms != 0 &&
			    sessions_mark(member->sessions, row->id) == MARK_SET)
				ids[count++] = row->id;
		}
		if (!marks_propose(member, false, ids, count))
			return false;
	}
	return true;
}

/* Return the slot that must be chosen before the renewals of BATCH can be confirmed. */
static uint64_t
awaited_slot(struct member *member, const struct keepalive_batch *batch)
{
	uint64_t slot = 0;

	if (!clear_marks(member, batch))
		return member->view.chosen + 1;
	for (size_t i = 0; i < batch->count; i++) {
		uint64_t mark = sessions_mark(member->sessions, batch->rows[i].id);

		if (batch->rows[i].timeout_ms != 0 && mark > slot)
			slot = mark;
	}
	return slot;
}

/* Keep BATCH until this leader is ready for it, or else have it sent again. */
static void
keep_early(struct member *member, struct keepalive_batch *batch)
{
	struct keepalives *keepalives = member->keepalives;

	if (member->view.role == ROLE_LEADER && batch->count > 0 &&
	    (batch->origin == 0 || keepalives->early_count + batch->count <= EARLY_MAX)) {
		keepalives->early_count += batch->count;
		queue_add(&keepalives->early, batch);
	} else {
		keepalives_on_confirmed(member, batch, SYNOD_RETRY);
	}
}

static void
take_as_leader(struct member *member, struct keepalive_batch *batch)
{
	if (member_leads(member) && batch->slot <= member->view.chosen) {
		renew(member, batch);
		batch->slot = awaited_slot(member, batch);
	}
	if (member_leads(member) && batch->slot <= member->view.chosen)
		read_index_ask_for(member, batch);
	else
		keep_early(member, batch);
}

/* Take up the batches that came too early, once this member serves or no longer leads. */
static void
take_early(struct member *member)
{
	struct batch_queue early = member->keepalives->early;

	if (member->view.role == ROLE_LEADER && !member_leads(member))
		return;
	member->keepalives->early.first = NULL;
	member->keepalives->early_count = 0;
	while (early.first != NULL)
		take_as_leader(member, queue_take(&early));
}

/* One array of ids from another member. */
static void
read_rows(struct cursor *cursor, struct keepalive_batch *batch, bool is_lease)
{
	uint32_t count = cursor_array(cursor);

	for (uint32_t i = 0; i < count && !cursor->failed; i++) {
		struct keepalive row = {.id = cursor_u64(cursor), .is_lease = is_lease};

		batch_add(batch, &row);
	}
	cursor_leave(cursor);
}

int
keepalives_on_sessions(struct member *member, uint64_t from, struct slice body)
{
	struct keepalive_batch *batch;
	struct cursor cursor;

	if (member->view.role != ROLE_LEADER)
		return SYNOD_OK; /* the origin sends it again, to whoever leads then */
	batch = batch_new(member);
	batch->origin = from;
	cursor_init(&cursor, body);
	if (cursor_array(&cursor) < 4)
		cursor_fail(&cursor);
	batch->origin_batch = cursor_u64(&cursor);
	read_rows(&cursor, batch, false);
	read_rows(&cursor, batch, true);
	read_users(&cursor, batch);
	if (cursor.failed) {
		keepalive_batch_free(batch);
		return SYNOD_BAD_MESSAGE;
	}
	take_as_leader(member, batch);
	return SYNOD_OK;
}

/* ---- on another member ---- */

/* Entering an epoch takes many syncs, which on a slow disk would outlast the sessions. */
static bool
send_to_leader(struct member *member, struct keepalive_batch *batch)
{
	uint64_t leader = changes_newest_leader(member);

	if (leader == 0 || leader == member->identity.self || !links_is_up(member->links, leader))
		return false;
	buffer_clear(&member->body);
	pack_array(&member->body, 4);
	pack_u64(&member->body, batch->id);
	pack_rows(&member->body, batch, false, id_of);
	pack_rows(&member->body, batch, true, id_of);
	pack_users(&member->body, batch);
	return links_send(member->links, leader, FRAME_SESSIONS, buffer_slice(&member->body));
}

static struct keepalive_batch *
take_sent(struct member *member, uint64_t id)
{
	for (struct keepalive_batch **link = &member->keepalives->sent; *link;
	     link = &(*link)->next) {
		struct keepalive_batch *batch = *link;

		if (batch->id == id) {
			*link = batch->next;
			return batch;
		}
	}
	return NULL;
}

/* One array of the leader's answer: a timeout for each row that was asked of this sort. */
static void
read_timeouts(struct cursor *cursor, struct keepalive_batch *batch, bool is_lease)
{
	uint32_t count = cursor_array(cursor), read = 0;

	for (size_t i = 0; i < batch->count && !cursor->failed; i++) {
		struct keepalive *row = &batch->rows[i];

		if (!is_sent(row, is_lease))
			continue;
		if (read++ == count)
			cursor_fail(cursor);
		row->timeout_ms = cursor_u64(cursor);
	}
	if (read != count)
		cursor_fail(cursor);
	cursor_leave(cursor);
}

int
keepalives_on_verdicts(struct member *member, uint64_t from, struct slice body)
{
	struct keepalive_batch *batch;
	struct cursor cursor;
	uint64_t id;
	uint32_t count;

	(void)from;
	cursor_init(&cursor, body);
	count = cursor_array(&cursor);
	id = cursor_u64(&cursor);
	if (count < 3 || cursor.failed)
		return SYNOD_BAD_MESSAGE;
	batch = take_sent(member, id);
	if (!batch)
		return SYNOD_OK; /* another copy was answered, or the leader has changed */
	read_timeouts(&cursor, batch, false);
	read_timeouts(&cursor, batch, true);
	if (cursor.failed) {
		hold_again(member, batch);
		return SYNOD_BAD_MESSAGE;
	}
	queue_add(&member->keepalives->confirmed, batch);
	return SYNOD_OK;
}

/* ---- at the end of each run, and as time passes ---- */

static void
send_gathered(struct member *member)
{
	struct keepalive_batch *batch = member->keepalives->gathered;

	if (!batch || !member->keepalives->is_due)
		return;
	if (member_leads(member)) {
		member->keepalives->gathered = NULL;
		take_as_leader(member, batch);
		return;
	}
	if (!send_to_leader(member, batch))
		return;
	member->keepalives->gathered = NULL;
	batch->sent_ms = member->now_ms;
	batch->next = member->keepalives->sent;
	member->keepalives->sent = batch;
}

void
keepalives_send(struct member *member)
{
	take_early(member);
	send_gathered(member);
	answer_slice(member);
}

void
keepalives_on_leader_change(struct member *member)
{
	while (member->keepalives->sent) {
		struct keepalive_batch *batch = member->keepalives->sent;

		member->keepalives->sent = batch->next;
		hold_again(member, batch);
	}
}

void
keepalives_resend(struct member *member)
{
	for (struct keepalive_batch *batch = member->keepalives->sent; batch; batch = batch->next)
		batch->sent_ms = 0;
}

void
keepalives_tick(struct member *member)
{
	struct keepalive_batch **link = &member->keepalives->sent;
	uint64_t wait_ms = paxos_patience_ms(member->paxos);

	member->keepalives->is_due = true;
	/* Try again where the awaited slot was never proposed. */
	for (struct keepalive_batch *early = member->keepalives->early.first; early != NULL;
	     early = early->next) {
		if (early->slot > member->view.length && !member->disk.is_full)
			early->slot = 0;
	}
	if (wait_ms < WAIT_MIN_MS)
		wait_ms = WAIT_MIN_MS;
	while (*link) {
		struct keepalive_batch *batch = *link;

		if (batch->sent_ms != 0 && member->now_ms < batch->sent_ms + wait_ms) {
			link = &batch->next;
			continue;
		}
		if (send_to_leader(member, batch)) {
			batch->sent_ms = member->now_ms;
			continue;
		}
		*link = batch->next;
		hold_again(member, batch);
	}
}

void
keepalives_free(struct member *member)
{
	keepalive_batch_free(member->keepalives->gathered);
	while (member->keepalives->sent) {
		struct keepalive_batch *batch = member->keepalives->sent;

		member->keepalives->sent = batch->next;
		keepalive_batch_free(batch);
	}
	while (member->keepalives->confirmed.first != NULL)
		keepalive_batch_free(queue_take(&member->keepalives->confirmed));
	while (member->keepalives->early.first != NULL)
		keepalive_batch_free(queue_take(&member->keepalives->early));
	free(member->keepalives);
}
