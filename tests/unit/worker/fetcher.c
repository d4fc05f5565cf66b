/* Fetching from senders that break off, lie, or fall silent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/namespace/command.h"
#include "server/namespace/level.h"
#include "server/namespace/namespace.h"
#include "server/network/greeting.h"
#include "server/storage/database/database.h"
#include "server/worker/fetcher.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/support/fake_world.h"

#define ADDRESS    "127.0.0.1:7402"
#define COPY_ID    77
#define FILE_BYTES 8192
#define PAGE_BYTES 4096

enum behaviour {
	SENDS_PIECES,   /* two of a page each, which are no database */
	SENDS_GARBAGE,  /* an answer that is no piece */
	STANDS_STILL,   /* the next piece is always the first */
	HANGS_UP_ONCE,  /* instead of the second answer */
	SAYS_NOTHING,   /* after its greeting */
	SENDS_TOO_MUCH, /* the file would be larger than any disk */
	IS_BUSY,        /* an error with a text */
	SENDS_DATABASE, /* the pages of `image` */
};

static char directory[64];
static struct world *world;
static struct fetcher *fetcher;
static struct identity mine, its; /* what the two members know */

/* The sender. */
static struct actor *sender;
static struct connection_listener listener;
static struct connection *connection;
static enum behaviour behaviour;
static bool is_unheard, has_hung_up;
static unsigned questions;
static struct operation asked; /* last */
static struct buffer image;

/* The member that waits. */
static struct actor *waiting;
static struct fetched_item *fetched;

/* ---- the sender ---- */

static void
pack_piece(struct buffer *out, uint64_t size, uint64_t next, uint64_t offset)
{
	static const uint8_t junk[PAGE_BYTES] = "no database";
	const uint8_t *page = behaviour == SENDS_DATABASE ? image.bytes + offset : junk;

	pack_array(out, 5);
	pack_u64(out, COPY_ID);
	pack_u64(out, 5);
	pack_u64(out, size);
	pack_u64(out, next);
	pack_array(out, 1);
	pack_array(out, 2);
	pack_u64(out, offset);
	pack_binary(out, (struct slice){page, PAGE_BYTES});
}

static void
answer(uint64_t xid)
{
	struct buffer result = BUFFER_EMPTY, frame = BUFFER_EMPTY;
	uint64_t position = asked.position;
	int error = SYNOD_OK;

	switch (behaviour) {
	case SENDS_GARBAGE: pack_string(&result, slice_of("no piece")); break;
	case STANDS_STILL: pack_piece(&result, FILE_BYTES, 1, 0); break;
	case SENDS_TOO_MUCH: pack_piece(&result, 1ull << 60, 1, 0); break;
	case SENDS_DATABASE:
		position %= image.size / PAGE_BYTES; /* the request that ends the copy has none */
		pack_piece(&result, image.size, (position + 1) % (image.size / PAGE_BYTES),
		           position * PAGE_BYTES);
		break;
	case IS_BUSY:
		error = SYNOD_BUSY;
		pack_string(&result, slice_of("too many copies"));
		break;
	default:
		pack_piece(&result, FILE_BYTES, position == 0 ? 1 : 0, position * PAGE_BYTES);
		break;
	}
	size_t begin = frame_begin(&frame, FRAME_RESPONSE);
	response_encode_head(&frame, xid, error, 5, 0);
	buffer_append(&frame, result.bytes, result.size);
	frame_end(&frame, begin);
	connection_write(connection, buffer_slice(&frame));
	connection_flush(connection);
	buffer_fini(&result);
	buffer_fini(&frame);
}

static int
on_frame(struct connection *from, const struct frame *frame)
{
	struct buffer hello = BUFFER_EMPTY;
	struct request request;

	if (frame->type == FRAME_HELLO) {
		from->is_up = true;
		greeting_append(&hello, HELLO_MEMBER, &its, NULL, "test");
		connection_write(from, buffer_slice(&hello));
		connection_flush(from);
		buffer_fini(&hello);
		return SYNOD_OK;
	}
	if (frame->type != FRAME_REQUEST)
		return SYNOD_OK;
	assert_int_equal(request_decode(frame->body, &request), SYNOD_OK);
	assert_int_equal(request_body_decode(request.op, request.body, &asked, NULL), SYNOD_OK);
	questions++;
	if (behaviour == HANGS_UP_ONCE && questions == 2) {
		has_hung_up = true;
		connection_close(from);
	} else if (behaviour != SAYS_NOTHING) {
		answer(request.xid);
	}
	return SYNOD_OK;
}

