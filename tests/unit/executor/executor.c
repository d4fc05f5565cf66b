/* The executor over a database in a file, run by hand: what it applies, answers and commits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/executor/executor.h"
#include "server/executor/ordered.h"
#include "server/executor/status.h"
#include "server/namespace/deferred/sweep.h"
#include "server/namespace/history/holding.h"
#include "server/namespace/level.h"
#include "server/namespace/sql/statement.h"
#include "server/paxos/ballot.h"
#include "server/paxos/codec.h"
#include "server/storage/database/scrub.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/budget.h"
#include "tests/support/scratch.h"
#include "tests/support/sink.h"

#define SESSION   1 /* what the first session opened at slot 1 is called */
#define ASKED_MAX 64

struct fixture {
	char directory[64];
	char path[80];
	struct clock clock;
	uint64_t now_ms;
	struct actor *member;
	struct namespace_options options;
	struct database *database; /* the executor's */
	struct namespace *namespace;
	struct executor *executor;
	struct sink sink;
	struct pending *asked[ASKED_MAX];
	unsigned asked_count;
	uint64_t seq, acknowledged;
	uint64_t generation;
	uint64_t slot; /* last fed */
	/* What the member was told. */
	unsigned progress_count;
	uint64_t applied;
	uint64_t checkpoint_slot;
	struct state_hash checkpoint;
	struct session_event events[8];
	unsigned event_count;
	unsigned done_count;
	struct scan_item *scan;
	unsigned rewound_count;
	uint64_t rewound_to;
	uint64_t rewound_version; /* of the configuration there; 0: nothing new */
	unsigned fatal_count;
	int fatal_error;
	/* What reopening finds. */
	unsigned reopen_count;
	int reopen_error;
	bool lacks_room; /* as last reported */
	enum repair_source repair_source;
};

static bool is_disk_full;
static unsigned blocks_when_full;

/* The file system of the database, as full as the tests say. */
int
statvfs(const char *restrict path, struct statvfs *restrict status)
{
	(void)path;
	memset(status, 0, sizeof *status);
	status->f_frsize = 4096;
	status->f_bavail = is_disk_full ? blocks_when_full : 1 << 20;
	return 0;
}

/* ---- the world around it ---- */

static uint64_t
now_us(struct clock *clock)
{
	return ((struct fixture *)((char *)clock - offsetof(struct fixture, clock)))->now_ms * 1000;
}

static void
note_progress(struct fixture *fixture, struct progress_item *item)
{
	fixture->progress_count++;
	fixture->applied = item->applied;
	fixture->checkpoint_slot = item->checkpoint_slot;
	fixture->checkpoint = item->checkpoint;
	fixture->lacks_room = item->lacks_room;
	for (uint32_t i = 0; i < item->session_count; i++) {
		CHECK(fixture->event_count < 8);
		fixture->events[fixture->event_count++] = item->sessions[i];
	}
	for (struct pending *pending = item->done; pending; pending = pending->next)
		fixture->done_count++;
	progress_free(item);
}

static void
note_rewound(struct fixture *fixture, struct rewound_item *item)
{
	fixture->rewound_count++;
	fixture->rewound_to = item->applied;
	fixture->rewound_version = item->configuration ? item->configuration->version : 0;
	fixture->generation = item->generation;
	fixture->slot = fixture->rewound_to;
	rewound_free(item);
}

static void
on_item(void *owner, struct actor_item *item)
{
	struct fixture *fixture = owner;

	switch (item->kind) {
	case EXECUTOR_ITEM_PROGRESS: note_progress(fixture, (struct progress_item *)item); return;
	case EXECUTOR_ITEM_SCAN:
		CHECK(!fixture->scan);
		fixture->scan = (struct scan_item *)item;
		return;
	case EXECUTOR_ITEM_REWOUND: note_rewound(fixture, (struct rewound_item *)item); return;
	default: CHECK(!"an item of the executor");
	}
}

static void
on_fatal(void *context, int error, const char *why)
{
	struct fixture *fixture = context;

	(void)why;
	fixture->fatal_count++;
	fixture->fatal_error = error;
}

static int
open_state(struct fixture *fixture, struct namespace **namespace, struct database **database)
{
	const struct namespace_options options = fixture->options;
	char why[512] = "";
	int error = database_open(fixture->path, NULL, database, why);

	if (!error)
		error = namespace_open(namespace, database_handle(*database), &options, why);
	fixture->database = *database;
	fixture->namespace = *namespace;
	return error;
}

static int
reopen(void *context, struct namespace **namespace, struct database **database)
{
	struct fixture *fixture = context;

	fixture->reopen_count++;
	if (fixture->reopen_error)
		return fixture->reopen_error;
	return open_state(fixture, namespace, database);
}

static enum repair_source
repair_source(void *context)
{
	return ((struct fixture *)context)->repair_source;
}

static void
start(struct fixture *fixture)
{
	struct executor_options options = {
		.mode = ACTOR_MANUAL,
		.clock = &fixture->clock,
		.member = fixture->member,
		.fatal = on_fatal,
		.reopen = reopen,
		.repair_source = repair_source,
		.context = fixture,
	};

	assert_int_equal(open_state(fixture, &options.namespace, &options.database), SYNOD_OK);
	fixture->slot = namespace_applied(options.namespace);
	fixture->executor = executor_new(&options);
}

/* The level is stored without a command, so that the tests count their slots from 1. */
static void
store_newest_level(struct fixture *fixture)
{
	const struct command level = level_command(LEVEL_NEWEST);
	struct namespace *namespace;
	struct database *database;

	assert_int_equal(open_state(fixture, &namespace, &database), SYNOD_OK);
	assert_int_equal(level_apply(namespace, &level), SYNOD_OK);
	assert_int_equal(namespace_write_back(namespace), SYNOD_OK);
	assert_int_equal(database_commit(database), SYNOD_OK);
	namespace_close(namespace);
	database_close(database);
}

static struct fixture *
fixture_new(void)
{
	static const struct clock_ops clock_ops = {now_us, now_us, NULL, now_us};
	static const struct actor_handler handler = {on_item, NULL};
	struct fixture *fixture = check_calloc(1, sizeof *fixture);

	is_disk_full = false;
	blocks_when_full = 1;
	snprintf(fixture->directory, sizeof fixture->directory, "%s/synod-executor-XXXXXX",
	         scratch_root());
	assert_non_null(mkdtemp(fixture->directory));
	snprintf(fixture->path, sizeof fixture->path, "%s/namespace.db", fixture->directory);
	fixture->clock.ops = &clock_ops;
	fixture->now_ms = 10000;
	fixture->member = actor_new("member", ACTOR_MANUAL, &handler, fixture);
	sink_init(&fixture->sink);
	store_newest_level(fixture);
	start(fixture);
	return fixture;
}

static void
run(struct fixture *fixture)
{
	while (executor_run(fixture->executor) | executor_copy(fixture->executor) |
	       actor_run(fixture->member))
		continue;
}

static void
tick_after(struct fixture *fixture, uint64_t ms)
{
	fixture->now_ms += ms;
	executor_tick(fixture->executor);
	run(fixture);
}

static void
stop(struct fixture *fixture)
{
	executor_stop(fixture->executor);
	actor_run(fixture->member);
	executor_free(fixture->executor);
	fixture->executor = NULL;
}

static void
fixture_free(struct fixture *fixture)
{
	char wal[96];

	if (fixture->executor)
		stop(fixture);
	for (unsigned i = 0; i < fixture->asked_count; i++) {
		struct pending *pending = fixture->asked[i];

		connection_release(pending->connection);
		buffer_fini(&pending->response);
		free(pending->body);
		free(pending);
	}
	if (fixture->scan)
		scan_free(fixture->scan);
	sink_fini(&fixture->sink);
	actor_free(fixture->member);
	snprintf(wal, sizeof wal, "%s-wal", fixture->path);
	unlink(wal);
	unlink(fixture->path);
	rmdir(fixture->directory);
	free(fixture);
}

/* ---- what the member would ask for ---- */

static struct pending *
ask(struct fixture *fixture, struct sink *sink, uint8_t op, uint64_t xid)
{
	struct pending *pending = check_calloc(1, sizeof *pending);

	CHECK(fixture->asked_count < ASKED_MAX);
	fixture->asked[fixture->asked_count++] = pending;
	pending->op = op;
	pending->xid = xid;
	pending->session = SESSION;
	pending->started_ms = fixture->now_ms;
	pending->connection = connection_retain(sink->connection);
	return pending;
}

static void
feed_entry(struct fixture *fixture, struct entry *entry, struct pending *pending)
{
	struct apply_item *item = apply_item_new(++fixture->slot, 1, fixture->generation);

	item->rows[0].entry = entry;
	item->rows[0].pending = pending;
	item->count = 1;
	executor_apply(fixture->executor, item);
}

