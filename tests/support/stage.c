/* Whole members and their clients in a fake world. */
#include "tests/support/stage.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/executor/internal.h"
#include "server/member/snapshots.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"
#include "tests/support/scratch.h"

/* Long enough for anything that is to happen at all. */
#define PATIENCE_MS 20000

/* ---- time ---- */

/* member_run(), but for what is stuck. */
static void
run_member(struct stage_member *row)
{
	struct member *member = row->member;
	bool has_run;

	do {
		if (row->waits_for_journal)
			member->executor->awaits_journal = true;
		has_run = actor_run(member->actor);
		if (!row->is_recorder_stuck) {
			has_run |= recorder_run(member->recorder);
			has_run |= recorder_prepare(member->recorder);
		}
		if (!row->is_executor_stuck)
			has_run |= executor_run(member->executor);
		has_run |= executor_copy(member->executor);
		has_run |= keeper_run(member->keeper);
		has_run |= verifier_run(member->verifier);
		has_run |= snapshots_run(member);
	} while (has_run);
}

static void
run_members(struct stage *stage)
{
	for (unsigned i = 0; i < stage->count; i++)
		if (stage->members[i].member != NULL && !stage->members[i].is_asleep)
			run_member(&stage->members[i]);
}

bool
stage_run_until(struct stage *stage, unsigned ms, bool (*done)(void *context), void *context)
{
	struct clock *clock = fake_world_clock(stage->world);
	uint64_t end_us = clock_now_us(clock) + ms * UINT64_C(1000);

	for (;;) {
		run_members(stage);
		if (done != NULL && done(context))
			return true;
		if (clock_now_us(clock) >= end_us || !fake_world_step(stage->world))
			return false;
	}
}

void
stage_run(struct stage *stage, unsigned ms)
{
	stage_run_until(stage, ms, NULL, NULL);
}

/* ---- members ---- */

static void
on_fatal(void *context, int error, const char *why)
{
	struct stage_member *row = context;

	row->fatal_count++;
	row->fatal_error = error;
	snprintf(row->why, sizeof row->why, "%s", why);
}

/* Members that have asked to be restarted, which finishes a restore. */
static unsigned restarts_wanted;

static void
on_restart(void *context)
{
	(void)context;
	restarts_wanted++;
}

static bool
all_want_a_restart(void *context)
{
	return restarts_wanted == ((const struct stage *)context)->count;
}

/* What joining_ask() does, in this world. */
static int
ask_to_join(void *context, const uint8_t *disk_id, struct configuration *configuration, char *why)
{
	struct stage_member *row = context;
	const struct operation join = {
		.op = OP_JOIN,
		.member = slice_of(row->name),
		.secret = slice_of(STAGE_TOKEN),
		.disk = {disk_id, DISK_ID_SIZE},
	};
	const struct configured *self = NULL;
	unsigned retries = 0;
	struct caller caller;
	int error = SYNOD_OK;

	caller_open(&caller, row->stage, (unsigned)stage_leader(row->stage));
	while (error == SYNOD_OK && (self == NULL || self->standing < STANDING_LEARNER)) {
		const struct told *told =
			caller_await(&caller, caller_request(&caller, &join), PATIENCE_MS);

		if (told != NULL && told->error == SYNOD_RETRY && retries++ < 10) {
			stage_run(row->stage, 10); /* there is no leader between two epochs */
			continue;
		}
		error = told != NULL ? told->error : SYNOD_TIMEOUT;
		if (error == SYNOD_OK)
			error = configuration_decode(buffer_slice(&told->result), configuration);
		if (error == SYNOD_OK)
			self = configuration_named(configuration, slice_of(row->name));
		stage_run(row->stage, 100);
	}
	caller_close(&caller);
	snprintf(why, MEMBER_WHY_SIZE, "%s", error_text(error));
	return error;
}

