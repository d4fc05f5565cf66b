/* Chooses the one gateway problem that fits into the member's status. */
#include "server/base/gateway_problem.h"

#include <pthread.h>
#include <stddef.h>

#include "server/base/checker_metrics.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static const char *problems[GATEWAY_PROBLEM_SOURCES];

bool
gateway_problem_set(enum gateway_problem_source source, const char *text)
{
	const char *first = NULL;
	bool is_changed;

	pthread_mutex_lock(&mutex);
	is_changed = problems[source] != text;
	problems[source] = text;
	for (size_t i = 0; i < GATEWAY_PROBLEM_SOURCES && first == NULL; i++)
		first = problems[i];
	atomic_store(&checker_metrics.problem, first);
	pthread_mutex_unlock(&mutex);
	return is_changed;
}

const char *
gateway_problem_get(enum gateway_problem_source source)
{
	const char *text;

	pthread_mutex_lock(&mutex);
	text = problems[source];
	pthread_mutex_unlock(&mutex);
	return text;
}