static struct entry *
entry_of(const struct command *command)
{
	struct buffer out = BUFFER_EMPTY;
	struct entry *entry;

	command_encode(&out, command);
	entry = entry_new_copy(ENTRY_COMMAND, out.bytes, (uint32_t)out.size);
	buffer_fini(&out);
	return entry;
}

static void
feed_open(struct fixture *fixture, struct pending *pending)
{
	struct command command = {.type = COMMAND_CLIENT, .uptime_ms = 500, .op = OP_SESSION_OPEN};
	struct buffer body = BUFFER_EMPTY;
	uint8_t hash[32] = {(uint8_t)(fixture->slot + 1)};

	pack_array(&body, 2);
	pack_u64(&body, 5000);
	pack_binary(&body, (struct slice){hash, sizeof hash});
	command.body = buffer_slice(&body);
	feed_entry(fixture, entry_of(&command), pending);
	buffer_fini(&body);
}

static struct entry *
put_of(struct fixture *fixture, const char *path, struct slice data)
{
	struct operation operation = {.op = OP_PUT, .path = slice_of(path), .data = data};
	struct command command = {
		.type = COMMAND_CLIENT,
		.uptime_ms = 700,
		.session = SESSION,
		.seq = ++fixture->seq,
		.acknowledged = fixture->acknowledged,
		.op = OP_PUT,
	};
	struct buffer body = BUFFER_EMPTY;
	struct entry *entry;

	operation_encode(&body, &operation, NULL);
	command.body = buffer_slice(&body);
	entry = entry_of(&command);
	buffer_fini(&body);
	return entry;
}

static void
feed_put(struct fixture *fixture, const char *path, const char *data, struct pending *pending)
{
	feed_entry(fixture, put_of(fixture, path, slice_of(data)), pending);
}

static void
read_node(struct fixture *fixture, const char *path, uint64_t xid, uint64_t index)
{
	struct operation operation = {.op = OP_GET, .path = slice_of(path)};
	struct pending *pending = ask(fixture, &fixture->sink, OP_GET, xid);
	struct buffer body = BUFFER_EMPTY;

	operation_encode(&body, &operation, NULL);
	pending->body = body.bytes;
	pending->body_size = body.size;
	pending->wait.revision = index;
	executor_read(fixture->executor, pending);
}

static void
ask_for_status(struct fixture *fixture, uint64_t xid)
{
	struct pending *pending = ask(fixture, &fixture->sink, OP_STATUS, xid);

	pending->body = check_calloc(1, sizeof(struct status_half));
	executor_read(fixture->executor, pending);
}

/* The next answer is to XID. */
static struct response
answered(struct fixture *fixture, uint64_t xid)
{
	struct response response = {0};

	assert_true(sink_response(&fixture->sink, &response));
	assert_int_equal(response.xid, xid);
	return response;
}

static void
assert_nothing_answered(struct fixture *fixture)
{
	struct frame frame;

	assert_false(sink_frame(&fixture->sink, &frame));
}

static void
assert_data(struct response response, const char *data)
{
	struct cursor cursor;
	struct node_stat stat;
	struct slice found;

	assert_int_equal(response.error, SYNOD_OK);
	cursor_init(&cursor, response.result);
	assert_int_equal(cursor_array(&cursor), 2);
	stat_decode(&cursor, &stat);
	found = cursor_binary(&cursor);
	assert_false(cursor.failed);
	assert_int_equal(found.size, strlen(data));
	assert_memory_equal(found.bytes, data, found.size);
}

static uint64_t
committed_slot(struct fixture *fixture)
{
	return namespace_committed_slot(executor_namespace(fixture->executor));
}

/* ---- answers ---- */

static void
a_read_waits_for_its_slot_and_sees_it(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	feed_open(fixture, NULL);
	feed_put(fixture, "/a", "old", NULL);
	read_node(fixture, "/a", 7, 3);
	read_node(fixture, "/a", 8, 2);
	run(fixture);
	assert_data(answered(fixture, 8), "old");
	assert_nothing_answered(fixture);
	feed_put(fixture, "/a", "new", NULL);
	run(fixture);
	assert_data(answered(fixture, 7), "new");
	fixture_free(fixture);
}

static void
a_read_gives_up_after_five_seconds(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	read_node(fixture, "/a", 7, 3);
	run(fixture);
	tick_after(fixture, 4999);
	assert_nothing_answered(fixture);
	tick_after(fixture, 1);
	assert_int_equal(answered(fixture, 7).error, SYNOD_RETRY);
	assert_int_equal(fixture->done_count, 1);
	tick_after(fixture, 5000);
	assert_nothing_answered(fixture);
	fixture_free(fixture);
}

static void
answers_go_to_who_asked_in_one_send_each(void **state)
{
	struct fixture *fixture = fixture_new();
	struct response response;
	struct sink other;

	(void)state;
	sink_init(&other);
	feed_open(fixture, NULL);
	feed_put(fixture, "/a", "1", ask(fixture, &fixture->sink, OP_PUT, 11));
	read_node(fixture, "/a", 12, 2);
	feed_put(fixture, "/a", "2", ask(fixture, &other, OP_PUT, 21));
	run(fixture);
	response = answered(fixture, 11);
	assert_int_equal(response.error, SYNOD_OK);
	assert_int_equal(response.revision, 2);
	assert_data(answered(fixture, 12), "1");
	assert_nothing_answered(fixture);
	assert_true(sink_response(&other, &response));
	assert_int_equal(response.xid, 21);
	assert_int_equal(response.revision, 3);
	assert_int_equal(other.flush_count, 1);
	fixture_free(fixture);
	sink_fini(&other);
}

static void
many_answers_of_one_batch_leave_in_one_send(void **state)
{
	struct fixture *fixture = fixture_new();
	struct apply_item *item;

	(void)state;
	feed_open(fixture, NULL);
	run(fixture);
	item = apply_item_new(fixture->slot + 1, 10, 0);
	for (unsigned i = 0; i < 10; i++) {
		item->rows[i].entry = put_of(fixture, "/a", slice_of("x"));
		item->rows[i].pending = ask(fixture, &fixture->sink, OP_PUT, 100 + i);
		item->count++;
	}
	fixture->progress_count = 0;
	executor_apply(fixture->executor, item);
	run(fixture);
	for (unsigned i = 0; i < 10; i++)
		assert_int_equal(answered(fixture, 100 + i).revision, 2 + i);
	assert_int_equal(fixture->sink.flush_count, 1);
	assert_int_equal(fixture->progress_count, 1);
	assert_int_equal(fixture->applied, 11);
	assert_int_equal(fixture->done_count, 10);
	fixture_free(fixture);
}

static void
a_forwarded_request_is_answered_under_its_origins_number(void **state)
{
	struct fixture *fixture = fixture_new();
	struct pending *pending = ask(fixture, &fixture->sink, OP_PUT, 9);
	struct response response;
	struct cursor cursor;
	struct frame frame;

	(void)state;
	pending->origin = 2;
	pending->origin_tag = 4711;
	feed_open(fixture, NULL);
	feed_put(fixture, "/a", "x", pending);
	run(fixture);
	assert_true(sink_frame(&fixture->sink, &frame));
	assert_int_equal(frame.type, FRAME_FORWARDED);
	cursor_init(&cursor, frame.body);
	assert_int_equal(cursor_array(&cursor), 2);
	assert_int_equal(cursor_u64(&cursor), 4711);
	assert_int_equal(response_decode(cursor_raw(&cursor), &response), SYNOD_OK);
	assert_int_equal(response.xid, 9);
	assert_int_equal(response.revision, 2);
	fixture_free(fixture);
}

/* The session that the response to be sent names; 0 with its error: none. */
static uint64_t
answered_session(const struct pending *pending, int *error)
{
	struct response response;
	struct cursor cursor;

	assert_int_equal(response_decode(buffer_slice(&pending->response), &response), SYNOD_OK);
	*error = response.error;
	if (response.error)
		return 0;
	cursor_init(&cursor, response.result);
	cursor_array(&cursor);
	return cursor_u64(&cursor);
}

/* The member binds the connection before the answer leaves. */
static void
answers_about_sessions_go_back_through_the_member(void **state)
{
	struct fixture *fixture = fixture_new();
	struct pending *opened = ask(fixture, &fixture->sink, OP_SESSION_OPEN, 5);
	struct pending *attached = ask(fixture, &fixture->sink, OP_SESSION_ATTACH, 6);
	struct pending *stranger = ask(fixture, &fixture->sink, OP_SESSION_ATTACH, 7);
	struct response response;
	int error;

	(void)state;
	feed_open(fixture, opened);
	attached->body = check_calloc(1, 32);
	attached->body[0] = 1;
	attached->body_size = 32;
	executor_read(fixture->executor, attached);
	stranger->body = check_calloc(1, 32);
	stranger->body_size = 32;
	executor_read(fixture->executor, stranger);
	run(fixture);
	assert_nothing_answered(fixture);
	assert_int_equal(fixture->sink.written.size, 0);
	assert_int_equal(fixture->done_count, 3);
	assert_int_equal(answered_session(opened, &error), SESSION);
	assert_int_equal(response_decode(buffer_slice(&opened->response), &response), SYNOD_OK);
	assert_int_equal(response.xid, 5);
	assert_int_equal(answered_session(attached, &error), SESSION);
	assert_int_equal(answered_session(stranger, &error), 0);
	assert_int_equal(error, SYNOD_WRONG_SECRET);
	assert_int_equal(fixture->event_count, 1);
	assert_int_equal(fixture->events[0].session, SESSION);
	assert_int_equal(fixture->events[0].timeout_ms, 5000);
	fixture_free(fixture);
}

