/* Operations on locks, candidates and observers. */
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/conformance/adapters/c/adapter.h"

/* ---- locks ---- */

static void
on_lost(void *context, struct synod_lock *lock)
{
	(void)lock;
	adapter_signal(context);
}

static int
lock_open(struct request *request)
{
	const struct synod_lock_options options = {
		.value = argument_text(request, "value"),
		.size = argument_size(request, "value"),
		.shared = argument_flag(request, "shared"),
		.limit = (unsigned)argument_number(request, "holders"),
		.try_only = argument_flag(request, "try"),
		.wait_ms = request->timeout_ms,
		.on_lost = on_lost,
		.context = request->created,
		.message = request->message,
		.message_size = sizeof request->message,
		.concurrent = 1,
	};
	struct synod_lock *lock;
	int error = synod_lock_acquire(request->on->synod, argument_text(request, "path"), &options,
	                               &lock);

	request->created->handle = lock;
	add_number(request->response, "token", synod_lock_guard(lock).token);
	return error;
}

static int
lock_state(struct request *request)
{
	bool is_held = synod_lock_remaining_ms(request->on->handle) > 0;

	return respond_state(request, is_held, !is_held, SYNOD_OK);
}

/* No callback reports that the program itself has released a lock. */
static int
lock_wait(struct request *request)
{
	int error = adapter_await(request, request->on);

	return error == SYNOD_CLOSED ? SYNOD_OK : error;
}

static int
lock_close(struct request *request)
{
	int error = synod_lock_release(request->on->handle, request->timeout_ms);

	adapter_signal(request->on);
	return error;
}

/* ---- candidates ---- */

/* The part of a term's work that follows the request to stop. */
struct stopping {
	struct request request; /* only its arguments */
	struct synod_candidate *candidate;
	uint64_t token;
};

static void
append_line(const struct request *request, const char *word, uint64_t token)
{
	FILE *journal = fopen(argument_text(request, "journal"), "a");

	if (journal == NULL)
		abort();
	fprintf(journal, "%s %" PRIu64 "\n", word, token);
	fclose(journal);
}

/* A closing handle keeps the candidate valid until the yield, unless the work outlasts its wait. */
static void *
stop_work(void *context)
{
	struct stopping *stopping = context;

	usleep((useconds_t)argument_number(&stopping->request, "stop_ms") * 1000);
	append_line(&stopping->request, "end", stopping->token);
	synod_candidate_yield(stopping->candidate, stopping->token);
	free(stopping);
	return NULL;
}

static void
on_deposed(void *context, struct synod_candidate *handle, const struct synod_term *term, int reason)
{
	const struct object *candidate = context;
	struct stopping *stopping = calloc(1, sizeof *stopping);
	pthread_t thread;

	(void)reason;
	if (stopping == NULL)
		abort();
	stopping->request.arguments = candidate->arguments;
	stopping->candidate = handle;
	stopping->token = term->token;
	if (pthread_create(&thread, NULL, stop_work, stopping) != 0)
		abort();
	pthread_detach(thread);
}

static void
on_elected(void *context, struct synod_candidate *handle, const struct synod_term *term)
{
	struct object *candidate = context;
	const struct request request = {.arguments = candidate->arguments};

	(void)handle;
	candidate->terms++;
	if (argument_text(&request, "journal") == NULL)
		return;
	append_line(&request, "begin", term->token);
	if (argument_flag(&request, "close_client")) {
		candidate->client->is_closed = true;
		synod_close(candidate->synod);
		append_line(&request, "closed", term->token);
	}
}

static int
candidate_open(struct request *request)
{
	bool has_work = argument_text(request, "journal") != NULL;
	const struct synod_candidate_options options = {
		.delay_ms = (unsigned)argument_number(request, "delay_ms"),
		.wait_for_yield = has_work,
		.on_elected = on_elected,
		.on_deposed = has_work ? on_deposed : NULL,
		.context = request->created,
	};
	struct synod_candidate *candidate = NULL;
	int error;

	request->created->arguments = cJSON_Duplicate(request->arguments, true);
	error = synod_candidate_open(request->on->synod, argument_text(request, "path"),
	                             argument_text(request, "value"),
	                             argument_size(request, "value"), &options, &candidate);
	request->created->handle = candidate;
	return error;
}

static int
candidate_state(struct request *request)
{
	struct synod_candidate *candidate = request->on->handle;
	struct synod_term term;
	bool leads = synod_candidate_wait(candidate, 0, &term) == SYNOD_OK &&
	             synod_candidate_remaining_ms(candidate, term.token) > 0;

	add_number(request->response, "token", term.token);
	add_number(request->response, "terms", request->on->terms);
	return respond_state(
		request, leads, false,
		synod_candidate_problem(candidate, request->message, sizeof request->message));
}

static int
candidate_update(struct request *request)
{
	return synod_candidate_proclaim(request->on->handle, argument_text(request, "value"),
	                                argument_size(request, "value"), request->timeout_ms);
}

static int
candidate_close(struct request *request)
{
	return synod_candidate_close(request->on->handle, request->timeout_ms);
}

/* ---- observers ---- */

static void
on_leader(void *context, const struct synod_leader *leader)
{
	struct object *observer = context;
	cJSON *report = cJSON_CreateObject();

	add_text(report, "value", leader->value);
	add_number(report, "token", leader->token);
	if (leader->error != SYNOD_OK)
		add_number(report, "error", (uint64_t)leader->error);
	cJSON_Delete(atomic_exchange(&observer->leader, report));
	adapter_signal(observer);
}

static int
observer_open(struct request *request)
{
	struct synod_observer *observer = NULL;
	int error = synod_election_observe(request->on->synod, argument_text(request, "path"),
	                                   on_leader, request->created, &observer);

	request->created->handle = observer;
	return error;
}

static int
observer_next(struct request *request)
{
	struct object *observer = request->on;
	cJSON *report = NULL;

	while (report == NULL) {
		int error = adapter_await(request, observer);

		if (error != SYNOD_OK)
			return error;
		observer->has_news = false;
		report = atomic_exchange(&observer->leader, NULL);
	}
	cJSON_Delete(request->response);
	request->response = report;
	return SYNOD_OK;
}

static int
observer_close(struct request *request)
{
	synod_observer_close(request->on->handle);
	request->on->is_closed = true;
	adapter_notify();
	return SYNOD_OK;
}

const struct operation lock_operations[] = {
	{"lock", KIND_CLIENT, KIND_LOCK, lock_open},
	{"state", KIND_LOCK, KIND_NONE, lock_state},
	{"wait", KIND_LOCK, KIND_NONE, lock_wait},
	{"close", KIND_LOCK, KIND_NONE, lock_close},
	{"campaign", KIND_CLIENT, KIND_CANDIDATE, candidate_open},
	{"state", KIND_CANDIDATE, KIND_NONE, candidate_state},
	{"update", KIND_CANDIDATE, KIND_NONE, candidate_update},
	{"close", KIND_CANDIDATE, KIND_NONE, candidate_close},
	{"observe", KIND_CLIENT, KIND_OBSERVER, observer_open},
	{"next", KIND_OBSERVER, KIND_NONE, observer_next},
	{"close", KIND_OBSERVER, KIND_NONE, observer_close},
	{0},
};
