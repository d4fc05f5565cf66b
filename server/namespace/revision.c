/* The offset between slots and revisions. */
#include "server/namespace/revision.h"

#include <inttypes.h>
#include <stdio.h>

#include "server/namespace/membership/member.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"

#define OFFSET_DIGITS_MAX 16

uint64_t
namespace_revision_offset(const struct namespace *namespace)
{
	return namespace->revision_offset;
}

uint64_t
namespace_applied_revision(const struct namespace *namespace)
{
	return namespace->applied + namespace->revision_offset;
}

int
revision_take_offset(struct namespace *namespace, const struct command *record)
{
	struct slice text = record->name;
	bool is_number = text.size <= OFFSET_DIGITS_MAX;
	uint64_t offset = 0;

	for (size_t i = 0; i < text.size && is_number; i++) {
		is_number = text.bytes[i] >= '0' && text.bytes[i] <= '9';
		offset = offset * 10 + (text.bytes[i] & 0xf);
	}
	if (!is_number || offset == 0 || offset > REVISION_EXACT_MAX)
		return fault_corrupt(namespace, "the record of the revision offset is invalid");
	namespace->revision_offset = offset;
	return SYNOD_OK;
}

static int
write_offset(struct namespace *namespace, uint64_t offset)
{
	char text[OFFSET_DIGITS_MAX + 8];
	struct command record = {
		.type = COMMAND_MEMBER,
		.member = RECORD_REVISION_OFFSET,
		.peer_address = slice_of(""),
		.client_address = slice_of(""),
		.disk_id = slice_of(""),
	};

	snprintf(text, sizeof text, "%" PRIu64, offset);
	record.name = slice_of(text);
	return records_write(namespace, &record);
}

int
revision_raise(struct namespace *namespace, const struct command *command, struct answer *answer)
{
	struct operation raise;
	const char *why = NULL;
	int error = request_body_decode(OP_REVISION_RAISE, command->body, &raise, &why);

	if (!level_has_op(namespace->level, OP_REVISION_RAISE))
		return answer_error(answer, SYNOD_UNSUPPORTED, NULL);
	if (error != SYNOD_OK)
		return answer_error(answer, error, why);
	if (raise.at_least > REVISION_RESTORED_OFFSET &&
	    !level_has(namespace->level, RULE_RAISE_FOLLOWS_CLOCK))
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "the revision cannot be raised above 2^52");
	if (raise.at_least > revision_raise_limit(namespace->wall_ms))
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "the revision cannot be raised above the one that a restore "
		                    "would start with now");
	if (revision_of_command(namespace) <= raise.at_least)
		error = write_offset(namespace, raise.at_least + 1 - namespace->slot);
	if (namespace->revision <= raise.at_least) {
		namespace->revision = revision_of_command(namespace);
	}
	pack_array(answer->result, 0);
	return error;
}