static void
the_end_of_a_session_is_told(void **state)
{
	struct fixture *fixture = fixture_new();
	struct command command = {
		.type = COMMAND_EXPIRE, .uptime_ms = 900, .session = SESSION, .generation = 1};
	struct ballot ballot = {1, 4, 2};
	struct buffer packed = BUFFER_EMPTY;

	(void)state;
	feed_open(fixture, NULL);
	ballot_encode(&packed, ballot);
	feed_entry(fixture, entry_new_copy(ENTRY_LEADER_START, packed.bytes, (uint32_t)packed.size),
	           NULL);
	buffer_fini(&packed);
	command.ballot = (struct command_ballot){1, 3, 2};
	feed_entry(fixture, entry_of(&command), NULL);
	run(fixture);
	assert_int_equal(fixture->event_count, 1); /* a deposed leader expires nobody */
	command.ballot = (struct command_ballot){1, 4, 2};
	feed_entry(fixture, entry_of(&command), NULL);
	run(fixture);
	assert_int_equal(fixture->event_count, 2);
	assert_int_equal(fixture->events[1].session, SESSION);
	assert_int_equal(fixture->events[1].timeout_ms, 0);
	fixture_free(fixture);
}

/* ---- committing ---- */

static void
commits_once_the_interval_has_passed(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	/* Otherwise the first tick scrubs the database, which ends with a commit. */
	assert_int_equal(database_note_checked(fixture->database, clock_wall_ms(&fixture->clock)),
	                 SYNOD_OK);
	feed_open(fixture, NULL);
	run(fixture);
	assert_int_equal(committed_slot(fixture), 1);
	feed_put(fixture, "/a", "x", NULL);
	run(fixture);
	tick_after(fixture, 99);
	assert_int_equal(committed_slot(fixture), 1);
	tick_after(fixture, 1);
	assert_int_equal(committed_slot(fixture), 2);
	fixture_free(fixture);
}

static void
stopping_commits_what_was_applied(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	feed_open(fixture, NULL);
	run(fixture);
	feed_put(fixture, "/a", "x", NULL);
	stop(fixture);
	start(fixture);
	assert_int_equal(namespace_applied(executor_namespace(fixture->executor)), 2);
	fixture_free(fixture);
}

static void
without_room_a_commit_waits_and_nothing_is_lost_sight_of(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	feed_open(fixture, NULL);
	run(fixture);
	is_disk_full = true;
	feed_put(fixture, "/a", "x", NULL);
	tick_after(fixture, 200);
	tick_after(fixture, 200);
	assert_int_equal(committed_slot(fixture), 1);
	read_node(fixture, "/a", 7, 2);
	run(fixture);
	assert_data(answered(fixture, 7), "x");
	assert_int_equal(fixture->rewound_count, 0);
	assert_int_equal(fixture->fatal_count, 0);
	is_disk_full = false;
	tick_after(fixture, 200);
	assert_int_equal(committed_slot(fixture), 2);
	fixture_free(fixture);
}

/* ---- a disk that fills up in the middle of a transaction ---- */

static void
limit_pages(struct fixture *fixture)
{
	char *message = NULL;

	/* As many as there are: SQLite never goes below. */
	assert_int_equal(sqlite3_exec(database_handle(fixture->database), "PRAGMA max_page_count=1",
	                              NULL, NULL, &message),
	                 SQLITE_OK);
}

/* Slots 1 and 2 are committed and 3 is applied; then 4 fills the disk. */
static void
fill_up(struct fixture *fixture)
{
	static uint8_t large[16000];

	feed_open(fixture, NULL);
	feed_put(fixture, "/a", "committed", NULL);
	tick_after(fixture, 200);
	assert_int_equal(committed_slot(fixture), 2);
	feed_put(fixture, "/a", "applied", NULL);
	run(fixture);
	assert_int_equal(fixture->applied, 3);
	limit_pages(fixture);
	feed_entry(fixture, put_of(fixture, "/large", (struct slice){large, sizeof large}), NULL);
	run(fixture);
	fixture->now_ms += 200;
	/* The commit that finds no room; the tick that opens the database again comes later. */
	read_node(fixture, "/a", 1, 0);
	run(fixture);
	assert_data(answered(fixture, 1), "applied");
}

static void
a_full_disk_goes_back_to_the_last_commit_and_asks_for_the_rest(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	fill_up(fixture);
	fixture->reopen_error = SYNOD_NO_SPACE;
	tick_after(fixture, 100);
	assert_int_equal(fixture->reopen_count, 1);
	assert_int_equal(fixture->rewound_count, 0);
	fixture->reopen_error = SYNOD_OK;
	tick_after(fixture, 100);
	assert_int_equal(fixture->rewound_count, 1);
	assert_int_equal(fixture->rewound_to, 2);
	assert_int_equal(fixture->generation, 1);
	assert_int_equal(fixture->fatal_count, 0);
	fixture->seq = 1;
	feed_put(fixture, "/a", "applied", NULL);
	feed_put(fixture, "/b", "further", ask(fixture, &fixture->sink, OP_PUT, 9));
	tick_after(fixture, 200);
	assert_int_equal(answered(fixture, 9).revision, 4);
	assert_int_equal(fixture->applied, 4);
	assert_int_equal(committed_slot(fixture), 4);
	fixture_free(fixture);
}

/* SQLite rolls back when a read cannot spill the cache, and background reads ignore errors. */
static void
an_unreported_rollback_on_a_full_disk_is_not_fatal(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	feed_open(fixture, NULL);
	tick_after(fixture, 1000);
	sqlite3_exec(database_handle(fixture->database), "ROLLBACK", NULL, NULL, NULL);
	fault(fixture->namespace, "a background read", SQLITE_FULL);
	assert_int_equal(database_commit(fixture->database), SYNOD_CLOSED);
	read_node(fixture, "/uncached", 1, 0);
	run(fixture);
	tick_after(fixture, 1000);
	assert_int_equal(fixture->fatal_count, 0);
	assert_int_equal(fixture->rewound_count, 1);
	fixture_free(fixture);
}

static void
without_room_for_a_commit_earlier_commits_are_checkpointed(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	feed_open(fixture, NULL);
	tick_after(fixture, 1000);
	is_disk_full = true;
	feed_put(fixture, "/a", "uncommitted", NULL);
	executor_set_low_space(fixture->executor, true);
	for (unsigned i = 0; i < 3; i++)
		tick_after(fixture, 1000);
	assert_int_equal(executor_checkpointed(fixture->executor), 1);
	assert_int_equal(fixture->reopen_count, 0);

	/* Now the WAL holds the block that is missing for a commit. */
	blocks_when_full = (24 << 20) / 4096 - 1;
	for (unsigned i = 0; i < 3; i++)
		tick_after(fixture, 1000);
	assert_int_equal(fixture->reopen_count, 1);
	assert_int_equal(fixture->rewound_to, 1);
	assert_int_equal(database_log(fixture->database).pages, 0);
	fixture_free(fixture);
}

static void
reads_and_status_are_answered_while_a_full_disk_keeps_the_database_closed(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	fill_up(fixture);
	fixture->reopen_error = SYNOD_NO_SPACE;
	tick_after(fixture, 100);
	read_node(fixture, "/a", 7, 1);
	ask_for_status(fixture, 8);
	tick_after(fixture, 499);
	assert_nothing_answered(fixture);
	tick_after(fixture, 1);
	assert_int_equal(answered(fixture, 7).error, SYNOD_RETRY); /* of another member */
	assert_int_equal(answered(fixture, 8).error, SYNOD_NO_SPACE);
	fixture_free(fixture);
}

/* ---- ordered reads ---- */

static void
read_ordered(struct fixture *fixture, struct client *client, uint64_t xid, uint64_t after_seq)
{
	struct operation operation = {.op = OP_GET, .path = slice_of("/a")};
	struct pending *pending = ask(fixture, &fixture->sink, OP_GET, xid);
	struct buffer body = BUFFER_EMPTY;

	operation_encode(&body, &operation, NULL);
	pending->body = body.bytes;
	pending->body_size = body.size;
	pending->client = client;
	pending->read.is_ordered = true;
	pending->read.after_seq = after_seq;
	executor_read(fixture->executor, pending);
}

