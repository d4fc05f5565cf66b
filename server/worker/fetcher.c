/* Fetching the database of another member, piece by piece. */
#include "server/worker/fetcher.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/network/greeting.h"
#include "server/storage/database/copy.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/piece.h"

/* Items that the fetcher gets, beside those of its connection. */
enum {
	ITEM_BEGIN = 1,
	ITEM_TICK,
	ITEM_CLOSE,
};

#define DIAL_TIMEOUT_MS   2000
#define ANSWER_TIMEOUT_MS 10000 /* members wait up to 5 s for a slot */
#define PIECE_BYTES       (COPY_PIECE_PAGES * COPY_PAGE_BYTES)
/* Copies that the sender may break off, each of which goes on with what has come, before another
 * member is tried. */
#define COPIES_MAX  8
#define END_OF_COPY UINT64_MAX
#define NICENESS    5

struct order {
	struct actor_item item;
	struct identity identity;
	uint64_t from;
	uint64_t at_least;
};

struct fetcher {
	struct actor *actor;
	struct fetcher_options options;
	struct order *order; /* NULL: there is nothing to do */
	struct connection *connection;
	unsigned connections; /* that have not ended, this one included */
	struct snapshot *snapshot;
	uint64_t heard_ms;
	/* The sender's copy.  It outlives a broken connection. */
	uint64_t sender;
	uint64_t copy; /* 0: none is begun */
	uint64_t position;
	uint64_t size_bytes;
	struct ballot promised;
	unsigned copies; /* begun for this order */
	bool is_ending;  /* all has come, and the sender is told so */
	struct buffer scratch;
	struct buffer body;
	atomic_ulong bytes, total;
	struct actor_item tick_item, close_item;
	atomic_bool is_ticking;
	bool is_closing;
	atomic_bool is_closed;
};

/* ---- the end of an order ---- */

static void
hang_up(struct fetcher *fetcher)
{
	if (fetcher->connection && !fetcher->connection->is_closing)
		connection_close(fetcher->connection);
	fetcher->connection = NULL;
}

/* Of the connection only: the sender keeps the copy for a while. */
static bool
is_interruption(int error)
{
	return error == SYNOD_CLOSED || error == SYNOD_IO || error == SYNOD_TIMEOUT;
}

static void
finish(struct fetcher *fetcher, int error, const struct snapshot_facts *facts, const char *why)
{
	struct fetched_item *item = check_calloc(1, sizeof *item);

	hang_up(fetcher);
	snapshot_close(fetcher->snapshot);
	fetcher->snapshot = NULL;
	free(fetcher->order);
	fetcher->order = NULL;
	if (!is_interruption(error))
		fetcher->copy = 0;
	item->item.kind = FETCHER_ITEM_FETCHED;
	item->error = error;
	if (facts)
		item->facts = *facts;
	snprintf(item->why, sizeof item->why, "%s", why);
	actor_post(fetcher->options.member, &item->item);
}

static void
fail(struct fetcher *fetcher, int error, const char *why)
{
	finish(fetcher, error, NULL, why ? why : error_text(error));
}

static void
fail_disk(struct fetcher *fetcher, int error)
{
	struct disk *disk = fetcher->options.disk;

	fail(fetcher, error, disk->ops->why(disk));
	if (error != SYNOD_IO)
		return;
	/* After a failed sync, a resumed transfer would keep pages that are only in the cache. */
	fetcher->copy = 0;
	snapshot_discard(disk, fetcher->options.directory);
}

/* ---- checking ---- */

/* What is altered or foreign must not be built on: the next fetch begins with nothing. */
static void
check(struct fetcher *fetcher)
{
	const struct fetcher_options *options = &fetcher->options;
	struct snapshot_facts facts = {0};
	char why[SNAPSHOT_WHY_SIZE] = "";
	int error = SYNOD_OK;

	hang_up(fetcher);
	snapshot_close(fetcher->snapshot);
	fetcher->snapshot = NULL;
	fetcher->copy = 0;
	error = snapshot_check(options->directory, options->vfs, &fetcher->order->identity, &facts,
	                       why);
	facts.promised = fetcher->promised;
	if (!error && facts.applied < fetcher->order->at_least) {
		snprintf(why, sizeof why, "the snapshot is at slot %lu, but slot %lu is needed",
		         (unsigned long)facts.applied, (unsigned long)fetcher->order->at_least);
		error = SYNOD_NOT_FOUND;
	}
	if (error && error != SYNOD_IO)
		snapshot_discard(options->disk, options->directory);
	finish(fetcher, error, &facts, why);
}

/* ---- asking ---- */