static void
on_closed(struct connection *from, int error)
{
	(void)error;
	connection_release(from);
	connection = NULL;
}

static void
on_stream(void *owner, struct stream *stream, uint64_t now_ms)
{
	static const struct connection_handler handler = {on_frame, on_closed};

	(void)owner;
	connection = connection_accept(stream, sender, &handler, NULL, FRAME_CLIENT_MAX, now_ms);
}

static void
on_unheard(void *owner)
{
	(void)owner;
	is_unheard = true;
}

static void
sender_on_item(void *owner, struct actor_item *item)
{
	(void)owner;
	connection_on_item(item, fake_world_now_ms(world));
}

static void
waiting_on_item(void *owner, struct actor_item *item)
{
	(void)owner;
	assert_int_equal(item->kind, FETCHER_ITEM_FETCHED);
	assert_null(fetched);
	fetched = (struct fetched_item *)item;
}

/* ---- the fetcher ---- */

static void
run_for(unsigned ms)
{
	uint64_t until_ms = fake_world_now_ms(world) + ms;

	while (fake_world_now_ms(world) < until_ms && !fetched) {
		while (fetcher_run(fetcher))
			;
		fake_world_run_for(world, 1);
		fetcher_tick(fetcher);
	}
	while (fetcher_run(fetcher))
		;
	fake_world_run_for(world, 1);
}

static struct identity
identity_of(uint64_t self)
{
	struct identity identity = {.self = self, .member_count = 2, .cluster_id = "cluster"};

	for (unsigned i = 0; i < 2; i++) {
		identity.members[i].id = i + 1;
		identity.members[i].has_disk_id = true;
		identity.members[i].disk_id[0] = (uint8_t)(i + 1);
		snprintf(identity.members[i].name, sizeof identity.members[i].name, "%c", 'a' + i);
		snprintf(identity.members[i].address, sizeof identity.members[i].address, ADDRESS);
	}
	identity.disk_id[0] = (uint8_t)self;
	return identity;
}

static int
set_up(void **state)
{
	static const struct actor_handler sends = {sender_on_item, NULL};
	static const struct actor_handler waits = {waiting_on_item, NULL};

	(void)state;
	snprintf(directory, sizeof directory, "/tmp/synod-fetcher-XXXXXX");
	if (!mkdtemp(directory))
		return -1;
	world = fake_world_new(1);
	sender = actor_new("sender", ACTOR_MANUAL, &sends, NULL);
	waiting = actor_new("waiting", ACTOR_MANUAL, &waits, NULL);
	fake_world_add_actor(world, sender);
	fake_world_add_actor(world, waiting);
	listener = (struct connection_listener){
		.actor = sender, .on_stream = on_stream, .on_closed = on_unheard};
	if (connection_listen(&listener, fake_world_transport(world), ADDRESS) != SYNOD_OK)
		return -1;
	mine = identity_of(1);
	its = identity_of(2);
	behaviour = SENDS_PIECES;
	questions = 0;
	is_unheard = has_hung_up = false;
	fetcher = fetcher_new(&(struct fetcher_options){
		.mode = ACTOR_MANUAL,
		.disk = disk_real(),
		.directory = directory,
		.transport = fake_world_transport(world),
		.clock = fake_world_clock(world),
		.software = "test",
		.member = waiting,
	});
	return 0;
}