static void
ordered_reads_run_between_the_writes_of_one_batch(void **state)
{
	static const char *const values[] = {"0", "1", "2", "3"};
	struct fixture *fixture = fixture_new();
	struct client client = {0};
	struct apply_item *item;

	(void)state;
	for (unsigned i = 0; i < 4; i++)
		read_ordered(fixture, &client, 10 + i, i + 1);
	run(fixture); /* the session does not exist here yet */
	feed_open(fixture, NULL);
	item = apply_item_new(fixture->slot + 1, 4, 0);
	for (unsigned i = 0; i < 4; i++)
		item->rows[item->count++] =
			(struct apply_row){put_of(fixture, "/a", slice_of(values[i])), NULL};
	executor_apply(fixture->executor, item);
	run(fixture);
	for (unsigned i = 0; i < 4; i++)
		assert_data(answered(fixture, 10 + i), values[i]);
	fixture_free(fixture);
}

static void
an_ordered_read_waits_while_a_rollback_is_replayed(void **state)
{
	struct fixture *fixture = fixture_new();
	struct client client = {0};

	(void)state;
	fill_up(fixture);
	tick_after(fixture, 100);
	tick_after(fixture, 100);
	assert_int_equal(fixture->rewound_to, 2);
	read_ordered(fixture, &client, 7, 1); /* the replayed state matches, but is not current */
	read_ordered(fixture, &client, 8, 3);
	run(fixture);
	assert_nothing_answered(fixture);
	fixture->seq = 1;
	feed_put(fixture, "/a", "applied", NULL);
	feed_put(fixture, "/large", "", NULL);
	feed_put(fixture, "/a", "later", NULL);
	run(fixture);
	assert_int_equal(answered(fixture, 7).error, SYNOD_RETRY);
	assert_data(answered(fixture, 8), "applied");
	fixture_free(fixture);
}

static void
ordered_reads_of_a_slow_client_take_bounded_memory(void **state)
{
	static uint8_t large[DATA_SIZE_MAX];
	struct fixture *fixture = fixture_new();
	struct client client = {0};
	unsigned served = 0;

	(void)state;
	fixture->sink.is_stuck = true;
	feed_open(fixture, NULL);
	feed_entry(fixture, put_of(fixture, "/a", (struct slice){large, sizeof large}), NULL);
	for (unsigned i = 0; i < 40; i++)
		read_ordered(fixture, &client, 10 + i, 1);
	run(fixture);
	tick_after(fixture, 10000);
	assert_int_equal(fixture->done_count, ANSWERS_UNSENT_MAX / sizeof large);
	feed_put(fixture, "/a", "next", NULL);
	run(fixture);
	assert_int_equal(fixture->applied, 3);
	for (unsigned i = 0; i < 40; i++) {
		struct response response = answered(fixture, 10 + i);

		assert_int_equal(response.revision, 2);
		assert_true(response.error == SYNOD_OK || response.error == SYNOD_RETRY);
		served += response.error == SYNOD_OK;
	}
	assert_int_equal(served, ORDERED_UNSENT_MAX / sizeof large);
	fixture_free(fixture);
}

static void
ordered_reads_continue_when_their_client_has_caught_up(void **state)
{
	static uint8_t large[DATA_SIZE_MAX];
	struct fixture *fixture = fixture_new();
	struct client client = {0};

	(void)state;
	fixture->sink.is_stuck = true;
	feed_open(fixture, NULL);
	feed_entry(fixture, put_of(fixture, "/a", (struct slice){large, sizeof large}), NULL);
	for (unsigned i = 0; i < 10; i++)
		read_ordered(fixture, &client, 10 + i, 1);
	for (unsigned i = 0; i < 10; i++) {
		executor_resume_reads(fixture->executor);
		run(fixture);
		assert_int_equal(answered(fixture, 10 + i).error, SYNOD_OK);
	}
	fixture_free(fixture);
}

static void
feed_configuration(struct fixture *fixture)
{
	struct configuration first = {
		.version = 1,
		.epoch = 1,
		.next_id = 2,
		.count = 1,
		.members = {{.id = 1,
	                     .standing = STANDING_VOTER,
	                     .aim = STANDING_VOTER,
	                     .name = "a",
	                     .address = "a:7401"}},
	};
	struct buffer packed = BUFFER_EMPTY;
	struct command command = {
		.type = COMMAND_MEMBER,
		.member = RECORD_CONFIGURATION,
		.name = slice_of("configuration"),
		.peer_address = slice_of(""),
		.client_address = slice_of(""),
	};

	configuration_encode(&packed, &first);
	command.disk_id = buffer_slice(&packed);
	feed_entry(fixture, entry_of(&command), NULL);
	buffer_fini(&packed);
}

/* Behind a STOP nothing more is applied that would tell the member about the next epoch. */
static void
another_database_tells_at_once_who_its_members_are(void **state)
{
	struct fixture *fixture = fixture_new(), *other = fixture_new();
	char path[sizeof fixture->path];

	(void)state;
	feed_configuration(other);
	stop(other);
	fill_up(fixture);
	memcpy(path, fixture->path, sizeof path);
	memcpy(fixture->path, other->path, sizeof path);
	tick_after(fixture, 100);
	assert_int_equal(fixture->rewound_to, 1);
	assert_int_equal(fixture->rewound_version, 1);
	stop(fixture);
	memcpy(fixture->path, path, sizeof path);
	fixture_free(fixture);
	fixture_free(other);
}

/* 100 ms, in which the member feeds again what it is asked for. */
static void
go_on(struct fixture *fixture, bool has_room)
{
	static uint8_t large[16000];
	unsigned rewound_count = fixture->rewound_count;

	tick_after(fixture, 100);
	if (fixture->rewound_count == rewound_count)
		return;
	if (!has_room)
		limit_pages(fixture);
	fixture->seq = 1;
	feed_put(fixture, "/a", "applied", NULL);
	feed_entry(fixture, put_of(fixture, "/large", (struct slice){large, sizeof large}), NULL);
}

/* A quota is used up for a minute.  Every commit that finds that out throws away what was applied.
 */
static void
commits_become_rare_while_there_is_no_room_and_growth_is_refused(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	fill_up(fixture);
	for (unsigned i = 0; i < 600; i++)
		go_on(fixture, false);
	assert_in_range(fixture->rewound_count, 5, 15);
	assert_true(fixture->lacks_room);
	for (unsigned i = 0; i < 250; i++)
		go_on(fixture, true);
	assert_false(fixture->lacks_room);
	assert_int_equal(committed_slot(fixture), 4);
	fixture_free(fixture);
}

/* The end of each pass is committed. */
static void
pages_are_not_read_in_idle_time_while_there_is_no_room(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	assert_int_equal(database_protect(fixture->database), SYNOD_OK);
	fill_up(fixture);
	fixture->now_ms += SCRUB_INTERVAL_MS / 1000; /* its wall clock is as fast */
	for (unsigned i = 0; i < 600; i++)
		go_on(fixture, false);
	assert_in_range(fixture->rewound_count, 5, 15);
	fixture_free(fixture);
}

static void
once_there_is_room_a_commit_does_not_wait_any_longer(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	fill_up(fixture);
	executor_set_low_space(fixture->executor, true);
	for (unsigned i = 0; i < 200; i++)
		go_on(fixture, false);
	executor_set_low_space(fixture->executor, false);
	for (unsigned i = 0; i < 15; i++)
		go_on(fixture, true);
	assert_false(fixture->lacks_room);
	assert_int_equal(committed_slot(fixture), 4);
	fixture_free(fixture);
}

/* The member does not know yet: what it feeds meanwhile must not be applied out of order. */
static void
rows_fed_before_the_rewinding_is_known_are_given_back(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	fill_up(fixture);
	feed_put(fixture, "/b", "x", ask(fixture, &fixture->sink, OP_PUT, 9));
	run(fixture);
	assert_int_equal(answered(fixture, 9).error, SYNOD_RETRY);
	executor_tick(fixture->executor);
	executor_run(fixture->executor); /* reopened, but the member has not heard of it */
	feed_put(fixture, "/b", "x", ask(fixture, &fixture->sink, OP_PUT, 10));
	run(fixture);
	assert_int_equal(answered(fixture, 10).error, SYNOD_RETRY);
	assert_int_equal(namespace_applied(executor_namespace(fixture->executor)), 2);
	fixture_free(fixture);
}

static void
no_read_goes_back_behind_what_was_applied(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	fill_up(fixture);
	read_node(fixture, "/a", 7, 0);
	run(fixture);
	assert_nothing_answered(fixture);
	tick_after(fixture, 100);
	assert_int_equal(fixture->rewound_to, 2);
	read_node(fixture, "/a", 8, 0);
	run(fixture);
	assert_nothing_answered(fixture);
	fixture->seq = 1;
	feed_put(fixture, "/a", "applied", NULL);
	run(fixture);
	assert_nothing_answered(fixture); /* slot 4 had been applied too */
	feed_put(fixture, "/b", "further", NULL);
	run(fixture);
	assert_data(answered(fixture, 7), "applied");
	assert_data(answered(fixture, 8), "applied");
	fixture_free(fixture);
}