/* A position says where its pages belong. */
static uint64_t
held_at(struct fetcher *fetcher, uint64_t position)
{
	if (position >= UINT64_MAX / COPY_PAGE_BYTES)
		return 0;
	return snapshot_digest(fetcher->snapshot, position * COPY_PAGE_BYTES, PIECE_BYTES);
}

static void
ask(struct fetcher *fetcher, uint64_t position)
{
	struct operation backup = {
		.op = OP_BACKUP,
		.copy = fetcher->copy,
		.position = position,
		.at_least = fetcher->order->at_least,
		.held = held_at(fetcher, position),
	};
	struct request request = {.xid = 1, .op = OP_BACKUP};

	buffer_clear(&fetcher->body);
	request_body_encode(&fetcher->body, &backup);
	request.body = buffer_slice(&fetcher->body);
	buffer_clear(&fetcher->scratch);
	size_t begin = frame_begin(&fetcher->scratch, FRAME_REQUEST);
	request_encode(&fetcher->scratch, &request);
	frame_end(&fetcher->scratch, begin);
	CHECK(!fetcher->scratch.failed);
	connection_write(fetcher->connection, buffer_slice(&fetcher->scratch));
	connection_flush(fetcher->connection);
}

/* Pages that have come are as good as those that were there: the file is opened anew to count them.
 */
static void
begin_copy(struct fetcher *fetcher)
{
	const struct fetcher_options *options = &fetcher->options;

	fetcher->copy = 0;
	fetcher->position = 0;
	if (fetcher->copies++ == COPIES_MAX) {
		fail(fetcher, SYNOD_LIMIT,
		     "the sender's database changes faster than it can be transferred");
		return;
	}
	snapshot_close(fetcher->snapshot);
	int error = snapshot_open(options->disk, options->directory, &fetcher->snapshot);
	if (error)
		fail_disk(fetcher, error);
	else
		ask(fetcher, 0);
}

/* ---- pieces ---- */

static int
check_room(struct fetcher *fetcher, uint64_t size, char *why, size_t why_size)
{
	struct disk *disk = fetcher->options.disk;
	uint64_t missing = snapshot_missing(fetcher->snapshot, size);
	uint64_t free = UINT64_MAX;

	disk->ops->free_bytes(disk, fetcher->options.directory, &free);
	if (free >= missing && free - missing >= fetcher->options.space_reserve)
		return SYNOD_OK;
	snprintf(why, why_size, "the snapshot needs %lu MiB more free space in %.256s",
	         (unsigned long)((missing + fetcher->options.space_reserve - free) >> 20) + 1,
	         fetcher->options.directory);
	return SYNOD_NO_SPACE;
}

static int
write_runs(struct fetcher *fetcher, struct piece *piece)
{
	struct slice bytes;
	uint64_t offset;
	int error = SYNOD_OK;

	while (!error && piece_next_run(piece, &offset, &bytes))
		error = snapshot_write(fetcher->snapshot, offset, bytes);
	return error;
}

static void
take_piece(struct fetcher *fetcher, struct slice result)
{
	char why[SNAPSHOT_WHY_SIZE];
	struct piece piece;
	int error = piece_decode(result, &piece);

	if (error || piece.size_bytes == 0 ||
	    (piece.next != 0 && piece.next <= fetcher->position)) {
		fail(fetcher, SYNOD_BAD_MESSAGE, "the sender sent an invalid snapshot chunk");
		return;
	}
	if (fetcher->copy == 0 && check_room(fetcher, piece.size_bytes, why, sizeof why)) {
		fail(fetcher, SYNOD_NO_SPACE, why);
		return;
	}
	fetcher->copy = piece.copy;
	fetcher->size_bytes = piece.size_bytes;
	fetcher->promised =
		(struct ballot){piece.promised[0], piece.promised[1], piece.promised[2]};
	fetcher->is_ending = piece.next == 0;
	/* The next one is read there while this one is written here. */
	ask(fetcher, fetcher->is_ending ? END_OF_COPY : piece.next);
	error = write_runs(fetcher, &piece);
	if (!error && fetcher->is_ending)
		error = snapshot_complete(fetcher->snapshot, piece.size_bytes);
	if (error) {
		fail_disk(fetcher, error);
		return;
	}
	fetcher->position = piece.next;
	fetcher->total = piece.size_bytes;
	fetcher->bytes = fetcher->is_ending || piece.next * COPY_PAGE_BYTES > piece.size_bytes
	                         ? piece.size_bytes
	                         : piece.next * COPY_PAGE_BYTES;
}

