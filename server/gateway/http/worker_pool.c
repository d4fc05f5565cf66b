/* Queues jobs for worker threads, and passes their results back to the event loop. */
#include "server/gateway/http/worker_pool.h"

#include <stdlib.h>
#include <string.h>

#include "client/internal/local.h"
#include "server/gateway/http/context_table.h"
#include "server/gateway/http/server.h"
#include "shared/base/check.h"
#include "shared/net/file_reserve.h"

#define TICK_MS 1000

static const struct {
	const char *thread_name;
	unsigned idle_ms; /* until the thread ends */
} kinds[] = {
	[WORKER_LARGE] = {"http-large", 90000},       /* longer than Prometheus's scrape interval */
	[WORKER_BLOCKING] = {"http-blocking", 20000}, /* thousands of users may each have one */
	[WORKER_LEADER] = {"http-leader", 20000},
	[WORKER_ALL_MEMBERS] = {"http-members", 20000},
};

struct job {
	STAILQ_ENTRY(job) link;
	struct worker *worker;
	struct exchange *exchange; /* only the server's thread uses it */
	exchange_handler *handler;
	atomic_bool is_cancelled;

	/* The worker's thread owns these until the job is in `finished`. */
	struct exchange copy;
	bool is_done;
	int error;
	char *why;
	unsigned status;
	const char *type;
	struct buffer text;
};

STAILQ_HEAD(job_queue, job);

struct worker {
	enum worker_kind kind;
	struct user_context *owner;

	/* These belong to the worker's thread while there is one. */
	struct event_loop loop;
	struct user_context user;
	struct member_client privileged;
	atomic_bool has_ended;

	pthread_mutex_t mutex; /* protects the queues */
	struct job_queue waiting, finished;

	/* These belong to the server's thread. */
	size_t job_count;
	uint64_t used_ms;
	bool has_thread;
};

static void
push(struct worker *worker, struct job_queue *queue, struct job *job)
{
	pthread_mutex_lock(&worker->mutex);
	STAILQ_INSERT_TAIL(queue, job, link);
	pthread_mutex_unlock(&worker->mutex);
}

static struct job *
pop(struct worker *worker, struct job_queue *queue)
{
	struct job *job;

	pthread_mutex_lock(&worker->mutex);
	job = STAILQ_FIRST(queue);
	if (job != NULL)
		STAILQ_REMOVE_HEAD(queue, link);
	pthread_mutex_unlock(&worker->mutex);
	return job;
}

/* ---- on the worker's thread ---- */

void
job_answer(struct job *job, unsigned status, const char *type, struct buffer *text)
{
	if (job->is_done) {
		buffer_fini(text);
		return;
	}
	job->status = status;
	job->type = type;
	job->text = *text;
	job->is_done = true;
	*text = BUFFER_EMPTY;
}

void
job_fail(struct job *job, int error, const char *why)
{
	if (job->is_done)
		return;
	job->error = error;
	job->why = why != NULL ? check_strdup(why) : NULL;
	job->is_done = true;
}

/* A handler that may wait for longer than one call sets on_gone, so that it can be cancelled. */
static void
run_job(struct worker *worker, struct job *job)
{
	struct exchange *exchange = &job->copy;

	handle_use_trace(&exchange->trace);
	job->handler(exchange);
	synod_trace_use(NULL);
	while (!job->is_done) {
		event_loop_turn(&worker->loop, TICK_MS);
		if (!job->is_done && exchange->on_gone != NULL &&
		    (atomic_load(&job->is_cancelled) || atomic_load(&worker->loop.is_closing)))
			exchange->on_gone(exchange);
	}
}

static bool
is_same_request(const struct job *job, const struct job *other)
{
	const struct exchange *a = &job->copy, *b = &other->copy;
	bool is_same = job->handler == other->handler && a->parameter_count == b->parameter_count;

	for (unsigned i = 0; is_same && i < a->parameter_count; i++)
		is_same = strcmp(a->parameters[i].name, b->parameters[i].name) == 0 &&
		          strcmp(a->parameters[i].value, b->parameters[i].value) == 0;
	return is_same;
}

/* Move the waiting jobs that are the same as JOB to TWINS. */
static void
take_twins(struct worker *worker, const struct job *job, struct job_queue *twins)
{
	struct job_queue others = STAILQ_HEAD_INITIALIZER(others);
	struct job *other;

	pthread_mutex_lock(&worker->mutex);
	while ((other = STAILQ_FIRST(&worker->waiting)) != NULL) {
		struct job_queue *queue = is_same_request(job, other) ? twins : &others;

		STAILQ_REMOVE_HEAD(&worker->waiting, link);
		STAILQ_INSERT_TAIL(queue, other, link);
	}
	STAILQ_CONCAT(&worker->waiting, &others);
	pthread_mutex_unlock(&worker->mutex);
}

