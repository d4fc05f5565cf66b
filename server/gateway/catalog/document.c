/* Writes documents: at once, or as a job that moves between the HTTP server and the worker. */
#include "server/gateway/catalog/document.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/catalog/index.h"
#include "server/gateway/http/api.h"
#include "server/gateway/http/body_stream.h"
#include "server/gateway/http/connection.h"
#include "server/gateway/http/memory_wait.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/net/budget.h"

#define JSON_TYPE       "application/json"
#define INLINE_SIZE_MAX BODY_CHUNK_SIZE
#define SLICE_US        2000
#define WHOLE_SIZE_MAX  (8u << 20)

/* A document on its way to one client. */
struct writing {
	struct loop_task task;
	struct event_loop *worker;
	pthread_mutex_t mutex;   /* for the next two */
	struct event_loop *home; /* NULL: cancelled */
	bool is_on_worker;

	struct exchange *exchange; /* for the HTTP server's thread only */

	/* These belong to the thread that has the job. */
	struct catalog_document *document;
	struct json_writer json;
	size_t next_row;
	size_t charged; /* for `json`: shared/net/budget.h */
	size_t awaited; /* not 0: the job has to wait for so much memory */
	bool is_begun, is_complete;
	bool is_streamed, is_chunked;
};

/* ---- documents ---- */

bool
catalog_document_afford(struct catalog_document *document, size_t count)
{
	document->is_over_budget |= count > document->budget;
	if (!document->is_over_budget)
		document->budget -= count;
	return !document->is_over_budget;
}

bool
catalog_document_add(struct catalog_document *document, const void *row)
{
	if (!catalog_document_afford(document, 1))
		return false;
	if (row != NULL) {
		ARRAY_RESERVE(document->rows, document->capacity, document->count + 1);
		document->rows[document->count++] = row;
	}
	return true;
}

static void
sort(struct catalog_document *document)
{
	if (document->type->compare != NULL && document->count > 1)
		qsort((void *)document->rows, document->count, sizeof *document->rows,
		      document->type->compare);
}

/* Rows that have to pass a test are sorted after it, when they are fewer. */
static void
collect(struct catalog_document *document, size_t budget)
{
	document->count = 0;
	document->budget = budget;
	document->is_over_budget = false;
	document->type->collect(document);
	if (!document->is_over_budget && document->type->accepts == NULL)
		sort(document);
}

/* Test rows until DEADLINE_US.  Return true once all have been tested. */
static bool
sift(struct catalog_document *document, uint64_t deadline_us)
{
	if (document->is_final || document->type->accepts == NULL)
		return true;
	while (document->tested < document->count) {
		const void *row = document->rows[document->tested++];

		if (document->type->accepts(document, row))
			document->rows[document->accepted++] = row;
		if (document->tested < document->count && clock_now_us(clock_real()) >= deadline_us)
			return false;
	}
	document->count = document->accepted;
	sort(document);
	if (document->type->regroup != NULL)
		document->type->regroup(document);
	document->is_final = true;
	return true;
}

static void
collect_all(struct catalog_document *document)
{
	collect(document, SIZE_MAX);
	budget_set(NULL, BUDGET_OUTPUT, &document->counted,
	           document->capacity * sizeof *document->rows);
}

static void
document_release(struct catalog_document *document)
{
	const struct catalog_view *view = document->view;

	if (atomic_fetch_sub(&document->references, 1) > 1)
		return;
	budget_set(NULL, BUDGET_OUTPUT, &document->counted, 0);
	free((void *)document->rows);
	document->type->free(document);
	catalog_view_release(view);
}

/* ---- jobs ---- */

static struct writing *
job_new(struct exchange *exchange, struct catalog_document *document)
{
	struct writing *job = check_calloc(1, sizeof *job);

	pthread_mutex_init(&job->mutex, NULL);
	job->task.context = job;
	job->home = exchange->user->client.loop;
	job->exchange = exchange;
	job->document = document;
	atomic_fetch_add(&document->references, 1);
	return job;
}

/* Unfinished texts belong to no connection yet, so they must not use up the budget. */
static bool
is_memory_short(void)
{
	return budget_bytes() > 0 && budget_used(BUDGET_OUTPUT) >= budget_bytes() / 2;
}

static void
charge(struct writing *job)
{
	budget_set(NULL, BUDGET_OUTPUT, &job->charged, budget_size(&job->json.text));
}

static void
job_free(struct writing *job)
{
	budget_set(NULL, BUDGET_OUTPUT, &job->charged, 0);
	json_fini(&job->json);
	document_release(job->document);
	pthread_mutex_destroy(&job->mutex);
	free(job);
}

