/* Gives the same inputs to differently configured replicas, and compares their outcomes. */
#ifndef TESTS_PROPERTY_GROUP_H
#define TESTS_PROPERTY_GROUP_H

#include "tests/property/replica.h"

#define REPLICAS 3

struct group_member {
	const struct replica_ops *ops;
	struct replica *replica;
};

/* A zeroed group is empty. */
struct group {
	struct group_member members[REPLICAS];
	unsigned count;
	bool bounds_allocation;
	uint64_t allocation_peak;
	struct log_entry *log; /* from slot 1 on */
	size_t log_count, log_capacity;
};

void group_add(struct group *group, const struct replica_ops *ops,
               const struct replica_settings *settings);
void group_fini(struct group *group);

/* Return the first replica's outcome.  A replica of another version than that gets no reads. */
struct outcome group_execute(struct group *group, const struct input *input);
/* Restart a replica and replay the log, which must have the same outcomes as before. */
void group_restart(struct group *group, unsigned index);

#endif