/* Large data goes to the database at once, so the disk can be full already as it is applied. */
static void
a_write_that_finds_the_disk_full_is_given_back(void **state)
{
	static uint8_t large[1000000];
	struct slice data = {large, sizeof large};
	struct fixture *fixture = fixture_new();

	(void)state;
	feed_open(fixture, NULL);
	tick_after(fixture, 200);
	limit_pages(fixture);
	for (unsigned i = 0; i < 12; i++)
		feed_entry(fixture, put_of(fixture, "/a", data),
		           ask(fixture, &fixture->sink, OP_PUT, i));
	tick_after(fixture, 0);
	for (unsigned i = 0; i < 12; i++) {
		struct response response = answered(fixture, i);

		if (response.error != SYNOD_OK)
			assert_int_equal(response.error, SYNOD_RETRY);
		if (i == 11)
			assert_int_equal(response.error, SYNOD_RETRY);
	}
	assert_int_equal(fixture->done_count, 12);
	assert_int_equal(fixture->rewound_count, 1);
	assert_int_equal(fixture->rewound_to, 1);
	fixture_free(fixture);
}

/* The answers of the rows before the one that found the disk full are out. */
static void
no_read_goes_back_behind_the_answers_of_a_run_that_broke_off(void **state)
{
	static uint8_t large[1000000];
	struct slice data = {large, sizeof large};
	struct fixture *fixture = fixture_new();
	struct apply_item *item;
	unsigned answered_count = 0;

	(void)state;
	feed_open(fixture, NULL);
	tick_after(fixture, 200);
	limit_pages(fixture);
	item = apply_item_new(fixture->slot + 1, 12, fixture->generation);
	for (unsigned i = 0; i < 12; i++) {
		item->rows[i].entry = put_of(fixture, "/a", i == 0 ? slice_of("small") : data);
		item->rows[i].pending = ask(fixture, &fixture->sink, OP_PUT, i);
		item->count++;
	}
	executor_apply(fixture->executor, item);
	tick_after(fixture, 0);
	for (unsigned i = 0; i < 12; i++)
		answered_count += answered(fixture, i).error == SYNOD_OK;
	assert_in_range(answered_count, 1, 11);
	assert_int_equal(fixture->rewound_to, 1);
	read_node(fixture, "/a", 20, 0);
	run(fixture);
	assert_nothing_answered(fixture);
	fixture_free(fixture);
}

static void
a_database_that_cannot_be_opened_again_is_fatal(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	fill_up(fixture);
	fixture->reopen_error = SYNOD_CORRUPT;
	tick_after(fixture, 100);
	assert_int_equal(fixture->fatal_count, 1);
	assert_int_equal(fixture->fatal_error, SYNOD_CORRUPT);
	assert_int_equal(fixture->rewound_count, 0);
	fixture_free(fixture);
}

/* ---- watches ---- */

static struct pending *
ask_watch(struct fixture *fixture, struct sink *sink, uint64_t number, const char *path,
          uint64_t from, uint64_t xid)
{
	struct watch_request request = {number, slice_of(path), WATCH_SUBTREE, 0, from, 0};
	struct pending *pending = ask(fixture, sink, OP_WATCH, xid);
	struct buffer body = BUFFER_EMPTY;

	watch_request_encode(&body, &request);
	pending->body = body.bytes;
	pending->body_size = body.size;
	executor_read(fixture->executor, pending);
	return pending;
}

/* The next frame is an event of this kind and revision. */
static void
told(struct sink *sink, uint8_t kind, uint64_t revision)
{
	struct frame frame;
	struct event event;

	assert_true(sink_frame(sink, &frame));
	assert_int_equal(frame.type, FRAME_EVENT);
	assert_int_equal(event_decode(frame.body, &event), SYNOD_OK);
	assert_int_equal(event.kind, kind);
	assert_int_equal(event.revision, revision);
}

static void
an_event_comes_before_the_answer_that_reflects_it(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	feed_open(fixture, NULL);
	ask_watch(fixture, &fixture->sink, 1, "/a", 0, 5);
	feed_put(fixture, "/a", "1", ask(fixture, &fixture->sink, OP_PUT, 6));
	feed_put(fixture, "/a/b", "2", NULL);
	read_node(fixture, "/a", 7, 3);
	feed_put(fixture, "/other", "3", ask(fixture, &fixture->sink, OP_PUT, 8));
	run(fixture);
	assert_int_equal(answered(fixture, 5).error, SYNOD_OK);
	told(&fixture->sink, EVENT_CHANGES, 2);
	assert_int_equal(answered(fixture, 6).revision, 2);
	told(&fixture->sink, EVENT_CHANGES, 3);
	assert_data(answered(fixture, 7), "1");
	assert_int_equal(answered(fixture, 8).revision, 4);
	assert_nothing_answered(fixture);
	fixture_free(fixture);
}

static void
while_a_watch_catches_up_answers_wait_for_its_events(void **state)
{
	static uint8_t large[500000];
	struct slice data = {large, sizeof large};
	struct fixture *fixture = fixture_new();

	(void)state;
	feed_open(fixture, NULL);
	for (unsigned i = 0; i < 3; i++)
		feed_entry(fixture, put_of(fixture, "/a", data), NULL);
	run(fixture);
	ask_watch(fixture, &fixture->sink, 1, "/a", 2, 5);
	read_node(fixture, "/a", 6, 4);
	feed_put(fixture, "/a", "1", ask(fixture, &fixture->sink, OP_PUT, 7));
	run(fixture);
	assert_int_equal(answered(fixture, 5).error, SYNOD_OK);
	for (uint64_t revision = 2; revision <= 4; revision++)
		told(&fixture->sink, EVENT_CHANGES, revision);
	assert_int_equal(answered(fixture, 6).revision, 4);
	told(&fixture->sink, EVENT_CHANGES, 5);
	assert_int_equal(answered(fixture, 7).revision, 5);
	assert_int_equal(fixture->done_count, 3);
	fixture_free(fixture);
}

/* Forwarded, chosen and applied elsewhere: this member may be behind. */
static void
an_answer_from_the_leader_waits_until_its_event_was_told_here(void **state)
{
	struct fixture *fixture = fixture_new();
	struct pending *pending = ask(fixture, &fixture->sink, OP_PUT, 9);

	(void)state;
	feed_open(fixture, NULL);
	ask_watch(fixture, &fixture->sink, 1, "/a", 0, 5);
	response_encode_head(&pending->response, 9, SYNOD_OK, 3, 0);
	pack_nil(&pending->response);
	pending->wait.revision = 3;
	executor_relay(fixture->executor, pending);
	feed_put(fixture, "/a", "1", NULL);
	run(fixture);
	assert_int_equal(answered(fixture, 5).error, SYNOD_OK);
	told(&fixture->sink, EVENT_CHANGES, 2);
	assert_nothing_answered(fixture);
	feed_put(fixture, "/a", "2", NULL);
	run(fixture);
	told(&fixture->sink, EVENT_CHANGES, 3);
	assert_int_equal(answered(fixture, 9).revision, 3);
	assert_int_equal(fixture->done_count, 2);
	assert_int_equal(pending->response.size, 0);
	fixture_free(fixture);
}

static void
a_relayed_answer_that_waits_too_long_is_given_back(void **state)
{
	struct fixture *fixture = fixture_new();
	struct pending *pending = ask(fixture, &fixture->sink, OP_PUT, 9);

	(void)state;
	response_encode_head(&pending->response, 9, SYNOD_OK, 3, 0);
	pack_nil(&pending->response);
	pending->wait.revision = 3;
	executor_relay(fixture->executor, pending);
	tick_after(fixture, 5000);
	assert_int_equal(answered(fixture, 9).error, SYNOD_RETRY);
	assert_int_equal(pending->response.size, 0);
	fixture_free(fixture);
}

static void
a_watch_from_the_future_of_this_member_waits_for_its_index(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	feed_open(fixture, NULL);
	ask_watch(fixture, &fixture->sink, 1, "/a", 3, 5)->wait.revision = 2;
	run(fixture);
	assert_nothing_answered(fixture);
	feed_put(fixture, "/a", "1", NULL);
	ask_watch(fixture, &fixture->sink, 2, "/a", 4, 6);
	feed_put(fixture, "/a", "2", NULL);
	run(fixture);
	assert_int_equal(answered(fixture, 5).error, SYNOD_OK);
	assert_int_equal(answered(fixture, 6).error, SYNOD_BAD_ARGUMENT);
	told(&fixture->sink, EVENT_CHANGES, 3);
	assert_nothing_answered(fixture);
	fixture_free(fixture);
}