/* Write rows until the text has SIZE bytes, or until DEADLINE_US. */
static void
write_rows(struct writing *job, size_t size, uint64_t deadline_us)
{
	const struct catalog_document *document = job->document;

	if (!sift(job->document, deadline_us))
		return;
	if (!job->is_begun)
		document->type->begin(document, &job->json);
	job->is_begun = true;
	while (job->next_row < document->count) {
		document->type->write(document, document->rows[job->next_row++], &job->json);
		if (job->next_row < document->count &&
		    (job->json.text.size >= size || clock_now_us(clock_real()) >= deadline_us))
			return;
	}
	document->type->end(document, &job->json);
	buffer_append(&job->json.text, "\n", 1);
	job->is_complete = true;
}

/* A queued job does not keep the beginning of its text. */
static void
rewind_job(struct writing *job)
{
	json_fini(&job->json);
	job->json = (struct json_writer){0};
	job->next_row = 0;
	job->is_begun = job->is_complete = false;
}

/* Write the first rows, and estimate the size of the text from them.  Return 0 if it is unknown. */
static size_t
estimate_size(struct writing *job)
{
	if (job->document->is_over_budget)
		return INLINE_SIZE_MAX;
	write_rows(job, BUDGET_SMALL, clock_now_us(clock_real()) + SLICE_US);
	return job->next_row > 0 ? job->json.text.size * job->document->count / job->next_row : 0;
}

/* On the worker.  Jobs that waited with their rows could hold the whole budget, and wait for each
 * other. */
static bool
may_write(struct writing *job)
{
	size_t size;

	job->awaited = 0;
	if (job->is_begun || job->is_streamed || job->document->counted > 0 ||
	    budget_level() == BUDGET_AMPLE)
		return true;
	size = estimate_size(job);
	if (size == 0 || job->is_complete)
		return false;
	if (budget_has_room(size))
		return true;
	job->awaited = size;
	rewind_job(job);
	return false;
}

static void send_text(void *context);

/* On the worker.  The mutex is held while posting, so that `home` still exists. */
static void
work(void *context)
{
	struct writing *job = context;
	bool is_cancelled, is_ready;
	size_t size_max = WHOLE_SIZE_MAX;

	pthread_mutex_lock(&job->mutex);
	is_cancelled = job->home == NULL;
	pthread_mutex_unlock(&job->mutex);
	if (is_cancelled) {
		job_free(job);
		return;
	}
	if (job->is_streamed)
		size_max = budget_level() == BUDGET_AMPLE ? BODY_CHUNK_SIZE / 2 : BUDGET_SMALL;
	if (may_write(job)) {
		if (job->document->is_over_budget)
			collect_all(job->document);
		write_rows(job, size_max, clock_now_us(clock_real()) + SLICE_US);
	}
	/* Jobs that take turns hold their texts all at once. */
	if (is_memory_short() && job->is_begun && !job->is_complete)
		write_rows(job, size_max, UINT64_MAX);
	charge(job);
	is_ready = job->awaited > 0 || job->is_complete || job->json.text.size >= size_max;
	pthread_mutex_lock(&job->mutex);
	job->is_on_worker = !is_ready || job->home == NULL;
	job->task.run = job->is_on_worker ? work : send_text;
	event_loop_post(job->is_on_worker ? job->worker : job->home, &job->task);
	pthread_mutex_unlock(&job->mutex);
}

/* ---- on the HTTP server's thread ---- */

static const char *
content_type(const struct writing *job)
{
	const char *type = job->document->type->content_type;

	return type != NULL ? type : JSON_TYPE;
}

/* Separate the job from its exchange, and free it here or on the worker. */
static void
end_job(struct writing *job)
{
	struct event_loop *home = job->home;
	bool is_on_worker;

	job->exchange->work = NULL;
	job->exchange->on_gone = NULL;
	job->exchange->resume = NULL;
	pthread_mutex_lock(&job->mutex);
	is_on_worker = job->is_on_worker;
	job->home = NULL;
	pthread_mutex_unlock(&job->mutex);
	if (is_on_worker)
		return;
	event_loop_unpost(home, &job->task);
	job_free(job);
}

/* Identical requests that share the response may still have their clients. */
static void
on_gone(struct exchange *exchange)
{
	if (exchange->followers != NULL && !user_context_is_closing(exchange->user)) {
		exchange->on_gone = on_gone; /* to be called again if the server stops */
		return;
	}
	end_job(exchange->work);
	if (exchange->followers != NULL)
		exchange_fail(exchange, SYNOD_CLOSED, NULL);
	else
		exchange_free(exchange);
}

static void
submit(struct writing *job)
{
	job->exchange->work = job;
	job->exchange->on_gone = on_gone;
	job->is_on_worker = true;
	job->task.run = work;
	event_loop_post(job->worker, &job->task);
}

