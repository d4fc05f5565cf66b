/* Stored versions: clients change a subtree and read its past, which must match the chronicle. */
#ifndef TESTS_SIM_LIVING_VERSIONS_H
#define TESTS_SIM_LIVING_VERSIONS_H

#include <stddef.h>

struct living;
struct living_client;

struct old_reads {
	bool are_supported; /* the ensemble has reached their feature level */
	bool is_kept;       /* the subtree had a scope when a client last looked */
	struct old_read *reads;
	size_t count, capacity;
};

void versions_act(struct living_client *client);
void check_versions(struct living *living);

#endif
