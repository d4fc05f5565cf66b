/* A queue whose workers store each job's result once, also with claims that have ended. */
#ifndef TESTS_SIM_LIVING_QUEUE_H
#define TESTS_SIM_LIVING_QUEUE_H

#include <stdint.h>

struct living;
struct living_client;

constexpr unsigned JOB_CLAIMS_MAX = 6;

/* The latest claims, which every client knows.  They stay here after they have ended. */
struct job_claims {
	struct job_claim {
		unsigned number;
		uint64_t token;
	} claims[JOB_CLAIMS_MAX];
	unsigned count; /* of all so far */
};

void queue_act(struct living_client *client);
void check_queue(struct living *living);

#endif