static void
a_connection_that_is_gone_is_told_nothing_more(void **state)
{
	struct fixture *fixture = fixture_new();
	struct pending *late = ask_watch(fixture, &fixture->sink, 2, "/a", 0, 6);

	(void)state;
	late->wait.revision = 3;
	feed_open(fixture, NULL);
	ask_watch(fixture, &fixture->sink, 1, "/a", 0, 5);
	run(fixture);
	assert_int_equal(answered(fixture, 5).error, SYNOD_OK);
	executor_forget(fixture->executor, fixture->sink.connection->id);
	feed_put(fixture, "/a", "1", NULL);
	feed_put(fixture, "/a", "2", NULL);
	run(fixture);
	assert_int_equal(answered(fixture, 6).error, SYNOD_CLOSED);
	assert_nothing_answered(fixture);
	fixture_free(fixture);
}

/* What is applied again after a full disk was told already. */
static void
nothing_is_told_twice_when_the_disk_was_full(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	fill_up(fixture);
	tick_after(fixture, 100);
	assert_int_equal(fixture->rewound_to, 2);
	ask_watch(fixture, &fixture->sink, 1, "/", 3, 5);
	fixture->seq = 1;
	feed_put(fixture, "/a", "applied", NULL);
	run(fixture);
	assert_nothing_answered(fixture); /* it waits until all is applied again */
	feed_put(fixture, "/b", "further", NULL);
	run(fixture);
	assert_int_equal(answered(fixture, 5).error, SYNOD_OK);
	told(&fixture->sink, EVENT_CHANGES, 4);
	assert_nothing_answered(fixture);
	feed_put(fixture, "/b", "new", NULL);
	run(fixture);
	told(&fixture->sink, EVENT_CHANGES, 5);
	assert_nothing_answered(fixture);
	fixture_free(fixture);
}

/* It may have ended in a slot that is still to be applied again: who keeps its time knows that. */
static void
no_session_begins_again_when_the_disk_was_full(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	fill_up(fixture);
	tick_after(fixture, 100);
	assert_int_equal(fixture->rewound_to, 2);
	assert_int_equal(fixture->event_count, 1);
	feed_open(fixture, NULL);
	feed_open(fixture, NULL);
	run(fixture);
	assert_int_equal(fixture->applied, 4);
	assert_int_equal(fixture->event_count, 1);
	feed_open(fixture, NULL);
	run(fixture);
	assert_int_equal(fixture->event_count, 2);
	assert_int_equal(fixture->events[1].session, 5);
	fixture_free(fixture);
}

static void
a_live_watch_survives_a_full_disk_without_gap_or_repetition(void **state)
{
	struct fixture *fixture = fixture_new();
	struct response response;
	struct sink other;
	struct frame frame;

	(void)state;
	sink_init(&other);
	ask_watch(fixture, &other, 1, "/", 0, 5);
	fill_up(fixture);
	tick_after(fixture, 100);
	assert_true(sink_response(&other, &response));
	assert_int_equal(response.xid, 5);
	for (uint64_t revision = 2; revision <= 4; revision++)
		told(&other, EVENT_CHANGES, revision);
	assert_int_equal(fixture->rewound_to, 2);
	fixture->seq = 1;
	for (unsigned i = 0; i < 3; i++)
		feed_put(fixture, "/a", "again", NULL);
	run(fixture);
	told(&other, EVENT_CHANGES, 5);
	assert_false(sink_frame(&other, &frame));
	fixture_free(fixture);
	sink_fini(&other);
}

/* ---- scans, checkpoints, status ---- */

static void
a_scan_lists_sessions_and_members_as_of_what_was_fed_before(void **state)
{
	struct fixture *fixture = fixture_new();
	uint8_t disk_id[DISK_ID_SIZE];
	struct command command = {
		.type = COMMAND_MEMBER,
		.uptime_ms = 1234,
		.member = 2,
		.name = slice_of("m2"),
		.peer_address = slice_of("127.0.0.1:7402"),
		.client_address = slice_of("127.0.0.1:7502"),
		.disk_id = {disk_id, sizeof disk_id},
	};

	(void)state;
	memset(disk_id, 0xd2, sizeof disk_id);
	feed_open(fixture, NULL);
	feed_open(fixture, NULL);
	feed_entry(fixture, entry_of(&command), NULL);
	executor_scan(fixture->executor, 3);
	run(fixture);
	assert_non_null(fixture->scan);
	assert_int_equal(fixture->scan->asked_at, 3);
	assert_int_equal(fixture->scan->uptime_ms, 1234);
	assert_int_equal(fixture->scan->session_count, 2);
	assert_int_equal(fixture->scan->sessions[0].session, SESSION);
	assert_int_equal(fixture->scan->sessions[0].timeout_ms, 5000);
	assert_int_equal(fixture->scan->sessions[0].generation, 1);
	assert_int_equal(fixture->scan->sessions[1].session, 2);
	assert_int_equal(fixture->scan->member_count, 1);
	assert_int_equal(fixture->scan->members[0].id, 2);
	assert_string_equal(fixture->scan->members[0].name, "m2");
	assert_string_equal(fixture->scan->members[0].client_address, "127.0.0.1:7502");
	assert_true(fixture->scan->members[0].has_disk_id);
	assert_memory_equal(fixture->scan->members[0].disk_id, disk_id, sizeof disk_id);
	fixture_free(fixture);
}

static void
there_is_no_scan_of_what_is_not_applied_yet(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	feed_open(fixture, NULL);
	executor_scan(fixture->executor, 2);
	run(fixture);
	assert_null(fixture->scan);
	feed_open(fixture, NULL);
	executor_scan(fixture->executor, 2);
	run(fixture);
	assert_int_equal(fixture->scan->session_count, 2);
	fixture_free(fixture);
}

static void
the_first_slot_of_each_second_is_a_checkpoint(void **state)
{
	static const struct {
		uint64_t uptime_ms, checkpoint_slot;
	} slots[] = {{999, 0}, {1000, 2}, {1999, 2}, {7500, 4}, {7600, 4}};
	struct fixture *fixture = fixture_new();

	(void)state;
	for (size_t i = 0; i < sizeof slots / sizeof *slots; i++) {
		const struct command command = {.type = COMMAND_COLLECT,
		                                .uptime_ms = slots[i].uptime_ms};

		feed_entry(fixture, entry_of(&command), NULL);
		run(fixture);
		assert_int_equal(fixture->checkpoint_slot, slots[i].checkpoint_slot);
	}
	fixture_free(fixture);
}

static void
a_checkpoint_carries_the_hash_of_its_own_slot(void **state)
{
	struct fixture *fixture = fixture_new();
	const struct command next_second = {.type = COMMAND_COLLECT, .uptime_ms = CHECKPOINT_MS};
	struct state_hash before, after;

	(void)state;
	feed_open(fixture, NULL);
	feed_entry(fixture, entry_of(&next_second), NULL);
	run(fixture);
	before = namespace_hash(executor_namespace(fixture->executor));
	feed_put(fixture, "/a", "x", NULL);
	run(fixture);
	after = namespace_hash(executor_namespace(fixture->executor));
	assert_int_equal(fixture->applied, 3);
	assert_int_equal(fixture->checkpoint_slot, 2);
	assert_memory_equal(&fixture->checkpoint, &before, sizeof before);
	assert_memory_not_equal(&fixture->checkpoint, &after, sizeof after);
	fixture_free(fixture);
}

static void
status_tells_the_hash_at_what_is_applied(void **state)
{
	struct fixture *fixture = fixture_new();
	struct member_status status;
	struct response response;
	struct state_hash hash;
	char text[33];

	(void)state;
	feed_open(fixture, NULL);
	feed_put(fixture, "/a", "x", NULL);
	ask_for_status(fixture, 3);
	run(fixture);
	response = answered(fixture, 3);
	assert_int_equal(member_status_decode(response.result, &status), SYNOD_OK);
	hash = namespace_hash(executor_namespace(fixture->executor));
	snprintf(text, sizeof text, "%016llx%016llx", (unsigned long long)hash.high,
	         (unsigned long long)hash.low);
	assert_true(slice_equal(status.state_hash, slice_of(text)));
	assert_int_equal(status.applied, 2);
	assert_int_equal(status.sessions, 1);
	fixture_free(fixture);
}

static void
change_page(const struct fixture *fixture, long page)
{
	FILE *file = fopen(fixture->path, "r+b");

	assert_non_null(file);
	assert_int_equal(fseek(file, (page - 1) * 4096 + 2000, SEEK_SET), 0);
	assert_int_equal(fwrite("damage", 1, 6, file), 6);
	fclose(file);
}

/* Where the data of a large node goes on. */
static long
overflow_page(const struct fixture *fixture)
{
	sqlite3_stmt *statement;

	assert_int_equal(sqlite3_prepare_v2(database_handle(fixture->database),
	                                    "SELECT max(pageno) FROM dbstat WHERE name = 'large' "
	                                    "AND pagetype = 'overflow'",
	                                    -1, &statement, NULL),
	                 SQLITE_OK);
	assert_int_equal(sqlite3_step(statement), SQLITE_ROW);
	long page = (long)sqlite3_column_int64(statement, 0);
	sqlite3_finalize(statement);
	return page;
}

