/* Compares the outcomes of replicas, and keeps the log for their restarts. */
#include "tests/property/group.h"

#include <inttypes.h>
#include <stdlib.h>

#include "server/namespace/op/operation.h"
#include "shared/base/array.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"
#include "tests/property/allocation.h"

struct log_entry {
	enum input_kind kind;
	struct buffer bytes;
	struct outcome outcome; /* its result is no longer valid */
};

void
group_add(struct group *group, const struct replica_ops *ops,
          const struct replica_settings *settings)
{
	CHECK(group->count < REPLICAS);
	group->members[group->count++] = (struct group_member){ops, ops->open(settings)};
}

void
group_fini(struct group *group)
{
	for (unsigned i = 0; i < group->count; i++)
		group->members[i].ops->close(group->members[i].replica);
	for (size_t i = 0; i < group->log_count; i++)
		buffer_fini(&group->log[i].bytes);
	free(group->log);
}

static bool is_rewording;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker prescribes these names */
__typeof__(answer_error) __real_answer_error, __wrap_answer_error;

int
__wrap_answer_error(struct answer *answer, int error, const char *why)
{
	return __real_answer_error(answer, error, is_rewording ? "another wording" : why);
}
/* NOLINTEND(bugprone-reserved-identifier) */

static struct outcome
execute(struct group *group, unsigned index, const struct input *input)
{
	const struct group_member *member = &group->members[index];
	struct outcome outcome;
	uint64_t peak;

	if (group->bounds_allocation)
		allocation_begin();
	member->ops->execute(member->replica, input, &outcome);
	peak = allocation_end();
	if (peak > group->allocation_peak)
		group->allocation_peak = peak;
	return outcome;
}

static void
compare(const struct outcome *expected, const struct outcome *found, unsigned index)
{
	if (found->error != expected->error)
		property_fail("divergence", "replica %u returned %s instead of %s", index,
		              error_name(found->error), error_name(expected->error));
	if (found->response_digest != expected->response_digest ||
	    found->opened != expected->opened || found->ended != expected->ended)
		property_fail("divergence", "replica %u returned another response", index);
	if (found->state_digest != expected->state_digest || found->revision != expected->revision)
		property_fail("divergence", "replica %u has another state hash or revision", index);
	if (found->changes_digest != 0 && expected->changes_digest != 0 &&
	    found->changes_digest != expected->changes_digest)
		property_fail("divergence", "replica %u recorded other changes", index);
	if (found->work != expected->work)
		property_fail("meter", "replica %u measured %" PRIu64 " instead of %" PRIu64, index,
		              found->work, expected->work);
}

/* From feature level 4 on, a failed command is repeated with another message.  The state hash
 * covers the rest of its stored response. */
static void
repeat(struct group *group, unsigned index, const struct input *input,
       const struct outcome *expected)
{
	struct outcome found;

	is_rewording =
		expected->level >= 4 && expected->error != SYNOD_OK && input->kind == INPUT_COMMAND;
	found = execute(group, index, input);
	if (is_rewording)
		found.response_digest = expected->response_digest;
	is_rewording = false;
	if (!input->is_local)
		compare(expected, &found, index);
}

static void
check_response(const struct outcome *outcome)
{
	struct cursor cursor;

	cursor_init(&cursor, outcome->result);
	cursor_skip(&cursor, 1);
	if (!error_is_known(outcome->error) || cursor_finish(&cursor) != SYNOD_OK)
		property_fail("response", "the response with error %d is malformed",
		              outcome->error);
	if (outcome->result.size > RESPONSE_SIZE_MAX)
		property_fail("response", "%zu bytes do not fit in a frame", outcome->result.size);
}

static void
append(struct group *group, const struct input *input, const struct outcome *outcome)
{
	struct log_entry entry = {.kind = input->kind, .outcome = *outcome};

	buffer_append(&entry.bytes, input->bytes.bytes, input->bytes.size);
	ARRAY_RESERVE(group->log, group->log_capacity, group->log_count + 1);
	group->log[group->log_count++] = entry;
}

struct outcome
group_execute(struct group *group, const struct input *input)
{
	struct outcome first = execute(group, 0, input);

	if (input->kind != INPUT_STOP)
		check_response(&first);
	for (unsigned i = 1; i < group->count; i++) {
		if (input->kind == INPUT_READ && group->members[i].ops != group->members[0].ops)
			continue;
		repeat(group, i, input, &first);
	}
	if (input->kind != INPUT_READ)
		append(group, input, &first);
	return first;
}

static struct slice
read_log(void *context, uint64_t slot)
{
	const struct group *group = context;

	CHECK(slot - 1 < group->log_count);
	return buffer_slice(&group->log[slot - 1].bytes);
}

void
group_restart(struct group *group, unsigned index)
{
	const struct group_member *member = &group->members[index];
	uint64_t applied = member->ops->restart(member->replica, read_log, group);

	for (; applied < group->log_count; applied++) {
		const struct log_entry *entry = &group->log[applied];
		const struct input input = {.kind = entry->kind,
		                            .bytes = buffer_slice(&entry->bytes)};

		repeat(group, index, &input, &entry->outcome);
	}
}