static void
copy_outcome(const struct job *job, struct job *twin)
{
	struct buffer text = BUFFER_EMPTY;

	if (job->error != SYNOD_OK) {
		job_fail(twin, job->error, job->why);
		return;
	}
	buffer_append(&twin->copy.fields, job->copy.fields.bytes, job->copy.fields.size);
	buffer_append(&text, job->text.bytes, job->text.size);
	job_answer(twin, job->status, job->type, &text);
}

/* Only jobs that were waiting before the run share it, so no response predates its request. */
static void
serve(struct worker *worker, struct job *job)
{
	struct job_queue twins = STAILQ_HEAD_INITIALIZER(twins);
	struct job *twin;

	if (atomic_load(&job->is_cancelled)) {
		job_fail(job, SYNOD_CANCELLED, NULL);
	} else {
		if (worker->kind >= WORKER_LEADER)
			take_twins(worker, job, &twins);
		run_job(worker, job);
	}
	while ((twin = pop(worker, &twins)) != NULL) {
		copy_outcome(job, twin);
		push(worker, &worker->finished, twin);
	}
	push(worker, &worker->finished, job);
}

static void *
run(void *context)
{
	struct worker *worker = context;
	struct http_server *server = worker->owner->server;

	pthread_setname_np(pthread_self(), kinds[worker->kind].thread_name);
	user_context_init(&worker->user, server, &worker->loop, &worker->owner->client.identity);
	worker->privileged =
		(struct member_client){.options = server->gateway, .loop = &worker->loop};
	worker->user.privileged = &worker->privileged;
	while (!atomic_load(&worker->loop.is_closing)) {
		struct job *job = pop(worker, &worker->waiting);

		if (job == NULL) {
			event_loop_turn(&worker->loop, TICK_MS);
			continue;
		}
		serve(worker, job);
		event_loop_wake(&server->loop);
	}
	user_context_disconnect(&worker->user);
	member_client_disconnect(&worker->privileged);
	user_context_fini(&worker->user);
	atomic_store(&worker->has_ended, true);
	return NULL;
}

/* ---- on the server's thread ---- */

static struct worker *
worker_new(struct user_context *owner, enum worker_kind kind)
{
	struct worker *worker = check_calloc(1, sizeof *worker);

	worker->kind = kind;
	worker->owner = owner;
	pthread_mutex_init(&worker->mutex, NULL);
	STAILQ_INIT(&worker->waiting);
	STAILQ_INIT(&worker->finished);
	return worker;
}

static void
stop_thread(struct worker *worker)
{
	if (!worker->has_thread)
		return;
	event_loop_stop(&worker->loop);
	event_loop_fini(&worker->loop);
	worker->has_thread = false;
}

/* Return false if the system is out of threads or descriptors. */
static bool
ensure_thread(struct worker *worker)
{
	if (worker->has_thread && !atomic_load(&worker->loop.is_closing))
		return true;
	stop_thread(worker);
	atomic_store(&worker->has_ended, false);
	worker->has_thread = event_loop_init(&worker->loop, false) == SYNOD_OK &&
	                     event_loop_start(&worker->loop, run, worker) == SYNOD_OK;
	if (!worker->has_thread)
		event_loop_fini(&worker->loop);
	return worker->has_thread;
}

/* The exchange is finished only when the job returns, because the copy points into it. */
static void
on_gone(struct exchange *exchange)
{
	struct job *job = exchange->work;

	if (exchange->followers != NULL)
		return;
	atomic_store(&job->is_cancelled, true);
	event_loop_wake(&job->worker->loop);
}

static struct job *
job_new(struct worker *worker, struct exchange *exchange, exchange_handler *handler)
{
	struct job *job = check_calloc(1, sizeof *job);

	job->worker = worker;
	job->exchange = exchange;
	job->handler = handler;
	job->copy = *exchange;
	job->copy.job = job;
	job->copy.user = &worker->user;
	job->copy.connection = NULL;
	job->copy.followers = NULL;
	job->copy.tally = NULL;
	job->copy.fields = BUFFER_EMPTY;
	job->copy.work = NULL;
	job->copy.on_gone = NULL;
	return job;
}