/* The value of /large is corrupt, and /small-49 is intact. */
static struct fixture *
fixture_new_damaged(enum repair_source repair_source)
{
	struct fixture *fixture = fixture_new();
	char large[100001], name[16];
	long page;

	fixture->repair_source = repair_source;
	memset(large, 'x', sizeof large - 1);
	large[sizeof large - 1] = '\0';
	feed_open(fixture, NULL);
	feed_put(fixture, "/large", large, NULL);
	large[900] = '\0';
	for (unsigned i = 10; i < 50; i++) {
		snprintf(name, sizeof name, "/small-%u", i);
		feed_put(fixture, name, large, NULL);
	}
	run(fixture);
	stop(fixture);
	start(fixture);
	page = overflow_page(fixture);
	stop(fixture);
	change_page(fixture, page);
	start(fixture);
	return fixture;
}

/* Writes go on behind a read that has met damage. */
static void
check_that_the_rest_works(struct fixture *fixture, int error)
{
	struct response response;

	read_node(fixture, "/large", 1, 0);
	run(fixture);
	assert_true(sink_response(&fixture->sink, &response));
	assert_int_equal(response.error, error);
	tick_after(fixture, 100);
	feed_open(fixture, NULL);
	for (unsigned i = 0; i < 10; i++)
		tick_after(fixture, 100);
	read_node(fixture, "/small-49", 2, 0);
	run(fixture);
	assert_true(sink_response(&fixture->sink, &response));
	assert_int_equal(response.error, SYNOD_OK);
	assert_int_equal(fixture->fatal_count, 0);
}

/* Nobody else has the state, and the journal no longer all that has led to it. */
static void
alone_a_member_serves_what_is_whole(void **state)
{
	struct fixture *fixture = fixture_new_damaged(REPAIR_NONE);

	(void)state;
	check_that_the_rest_works(fixture, SYNOD_CORRUPT);
	assert_false(executor_is_corrupt(fixture->executor));
	fixture_free(fixture);
}

/* Were it given up for a read, members that have different pages damaged would all lose theirs. */
static void
what_a_read_finds_damaged_stays_in_use(void **state)
{
	struct fixture *fixture = fixture_new_damaged(REPAIR_FROM_PEER);

	(void)state;
	check_that_the_rest_works(fixture, SYNOD_RETRY);
	assert_true(executor_is_corrupt(fixture->executor));
	fixture_free(fixture);
}

/* Another member's database is to replace it, once that has come. */
static void
what_idle_time_finds_damaged_stays_in_use(void **state)
{
	struct fixture *fixture = fixture_new_damaged(REPAIR_FROM_PEER);

	(void)state;
	assert_false(executor_is_corrupt(fixture->executor));
	for (unsigned i = 0; i < 10; i++)
		tick_after(fixture, 100);
	assert_true(executor_is_corrupt(fixture->executor));
	check_that_the_rest_works(fixture, SYNOD_RETRY);
	fixture_free(fixture);
}

/* Also when nobody writes: the end of a pass is committed by itself. */
static void
idle_time_is_used_to_read_every_page(void **state)
{
	struct fixture *fixture = fixture_new();

	(void)state;
	assert_int_equal(database_protect(fixture->database), SYNOD_OK);
	for (unsigned i = 0; i < 20 && database_checked_ms(fixture->database) == 0; i++)
		tick_after(fixture, 100);
	assert_true(database_checked_ms(fixture->database) > 0);
	fixture_free(fixture);
}

/* ---- the held history ---- */

#define HELD_WRITES 50

static void
fill_with_ones(struct clock *clock, void *bytes, size_t size)
{
	(void)clock;
	memset(bytes, 1, size);
}

/* Each write fills a chunk.  Together they are several slices. */
static struct fixture *
fixture_with_held_history(void)
{
	static uint8_t value[64000];
	struct fixture *fixture = fixture_new();

	stop(fixture);
	fixture->options.hold_bytes = HOLD_BYTES_MAX;
	fixture->options.change_count_max = HELD_WRITES;
	start(fixture);
	feed_open(fixture, NULL);
	for (unsigned i = 0; i < HELD_WRITES; i++)
		feed_entry(fixture, put_of(fixture, "/a", (struct slice){value, sizeof value}),
		           NULL);
	tick_after(fixture, 200);
	assert_int_equal(committed_slot(fixture), fixture->slot);
	assert_true(namespace_has_held(executor_namespace(fixture->executor)));
	return fixture;
}

/* Request the first piece of a backup, and return the response's error. */
static int
start_backup(struct fixture *fixture)
{
	struct pending *pending = ask(fixture, &fixture->sink, OP_BACKUP, 1);
	static const struct clock_ops clock_ops = {now_us, now_us, fill_with_ones, now_us};
	struct buffer body = BUFFER_EMPTY;

	fixture->clock.ops = &clock_ops; /* a copy has a random id */
	request_body_encode(&body, &(struct operation){.op = OP_BACKUP});
	pending->body = body.bytes;
	pending->body_size = body.size;
	executor_read(fixture->executor, pending);
	run(fixture);
	return answered(fixture, 1).error;
}

static void
a_backup_that_finds_corruption_starts_the_repair(void **state)
{
	struct fixture *fixture = fixture_new_damaged(REPAIR_FROM_PEER);

	(void)state;
	assert_int_equal(database_note_checked(fixture->database, clock_wall_ms(&fixture->clock)),
	                 SYNOD_OK);
	assert_int_equal(database_commit(fixture->database), SYNOD_OK);
	for (unsigned i = 0; i < 10; i++)
		tick_after(fixture, 100);
	assert_false(executor_is_corrupt(fixture->executor));
	assert_int_equal(start_backup(fixture), SYNOD_CORRUPT);
	for (unsigned i = 0; i < 10; i++)
		tick_after(fixture, 100);
	assert_true(executor_is_corrupt(fixture->executor));
	check_that_the_rest_works(fixture, SYNOD_RETRY);
	fixture_free(fixture);
}

static void
a_copy_of_the_database_waits_for_the_held_history(void **state)
{
	struct fixture *fixture = fixture_with_held_history();

	(void)state;
	assert_int_equal(start_backup(fixture), SYNOD_OK);
	assert_false(namespace_has_held(executor_namespace(fixture->executor)));
	assert_false(namespace_is_dirty(executor_namespace(fixture->executor)));
	fixture_free(fixture);
}

static void
many_tls_connections_displace_the_held_history(void **state)
{
	struct fixture *fixture = fixture_with_held_history();

	(void)state;
	budget_start(64U << 20, NULL, NULL);
	budget_count_tls(2000);
	for (unsigned i = 0; i < 10; i++)
		tick_after(fixture, 100);
	assert_true(namespace_has_held(fixture->namespace));
	budget_count_tls(2000);
	for (unsigned i = 0; i < 10; i++)
		tick_after(fixture, 100);
	budget_count_tls(-4000);
	budget_stop();
	assert_false(namespace_has_held(fixture->namespace));
	assert_int_equal(namespace_history_from(fixture->namespace), 1);
	fixture_free(fixture);
}

static void
the_held_history_survives_a_rollback_and_holds_the_journal_back(void **state)
{
	struct fixture *fixture = fixture_with_held_history();

	(void)state;
	limit_pages(fixture);
	tick_after(fixture, HOLD_MS);
	assert_null(executor_namespace(fixture->executor));
	fixture->reopen_error = SYNOD_NO_SPACE;
	tick_after(fixture, 100);
	fixture->reopen_error = SYNOD_OK;
	executor_request_checkpoint(fixture->executor);
	tick_after(fixture, 1000);
	assert_int_equal(namespace_history_from(executor_namespace(fixture->executor)), 1);
	assert_in_range(executor_checkpointed(fixture->executor), 2, 5);

	executor_set_journal_damaged(fixture->executor, true);
	for (unsigned i = 0; i < 10; i++) {
		executor_request_checkpoint(fixture->executor);
		tick_after(fixture, 200);
	}
	assert_int_equal(executor_checkpointed(fixture->executor), fixture->slot);
	fixture_free(fixture);
}

static void
deferred_rows_reach_their_table_some_seconds_after_the_last_write(void **state)
{
	struct fixture *fixture = fixture_new();
	const struct namespace *namespace;

	(void)state;
	stop(fixture);
	fixture->options.defer_nodes = 1;
	start(fixture);
	namespace = executor_namespace(fixture->executor);
	feed_open(fixture, NULL);
	for (unsigned i = 0; i < 4; i++) {
		feed_put(fixture, "/a", "value", NULL);
		tick_after(fixture, 100);
	}
	tick_after(fixture, 5000);
	assert_true(namespace_has_deferred(namespace));
	for (unsigned i = 0; i < 3; i++)
		tick_after(fixture, 5000);
	assert_false(namespace_has_deferred(namespace));
	assert_int_equal(fixture->fatal_count, 0);
	fixture_free(fixture);
}