int
stage_start(struct stage *stage, unsigned index)
{
	struct stage_member *row = &stage->members[index];
	struct member_options options = {
		.disk = row->disk,
		.transport = fake_world_transport(stage->world),
		.clock = fake_world_clock(stage->world),
		.manual = true,
		.fatal = on_fatal,
		.restart = on_restart,
		.context = row,
		.name = row->name,
		.data = row->name,
		.peer_count = stage->count,
		.clients = row->clients,
		.http = row->http,
		.site = row->site,
		.zookeeper = {.address = stage->zookeeper != NULL ? row->zookeeper : NULL,
	                      .user = stage->zookeeper != NULL ? stage->zookeeper->user : NULL},
		.super_digest = stage->zookeeper != NULL ? stage->zookeeper->super_digest : NULL,
		.software = "synod test",
		.heartbeat_ms = 20,
		.election_timeout_min_ms = index == 0 ? 100 : 400,
		.election_timeout_max_ms = index == 0 ? 150 : 600,
		.link_silence_ms = 300,
		.segment_bytes = 256 << 10,
		.journal_keep = stage->journal_keep,
		.levels_behind = LEVEL_NEWEST - stage->level_limit,
		.space_reserve = STAGE_RESERVE,
		.cache_entries = stage->cache_entries,
		.window_entries = stage->window_entries,
		.snapshot_lag = stage->snapshot_lag,
		.program_id = stage->program_id,
		.restore = stage->restore,
		.key = STAGE_KEY,
	};

	for (unsigned i = 0; i < stage->count; i++) {
		memcpy(options.peers[i].name, stage->members[i].name, sizeof row->name);
		memcpy(options.peers[i].address, stage->members[i].peers, sizeof row->peers);
	}
	if (row->has_joined) {
		options.peer_count = 0;
		options.join = ask_to_join;
		options.join_context = row;
	}
	return member_new(&options, &row->member, row->why);
}

static bool
is_stopped(void *context)
{
	return ((struct stage_member *)context)->member->shutdown.is_closed;
}

void
stage_stop(struct stage *stage, unsigned index)
{
	struct stage_member *row = &stage->members[index];
	struct actor_item *stop = check_calloc(1, sizeof *stop);

	stop->kind = MEMBER_ITEM_STOP;
	actor_post(row->member->actor, stop);
	CHECK(stage_run_until(stage, PATIENCE_MS, is_stopped, row));
	free(stop);
	member_stop(row->member);
	member_free(row->member);
	row->member = NULL;
}

int
stage_leader(struct stage *stage)
{
	for (unsigned i = 0; i < stage->count; i++) {
		const struct member *member = stage->members[i].member;

		if (member != NULL && member->view.is_serving && member->leadership.has_sessions)
			return (int)i;
	}
	return -1;
}

static bool
first_leads_all(void *context)
{
	struct stage *stage = context;

	if (stage_leader(stage) != 0)
		return false;
	for (unsigned i = 0; i < stage->count; i++) {
		const struct member *member = stage->members[i].member;

		if (member->view.leader != 1 || member->level != stage->level_limit)
			return false;
		for (unsigned k = 0; k < stage->count; k++)
			if (k != i && !links_is_up(member->links, k + 1))
				return false;
	}
	return true;
}

/* The first member usually wins the first election.  If not, leadership is handed to it. */
static void
await_first_leader(struct stage *stage)
{
	struct paxos_event transfer = {.type = EVENT_TRANSFER, .transfer = 1};

	for (unsigned waited_ms = 0; !stage_run_until(stage, 500, first_leads_all, stage);
	     waited_ms += 500) {
		CHECK(waited_ms < PATIENCE_MS);
		if (stage_leader(stage) > 0)
			member_step(stage->members[stage_leader(stage)].member, &transfer);
	}
}

struct other {
	struct stage *stage;
	unsigned index;
};

static bool
another_leads(void *context)
{
	const struct other *other = context;

	for (unsigned i = 0; i < other->stage->count; i++) {
		const struct member *member = other->stage->members[i].member;

		if (i != other->index && member != NULL && member->view.is_serving &&
		    member->leadership.has_sessions)
			return true;
	}
	return false;
}

int
stage_await_other_leader(struct stage *stage, unsigned index)
{
	struct other other = {stage, index};

	if (!stage_run_until(stage, PATIENCE_MS, another_leads, &other))
		return -1;
	for (unsigned i = 0; i < stage->count; i++) {
		const struct member *member = stage->members[i].member;

		if (i != index && member != NULL && member->view.is_serving)
			return (int)i;
	}
	return -1;
}

void
stage_part_first(struct stage *stage, bool is_parted)
{
	fake_world_cut(stage->world, stage->members[0].peers, is_parted);
}

