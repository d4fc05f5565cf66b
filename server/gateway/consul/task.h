/*
 * Tasks: what an agent does with one of its services, step by step.
 *
 * The registration is fetched from the agent's place, changed, and written there and into
 * the service's record in one transaction.  With a TTL the record hangs on a lease,
 * which is granted anew when it has ended meanwhile.
 *
 * Permission on the service is enough.  Where the user has none at the agent's place, the gateway
 * reads and writes the registration as itself, in a step of its own.  It uses what it has read only
 * if the user may read that service's record, and changes a registration only after the user has
 * changed the record.
 */
#ifndef SERVER_GATEWAY_HTTP_CONSUL_TASK_H
#define SERVER_GATEWAY_HTTP_CONSUL_TASK_H

#include "server/gateway/consul/offer.h"

struct task {
	struct exchange *exchange;
	char node[OFFER_NAME_MAX + 1]; /* whose service it is */
	char entry[PLACE_SIZE];        /* its registration */
	cJSON *record;                 /* as it is to be; as it was */
	cJSON *old;
	uint64_t modified_ms; /* of the registration */
	uint64_t lease;
	void (*next)(struct task *task); /* old is known; NULL: there was none */
	void (*next_of_check)(struct task *task);

	cJSON *json;        /* of the request */
	const char *check;  /* that is looked for */
	const char *status; /* of a report */
	const char *output;
	struct failure failure; /* to report once the record has been taken back */
	bool is_delegated;      /* the gateway accesses the registration as itself */
	bool answers_truth;     /* "true", where others are answered with nothing */
};

struct task *task_new(struct exchange *exchange, const char *node);
void task_free(struct task *task);

/* Fetch the registration of ID, and go on with NEXT. */
void task_find(struct task *task, const char *id, void (*next)(struct task *task));

/* The same for the service whose check is called CHECK: "service:ID", unless it has a name of its
 * own. */
void task_find_check(struct task *task, const char *check, void (*next)(struct task *task));

/* So long after it was written last a registration is forgotten: reports renew it before. */
uint64_t task_forget_ms(const cJSON *record);

/* Write task->record, answer, and free the task. */
void task_store(struct task *task);

/* Remove the registration and the record, answer, and free the task. */
void task_remove(struct task *task);

/* Answer, and free the task. */
void task_answer(struct task *task);

#endif
