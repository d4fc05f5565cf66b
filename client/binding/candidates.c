/* Candidates and their terms as objects. */
#include "client/binding/encode.h"
#include "client/binding/locks.h"
#include "client/recipes/candidate.h"

struct binding_term {
	struct binding_object object;
	LIST_ENTRY(binding_term) link;
	_Atomic uint64_t token; /* 0: it waits for a term */
};

struct binding_candidate {
	struct binding_object object;
	struct synod_candidate *candidate;

	pthread_mutex_t mutex; /* protects the rest */
	LIST_HEAD(, binding_term) terms;
	uint64_t token;              /* between on_elected and on_deposed; otherwise 0 */
	struct binding_object *stop; /* the operation that awaits the close */
	unsigned stop_timeout_ms;
};

/* ---- terms; the mutex is held ---- */

static void
grant(struct binding_term *term, uint64_t token)
{
	struct buffer payload = BUFFER_EMPTY;

	term->token = token;
	binding_put_u64(&payload, token);
	if (binding_post(&term->object, BINDING_GRANTED, &payload) == SYNOD_NO_MEMORY)
		binding_finish(&term->object, SYNOD_NO_MEMORY, NULL, NULL);
}

static void
depose(struct binding_term *term, int reason)
{
	struct buffer payload = BUFFER_EMPTY;

	if (term->token != 0) {
		binding_put_u32(&payload, (uint32_t)reason);
		binding_post(&term->object, BINDING_DEPOSED, &payload);
	}
	binding_finish(&term->object, reason, NULL, NULL);
}

/* Queue again if the term TOKEN has ended and nothing can still be working in it. */
static void
yield_if_unused(struct binding_candidate *self, struct synod_candidate *candidate, uint64_t token)
{
	struct binding_term *term;

	LIST_FOREACH(term, &self->terms, link)
	{
		if (term->token == token)
			return;
	}
	if (self->stop == NULL && synod_candidate_remaining_ms(candidate, token) == 0)
		synod_candidate_yield(candidate, token);
}

/* ---- callbacks ---- */

static void
on_elected(void *context, struct synod_candidate *candidate, const struct synod_term *elected)
{
	struct binding_candidate *self = context;
	struct binding_term *term;

	(void)candidate;
	pthread_mutex_lock(&self->mutex);
	self->token = elected->token;
	LIST_FOREACH(term, &self->terms, link)
	{
		if (term->token == 0)
			grant(term, elected->token);
	}
	pthread_mutex_unlock(&self->mutex);
}

static void
on_deposed(void *context, struct synod_candidate *candidate, const struct synod_term *ended,
           int reason)
{
	struct binding_candidate *self = context;
	struct binding_term *term;

	pthread_mutex_lock(&self->mutex);
	self->token = 0;
	LIST_FOREACH(term, &self->terms, link)
	{
		if (term->token == ended->token)
			depose(term, reason);
	}
	yield_if_unused(self, candidate, ended->token);
	pthread_mutex_unlock(&self->mutex);
}

static void
on_error(void *context, struct synod_candidate *candidate, int error, const char *message)
{
	struct buffer payload = BUFFER_EMPTY;

	(void)candidate;
	binding_put_u32(&payload, (uint32_t)error);
	binding_put_text(&payload, message);
	binding_post_latest(context, BINDING_PROBLEM, &payload);
}

static void
on_closed(void *context)
{
	binding_unref(context);
}

/* ---- candidates ---- */

static void
close_candidate(struct binding_object *object)
{
	struct binding_candidate *self = (struct binding_candidate *)object;
	const struct lock_completion completion = binding_completion(self->stop);
	int error = candidate_close_async(self->candidate, self->stop_timeout_ms, completion);

	if (error != SYNOD_OK)
		lock_complete(completion, error, NULL);
}

static void
fini_candidate(struct binding_object *object)
{
	pthread_mutex_destroy(&((struct binding_candidate *)object)->mutex);
}

static const struct binding_class candidate_class = {
	.size = sizeof(struct binding_candidate),
	.close = close_candidate,
	.fini = fini_candidate,
};

int
synod_binding_candidate(uint64_t id, uint64_t client, const char *trace, const char *path,
                        const void *value, size_t size, unsigned delay_ms)
{
	struct synod_candidate_options options = {
		.delay_ms = delay_ms,
		.wait_for_yield = true,
		.on_elected = on_elected,
		.on_deposed = on_deposed,
		.on_error = on_error,
		.on_closed = on_closed,
	};
	struct binding_candidate *self;
	int error = binding_new(&candidate_class, id, client, &self);

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	pthread_mutex_init(&self->mutex, NULL);
	options.context = self;
	binding_ref(&self->object); /* for on_closed() */
	error = synod_candidate_open(self->object.synod, path, value, size, &options,
	                             &self->candidate);
	if (error != SYNOD_OK)
		binding_unref(&self->object);
	binding_unpin(&self->object);
	return error;
}

