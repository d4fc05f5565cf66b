/* A client fetches a backup from the running ensemble while faults are injected. */
#ifndef TESTS_SIM_BACKUP_FETCH_H
#define TESTS_SIM_BACKUP_FETCH_H

#include "shared/net/question.h"
#include "tests/sim/host.h"

struct backup_fetch {
	struct world *world;
	struct random random;
	/* The result. */
	bool is_complete;
	uint64_t revision;
	struct buffer image;
	/* The transfer. */
	uint64_t copy; /* the member's id for it; 0: not begun */
	uint64_t position;
	char address[32];
	struct buffer hello, body;
	struct question *question; /* in flight, or NULL */
	struct host *client;
	uint64_t incarnation; /* of the client */
	uint64_t deadline_us;
};

/* Start at options.backup_at_ms, and retry with other members until one copy is complete.  Returns
 * NULL if the seed takes no backup. */
struct backup_fetch *backup_fetch_new(struct world *world);
void backup_fetch_free(struct backup_fetch *fetch);

#endif
