/*
 * Drains hosts, and writes instances that publish a shared address or one that no agent has.  Each
 * write of an instance must have the check of a host exactly if a drain covers the instance.
 *
 * The ID of an instance is its writer (the agent 'a' or 'b', or 'n' for a native client) and the
 * last digit of its address.  The alias of 10.0.0.1 passes between the agents.
 */
#include <stdio.h>
#include <string.h>

#include "shared/protocol/hosts.h"
#include "tests/sim/workload/living.h"

#define NODES     CHRONICLE_SERVICES CONSUL_NODES_DIRECTORY "/"
#define INSTANCES CHRONICLE_SERVICES "hosted/"
#define AGENT     "\"host\":\"5f0c0000-0000-0000-0000-000000000000 name 10.0.0.9\""

void
hosts_act(struct living_client *client)
{
	struct ask *ask = ask_new(client, NULL);
	const struct synod_write_options options = {.call = ask_call(ask), .make_parents = true};
	const char *state = random_below(&client->random, 2) == 0 ? "draining" : "passing";
	char agent = "ab"[random_below(&client->random, 2)];
	char digit = "112"[random_below(&client->random, 3)];
	uint64_t drawn = random_below(&client->random, 10);
	char path[LIVING_PATH], text[256];

	if (drawn == 0) {
		snprintf(path, sizeof path, NODES "10.0.0.2");
		snprintf(text, sizeof text, "{\"state\":\"%s\",\"consul\":{\"node\":\"10.0.0.2\"}}",
		         state);
	} else if (drawn == 1) {
		snprintf(path, sizeof path, NODES "@10.0.0.1");
		snprintf(text, sizeof text, "{\"consul\":{\"node\":\"%c\"}}", agent);
	} else if (drawn < 5) {
		snprintf(path, sizeof path, NODES "%c", agent);
		snprintf(text, sizeof text,
		         "{\"state\":\"%s\",\"consul\":{\"node\":\"%c\"," AGENT "}}", state, agent);
	} else if (drawn == 5) {
		snprintf(path, sizeof path, INSTANCES "n%c", digit);
		snprintf(text, sizeof text, "{\"address\":\"10.0.0.%c\",\"port\":80}", digit);
	} else {
		snprintf(path, sizeof path, INSTANCES "%c%c", agent, digit);
		snprintf(
			text, sizeof text,
			"{\"address\":\"10.0.0.%c\",\"consul\":{\"node\":\"%c\",\"format\":2," AGENT
			"}}",
			digit, agent);
	}
	ask_made(ask, synod_put(client->host->handle, path, text, strlen(text), &options, NULL));
}

static bool
says(const struct replay_state *nodes, const char *path, const char *word)
{
	const struct replayed *node = replay_find(nodes, path);

	return node != NULL && node->data != NULL && strstr(node->data, word) != NULL;
}

static bool
is_covered(const struct replay_state *nodes, const char *id, uint64_t level)
{
	bool is_a_drained = says(nodes, NODES "a", "draining");
	bool is_b_drained = says(nodes, NODES "b", "draining");

	if (level < 5)
		return false;
	if ((id[0] == 'a' && is_a_drained) || (id[0] == 'b' && is_b_drained))
		return true;
	if (id[1] == '2')
		return says(nodes, NODES "10.0.0.2", "draining");
	return (level == 5 || id[0] == 'n') &&
	       ((is_a_drained && says(nodes, NODES "@10.0.0.1", "\"a\"")) ||
	        (is_b_drained && says(nodes, NODES "@10.0.0.1", "\"b\"")));
}

void
check_hosts(struct living *living)
{
	const struct chronicle *chronicle = living->chronicle;
	struct replay_state nodes = {0};

	for (size_t i = 0; i < chronicle->count && !living->world->has_failed; i++) {
		const struct chronicled *change = &chronicle->changes[i];
		const struct commanded *command;
		bool has_check;

		if (strncmp(change->path, NODES, strlen(NODES)) == 0)
			replay_change(&nodes, change);
		if (strncmp(change->path, INSTANCES, strlen(INSTANCES)) != 0 ||
		    change->data == NULL)
			continue;
		command = chronicle_command_up_to(chronicle, change->revision);
		if (command == NULL || command->revision != change->revision)
			continue;
		has_check = strstr(change->data, HOST_CHECK_ID) != NULL;
		living->world->statistics.hosted_writes++;
		if (has_check !=
		    is_covered(&nodes, change->path + strlen(INSTANCES), command->level))
			world_fail(living->world, "hosts",
			           "%s is wrongly %s at revision %lu, level %lu", change->path,
			           has_check ? "drained" : "in service",
			           (unsigned long)change->revision, (unsigned long)command->level);
	}
	replay_fini(&nodes);
}
