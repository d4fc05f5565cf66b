/* Feature levels: the record that raises the ensemble to one, and what the state keeps of it. */
#include "server/namespace/level.h"

#include <string.h>

#include "server/namespace/cache.h"
#include "server/namespace/node.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

static const char *const releases[] = {"0.1.0", "0.2.0", "0.3.0", "0.4.0"};
static const uint8_t numbers[] = {0, 1, 2, 3};

_Static_assert(sizeof releases / sizeof releases[0] == LEVEL_NEWEST + 1, "a release for each");
_Static_assert(sizeof numbers == LEVEL_NEWEST + 1, "a number for each");

const char *
level_release(unsigned level)
{
	CHECK(level <= LEVEL_NEWEST);

	return releases[level];
}

struct command
level_command(unsigned level)
{
	CHECK(level > 0);

	return (struct command){
		.type = COMMAND_MEMBER,
		.member = RECORD_LEVEL,
		.name = slice_of(level_release(level)),
		.peer_address = slice_of(""),
		.client_address = slice_of(""),
		.disk_id = {&numbers[level], 1},
	};
}

/* 0 if RECORD is none that names a level. */
static unsigned
level_of_record(const struct command *record)
{
	if (record->type != COMMAND_MEMBER || record->member != RECORD_LEVEL ||
	    record->disk_id.size != 1)
		return 0;
	return record->disk_id.bytes[0];
}

unsigned
level_of_value(struct slice value, char *release)
{
	struct command command;
	unsigned level;

	/* An array of eight that begins with its type. */
	if (value.size < 2 || value.bytes[0] != 0x98 || value.bytes[1] != COMMAND_MEMBER ||
	    command_decode(value, &command) != SYNOD_OK)
		return 0;
	level = level_of_record(&command);
	if (release != NULL && level > 0) {
		size_t size = command.name.size < LEVEL_RELEASE_SIZE ? command.name.size
		                                                     : LEVEL_RELEASE_SIZE - 1;

		if (size > 0)
			memcpy(release, command.name.bytes, size);
		release[size] = '\0';
	}
	return level;
}

int
level_take(struct namespace *namespace, const struct command *record)
{
	unsigned level = level_of_record(record);

	if (level > LEVEL_NEWEST)
		return fault_newer(namespace, record->name);
	namespace->is_level_new |= level > namespace->level;
	namespace->level = level;
	return SYNOD_OK;
}

int
level_reset_root_counter(struct namespace *namespace)
{
	struct node *root;
	int error;

	if (namespace->level < 2)
		return SYNOD_OK;
	error = node_find(namespace, slice_of("/"), &root);
	if (error != SYNOD_OK)
		return error;
	CHECK(root != NULL);
	if (root->stat.children_version == 1 && root->stat.sequence == 1) {
		node_begin_change(namespace, root);
		root->stat.sequence = 0;
		node_end_change(namespace, root);
	}
	return SYNOD_OK;
}

bool
level_is_superseded(const struct namespace *namespace, const struct command *record)
{
	return namespace->level >= 2 && record->member == RECORD_LEVEL &&
	       level_of_record(record) < namespace->level;
}

unsigned
namespace_level(const struct namespace *namespace)
{
	return namespace->level;
}
