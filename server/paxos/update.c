/* Growing and clearing updates. */
#include "server/paxos/update.h"

#include <stdlib.h>
#include <string.h>

#include "shared/base/array.h"
#include "shared/base/check.h"

struct paxos_persist *
update_persist(struct paxos_update *update)
{
	ARRAY_RESERVE(update->persists, update->persist_capacity, update->persist_count + 1);
	return memset(&update->persists[update->persist_count++], 0, sizeof *update->persists);
}

struct paxos_message *
update_message(struct paxos_update *update)
{
	ARRAY_RESERVE(update->messages, update->message_capacity, update->message_count + 1);
	return memset(&update->messages[update->message_count++], 0, sizeof *update->messages);
}

struct paxos_load *
update_load(struct paxos_update *update)
{
	ARRAY_RESERVE(update->loads, update->load_capacity, update->load_count + 1);
	return memset(&update->loads[update->load_count++], 0, sizeof *update->loads);
}

void
update_read(struct paxos_update *update, uint64_t cookie, int error, uint64_t index)
{
	ARRAY_RESERVE(update->reads, update->read_capacity, update->read_count + 1);
	update->reads[update->read_count++] =
		(struct paxos_read){.cookie = cookie, .error = error, .index = index};
}

void
update_transition(struct paxos_update *update, const struct paxos_transition *transition)
{
	ARRAY_RESERVE(update->transitions, update->transition_capacity,
	              update->transition_count + 1);
	update->transitions[update->transition_count++] = *transition;
}

struct entry **
update_share(struct entry *const *entries, uint32_t count)
{
	struct entry **shared;

	if (count == 0)
		return NULL;
	shared = check_malloc(count * sizeof(struct entry *));
	for (uint32_t i = 0; i < count; i++)
		shared[i] = entry_retain(entries[i]);
	return shared;
}

static void
persist_fini(struct paxos_persist *persist)
{
	for (uint32_t i = 0; i < persist->entry_count; i++)
		entry_release(persist->entries[i]);
	free(persist->entries);
}

void
paxos_update_clear(struct paxos_update *update)
{
	for (uint32_t i = 0; i < update->persist_count; i++)
		persist_fini(&update->persists[i]);
	for (uint32_t i = 0; i < update->message_count; i++)
		paxos_message_fini(&update->messages[i]);
	update->persist_count = 0;
	update->message_count = 0;
	update->load_count = 0;
	update->read_count = 0;
	update->transition_count = 0;
	update->proposed_count = 0;
	update->proposed_first = 0;
	update->propose_error = 0;
	update->lack_count = 0;
}

void
paxos_update_fini(struct paxos_update *update)
{
	paxos_update_clear(update);
	free(update->persists);
	free(update->messages);
	free(update->loads);
	free(update->reads);
	free(update->transitions);
	memset(update, 0, sizeof(*update));
}