static struct disk *
new_disk(unsigned seed)
{
	struct disk *disk = memory_disk_new(seed);

	memory_disk_set_capacity(disk, STAGE_ROOM);
	return disk;
}

static void
prepare(struct stage *stage, unsigned index)
{
	struct stage_member *row = &stage->members[index];

	CHECK(index < STAGE_MEMBERS_MAX);
	row->stage = stage;
	row->name[0] = (char)('a' + index);
	snprintf(row->peers, sizeof row->peers, "127.0.0.1:%u", 7401 + index);
	snprintf(row->clients, sizeof row->clients, "127.0.0.1:%u", 7501 + index);
	snprintf(row->zookeeper, sizeof row->zookeeper, "127.0.0.1:%u", 2181 + index);
	row->disk = stage->is_on_files ? disk_real() : new_disk(index + 1);
	CHECK(mkdir(row->name, 0700) == 0);
}

const char *
stage_next_peers(struct stage *stage)
{
	struct stage_member *row = &stage->members[stage->count];

	CHECK(stage->count < STAGE_MEMBERS_MAX);
	snprintf(row->peers, sizeof row->peers, "127.0.0.1:%u", 7401 + stage->count);
	return row->peers;
}

int
stage_join(struct stage *stage)
{
	unsigned index = stage->count;
	int error;

	prepare(stage, index);
	stage->members[index].has_joined = true;
	error = stage_start(stage, index);
	stage->count++; /* its disk is removed with the others */
	return error;
}

/* What is in the directory of a member, and in that of its journal. */
static void
remove_files(const char *directory)
{
	struct dirent *entry;
	char path[512];
	DIR *open = opendir(directory);

	while (open && (entry = readdir(open)) != NULL) {
		if (entry->d_name[0] == '.')
			continue;
		snprintf(path, sizeof path, "%s/%s", directory, entry->d_name);
		if (unlink(path) == 0 || rmdir(path) == 0)
			continue;
		remove_files(path);
		rmdir(path);
	}
	if (open)
		closedir(open);
}

void
stage_restore(struct stage *stage, const char *backup)
{
	CHECK(stage->is_on_files);

	for (unsigned i = 0; i < stage->count; i++)
		if (stage->members[i].member != NULL)
			stage_stop(stage, i);
	fake_world_set_date(stage->world);
	stage->restore = backup;
	restarts_wanted = 0;
	for (unsigned i = 0; i < stage->count; i++) {
		remove_files(stage->members[i].name);
		CHECK(stage_start(stage, i) == SYNOD_OK);
	}
	stage->restore = NULL;
	if (restoring_is_pending(stage->members[0].member)) {
		CHECK(stage_run_until(stage, PATIENCE_MS, all_want_a_restart, stage));
		for (unsigned i = 0; i < stage->count; i++)
			stage_stop(stage, i);
		for (unsigned i = 0; i < stage->count; i++)
			CHECK(stage_start(stage, i) == SYNOD_OK);
	}
	await_first_leader(stage);
}

static struct stage *
make_stage(unsigned count, bool is_on_files, const struct stage_zookeeper *zookeeper,
           unsigned level_limit)
{
	struct stage *stage = check_calloc(1, sizeof *stage);

	CHECK(count <= STAGE_MEMBERS_MAX);
	stage->count = count;
	stage->is_on_files = is_on_files;
	stage->zookeeper = zookeeper;
	stage->level_limit = level_limit;
	stage->world = fake_world_new(1);
	snprintf(stage->directory, sizeof stage->directory, "%s/synod-stage-XXXXXX",
	         scratch_root());
	CHECK(mkdtemp(stage->directory) != NULL);
	CHECK(chdir(stage->directory) == 0);
	for (unsigned i = 0; i < count; i++)
		prepare(stage, i);
	for (unsigned i = 0; i < count; i++)
		CHECK(stage_start(stage, i) == SYNOD_OK);
	await_first_leader(stage);
	return stage;
}

struct stage *
stage_new(unsigned count)
{
	return make_stage(count, false, NULL, LEVEL_NEWEST);
}

struct stage *
stage_new_at_level(unsigned count, unsigned level)
{
	return make_stage(count, false, NULL, level);
}

struct stage *
stage_new_on_files(unsigned count)
{
	return make_stage(count, true, NULL, LEVEL_NEWEST);
}