static void
on_error(struct fetcher *fetcher, const struct response *response)
{
	char why[SNAPSHOT_WHY_SIZE];
	struct cursor cursor;

	/* A copy that is gone, or whose log had become too long. */
	if (fetcher->copy != 0 &&
	    (response->error == SYNOD_NOT_FOUND || response->error == SYNOD_LIMIT)) {
		begin_copy(fetcher);
		return;
	}
	cursor_init(&cursor, response->result);
	struct slice text = cursor_string(&cursor);
	snprintf(why, sizeof why, "%.*s", cursor.failed ? 0 : (int)text.size,
	         cursor.failed ? "" : (const char *)text.bytes);
	fail(fetcher, response->error, why[0] ? why : NULL);
}

static int
on_response(struct fetcher *fetcher, struct slice body)
{
	struct response response;

	if (response_decode(body, &response) != SYNOD_OK)
		return SYNOD_BAD_MESSAGE;
	if (fetcher->is_ending)
		check(fetcher);
	else if (response.error != SYNOD_OK)
		on_error(fetcher, &response);
	else
		take_piece(fetcher, response.result);
	return SYNOD_OK;
}

/* ---- the connection ---- */

static void
on_hello(struct fetcher *fetcher, const struct frame *frame)
{
	const struct order *order = fetcher->order;
	const struct member_identity *sender = greeting_member(&order->identity, order->from);
	char why[GREETING_WHY_MAX] = "";
	struct hello hello;
	int error = greeting_check(frame, HELLO_MEMBER, &order->identity, &hello, why);

	if (!error)
		error = greeting_prove(fetcher->connection, &order->identity, &hello, why);
	if (!error && (hello.member_id != order->from || hello.disk_id.size != DISK_ID_SIZE ||
	               (sender->has_disk_id &&
	                memcmp(hello.disk_id.bytes, sender->disk_id, DISK_ID_SIZE) != 0))) {
		snprintf(why, sizeof why,
		         "a different member or disk responded at the sender's address");
		error = SYNOD_WRONG_MEMBER;
	}
	if (error) {
		fail(fetcher, error, why);
		return;
	}
	fetcher->connection->is_up = true;
	if (fetcher->copy != 0)
		ask(fetcher, fetcher->position);
	else
		begin_copy(fetcher);
}

static int
on_frame(struct connection *connection, const struct frame *frame)
{
	struct fetcher *fetcher = connection->owner;
	char why[GREETING_WHY_MAX];

	if (connection != fetcher->connection)
		return SYNOD_OK;
	fetcher->heard_ms = connection->heard_ms;
	switch (frame->type) {
	case FRAME_HELLO:
		if (connection->is_up)
			return SYNOD_BAD_MESSAGE;
		on_hello(fetcher, frame);
		return SYNOD_OK;
	case FRAME_REFUSED: {
		int error = connection_refusal(frame, why, sizeof why);

		fail(fetcher, error, why);
		return SYNOD_OK;
	}
	case FRAME_RESPONSE:
		return connection->is_up ? on_response(fetcher, frame->body) : SYNOD_BAD_MESSAGE;
	default: return SYNOD_OK;
	}
}

static void
tell_closed(struct fetcher *fetcher)
{
	if (fetcher->is_closing && fetcher->connections == 0)
		fetcher->is_closed = true;
}

static void
on_closed(struct connection *connection, int error)
{
	struct fetcher *fetcher = connection->owner;
	char why[SNAPSHOT_WHY_SIZE];

	fetcher->connections--;
	if (connection == fetcher->connection) {
		fetcher->connection = NULL;
		connection_why(connection, error, why, sizeof why);
		if (fetcher->is_ending)
			check(fetcher);
		else
			fail(fetcher, error ? error : SYNOD_CLOSED, why);
	}
	connection_release(connection);
	tell_closed(fetcher);
}

static void
dial(struct fetcher *fetcher)
{
	static const struct connection_handler handler = {on_frame, on_closed};
	const struct order *order = fetcher->order;
	const struct member_identity *sender = greeting_member(&order->identity, order->from);
	int error = connection_dial(fetcher->options.transport, sender->address, DIAL_TIMEOUT_MS,
	                            fetcher->actor, &handler, fetcher, FRAME_CLIENT_MAX,
	                            fetcher->heard_ms, &fetcher->connection);

	if (error) {
		fetcher->connection = NULL;
		fail(fetcher, error, NULL);
		return;
	}
	fetcher->connections++;
	buffer_clear(&fetcher->scratch);
	greeting_append(&fetcher->scratch, HELLO_COPIER, &order->identity, NULL,
	                fetcher->options.software);
	CHECK(!fetcher->scratch.failed);
	connection_write(fetcher->connection, buffer_slice(&fetcher->scratch));
	connection_flush(fetcher->connection);
}

/* ---- items ---- */