/* Called when the client has read most of a chunk.  After an error, the missing last chunk tells it
 * that the response is incomplete. */
static void
on_chunk_sent(struct exchange *exchange, int error, const char *why)
{
	struct writing *job = exchange->work;

	(void)why;
	if (error != SYNOD_OK || job->is_complete) {
		end_job(job);
		exchange_end(exchange);
		return;
	}
	exchange->connection->state = HTTP_SENDING_BODY; /* no heartbeats between the chunks */
	submit(job);
}

/* Move the job's text into a chunk (RFC 9112, 7.1). */
static struct buffer
take_chunk(struct writing *job)
{
	struct buffer chunk = BUFFER_EMPTY;
	char size[24];

	snprintf(size, sizeof size, "%zx\r\n", job->json.text.size);
	if (job->is_chunked)
		buffer_append(&chunk, size, strlen(size));
	buffer_append(&chunk, job->json.text.bytes, job->json.text.size);
	if (job->is_chunked)
		buffer_append(&chunk, "\r\n0\r\n\r\n", job->is_complete ? 7 : 2);
	buffer_fini(&job->json.text);
	charge(job);
	return chunk;
}

/* Each client reads at its own pace, so each follower gets a job of its own. */
static void
split_followers(struct writing *job)
{
	struct exchange *exchange = job->exchange, *other;

	while ((other = exchange->followers) != NULL) {
		struct writing *copy = job_new(other, job->document);

		exchange->followers = other->followers;
		other->followers = NULL;
		buffer_append(&other->fields, exchange->fields.bytes, exchange->fields.size);
		copy->worker = job->worker;
		copy->is_streamed = true;
		submit(copy);
	}
}

static void
begin_stream(struct writing *job)
{
	struct exchange *exchange = job->exchange;

	split_followers(job);
	job->is_streamed = true;
	job->is_chunked = !exchange->head.is_old;
	if (job->is_chunked)
		exchange_field(exchange, "Transfer-Encoding", "chunked");
	exchange_begin(exchange, content_type(job));
	exchange->resume = on_chunk_sent;
}

static void
send_whole(struct writing *job)
{
	struct exchange *exchange = job->exchange;
	struct buffer text = job->json.text;
	const char *type = content_type(job);

	job->json.text = BUFFER_EMPTY;
	end_job(job);
	exchange_answer_text(exchange, 200, type, &text);
}

static void
refuse(struct writing *job)
{
	struct exchange *exchange = job->exchange;

	end_job(job);
	exchange_fail(exchange, SYNOD_BUSY, "cannot start the thread for large responses");
}

static void
resubmit(struct exchange *exchange)
{
	submit(exchange->work);
}

static void
send_text(void *context)
{
	struct writing *job = context;
	struct exchange *exchange = job->exchange;
	struct buffer chunk;

	if (job->awaited > 0) {
		memory_wait_start(exchange, job->awaited, resubmit);
		return;
	}
	if (job->is_complete && exchange->resume == NULL) {
		send_whole(job);
		return;
	}
	if (exchange->resume == NULL)
		begin_stream(job);
	if (exchange->connection == NULL || exchange->head.method == METHOD_HEAD) {
		on_chunk_sent(exchange, SYNOD_CLOSED, NULL);
		return;
	}
	chunk = take_chunk(job);
	exchange_answer_text(exchange, 200, NULL, &chunk);
	if (!exchange->is_finished)
		exchange->on_gone = on_gone;
}

static void
start_job(struct exchange *exchange)
{
	struct writing *job = exchange->work;
	bool is_inline = !job->document->is_over_budget && !job->document->is_slow;
	size_t size = is_inline && budget_level() != BUDGET_AMPLE ? estimate_size(job) : 0;
	bool must_wait = memory_wait_is_needed(exchange, size);

	if (is_inline && !must_wait && !job->is_complete)
		write_rows(job, INLINE_SIZE_MAX, clock_now_us(clock_real()) + SLICE_US);
	if (job->is_complete) {
		send_whole(job);
		return;
	}
	if (must_wait || is_memory_short())
		rewind_job(job);
	charge(job);
	job->worker = catalog_index_worker(exchange->user->client.options.catalog);
	if (job->worker == NULL)
		refuse(job);
	else if (must_wait)
		memory_wait_start(exchange, size, start_job);
	else
		submit(job);
}

void
catalog_document_end_list(const struct catalog_document *document, struct json_writer *json)
{
	(void)document;
	json_close(json, ']');
	json_close(json, '}');
}

void
catalog_document_send(struct exchange *exchange, struct catalog_document *document)
{
	exchange->work = job_new(exchange, document);
	exchange->on_gone = on_gone;
	catalog_view_retain(document->view);
	collect(document, INLINE_ITEMS_MAX);
	start_job(exchange);
}