static void
submit(struct exchange *exchange, enum worker_kind kind, exchange_handler *handler)
{
	struct user_context *user = exchange->user;
	struct worker *worker = user->workers.workers[kind];

	if (worker == NULL)
		worker = user->workers.workers[kind] = worker_new(user, kind);
	if ((!worker->has_thread || kind >= WORKER_LEADER) &&
	    file_reserve_is_reached(FILE_USE_WORK)) {
		exchange_fail(exchange, SYNOD_BUSY, "this member is out of file descriptors");
		return;
	}
	if (worker->job_count == WORKER_JOBS_MAX || !ensure_thread(worker)) {
		exchange_fail(exchange, SYNOD_BUSY, NULL);
		return;
	}
	exchange->work = job_new(worker, exchange, handler);
	exchange->on_gone = on_gone;
	worker->job_count++;
	worker->used_ms = user_context_now_ms(user);
	context_table_poll(user);
	push(worker, &worker->waiting, exchange->work);
	event_loop_wake(&worker->loop);
}

void
worker_submit(struct exchange *exchange, exchange_handler *handler)
{
	submit(exchange, WORKER_LARGE, handler);
}

struct synod *
worker_blocking_synod(struct exchange *exchange, enum worker_kind kind, exchange_handler *handler)
{
	struct member_client *client = &exchange->user->client;
	int error = SYNOD_OK;

	if (exchange->job == NULL) {
		submit(exchange, kind, handler);
		return NULL;
	}
	if (client->synod == NULL)
		error = member_client_open_blocking(client, &client->synod);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
	return error == SYNOD_OK ? client->synod : NULL;
}

void
worker_run_blocking(struct exchange *exchange, enum worker_kind kind, exchange_handler *handler,
                    const char *type, blocking_job *write_body)
{
	struct json_writer body = {0};
	int error;

	if (worker_blocking_synod(exchange, kind, handler) == NULL)
		return;
	error = write_body(exchange, &body);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
	else if (type != NULL)
		exchange_answer_text(exchange, 200, type, &body.text);
	else
		exchange_answer_json(exchange, 200, &body);
	json_fini(&body);
}

/* Send the outcome of JOB to its client, and free it. */
static void
complete(struct job *job)
{
	struct exchange *exchange = job->exchange;
	struct buffer *fields = &job->copy.fields;

	job->worker->job_count--;
	exchange->on_gone = NULL;
	exchange->work = NULL;
	exchange->snapshot_revision = job->copy.snapshot_revision;
	if (job->error != SYNOD_OK) {
		exchange_fail(exchange, job->error, job->why);
	} else {
		exchange->indents_json = false; /* the worker has done that */
		buffer_append(&exchange->fields, fields->bytes, fields->size);
		exchange_answer_text(exchange, job->status, job->type, &job->text);
		exchange->indents_json = job->copy.indents_json; /* the read may be repeated */
	}
	buffer_fini(fields);
	buffer_fini(&job->text);
	free(job->why);
	free(job);
}

static void
collect(struct worker *worker)
{
	struct job *job;

	while ((job = pop(worker, &worker->finished)) != NULL)
		complete(job);
}

/* An idle thread is joined only after it has closed its handle, which can take a long time. */
static void
tick(struct worker *worker, uint64_t now_ms)
{
	if (atomic_load(&worker->has_ended)) {
		stop_thread(worker);
	} else if (worker->has_thread && worker->job_count == 0 &&
	           now_ms >= worker->used_ms + kinds[worker->kind].idle_ms) {
		atomic_store(&worker->loop.is_closing, true);
		event_loop_wake(&worker->loop);
	}
}

static void
worker_free(struct worker *worker)
{
	struct job *job;

	stop_thread(worker);
	while ((job = pop(worker, &worker->waiting)) != NULL) {
		job->error = SYNOD_CLOSED;
		complete(job);
	}
	collect(worker);
	pthread_mutex_destroy(&worker->mutex);
	free(worker);
}

/* ---- the pool ---- */

bool
worker_pool_is_busy(const struct worker_pool *pool)
{
	for (unsigned kind = 0; kind < WORKER_KINDS; kind++)
		if (pool->workers[kind] != NULL && pool->workers[kind]->job_count > 0)
			return true;
	return false;
}

void
worker_pool_collect(struct worker_pool *pool)
{
	for (unsigned kind = 0; kind < WORKER_KINDS; kind++)
		if (pool->workers[kind] != NULL)
			collect(pool->workers[kind]);
}

void
worker_pool_tick(struct worker_pool *pool, uint64_t now_ms)
{
	for (unsigned kind = 0; kind < WORKER_KINDS; kind++)
		if (pool->workers[kind] != NULL)
			tick(pool->workers[kind], now_ms);
}

void
worker_pool_fini(struct worker_pool *pool)
{
	for (unsigned kind = 0; kind < WORKER_KINDS; kind++) {
		if (pool->workers[kind] != NULL)
			worker_free(pool->workers[kind]);
		pool->workers[kind] = NULL;
	}
}
