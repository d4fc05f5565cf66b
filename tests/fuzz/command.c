/*
 * Commands of the log: decoded, and applied to a small namespace.
 *
 * The input is a sequence of values, each after its size in two bytes, little
 * endian.  In place of a value, the size 65535 and one byte more announce that many bytes
 * from which a valid write is made up.  Whatever they are, the namespace goes on, every answer is
 * one packed element, and the state hash stays that of the rows.
 */
/* test: subject=namespace */
#include <string.h>

#include "server/namespace/level.h"
#include "server/namespace/namespace.h"
#include "server/namespace/revision.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/support/invent.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

#define VALUES_MAX 64
#define INVENTED   65535

struct world {
	sqlite3 *db;
	struct namespace *namespace;
	uint64_t slot;
	uint64_t seq; /* of the session with the id 1 */
};

static void
round_trip(struct slice value)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct command command;

	if (command_decode(value, &command) != SYNOD_OK)
		return;
	command_encode(&first, &command);
	CHECK(command_decode(buffer_slice(&first), &command) == SYNOD_OK);
	command_encode(&second, &command);
	CHECK(slice_equal(buffer_slice(&first), buffer_slice(&second)));
	buffer_fini(&first);
	buffer_fini(&second);
}

static void
apply(struct world *world, struct slice value)
{
	struct buffer result = BUFFER_EMPTY;
	struct applied applied;
	struct cursor cursor;
	int error = namespace_apply(world->namespace, ++world->slot, value, &applied, &result);

	CHECK(error == SYNOD_OK);
	CHECK(error_is_known(applied.error));
	CHECK(applied.revision <= namespace_applied_revision(world->namespace));
	cursor_init(&cursor, buffer_slice(&result));
	cursor_skip(&cursor, 1);
	CHECK(cursor_finish(&cursor) == SYNOD_OK);
	buffer_fini(&result);
}

/* A session with the id 1, so that the values have one to write in. */
static void
apply_session(struct world *world)
{
	static const uint8_t secret_hash[32] = {1};
	struct command command = {.type = COMMAND_CLIENT, .op = OP_SESSION_OPEN};
	struct buffer body = BUFFER_EMPTY;
	struct buffer value = BUFFER_EMPTY;

	pack_array(&body, 2);
	pack_u64(&body, 10000);
	pack_binary(&body, (struct slice){secret_hash, sizeof secret_hash});
	command.body = buffer_slice(&body);
	command_encode(&value, &command);
	apply(world, buffer_slice(&value));
	buffer_fini(&body);
	buffer_fini(&value);
}

static void
apply_invented(struct world *world, struct slice bytes)
{
	struct choices choices = {bytes.bytes, bytes.bytes + bytes.size};
	struct command command = {.type = COMMAND_CLIENT, .session = 1, .seq = ++world->seq};
	struct buffer body = BUFFER_EMPTY;
	struct buffer value = BUFFER_EMPTY;

	command.acknowledged = world->seq - 1;
	command.uptime_ms = world->slot * 100;
	command.op = invent_op(&choices, OP_CLASS_WRITE);
	if (command.op == OP_SESSION_CLOSE)
		command.op = OP_TXN; /* nothing would follow */
	invent_body(&choices, command.op, &body);
	command.body = buffer_slice(&body);
	command_encode(&value, &command);
	apply(world, buffer_slice(&value));
	buffer_fini(&body);
	buffer_fini(&value);
}

/* Inputs of odd size start at the newest feature level, and the others at each earlier one. */
static unsigned
level_of_input(size_t size)
{
	return size % 2 == 1 ? LEVEL_NEWEST : (unsigned)(size / 2 % LEVEL_NEWEST);
}

static void
apply_level(struct world *world, unsigned level)
{
	const struct command command = level_command(level);
	struct buffer value = BUFFER_EMPTY;

	command_encode(&value, &command);
	apply(world, buffer_slice(&value));
	buffer_fini(&value);
}

static void
world_open(struct world *world)
{
	const struct namespace_options options = {.cache_nodes = 4};
	char why[256];
	int code;

	code = sqlite3_open(":memory:", &world->db);
	CHECK(code == SQLITE_OK);
	code = sqlite3_exec(world->db, "BEGIN", NULL, NULL, NULL);
	CHECK(code == SQLITE_OK);
	code = namespace_open(&world->namespace, world->db, &options, why);
	CHECK(code == SYNOD_OK);
	world->slot = 0;
	world->seq = 0;
}

static void
world_close(struct world *world)
{
	struct state_hash hash = namespace_hash(world->namespace);
	struct state_hash recomputed;
	int error = namespace_rehash(world->namespace, &recomputed);

	CHECK(error == SYNOD_OK);
	CHECK(hash.low == recomputed.low);
	CHECK(hash.high == recomputed.high);
	namespace_close(world->namespace);
	sqlite3_close(world->db);
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct world world;

	world_open(&world);
	apply_session(&world);
	if (level_of_input(size) > 0)
		apply_level(&world, level_of_input(size));
	for (unsigned i = 0; i < VALUES_MAX && size >= 3; i++) {
		size_t length = bytes[0] | (size_t)bytes[1] << 8;
		bool is_invented = length == INVENTED;
		size_t head = is_invented ? 3 : 2;
		struct slice value = {bytes + head, is_invented ? bytes[2] : length};

		if (value.size > size - head)
			value.size = size - head;
		if (is_invented) {
			apply_invented(&world, value);
		} else {
			round_trip(value);
			apply(&world, value);
		}
		bytes += head + value.size;
		size -= head + value.size;
	}
	world_close(&world);
	return 0;
}
