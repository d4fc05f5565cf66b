/* Two rings of connections, each with its reads in order. */
#include "server/executor/readers.h"

#include "shared/base/planted.h"

static void
enter(struct readers_ring *ring, struct client *client)
{
	client->reads.next = NULL;
	if (ring->first == NULL)
		ring->first = client;
	else
		ring->last->reads.next = client;
	ring->last = client;
}

void
readers_add(struct readers *readers, struct pending *pending)
{
	struct client_reads *reads = &pending->client->reads;

	pending->next = NULL;
	if (reads->first != NULL) {
		reads->last->next = pending;
	} else {
		reads->first = pending;
		reads->credit_us = READERS_QUANTUM_US;
		enter(&readers->fresh, pending->client);
	}
	reads->last = pending;
}

struct pending *
readers_next(struct readers *readers)
{
	for (;;) {
		struct readers_ring *ring =
			readers->fresh.first != NULL ? &readers->fresh : &readers->others;
		struct client *client = ring->first;
		struct pending *pending;

		if (client == NULL)
			return NULL;
		if (client->reads.credit_us <= 0 && !PLANTED(READS_WITHOUT_SHARES)) {
			client->reads.credit_us += READERS_QUANTUM_US;
			ring->first = client->reads.next;
			enter(&readers->others, client);
			continue;
		}
		pending = client->reads.first;
		client->reads.first = pending->next;
		if (client->reads.first == NULL)
			ring->first = client->reads.next;
		return pending;
	}
}

void
readers_charge(struct client *client, uint64_t took_us)
{
	client->reads.credit_us -= (int64_t)took_us;
}
