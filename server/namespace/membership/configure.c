/* The configuration as a part of the state: recorded, changed by requests and by STOP. */
#include "server/namespace/membership/configure.h"
#include "server/namespace/membership/configuration.h"
#include "server/namespace/membership/member.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"

const struct configuration *
namespace_configuration(const struct namespace *namespace)
{
	return &namespace->configuration;
}

int
configuration_take(struct namespace *namespace, const struct command *record)
{
	if (configuration_decode(record->disk_id, &namespace->configuration) != SYNOD_OK)
		return fault_corrupt(namespace, "the membership record is damaged");
	return SYNOD_OK;
}

static int
write_configuration(struct namespace *namespace, const struct configuration *configuration)
{
	struct command record = {
		.type = COMMAND_MEMBER,
		.member = RECORD_CONFIGURATION,
		.name = slice_of("configuration"),
		.peer_address = slice_of(""),
		.client_address = slice_of(""),
	};
	struct buffer *packed = &namespace->items;

	buffer_clear(packed);
	configuration_encode(packed, configuration);
	record.disk_id = buffer_slice(packed);
	return records_write(namespace, &record);
}

int
configuration_found(struct namespace *namespace, const struct command *command,
                    struct answer *answer)
{
	struct configuration first;

	if (namespace->configuration.version != 0)
		return answer_error(answer, SYNOD_EXISTS, NULL);
	if (configuration_decode(command->disk_id, &first) != SYNOD_OK)
		return answer_error(answer, SYNOD_BAD_MESSAGE, NULL);
	pack_array(answer->result, 0);
	return write_configuration(namespace, &first);
}

int
configuration_follow(struct namespace *namespace, struct slice packed)
{
	const struct configuration *present = &namespace->configuration;
	struct configuration next, changed;

	/* Whoever has sealed an epoch with something else has a state that is not ours. */
	if (configuration_decode(packed, &next) != SYNOD_OK || next.epoch != present->epoch + 1)
		return fault_corrupt(
			namespace,
			"a membership change does not follow from the previous membership");
	changed = *present;
	configuration_enter(&changed, &next, namespace->slot);
	return write_configuration(namespace, &changed);
}

/* Who joins needs to know everybody, and nobody's token. */
static void
answer_configuration(struct buffer *out, const struct configuration *configuration)
{
	struct configuration open = *configuration;

	for (unsigned i = 0; i < open.count; i++)
		open.members[i].has_token = false;
	configuration_encode(out, &open);
}

int
configuration_run(struct namespace *namespace, const struct command *command, struct answer *answer)
{
	struct configuration changed = namespace->configuration;
	struct operation operation;
	const char *why = NULL;
	uint64_t id = 0;
	int error = request_body_decode(command->op, command->body, &operation, &why);

	if (error == SYNOD_OK && changed.version == 0)
		return answer_error(answer, SYNOD_UNSUPPORTED,
		                    "the ensemble has not recorded its membership yet");
	if (error == SYNOD_OK && command->op == OP_MEMBER_ADD)
		error = configuration_add(&changed, &operation, &id, &why);
	else if (error == SYNOD_OK && command->op == OP_MEMBER_CHANGE)
		error = configuration_change(&changed, &operation, &why);
	else if (error == SYNOD_OK && command->op == OP_REJOIN)
		error = configuration_rejoin(&changed, &operation, &why);
	else if (error == SYNOD_OK)
		error = configuration_join(&changed, &operation, &why);
	if (error != SYNOD_OK)
		return answer_error(answer, error, why);
	if (command->op == OP_JOIN || command->op == OP_REJOIN)
		answer_configuration(answer->result, &changed);
	else
		pack_array(answer->result, command->op == OP_MEMBER_ADD ? 1 : 0);
	if (command->op == OP_MEMBER_ADD)
		pack_u64(answer->result, id);
	return changed.version != namespace->configuration.version
	               ? write_configuration(namespace, &changed)
	               : SYNOD_OK;
}