/* Write different nodes until that causes a commit, and return their number. */
static unsigned
write_until_commit(struct fixture *fixture)
{
	unsigned count = 0;
	char path[16];

	do {
		snprintf(path, sizeof path, "/n%u", count++);
		fixture->acknowledged = fixture->seq;
		feed_put(fixture, path, "value", NULL);
		run(fixture);
	} while (namespace_is_dirty(fixture->namespace));
	return count;
}

/* Each row that is written in place may need a page from the disk, while all requests wait. */
static void
the_first_commit_that_writes_in_place_again_is_small(void **state)
{
	struct fixture *fixture = fixture_new();
	unsigned deferred_size;

	(void)state;
	feed_open(fixture, NULL);
	tick_after(fixture, 100);
	sweep_start_deferring(fixture->namespace);
	deferred_size = write_until_commit(fixture);
	assert_false(namespace_is_deferring(fixture->namespace));
	assert_in_range(write_until_commit(fixture), 1, deferred_size / 4);
	assert_in_range(write_until_commit(fixture), deferred_size / 4, deferred_size);
	fixture_free(fixture);
}

static void
on_a_full_disk_one_deferred_row_does_not_keep_a_long_log(void **state)
{
	struct fixture *fixture = fixture_new();
	const struct namespace *namespace;
	char value[801] = "";

	(void)state;
	stop(fixture);
	fixture->options.defer_nodes = 1;
	fixture->options.write_buffer_bytes = 1u << 20;
	start(fixture);
	namespace = executor_namespace(fixture->executor);
	feed_open(fixture, NULL);
	memset(value, 'v', sizeof value - 1);
	for (unsigned i = 0; i < 40; i++) {
		feed_put(fixture, i < 4 ? "/old" : "/hot", value, NULL);
		tick_after(fixture, 100);
	}
	assert_true(namespace_has_deferred(namespace));
	executor_set_low_space(fixture->executor, true);
	for (unsigned i = 0; i < 5; i++)
		tick_after(fixture, 100);
	assert_false(namespace_has_deferred(namespace));
	assert_int_equal(fixture->fatal_count, 0);
	fixture_free(fixture);
}

static uint64_t
file_bytes(const struct fixture *fixture, const char *suffix)
{
	char path[96];
	struct stat status;

	snprintf(path, sizeof path, "%s%s", fixture->path, suffix);
	assert_int_equal(stat(path, &status), 0);
	return (uint64_t)status.st_size;
}

static void
an_idle_member_frees_what_it_committed_during_a_checkpoint(void **state)
{
	static const char fill[] = "PRAGMA journal_size_limit=1000000;"
				   "CREATE TABLE junk AS SELECT zeroblob(4000000)";
	struct fixture *fixture = fixture_new();
	sqlite3 *handle = database_handle(fixture->database);
	uint64_t era;

	(void)state;
	assert_int_equal(database_protect(fixture->database), SYNOD_OK);
	/* Let the first scrub finish: its commit would truncate the WAL too. */
	for (unsigned i = 0; i < 10; i++)
		tick_after(fixture, 1000);
	assert_int_equal(sqlite3_exec(handle, fill, NULL, NULL, NULL), SQLITE_OK);
	executor_request_checkpoint(fixture->executor);
	fixture->now_ms += 100;
	executor_tick(fixture->executor);
	executor_run(fixture->executor);
	assert_true(executor_is_copying(fixture->executor));

	/* The checkpoint has copied everything, but its result has not been taken. */
	executor_copy(fixture->executor);
	assert_int_equal(sqlite3_exec(handle, "DELETE FROM junk", NULL, NULL, NULL), SQLITE_OK);
	executor_set_low_space(fixture->executor, true);
	database_save_room(fixture->database, true);
	while (database_is_shrinking(fixture->database))
		assert_int_equal(database_commit(fixture->database), SYNOD_OK);
	assert_true(file_bytes(fixture, "") > 4000000);
	assert_true(file_bytes(fixture, "-wal") > 4000000);

	for (unsigned i = 0; i < 10; i++)
		tick_after(fixture, 1000);
	assert_in_range(file_bytes(fixture, ""), 1, 1000000);
	assert_in_range(file_bytes(fixture, "-wal"), 1, 1000000);

	/* With nothing left to free, the checkpoints end. */
	era = database_era(fixture->database);
	tick_after(fixture, 5000);
	assert_int_equal(database_era(fixture->database), era);
	assert_int_equal(fixture->fatal_count, 0);
	fixture_free(fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_read_waits_for_its_slot_and_sees_it),
		cmocka_unit_test(a_read_gives_up_after_five_seconds),
		cmocka_unit_test(answers_go_to_who_asked_in_one_send_each),
		cmocka_unit_test(many_answers_of_one_batch_leave_in_one_send),
		cmocka_unit_test(a_forwarded_request_is_answered_under_its_origins_number),
		cmocka_unit_test(answers_about_sessions_go_back_through_the_member),
		cmocka_unit_test(the_end_of_a_session_is_told),
		cmocka_unit_test(commits_once_the_interval_has_passed),
		cmocka_unit_test(stopping_commits_what_was_applied),
		cmocka_unit_test(an_idle_member_frees_what_it_committed_during_a_checkpoint),
		cmocka_unit_test(a_copy_of_the_database_waits_for_the_held_history),
		cmocka_unit_test(many_tls_connections_displace_the_held_history),
		cmocka_unit_test(the_held_history_survives_a_rollback_and_holds_the_journal_back),
		cmocka_unit_test(without_room_a_commit_waits_and_nothing_is_lost_sight_of),
		cmocka_unit_test(a_full_disk_goes_back_to_the_last_commit_and_asks_for_the_rest),
		cmocka_unit_test(
			reads_and_status_are_answered_while_a_full_disk_keeps_the_database_closed),
		cmocka_unit_test(another_database_tells_at_once_who_its_members_are),
		cmocka_unit_test(commits_become_rare_while_there_is_no_room_and_growth_is_refused),
		cmocka_unit_test(pages_are_not_read_in_idle_time_while_there_is_no_room),
		cmocka_unit_test(once_there_is_room_a_commit_does_not_wait_any_longer),
		cmocka_unit_test(rows_fed_before_the_rewinding_is_known_are_given_back),
		cmocka_unit_test(no_read_goes_back_behind_what_was_applied),
		cmocka_unit_test(a_write_that_finds_the_disk_full_is_given_back),
		cmocka_unit_test(an_unreported_rollback_on_a_full_disk_is_not_fatal),
		cmocka_unit_test(without_room_for_a_commit_earlier_commits_are_checkpointed),
		cmocka_unit_test(no_read_goes_back_behind_the_answers_of_a_run_that_broke_off),
		cmocka_unit_test(a_database_that_cannot_be_opened_again_is_fatal),
		cmocka_unit_test(ordered_reads_run_between_the_writes_of_one_batch),
		cmocka_unit_test(an_ordered_read_waits_while_a_rollback_is_replayed),
		cmocka_unit_test(ordered_reads_of_a_slow_client_take_bounded_memory),
		cmocka_unit_test(ordered_reads_continue_when_their_client_has_caught_up),
		cmocka_unit_test(an_event_comes_before_the_answer_that_reflects_it),
		cmocka_unit_test(while_a_watch_catches_up_answers_wait_for_its_events),
		cmocka_unit_test(an_answer_from_the_leader_waits_until_its_event_was_told_here),
		cmocka_unit_test(a_relayed_answer_that_waits_too_long_is_given_back),
		cmocka_unit_test(a_watch_from_the_future_of_this_member_waits_for_its_index),
		cmocka_unit_test(a_connection_that_is_gone_is_told_nothing_more),
		cmocka_unit_test(nothing_is_told_twice_when_the_disk_was_full),
		cmocka_unit_test(no_session_begins_again_when_the_disk_was_full),
		cmocka_unit_test(a_live_watch_survives_a_full_disk_without_gap_or_repetition),
		cmocka_unit_test(a_scan_lists_sessions_and_members_as_of_what_was_fed_before),
		cmocka_unit_test(there_is_no_scan_of_what_is_not_applied_yet),
		cmocka_unit_test(the_first_slot_of_each_second_is_a_checkpoint),
		cmocka_unit_test(a_checkpoint_carries_the_hash_of_its_own_slot),
		cmocka_unit_test(status_tells_the_hash_at_what_is_applied),
		cmocka_unit_test(deferred_rows_reach_their_table_some_seconds_after_the_last_write),
		cmocka_unit_test(the_first_commit_that_writes_in_place_again_is_small),
		cmocka_unit_test(on_a_full_disk_one_deferred_row_does_not_keep_a_long_log),
		cmocka_unit_test(idle_time_is_used_to_read_every_page),
		cmocka_unit_test(alone_a_member_serves_what_is_whole),
		cmocka_unit_test(what_idle_time_finds_damaged_stays_in_use),
		cmocka_unit_test(what_a_read_finds_damaged_stays_in_use),
		cmocka_unit_test(a_backup_that_finds_corruption_starts_the_repair),
	};

	alarm(120);
	log_open("/dev/null", "m1", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
