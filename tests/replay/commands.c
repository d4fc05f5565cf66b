/*
 * Write the log of an invented ensemble to standard output: what clients of any version may ask for
 * at feature LEVEL.  Each value stands behind its size, four bytes.
 *
 *     commands SEED COUNT LEVEL
 */
#include <stdio.h>
#include <stdlib.h>

#include "server/namespace/level.h"
#include "tests/support/invent.h"
#include "tests/support/random.h"

#define SESSIONS 6

struct author {
	struct random random;
	unsigned level;
	uint64_t slot, uptime_ms;
	uint64_t sessions[SESSIONS], seqs[SESSIONS];
	struct command_ballot ballot;
};

static void
write_value(struct author *author, struct command *command)
{
	struct buffer value = BUFFER_EMPTY;
	uint32_t size;

	author->uptime_ms += random_below(&author->random, 10)
	                             ? random_below(&author->random, 50)
	                             : random_below(&author->random, 20000);
	command->uptime_ms = author->uptime_ms;
	command->wall_ms = 1000000 + author->slot++;
	command_encode(&value, command);
	size = (uint32_t)value.size;
	fwrite(&size, sizeof size, 1, stdout);
	fwrite(value.bytes, 1, value.size, stdout);
	buffer_fini(&value);
}

static void
open_session(struct author *author, unsigned which)
{
	struct command command = {.type = COMMAND_CLIENT, .op = OP_SESSION_OPEN};
	const uint64_t secret[4] = {author->slot, which};
	struct buffer body = BUFFER_EMPTY;

	pack_array(&body, 2);
	pack_u64(&body, 5000 + random_below(&author->random, 90000));
	pack_binary(&body, (struct slice){(const uint8_t *)secret, sizeof secret});
	command.body = buffer_slice(&body);
	write_value(author, &command);
	author->sessions[which] = author->slot;
	author->seqs[which] = 0;
	buffer_fini(&body);
}

/* Members refuse these at LEVEL: see server/member/request/admission.c. */
static bool
is_of_later_level(unsigned level, uint8_t op, struct slice body)
{
	struct operation operation;

	if (!level_has_op(level, op))
		return true;
	return !level_has(level, RULE_LEASE_CONTENDERS) && (op == OP_ACQUIRE || op == OP_RELEASE) &&
	       operation_decode(op, body, &operation, NULL) == 0 && operation.lease != 0;
}

static void
write_operation(struct author *author, unsigned which)
{
	struct command command = {.type = COMMAND_CLIENT, .session = author->sessions[which]};
	struct buffer body = BUFFER_EMPTY;
	uint8_t bytes[64];
	struct choices choices = {bytes, bytes + sizeof bytes};

	for (unsigned i = 0; i < sizeof bytes; i++)
		bytes[i] = (uint8_t)random_below(&author->random, 256);
	command.op = invent_op(&choices, OP_CLASS_WRITE);
	/* Few of these, or nobody would have a session. */
	if (command.op == OP_SESSION_CLOSE ||
	    (command.op == OP_REVOKE && random_below(&author->random, 10) > 0))
		command.op = OP_TXN;
	invent_body(&choices, command.op, &body);
	command.body = buffer_slice(&body);
	if (!is_of_later_level(author->level, command.op, command.body)) {
		command.acknowledged = author->seqs[which]++;
		command.seq = author->seqs[which];
		write_value(author, &command);
	}
	buffer_fini(&body);
}

/* A node with the name that a sequential one may get later. */
static void
write_numbered(struct author *author, unsigned which)
{
	struct command command = {.type = COMMAND_CLIENT, .session = author->sessions[which]};
	struct operation operation = {.op = OP_CREATE};
	struct buffer body = BUFFER_EMPTY;
	char path[32];

	snprintf(path, sizeof path, "/a/b%010u", (unsigned)random_below(&author->random, 20));
	operation.path = slice_of(path);
	operation_encode(&body, &operation, NULL);
	command.op = operation.op;
	command.body = buffer_slice(&body);
	command.acknowledged = author->seqs[which]++;
	command.seq = author->seqs[which];
	write_value(author, &command);
	buffer_fini(&body);
}

static void
write_next(struct author *author)
{
	unsigned luck = (unsigned)random_below(&author->random, 1000);
	unsigned which = (unsigned)random_below(&author->random, SESSIONS);
	struct command command = {.type = COMMAND_COLLECT};

	if (luck < 4) {
		command.type = COMMAND_EXPIRE;
		command.session = luck < 2 ? author->sessions[which]
		                           : random_below(&author->random, author->slot);
		command.generation = 1;
		command.ballot = author->ballot;
	} else if (luck < 6) {
		author->ballot.round++;
		command.type = COMMAND_START;
		command.ballot = author->ballot;
	} else if (luck < 10) {
		open_session(author, which);
		return;
	} else if (luck < 30) {
		write_numbered(author, which);
		return;
	} else if (luck >= 50) {
		write_operation(author, which);
		return;
	}
	write_value(author, &command);
}

int
main(int argc, char **argv)
{
	struct author author = {.uptime_ms = 1000, .ballot = {1, 1, 1}};

	if (argc != 4)
		return 2;
	author.random.state = strtoull(argv[1], NULL, 10);
	author.level = (unsigned)strtoul(argv[3], NULL, 10);
	if (author.level > 0) {
		struct command raise = level_command(author.level);

		write_value(&author, &raise);
	}
	for (unsigned i = 0; i < SESSIONS; i++)
		open_session(&author, i);
	while (author.slot < strtoull(argv[2], NULL, 10))
		write_next(&author);
	return 0;
}
