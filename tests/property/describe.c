/* Prints commands, with long paths, values and transactions abbreviated. */
#include "tests/property/describe.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#include "server/namespace/command.h"
#include "shared/base/error.h"
#include "shared/protocol/acl.h"
#include "tests/property/request.h"

#define TEXT_SHOWN  72
#define PARTS_SHOWN 8

static const char *const kinds[] = {"",      " ephemeral", " leased",  " container", " ttl",
                                    " lock", " contender", " service", " suspect"};
static const char *const flags[] = {"sequential", "parents", "recursive", "previous",
                                    "stat",       "data",    "shared",    "try",
                                    "watch",      "acl",     "no-brake"};
static const char *const verbs[KV_VERBS] = {
	"set",          "lock",        "unlock",        "delete",           "delete-tree", "get",
	"get-or-empty", "check-index", "check-session", "check-not-exists", "get-tree"};

static void
print_number(const char *name, uint64_t number)
{
	if (number != 0)
		printf(" %s=%" PRIu64, name, number);
}

static void
print_text(const char *name, struct slice text)
{
	size_t slashes = 0;

	if (text.bytes == NULL)
		return;
	printf(" %s=\"", name);
	for (size_t i = 0; i < text.size; i++) {
		slashes += text.bytes[i] == '/';
		if (i < TEXT_SHOWN)
			putchar(isprint(text.bytes[i]) ? text.bytes[i] : '?');
	}
	putchar('"');
	if (text.size > TEXT_SHOWN)
		printf("...(%zu bytes, %zu slashes)", text.size, slashes);
}

static void
print_argument(const struct operation *operation, const struct argument *argument)
{
	const void *field = (const char *)operation + argument->offset;
	struct buffer text = BUFFER_EMPTY;

	if (field == &operation->acl && operation->acl.size > 0) {
		acl_format(&text, operation->acl);
		print_text("acl", buffer_slice(&text));
		buffer_fini(&text);
	} else if (argument->kind == ARGUMENT_KIND) {
		fputs(kinds[operation->kind], stdout);
	} else if (argument->kind == ARGUMENT_FLAG) {
		print_number(argument->name, *(const bool *)field);
	} else if (argument->kind < ARGUMENT_KIND) {
		print_number(argument->name, *(const uint64_t *)field);
	} else if (field != &operation->secret) {
		print_text(argument->name, *(const struct slice *)field);
	}
}

static void
print_operation(const struct operation *operation)
{
	print_text("path", operation->path);
	print_text("data", operation->data);
	for (unsigned i = 0; i < COUNT_OF(flags); i++)
		if ((operation->flags >> i & 1) != 0)
			printf(" +%s", flags[i]);
	print_number("conditions", operation->condition_count);
	for (const struct argument *each = op_row(operation->op)->arguments; each->name; each++)
		print_argument(operation, each);
}

static void
print_verb(const struct kv_operation *verb)
{
	print_text("key", verb->key);
	print_text("value", verb->value);
	print_number("flags", verb->flags);
	print_number("session", verb->session);
	if (verb->has_index)
		printf(" index=%" PRIu64, verb->index);
}

struct branch {
	uint8_t op;
	const char *label;
	unsigned count;
};

static void
print_part(void *context, const struct operation *operation, const struct kv_operation *verb)
{
	struct branch *branch = context;

	if (++branch->count > PARTS_SHOWN)
		return;
	if (verb != NULL || operation->op != branch->op)
		printf("\n         %s%s", branch->label,
		       verb != NULL ? verbs[verb->verb] : op_name(operation->op));
	if (verb != NULL)
		print_verb(verb);
	else
		print_operation(operation);
}

static void
print_request(uint8_t op, struct slice body)
{
	struct branch branches[] = {{op, "", 0}, {op, "else ", 0}};

	printf(" %s", op_name(op));
	for (unsigned i = 0; i < COUNT_OF(branches); i++) {
		request_each(op, body, i == 0, print_part, &branches[i]);
		if (branches[i].count > PARTS_SHOWN)
			printf("\n         ... %u operations in all", branches[i].count);
	}
}

static void
print_command(struct slice value)
{
	struct command command;

	command_decode(value, &command);
	print_number("ms", command.uptime_ms);
	print_number("session", command.session);
	print_number("space", command.space);
	switch (command.type) {
	case COMMAND_CLIENT: print_request(command.op, command.body); break;
	case COMMAND_EXPIRE: printf(" EXPIRE"); break;
	case COMMAND_COLLECT: printf(" COLLECT"); break;
	case COMMAND_START: printf(" START"); break;
	default: print_text("MEMBER name", command.name); break;
	}
}

void
describe_input(const struct input *input, uint64_t slot)
{
	if (input->kind == INPUT_READ) {
		print_text("read  user", input->user);
		print_request(input->op, input->bytes);
	} else if (input->kind == INPUT_STOP) {
		printf("%5" PRIu64 "  STOP", slot);
	} else {
		printf("%5" PRIu64 " ", slot);
		print_command(input->bytes);
	}
	fflush(stdout);
}

void
describe_outcome(const struct outcome *outcome)
{
	printf(" -> %s\n", error_name(outcome->error));
	fflush(stdout);
}

void
describe_profile(const struct profile *profile)
{
	const struct replica_settings *settings = profile->settings;

	printf("all replicas:");
	print_number("chunk_bytes", settings->chunk_bytes);
	print_number("page_bytes", settings->page_bytes);
	print_number("cut_nodes", settings->cut_nodes);
	print_number("purge_nodes", settings->purge_nodes);
	print_number("count_nodes", settings->count_nodes);
	print_number("work_max", settings->work_max);
	print_number("kv_work_max", settings->kv_work_max);
	for (unsigned i = 1; i < profile->replica_count; i++) {
		printf("\nreplica %u:", i);
		print_number("cache_nodes", settings[i].cache_nodes);
		print_number("cache_bytes", settings[i].cache_bytes);
		print_number("row_bytes", settings[i].row_bytes);
		print_number("history_changes", settings[i].history_changes);
		print_number("write_buffer_bytes", settings[i].write_buffer_bytes);
		print_number("holds_history", settings[i].holds_history);
	}
	putchar('\n');
}
