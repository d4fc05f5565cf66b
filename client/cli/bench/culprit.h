/*
 * Who has held a probe for its longest wait: asked of all members right after it, since they keep
 * what has held them only for a while.
 */
#ifndef CLIENT_CLI_CULPRIT_H
#define CLIENT_CLI_CULPRIT_H

#include <pthread.h>
#include <stdbool.h>

#include "client/cli/bench/probe.h"

#define CULPRIT_WORD_SIZE 64

/* What a member was held by during the wait; without a member: nobody was held for long. */
struct culprit {
	char member[CULPRIT_WORD_SIZE];
	char cause[CULPRIT_WORD_SIZE];
	uint64_t duration_us;
};

struct search {
	struct synod *synod; /* its own handle */
	pthread_t thread;
	pthread_mutex_t mutex; /* of what follows */
	pthread_cond_t changed;
	bool is_over;
	struct suspect {
		bool is_wanted;
		uint64_t start_ns, end_ns; /* of the wait */
		struct culprit culprit;
	} suspects[2]; /* of the reader and of the writer */
};

/* SYNOD is closed by the caller, afterwards.  Returns 0 or an errno. */
int search_start(struct search *search, struct synod *synod);
/* The probe's on_longest. */
void search_on_longest(void *context, struct probe *probe);
/* Both probes were stopped: find what is still wanted. */
void search_finish(struct search *search);

#endif
