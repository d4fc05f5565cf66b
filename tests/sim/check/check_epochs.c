/* Who votes in which epoch: all members agree on it, and nobody else acts as if it did. */
#include <stdlib.h>

#include "server/member/state.h"
#include "server/paxos/core.h"
#include "shared/base/check.h"
#include "tests/sim/oracle.h"

#define EPOCHS_MAX 4096

struct check_epochs {
	struct world *world;
	uint32_t voters[EPOCHS_MAX]; /* a bit for each member; 0: nobody has entered it */
};

struct check_epochs *
check_epochs_new(struct world *world)
{
	struct check_epochs *check = check_calloc(1, sizeof *check);

	check->world = world;
	return check;
}

void
check_epochs_free(struct check_epochs *check)
{
	free(check);
}

uint32_t
check_epochs_voters(const struct check_epochs *check, uint64_t epoch)
{
	CHECK(epoch < EPOCHS_MAX);
	return check->voters[epoch];
}

void
check_epochs_on_run(struct check_epochs *check, const struct host *host)
{
	const struct paxos_configuration *configuration = &host->member->paxos->configuration;
	uint32_t voters = 0;

	CHECK(configuration->epoch < EPOCHS_MAX);
	for (unsigned i = 0; i < configuration->voter_count; i++)
		voters |= 1u << (configuration->voters[i] - 1);
	if (check->voters[configuration->epoch] == 0) {
		check->voters[configuration->epoch] = voters;
		check->world->statistics.epochs++;
	}
	if (check->voters[configuration->epoch] != voters)
		world_fail(check->world, "epochs", "%s has other voters in epoch %lu than another",
		           host->name, (unsigned long)configuration->epoch);
}

/* What only voters say; a learner promises and accepts as well. */
static bool
is_of_voter(uint8_t type)
{
	return type == MESSAGE_PREVOTE || type == MESSAGE_PREVOTE_ANSWER ||
	       type == MESSAGE_PREPARE || type == MESSAGE_ACCEPT_SYNC || type == MESSAGE_ACCEPT ||
	       type == MESSAGE_HEARTBEAT || type == MESSAGE_TRANSFER;
}

void
check_epochs_on_message(struct check_epochs *check, const struct host *host,
                        const struct paxos_message *message)
{
	uint64_t epoch = message->ballot.epoch;

	if (is_of_voter(message->type) &&
	    (check_epochs_voters(check, epoch) & 1u << (host->member->identity.self - 1)) == 0)
		world_fail(check->world, "epochs", "%s says %s in epoch %lu, where it has no vote",
		           host->name, paxos_message_name(message->type), (unsigned long)epoch);
}