void
fetcher_lower_priority(void)
{
	setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, (id_t)getpid()) + NICENESS);
}

static void
begin(struct fetcher *fetcher, struct order *order)
{
	const struct fetcher_options *options = &fetcher->options;

	if (fetcher->is_closing) {
		free(order);
		return;
	}
	CHECK(!fetcher->order);
	/* Linux counts niceness by thread: heartbeats, the journal and clients come first. */
	if (fetcher->options.mode == ACTOR_THREAD)
		fetcher_lower_priority();
	fetcher->order = order;
	fetcher->heard_ms = clock_now_ms(options->clock);
	fetcher->copies = 0;
	fetcher->is_ending = false;
	if (fetcher->sender != order->from)
		fetcher->copy = 0;
	fetcher->sender = order->from;
	int error = snapshot_open(options->disk, options->directory, &fetcher->snapshot);
	if (error)
		fail_disk(fetcher, error);
	else
		dial(fetcher);
}

static void
tick(struct fetcher *fetcher)
{
	uint64_t now_ms = clock_now_ms(fetcher->options.clock);

	fetcher->is_ticking = false;
	if (fetcher->connection != NULL && fetcher->connection->arrived_ms > fetcher->heard_ms)
		fetcher->heard_ms = fetcher->connection->arrived_ms;
	if (fetcher->order && now_ms >= fetcher->heard_ms + ANSWER_TIMEOUT_MS)
		fail(fetcher, SYNOD_TIMEOUT, "the sender is not responding");
}

static void
close_all(struct fetcher *fetcher)
{
	fetcher->is_closing = true;
	hang_up(fetcher);
	snapshot_close(fetcher->snapshot);
	fetcher->snapshot = NULL;
	free(fetcher->order);
	fetcher->order = NULL;
	tell_closed(fetcher);
}

static void
on_item(void *owner, struct actor_item *item)
{
	struct fetcher *fetcher = owner;

	if (connection_is_item(item)) {
		connection_on_item(item, clock_now_ms(fetcher->options.clock));
		return;
	}
	switch (item->kind) {
	case ITEM_BEGIN: begin(fetcher, (struct order *)item); return;
	case ITEM_TICK: tick(fetcher); return;
	case ITEM_CLOSE: close_all(fetcher); return;
	default: CHECK(!"unknown fetcher item");
	}
}

/* ---- from outside ---- */

struct fetcher *
fetcher_new(const struct fetcher_options *options)
{
	static const struct actor_handler handler = {on_item, NULL};
	struct fetcher *fetcher = check_calloc(1, sizeof *fetcher);

	fetcher->options = *options;
	fetcher->actor = actor_new("fetcher", options->mode, &handler, fetcher);
	CHECK(fetcher->actor);
	return fetcher;
}

void
fetcher_begin(struct fetcher *fetcher, const struct identity *identity, uint64_t from,
              uint64_t at_least)
{
	struct order *order = check_calloc(1, sizeof *order);

	order->item.kind = ITEM_BEGIN;
	order->identity = *identity;
	order->from = from;
	order->at_least = at_least;
	fetcher->bytes = fetcher->total = 0;
	actor_post(fetcher->actor, &order->item);
}

void
fetcher_progress(const struct fetcher *fetcher, uint64_t *bytes, uint64_t *total)
{
	*bytes = fetcher->bytes;
	*total = fetcher->total;
}

void
fetcher_tick(struct fetcher *fetcher)
{
	if (atomic_exchange(&fetcher->is_ticking, true))
		return;
	fetcher->tick_item.kind = ITEM_TICK;
	actor_post(fetcher->actor, &fetcher->tick_item);
}

bool
fetcher_run(struct fetcher *fetcher)
{
	return actor_run(fetcher->actor);
}

bool
fetcher_is_busy(const struct fetcher *fetcher)
{
	return actor_backlog(fetcher->actor) > 0;
}

void
fetcher_close(struct fetcher *fetcher)
{
	if (fetcher->close_item.kind == ITEM_CLOSE)
		return;
	fetcher->close_item.kind = ITEM_CLOSE;
	actor_post(fetcher->actor, &fetcher->close_item);
}

bool
fetcher_is_closed(const struct fetcher *fetcher)
{
	return fetcher->is_closed;
}

void
fetcher_stop(struct fetcher *fetcher)
{
	actor_stop(fetcher->actor);
}

void
fetcher_free(struct fetcher *fetcher)
{
	if (!fetcher)
		return;
	actor_free(fetcher->actor);
	snapshot_close(fetcher->snapshot);
	free(fetcher->order);
	buffer_fini(&fetcher->scratch);
	buffer_fini(&fetcher->body);
	free(fetcher);
}