static int
tear_down(void **state)
{
	char path[128];

	(void)state;
	free(fetched);
	fetched = NULL;
	fetcher_close(fetcher);
	run_for(100);
	assert_true(fetcher_is_closed(fetcher));
	fetcher_free(fetcher);
	if (connection)
		connection_close(connection);
	connection_unlisten(&listener);
	fake_world_run_for(world, 100);
	assert_true(is_unheard);
	assert_null(connection);
	fake_world_remove_actor(world, sender);
	fake_world_remove_actor(world, waiting);
	actor_free(sender);
	actor_free(waiting);
	fake_world_free(world);
	snprintf(path, sizeof path, "%s/snapshot.part", directory);
	unlink(path);
	return rmdir(directory);
}

static int
fetch(void)
{
	free(fetched);
	fetched = NULL;
	fetcher_begin(fetcher, &mine, 2, 1);
	run_for(30000);
	assert_non_null(fetched);
	return fetched->error;
}

/* ---- what is promised ---- */

static void
a_file_that_is_no_database_is_thrown_away(void **state)
{
	char path[128];

	(void)state;
	assert_int_equal(fetch(), SYNOD_CORRUPT);
	assert_string_not_equal(fetched->why, "");
	snprintf(path, sizeof path, "%s/snapshot.part", directory);
	assert_int_not_equal(access(path, F_OK), 0);
}

static bool is_sync_failing;

int
fdatasync(int fildes)
{
	if (!is_sync_failing)
		return fsync(fildes);
	errno = ENOSPC;
	return -1;
}

static void
a_transfer_is_not_resumed_after_a_failed_sync(void **state)
{
	char path[128];

	(void)state;
	is_sync_failing = true;
	int error = fetch();
	is_sync_failing = false;
	assert_int_equal(error, SYNOD_IO);
	snprintf(path, sizeof path, "%s/snapshot.part", directory);
	assert_int_not_equal(access(path, F_OK), 0);
}

/* Fill `image` with an intact database that records DISK_ID for member 2. */
static void
make_image(const uint8_t disk_id[DISK_ID_SIZE])
{
	const struct command command = {
		.type = COMMAND_MEMBER,
		.member = 2,
		.name = slice_of("b"),
		.peer_address = slice_of("b:1"),
		.client_address = slice_of("b:2"),
		.disk_id = {disk_id, DISK_ID_SIZE},
	};
	const struct command commands[] = {command, level_command(LEVEL_NEWEST)};
	struct buffer value = BUFFER_EMPTY, result = BUFFER_EMPTY;
	struct namespace *namespace;
	struct database *database;
	struct applied applied;
	char path[128], why[512], page[PAGE_BYTES];
	FILE *file;

	snprintf(path, sizeof path, "%s/source.db", directory);
	assert_int_equal(database_open(path, NULL, &database, why), SYNOD_OK);
	assert_int_equal(namespace_open(&namespace, database_handle(database), NULL, why),
	                 SYNOD_OK);
	for (unsigned i = 0; i < sizeof commands / sizeof *commands; i++) {
		buffer_clear(&value);
		command_encode(&value, &commands[i]);
		assert_int_equal(
			namespace_apply(namespace, i + 1, buffer_slice(&value), &applied, &result),
			SYNOD_OK);
	}
	assert_int_equal(namespace_write_back(namespace), SYNOD_OK);
	assert_int_equal(database_commit(database), SYNOD_OK);
	namespace_close(namespace);
	assert_int_equal(sqlite3_exec(database_handle(database),
	                              "COMMIT; PRAGMA journal_mode=DELETE", NULL, NULL, NULL),
	                 SQLITE_OK);
	database_close(database);
	file = fopen(path, "rb");
	assert_non_null(file);
	buffer_clear(&image);
	while (fread(page, sizeof page, 1, file) == 1)
		buffer_append(&image, page, sizeof page);
	fclose(file);
	unlink(path);
	buffer_fini(&value);
	buffer_fini(&result);
}

static void
intact_database_of_another_ensemble_is_discarded(void **state)
{
	static const uint8_t foreign_disk[DISK_ID_SIZE] = "another disk";
	char path[128];

	(void)state;
	behaviour = SENDS_DATABASE;
	make_image(foreign_disk);
	assert_int_equal(fetch(), SYNOD_WRONG_CLUSTER);
	assert_string_equal(fetched->why, "the database belongs to another ensemble");
	snprintf(path, sizeof path, "%s/snapshot.part", directory);
	assert_int_not_equal(access(path, F_OK), 0);
	make_image(its.disk_id);
	assert_int_equal(fetch(), SYNOD_OK);
	buffer_fini(&image);
}