struct stage *
stage_new_with_zookeeper(unsigned count, const struct stage_zookeeper *zookeeper)
{
	return make_stage(count, zookeeper->is_on_files, zookeeper, LEVEL_NEWEST);
}

void
stage_free(struct stage *stage)
{
	for (unsigned i = 0; i < stage->count; i++) {
		struct stage_member *row = &stage->members[i];

		if (row->member != NULL)
			stage_stop(stage, i);
		if (!stage->is_on_files)
			memory_disk_free(row->disk);
		remove_files(row->name);
		rmdir(row->name);
	}
	fake_world_free(stage->world);
	CHECK(chdir("/") == 0);
	rmdir(stage->directory);
	free(stage);
}

/* ---- callers ---- */

static struct told *
new_told(struct caller *caller, uint8_t type)
{
	struct told *told;

	if (caller->told_count == caller->told_capacity) {
		caller->told_capacity = caller->told_capacity ? caller->told_capacity * 2 : 64;
		caller->told =
			check_realloc(caller->told, caller->told_capacity * sizeof *caller->told);
	}
	told = &caller->told[caller->told_count++];
	*told = (struct told){.type = type};
	return told;
}

static void
note_response(struct caller *caller, struct slice body)
{
	struct told *told = new_told(caller, FRAME_RESPONSE);
	struct response response;

	CHECK(response_decode(body, &response) == SYNOD_OK);
	told->xid = response.xid;
	told->error = response.error;
	told->revision = response.revision;
	told->stale_ms = response.stale_ms;
	buffer_append(&told->result, response.result.bytes, response.result.size);
}

static void
note_event(struct caller *caller, struct slice body)
{
	struct told *told = new_told(caller, FRAME_EVENT);
	struct event event;

	CHECK(event_decode(body, &event) == SYNOD_OK);
	told->xid = event.watch;
	told->revision = event.revision;
}

static void
note_alive(struct caller *caller, struct slice body)
{
	struct told *told = new_told(caller, FRAME_ALIVE);
	struct cursor cursor;
	uint32_t count;

	cursor_init(&cursor, body);
	count = cursor_array(&cursor);
	told->xid = cursor_u64(&cursor);
	told->error = (int)cursor_u64(&cursor);
	told->timeout_ms = cursor_u64(&cursor);
	if (count > 3)
		told->lease_count = cursor_array(&cursor);
	for (unsigned i = 0; i < told->lease_count && i < STAGE_LEASES_MAX; i++)
		told->lease_timeouts_ms[i] = cursor_u64(&cursor);
	CHECK(count >= 3 && !cursor.failed);
}

static void
note_ended(struct caller *caller, struct slice body)
{
	struct cursor cursor;

	cursor_init(&cursor, body);
	for (uint32_t count = cursor_array(&cursor); count > 0; count--)
		new_told(caller, FRAME_ENDED)->xid = cursor_u64(&cursor);
	CHECK(!cursor.failed);
}

static void
note_pong(struct caller *caller, struct slice body)
{
	struct told *told = new_told(caller, FRAME_PONG);
	struct cursor cursor;

	cursor_init(&cursor, body);
	CHECK(cursor_array(&cursor) >= 2);
	told->xid = cursor_u64(&cursor);
	told->away_ms = cursor_u64(&cursor);
	CHECK(!cursor.failed);
}

static void
say(struct caller *caller, uint8_t type, struct slice body)
{
	struct buffer out = BUFFER_EMPTY;
	size_t begin = frame_begin(&out, type);

	buffer_append(&out, body.bytes, body.size);
	frame_end(&out, begin);
	if (!caller->is_closed) {
		connection_write(caller->connection, buffer_slice(&out));
		connection_flush(caller->connection);
	}
	buffer_fini(&out);
}

static void
say_number(struct caller *caller, uint8_t type, uint64_t number)
{
	struct buffer body = BUFFER_EMPTY;

	pack_array(&body, 1);
	pack_u64(&body, number);
	say(caller, type, buffer_slice(&body));
	buffer_fini(&body);
}