int64_t
synod_binding_candidate_problem(uint64_t id, void *buffer, size_t capacity)
{
	struct buffer payload = BUFFER_EMPTY;
	char text[CANDIDATE_MESSAGE_SIZE];
	struct binding_candidate *self;
	int error = binding_pin(&candidate_class, id, &self);

	if (error != SYNOD_OK)
		return -error;
	error = synod_candidate_problem(self->candidate, text, sizeof text);
	binding_unpin(&self->object);
	binding_put_u32(&payload, (uint32_t)error);
	binding_put_text(&payload, text);
	return binding_copy_out(&payload, buffer, capacity);
}

/* Pin the candidate, and create an operation with a reference for its completion. */
static int
begin_operation(uint64_t id, uint64_t client, uint64_t candidate, struct binding_candidate **self,
                struct binding_object **operation)
{
	int error = binding_completion_new(id, client, operation);

	if (error != SYNOD_OK)
		return error;
	error = binding_pin(&candidate_class, candidate, self);
	if (error == SYNOD_OK)
		binding_ref(*operation);
	binding_unpin(*operation);
	return error;
}

int
synod_binding_candidate_proclaim(uint64_t id, uint64_t client, const char *trace,
                                 uint64_t candidate, const void *value, size_t size,
                                 unsigned timeout_ms)
{
	struct binding_candidate *self;
	struct binding_object *operation;
	int error = begin_operation(id, client, candidate, &self, &operation);

	if (error != SYNOD_OK)
		return error;
	synod_trace_use(trace);
	error = candidate_proclaim_async(self->candidate, value, size, timeout_ms,
	                                 binding_completion(operation));
	synod_trace_use(NULL);
	if (error != SYNOD_OK)
		binding_unref(operation);
	binding_unpin(&self->object);
	return error;
}

int
synod_binding_candidate_stop(uint64_t id, uint64_t client, const char *trace, uint64_t candidate,
                             unsigned timeout_ms)
{
	struct binding_candidate *self;
	struct binding_object *operation;
	struct binding_term *term;
	int error = begin_operation(id, client, candidate, &self, &operation);

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	pthread_mutex_lock(&self->mutex);
	if (self->stop == NULL) {
		self->stop = operation;
		self->stop_timeout_ms = timeout_ms;
		LIST_FOREACH(term, &self->terms, link)
		depose(term, SYNOD_CLOSED);
	} else {
		error = SYNOD_CLOSED;
	}
	pthread_mutex_unlock(&self->mutex);
	if (error != SYNOD_OK)
		binding_unref(operation);
	binding_unpin(&self->object);
	return error;
}

/* ---- term objects ---- */

static struct binding_candidate *
parent_of(const struct binding_term *term)
{
	return (struct binding_candidate *)term->object.parent;
}

static void
close_term(struct binding_object *object)
{
	struct binding_term *term = (struct binding_term *)object;
	struct binding_candidate *self = parent_of(term);

	pthread_mutex_lock(&self->mutex);
	LIST_REMOVE(term, link);
	if (term->token != 0)
		yield_if_unused(self, self->candidate, term->token);
	pthread_mutex_unlock(&self->mutex);
}

static const struct binding_class term_class = {
	.size = sizeof(struct binding_term),
	.parent = &candidate_class,
	.close = close_term,
};

int
synod_binding_term(uint64_t id, uint64_t candidate, const char *trace, uint64_t token)
{
	struct binding_candidate *self;
	struct binding_term *term;
	int error = binding_new(&term_class, id, candidate, &term);

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	self = parent_of(term);
	pthread_mutex_lock(&self->mutex);
	LIST_INSERT_HEAD(&self->terms, term, link);
	term->token = token;
	if (self->stop != NULL)
		depose(term, SYNOD_CLOSED);
	else if (token != 0 && token != self->token)
		depose(term, SYNOD_NOT_HELD);
	else if (token == 0 && synod_candidate_remaining_ms(self->candidate, self->token) > 0)
		grant(term, self->token);
	pthread_mutex_unlock(&self->mutex);
	binding_unpin(&term->object);
	return SYNOD_OK;
}

int64_t
synod_binding_term_remaining(uint64_t id)
{
	struct binding_term *term;
	unsigned remaining_ms = 0;
	int error = binding_pin(&term_class, id, &term);

	if (error != SYNOD_OK)
		return -error;
	if (!binding_is_finished(&term->object))
		remaining_ms =
			synod_candidate_remaining_ms(parent_of(term)->candidate, term->token);
	binding_unpin(&term->object);
	return remaining_ms;
}

int
synod_binding_term_yield(uint64_t id)
{
	struct binding_term *term;
	int error = binding_pin(&term_class, id, &term);

	if (error != SYNOD_OK)
		return error;
	error = synod_candidate_yield(parent_of(term)->candidate, term->token);
	binding_unpin(&term->object);
	return error;
}