static void
a_broken_connection_costs_nothing_that_has_come(void **state)
{
	(void)state;
	behaviour = HANGS_UP_ONCE;
	assert_int_equal(fetch(), SYNOD_CLOSED);
	assert_true(has_hung_up);
	assert_int_equal(fetch(), SYNOD_CORRUPT); /* it came to its end */
	assert_int_equal(asked.copy, COPY_ID);
	assert_int_equal(questions, 4); /* the first piece was not asked for again */
}

static void
another_member_or_disk_at_its_address_is_refused(void **state)
{
	(void)state;
	its.disk_id[0] = 9;
	assert_int_equal(fetch(), SYNOD_WRONG_MEMBER);
	its = identity_of(1);
	assert_int_equal(fetch(), SYNOD_WRONG_MEMBER);
	assert_int_equal(questions, 0);
}

static void
another_ensemble_is_refused(void **state)
{
	(void)state;
	its.cluster_id[0] = 'X';
	assert_int_equal(fetch(), SYNOD_WRONG_CLUSTER);
	assert_string_not_equal(fetched->why, "");
	assert_int_equal(questions, 0);
}

static void
what_is_no_piece_ends_it(void **state)
{
	(void)state;
	behaviour = SENDS_GARBAGE;
	assert_int_equal(fetch(), SYNOD_BAD_MESSAGE);
	behaviour = STANDS_STILL;
	assert_int_equal(fetch(), SYNOD_BAD_MESSAGE);
	assert_string_equal(fetched->why, "the sender sent an invalid snapshot chunk");
}

static void
who_says_nothing_is_given_up(void **state)
{
	(void)state;
	behaviour = SAYS_NOTHING;
	assert_int_equal(fetch(), SYNOD_TIMEOUT);
}

static void
what_does_not_fit_is_not_begun(void **state)
{
	(void)state;
	behaviour = SENDS_TOO_MUCH;
	assert_int_equal(fetch(), SYNOD_NO_SPACE);
	assert_non_null(strstr(fetched->why, directory));
}

static void
the_senders_reason_is_passed_on(void **state)
{
	(void)state;
	behaviour = IS_BUSY;
	assert_int_equal(fetch(), SYNOD_BUSY);
	assert_string_equal(fetched->why, "too many copies");
}

static void *
lower_priority_twice(void *niceness)
{
	fetcher_lower_priority();
	fetcher_lower_priority();
	*(int *)niceness = getpriority(PRIO_PROCESS, 0);
	return NULL;
}

/* Runs last, because the process may not raise its priority again. */
static void
priority_is_relative_to_the_main_thread(void **state)
{
	int base = nice(7), niceness = 0;
	pthread_t thread;

	(void)state;
	assert_int_equal(pthread_create(&thread, NULL, lower_priority_twice, &niceness), 0);
	pthread_join(thread, NULL);
	assert_int_equal(niceness, base + 5 < 19 ? base + 5 : 19);
	assert_int_equal(getpriority(PRIO_PROCESS, 0), base);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_file_that_is_no_database_is_thrown_away),
		TEST(a_transfer_is_not_resumed_after_a_failed_sync),
		TEST(intact_database_of_another_ensemble_is_discarded),
		TEST(a_broken_connection_costs_nothing_that_has_come),
		TEST(another_member_or_disk_at_its_address_is_refused),
		TEST(another_ensemble_is_refused),
		TEST(what_is_no_piece_ends_it),
		TEST(who_says_nothing_is_given_up),
		TEST(what_does_not_fit_is_not_begun),
		TEST(the_senders_reason_is_passed_on),
		cmocka_unit_test(priority_is_relative_to_the_main_thread),
	};

	alarm(120);
	log_open("/dev/null", "fetcher", LOG_LEVEL_DEBUG);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