static int
on_frame(struct connection *connection, const struct frame *frame)
{
	struct caller *caller = connection->owner;

	switch (frame->type) {
	case FRAME_HELLO: caller->is_greeted = true; break;
	case FRAME_RESPONSE: note_response(caller, frame->body); break;
	case FRAME_ALIVE: note_alive(caller, frame->body); break;
	case FRAME_EVENT: note_event(caller, frame->body); break;
	case FRAME_ENDED: note_ended(caller, frame->body); break;
	case FRAME_PONG: note_pong(caller, frame->body); break;
	case FRAME_PROGRESS: caller->progress_count++; break;
	case FRAME_MOVE: caller->move_count++; break;
	default: break;
	}
	return SYNOD_OK;
}

static void
on_closed(struct connection *connection, int error)
{
	(void)error;
	((struct caller *)connection->owner)->is_closed = true;
	connection_release(connection);
}

static void
on_item(void *owner, struct actor_item *item)
{
	(void)owner;
	connection_on_item(item, 1);
}

static bool
is_greeted(void *context)
{
	return ((struct caller *)context)->is_greeted;
}

static bool
is_closed(void *context)
{
	return ((struct caller *)context)->is_closed;
}

void
caller_open(struct caller *caller, struct stage *stage, unsigned index)
{
	static const struct connection_handler handler = {on_frame, on_closed};
	static const struct actor_handler actor_handler = {on_item, NULL};
	static uint8_t number;
	struct hello hello = {
		.version_min = PROTOCOL_VERSION_MIN,
		.version_max = PROTOCOL_VERSION_MAX,
		.role = HELLO_CLIENT,
		.name = slice_of("caller"),
		.software = slice_of("test"),
	};
	struct buffer body = BUFFER_EMPTY;

	memset(caller, 0, sizeof *caller);
	memset(caller->secret, ++number, sizeof caller->secret);
	caller->stage = stage;
	caller->actor = actor_new("caller", ACTOR_MANUAL, &actor_handler, caller);
	fake_world_add_actor(stage->world, caller->actor);
	CHECK(connection_dial(fake_world_transport(stage->world), stage->members[index].clients,
	                      1000, caller->actor, &handler, caller, FRAME_CLIENT_MAX, 1,
	                      &caller->connection) == SYNOD_OK);
	hello_encode(&body, &hello);
	say(caller, FRAME_HELLO, buffer_slice(&body));
	buffer_fini(&body);
	CHECK(stage_run_until(stage, PATIENCE_MS, is_greeted, caller));
}

void
caller_close(struct caller *caller)
{
	if (!caller->is_closed)
		connection_close(caller->connection);
	CHECK(stage_run_until(caller->stage, PATIENCE_MS, is_closed, caller));
	fake_world_remove_actor(caller->stage->world, caller->actor);
	actor_free(caller->actor);
	for (unsigned i = 0; i < caller->told_count; i++)
		buffer_fini(&caller->told[i].result);
	free(caller->told);
}

uint64_t
caller_ask(struct caller *caller, struct request request)
{
	struct buffer body = BUFFER_EMPTY;

	request.xid = ++caller->last_xid;
	request_encode(&body, &request);
	say(caller, FRAME_REQUEST, buffer_slice(&body));
	buffer_fini(&body);
	return request.xid;
}

static uint64_t
ask_with(struct caller *caller, uint8_t op, uint64_t number, const uint8_t *secret)
{
	struct buffer body = BUFFER_EMPTY;
	uint64_t xid;

	pack_array(&body, 2);
	pack_u64(&body, number);
	pack_binary(&body, (struct slice){secret, CALLER_SECRET_SIZE});
	xid = caller_ask(caller, (struct request){.op = op, .body = buffer_slice(&body)});
	buffer_fini(&body);
	return xid;
}

uint64_t
caller_ask_session(struct caller *caller, unsigned timeout_ms)
{
	return ask_with(caller, OP_SESSION_OPEN, timeout_ms, caller->secret);
}

uint64_t
caller_attach(struct caller *caller, uint64_t session, const uint8_t *secret)
{
	return ask_with(caller, OP_SESSION_ATTACH, session, secret);
}

uint64_t
caller_write(struct caller *caller, uint8_t op, const char *path, const char *data)
{
	struct operation operation = {.op = op, .path = slice_of(path)};
	struct buffer body = BUFFER_EMPTY;
	uint64_t xid;

	if (data != NULL)
		operation.data = slice_of(data);
	operation_encode(&body, &operation, NULL);
	xid = caller_ask(
		caller,
		(struct request){.op = op, .seq = ++caller->seq, .body = buffer_slice(&body)});
	buffer_fini(&body);
	return xid;
}

