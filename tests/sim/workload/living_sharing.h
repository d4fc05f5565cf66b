/*
 * Living clients as the workers of one instance: each may register the same id, address and port,
 * with or without `shared`.  They also drain and remove it as operators.
 */
#ifndef TESTS_SIM_LIVING_SHARING_H
#define TESTS_SIM_LIVING_SHARING_H

#include "client/discovery.h"

#define SHARED_SERVICE "s0"
#define SHARED_ID      "shared"
#define SHARED_PATH    "/services/" SHARED_SERVICE "/" SHARED_ID

struct chronicled;
struct living;
struct living_client;
struct replayed;

struct sharer {
	struct synod_service *handle; /* NULL: not registered */
	bool is_shared;
	/* Not 0: it stood by during a removal, when its watch had reached this revision. */
	uint64_t removed_after;
};

void sharing_act(struct living_client *client);

/* check_sharing.c.  BEFORE is the node that CHANGE replaces, or NULL. */
void check_sharing_change(struct living *living, const struct chronicled *change,
                          const struct replayed *before);

/* The same at the end of the run, for each change of any instance. */
void check_sharing_deletion(struct living *living, const struct chronicled *change,
                            const struct replayed *before);

/* Return true if the record is as its workers want it; otherwise set *WHY. */
bool check_sharing_is_kept(struct living *living, const char **why);

#endif