uint64_t
caller_request(struct caller *caller, const struct operation *operation)
{
	struct buffer body = BUFFER_EMPTY;
	uint64_t seq = op_class(operation->op) == OP_CLASS_WRITE ? ++caller->seq : 0;
	uint64_t xid;

	request_body_encode(&body, operation);
	xid = caller_ask(
		caller,
		(struct request){.op = operation->op, .seq = seq, .body = buffer_slice(&body)});
	buffer_fini(&body);
	return xid;
}

uint64_t
caller_read(struct caller *caller, const char *path, enum consistency consistency,
            uint64_t at_least)
{
	struct operation operation = {.op = OP_GET, .path = slice_of(path)};
	struct buffer body = BUFFER_EMPTY;
	uint64_t xid;

	operation_encode(&body, &operation, NULL);
	xid = caller_ask(caller, (struct request){.op = OP_GET,
	                                          .consistency = (uint8_t)consistency,
	                                          .at_least = at_least,
	                                          .body = buffer_slice(&body)});
	buffer_fini(&body);
	return xid;
}

void
caller_keepalive(struct caller *caller, uint64_t number)
{
	say_number(caller, FRAME_KEEPALIVE, number);
}

void
caller_keepalive_leases(struct caller *caller, uint64_t number, const uint64_t *leases,
                        unsigned count)
{
	struct buffer body = BUFFER_EMPTY;

	pack_array(&body, 2);
	pack_u64(&body, number);
	pack_array(&body, count);
	for (unsigned i = 0; i < count; i++)
		pack_u64(&body, leases[i]);
	say(caller, FRAME_KEEPALIVE, buffer_slice(&body));
	buffer_fini(&body);
}

struct wanted {
	struct caller *caller;
	uint8_t type;
	uint64_t xid;
	const struct told *told;
};

static bool
was_told(void *context)
{
	struct wanted *wanted = context;

	for (unsigned i = 0; i < wanted->caller->told_count; i++) {
		const struct told *told = &wanted->caller->told[i];

		if (told->type == wanted->type && told->xid == wanted->xid)
			wanted->told = told;
	}
	return wanted->told != NULL;
}

const struct told *
caller_await(struct caller *caller, uint64_t xid, unsigned ms)
{
	struct wanted wanted = {caller, FRAME_RESPONSE, xid, NULL};

	stage_run_until(caller->stage, ms, was_told, &wanted);
	return wanted.told;
}

const struct told *
caller_alive(struct caller *caller, uint64_t number, unsigned ms)
{
	struct wanted wanted = {caller, FRAME_ALIVE, number, NULL};

	stage_run_until(caller->stage, ms, was_told, &wanted);
	return wanted.told;
}

uint64_t
caller_ping(struct caller *caller)
{
	struct wanted wanted = {caller, FRAME_PONG, ++caller->last_ping, NULL};

	say_number(caller, FRAME_PING, wanted.xid);
	CHECK(stage_run_until(caller->stage, PATIENCE_MS, was_told, &wanted));
	return wanted.told->away_ms;
}

int
caller_result(struct caller *caller, uint64_t xid)
{
	const struct told *told = caller_await(caller, xid, PATIENCE_MS);

	return told != NULL ? told->error : -1;
}

bool
told_is(const struct told *told, const char *data)
{
	struct cursor cursor;
	struct node_stat stat;
	struct slice found;

	if (told == NULL || told->error != SYNOD_OK)
		return false;
	cursor_init(&cursor, buffer_slice(&told->result));
	cursor_array(&cursor);
	stat_decode(&cursor, &stat);
	found = cursor_binary(&cursor);
	return !cursor.failed && slice_equal(found, slice_of(data));
}

void
caller_open_session(struct caller *caller, unsigned timeout_ms)
{
	const struct told *told =
		caller_await(caller, caller_ask_session(caller, timeout_ms), PATIENCE_MS);
	struct cursor cursor;

	CHECK(told != NULL);
	CHECK(told->error == SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&told->result));
	cursor_array(&cursor);
	caller->session = cursor_u64(&cursor);
	CHECK(!cursor.failed);
}
